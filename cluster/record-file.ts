/** Reads a file of the local record of a cluster (cluster-record.ts). */
import type * as z from 'zod';
import { commandName } from '../base/commands.mjs';
import { readTextFile } from '../base/text-file.mjs';
import { SettingsError } from './settings/checks.js';

export function rewriteFix(text: string): string {
  return `write ${text} into it where ${commandName('status')} says that the cluster is healthy, else false in place of true`;
}

/** @returns undefined if there is no such file @throws SettingsError when it is damaged */
export function parsed<T>(path: string, form: z.ZodType<T>, fix: string): T | undefined {
  const text = readTextFile(path, (cause) => new SettingsError([`${path} is damaged (${cause}); ${fix}`]));
  if (text === undefined) return undefined;
  try {
    return form.parse(JSON.parse(text));
  } catch {
    throw new SettingsError([`${path} is damaged; ${fix}`]);
  }
}
