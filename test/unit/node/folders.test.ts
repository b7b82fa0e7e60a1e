/** The folders of the entry point call each other in one direction. Bash has a single namespace, so only this test checks it. */
import { dirname } from 'node:path';
import { expect, it } from 'vitest';
import { entryPointFiles, shellFiles } from './entry-point-files.js';

/** A folder may call only those before it. The programs at the top, in `.`, may call all. */
const folders = ['lib', 'volume', 'postgres', 'data', 'backups', 'upgrades', 'sites', 'loop', '.'];

/**
 * The calls that still go the wrong way. This list may only shrink: remove the line of a call that is gone, and add none.
 * If a new call fails the test, move the called function to an earlier folder, or make the call from a later one.
 */
const backwardCalls = [
  'backups/backups.sh calls command_end_archive of sites/site-notes.sh',
  'data/initialize.sh calls set_new_passwords of backups/passwords.sh',
  'data/superseded.sh calls run_postgresql of loop/run.sh',
  'postgres/configuration.sh calls check_copy_rate of data/copy-rate.sh',
  'postgres/configuration.sh calls follower_settings of sites/follow.sh',
  'postgres/postmaster.sh calls add_follower_options of sites/follow.sh',
  'postgres/postmaster.sh calls prepare_last_wal of backups/last-wal.sh',
  'volume/loss.sh calls stop_voter of postgres/voter.sh',
  'volume/secrets.sh calls print_tls of postgres/tls.sh',
  'volume/secrets.sh calls reload_keys of postgres/raft-key.sh',
];

const rank = (file: string) => folders.indexOf(dirname(file));
const withoutComments = (text: string) => text.replace(/(^|\s)#( .*)?$/gm, '');

/** The file that defines each function. */
const homes = new Map(
  shellFiles
    .filter(({ file }) => file.endsWith('.sh'))
    .flatMap(({ file, content }) => (content.match(/^\w+(?=\(\) )/gm) ?? []).map((name) => [name, file] as const)),
);

/** A name with an underscore counts anywhere, since `run_step` and `trap` take functions as arguments. */
const compoundName = /(?<![\w$/.{-])[a-z0-9]+_\w+(?![\w=/.[+-])/g;
/** A plain word, such as `prepare`, also occurs in messages, so it counts only where a command begins. */
const plainName =
  /(?<=(?:^|[;|&({!)]|\b(?:if|elif|then|else|do|until|while|run_step))\s*)(?<![\w-]|\$\{)[a-z]+(?=[\s;)]|$)/gm;

function functionsCalledBy(text: string): string[] {
  const names = [compoundName, plainName].flatMap((pattern) => withoutComments(text).match(pattern) ?? []);
  return [...new Set(names)].filter((name) => homes.has(name));
}

it.each([
  ['has_data || return 0', ['has_data']],
  ['run_step clone_data "$host"', ['run_step', 'clone_data']],
  ['reason="$(refusal)"', ['refusal']],
  ['if ! prepare; then', ['prepare']],
  ['echo "the refusal is ${refusal}" # has_data', []],
])('the line %s calls %j', (line, called) => {
  expect(functionsCalledBy(line)).toEqual(called);
});

it('every folder has its place in the order', () => {
  expect(new Set(entryPointFiles.map(({ file }) => dirname(file)))).toEqual(new Set(folders));
});

it('a folder calls only the folders before it, apart from the listed calls', () => {
  const found = shellFiles.flatMap(({ file, content }) =>
    functionsCalledBy(content).flatMap((name) => {
      const home = homes.get(name) ?? file;
      return rank(home) > rank(file) ? [`${file} calls ${name} of ${home}`] : [];
    }),
  );
  expect(found.sort()).toEqual(backwardCalls);
});
