/** The fuzz targets: each C file of images/server/pgraft/fuzz and of test/fuzz/relay is one. */
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { UserError } from '../../scripts/lib/errors.js';
import { projectDirectory } from '../../scripts/lib/paths.js';

/** The extension's sources, in the tree. */
export const extensionSource = join(projectDirectory, 'images', 'server', 'pgraft');
/** Those of the pooler's relay. */
export const relaySource = join(projectDirectory, 'images', 'pooler', 'relay');
/** Its targets are not beside it, where they would change the pooler's image. */
export const relayTargets = join(projectDirectory, 'test', 'fuzz', 'relay');

/** The maximum input size in bytes, where it differs from the default: just enough for every kind of input. */
const longest: Readonly<Record<string, number>> = {
  greeting: 600,
  peer_message: 1_600,
  log_entry: 16_384,
  snapshot: 16_384,
  history_file: 16_384,
  state_machine: 16_384,
  raft_stream: 1_024,
  settings: 1_024,
  rejoin_file: 1_024,
  tls: 600,
  relay_tls: 600,
  state_files: 300,
  promised_file: 300,
};
const usual = 4_096;

export interface Target {
  readonly name: string;
  readonly longest: number;
  /** The directory of the inputs that cover everything known so far, in the tree. */
  readonly corpus: string;
}

/** In the order of their names. */
export function fuzzTargets(): Target[] {
  const targetsIn = (directory: string) =>
    readdirSync(directory)
      .filter((file) => file.endsWith('.c'))
      .map((file) => basename(file, '.c'))
      .map((name) => ({ name, longest: longest[name] ?? usual, corpus: join(directory, 'corpus', name) }));
  return [join(extensionSource, 'fuzz'), relayTargets]
    .flatMap(targetsIn)
    .sort((one, other) => (one.name < other.name ? -1 : 1));
}

/** The named targets, or all if `names` is empty. @throws UserError for an unknown name */
export function chooseTargets(names: readonly string[]): Target[] {
  const all = fuzzTargets();
  const unknown = names.filter((name) => !all.some((target) => target.name === name));
  if (unknown.length > 0) {
    const known = all.map(({ name }) => name).join(', ');
    throw new UserError(`there is no fuzz target "${unknown.join('", "')}"; there are ${known}`);
  }
  return names.length === 0 ? all : all.filter(({ name }) => names.includes(name));
}
