/** How a server came back to the cluster, by its log and its data directory. */
import { major } from '../../support/postgres-version.js';
import type { FaultServer } from '../fault-cluster.js';

export type Way = 'streamed on' | 'rewound' | 'copied whole';

export interface WayBack {
  readonly way: Way;
  /** Lines of the log that say why it was copied whole. */
  readonly reasons: readonly string[];
  readonly panics: readonly string[];
}

const reason = /clones instead|the copy starts over|has to be cloned|takes the primary's data|cannot be rewound/;
const prefix = /^\S+ (?:[\d-]+ [\d:.]+ \S+ (?:\[\d+\] )?)?/;

/** @param exchanged whether the data directory is another one than before */
export function wayBackIn(log: string, exchanged: boolean): WayBack {
  const lines = log.split('\n').map((line) => line.replace(prefix, ''));
  const rewound = lines.some((line) => line.includes('pg_rewind: Done!'));
  return {
    way: exchanged ? 'copied whole' : rewound ? 'rewound' : 'streamed on',
    reasons: exchanged ? [...new Set(lines.filter((line) => reason.test(line)))] : [],
    panics: lines.filter((line) => line.includes('PANIC:')),
  };
}

/** Another one for a copy, which takes the place of the directory: an inode's number may come again, with the time of its birth it does not. */
export async function dataDirectoryOf(server: FaultServer): Promise<string> {
  return server.exec('stat', '--format', '%i %W', `/var/lib/postgresql/${major}/main`);
}
