/** What the parts of `provision` decide for one machine. */
import { pendingDirectory } from '../../access/root-shell.js';
import { singleQuoted } from '../../lib/single-quoted.js';

export interface Step {
  /** What it does, as an order: "Install docker.io". The user reads it before the question. */
  readonly title: string;
  /**
   * For bash as root, with `set -euo pipefail` and without input. Each line that it prints is shown as progress, and
   * the last lines explain a failure. It goes on when the connection ends, and no other step runs beside it.
   */
  readonly script: string;
  /** Docker and all containers are down meanwhile. The script starts Docker again. @default false */
  readonly stopsDocker?: boolean;
}

export interface Decision {
  /** In their order. @default - there is nothing to do */
  readonly steps?: readonly Step[];
  /** Debian packages that the steps need. Those that are missing are installed first. */
  readonly packages?: readonly string[];
  /** Cause and fix, without the machine's name. With any of them, no machine is changed. */
  readonly refusals?: readonly string[];
  /** What the user should know, without the machine's name. */
  readonly warnings?: readonly string[];
}

/** The script that records work as begun. */
export function beginWork(name: string, detail = ''): string {
  const file = `${pendingDirectory}/${name}`;
  return `mkdir -p ${pendingDirectory}; echo ${singleQuoted(detail)} >${file}.new; sync ${file}.new; mv ${file}.new ${file}; sync ${pendingDirectory}`;
}

export function endWork(name: string): string {
  return `sync --file-system /etc; rm -f ${pendingDirectory}/${name}`;
}
