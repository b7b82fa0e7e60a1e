/** This program's version, and the order of versions. Plain JavaScript, because `--version` needs no setup. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { programDirectory } from './directories.mjs';

/** @returns {string} */
export function programVersion() {
  return JSON.parse(readFileSync(join(programDirectory, 'package.json'), 'utf8')).version;
}

/** Such as 0.2.0 or 0.3.0-rc.1. @param {string} text */
export function isVersion(text) {
  return /^\d+\.\d+\.\d+(-[0-9A-Za-z.-]+)?$/.test(text);
}

/** Negative if `one` comes first. A prerelease comes before its release. @param {string} one @param {string} other */
export function compareVersions(one, other) {
  const [[release = '', ...pre], [otherRelease = '', ...otherPre]] = [one.split('-'), other.split('-')];
  const byNumbers = new Intl.Collator('en', { numeric: true }).compare;
  return (
    byNumbers(release, otherRelease) ||
    Number(pre.length === 0) - Number(otherPre.length === 0) ||
    byNumbers(pre.join('-'), otherPre.join('-'))
  );
}

/** Undefined for none. @param {readonly string[]} versions */
export function highestVersion(versions) {
  return versions.toSorted(compareVersions).at(-1);
}
