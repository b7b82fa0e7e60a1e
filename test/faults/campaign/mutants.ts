/** Images with a safety rule taken out. A campaign that finds nothing proves something only if it finds these. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { imageContext, imageTag } from '../../../cluster/image-tag.js';
import { projectDirectory } from '../../../scripts/lib/paths.js';
import { buildImage } from '../../support/image.js';
import { mustRun } from '../../support/shell.js';
import type { Mix } from './schedule.js';

interface Edit {
  /** Relative to images/server/. */
  readonly file: string;
  /** Occurs exactly once. */
  readonly from: string;
  readonly to: string;
}

interface Mutant {
  readonly edits: readonly Edit[];
  /** A file of git's history that is added to the image's sources. */
  readonly revived?: { readonly object: string; readonly file: string };
  /** The campaign that has the faults it takes, unless another is asked for. */
  readonly servers: number;
  readonly mix: Mix;
}

const segmentFile = 'pgraft/server/segment_file.c';

const compileMarker = `
COPY node/mark_wal_end.c /src/
RUN gcc -DFRONTEND -I"$(pg_config --includedir-server)" /src/mark_wal_end.c -L"$(pg_config --pkglibdir)" -lpgcommon -lpgport \\
      -o "/out$(pg_config --bindir)/pgraft-mark-wal-end"
`;
const markWalEnd =
  '{ [[ "${rejoin[data]}" == whole ]] && pgraft-mark-wal-end "$data_dir" "${rejoin_history[-1]%% *}" "${rejoin[end]}"; }';

export const mutants = {
  /** R27: every promotion links the fork's segment, and no start separates the two names. */
  'linked-wal': {
    servers: 3,
    mix: 'all',
    edits: [
      { file: segmentFile, from: 'if (list_length(history) > 2)', to: 'if (list_length(history) > 1)' },
      { file: segmentFile, from: 'if (parent->begin / wal_segment_size == segment)', to: 'if (true)' },
      {
        file: segmentFile,
        from: 'install(timeline, segment, content, size, LOG);',
        to: 'if (link(partial, path) != 0) elog(LOG, "could not link: %m");',
      },
      {
        file: 'pgraft/tools/linked_wal.c',
        from: '\tif (data->wal.segment_size != 0)\n\t\tremove_overwritten(',
        to: '\tif (data != NULL)\n\t\treturn;\n\tremove_overwritten(',
      },
    ],
  },
  /** R19: a standby is rewound too. The end of its WAL is written to pg_control, and pg_rewind runs without a recovery. */
  'unreplayed-wal': {
    servers: 5,
    mix: 'all',
    revived: { object: '1c339b6:image/pgraft/rewind/mark_wal_end.c', file: 'node/mark_wal_end.c' },
    edits: [
      { file: 'Dockerfile', from: '\nFROM base\n', to: `${compileMarker}\nFROM base\n` },
      { file: 'node/data/rewind.sh', from: ' || ! has_own_checkpoint', to: '' },
      { file: 'node/data/rewind.sh', from: ' && is_own_checkpoint "${common[@]}"', to: '' },
      { file: 'node/data/rewind.sh', from: '|| recover_to_end\n', to: `|| ${markWalEnd} || recover_to_end\n` },
    ],
  },
  /** PostgreSQL syncs nothing, which only a real power cut shows. */
  'no-sync': {
    servers: 3,
    mix: 'power',
    edits: [{ file: 'node/postgres/configuration.sh', from: 'setting fsync on', to: 'setting fsync off' }],
  },
} satisfies Record<string, Mutant>;

export type MutantName = keyof typeof mutants;
export const mutantNames = Object.keys(mutants) as readonly MutantName[];

/** The changed files by their names. @throws Error when the sources no longer have a text that is to be replaced */
export function mutatedFiles(name: MutantName): Map<string, string> {
  const files = new Map<string, string>();
  for (const { file, from, to } of mutants[name].edits) {
    const parts = (files.get(file) ?? readFileSync(join(imageContext(projectDirectory), file), 'utf8')).split(from);
    if (parts.length !== 2) {
      throw new Error(
        `images/server/${file} has ${JSON.stringify(from)} ${parts.length - 1} times; adapt the mutant ${name}`,
      );
    }
    files.set(file, parts.join(to));
  }
  return files;
}

/** @returns its tag, which no deploy takes for the product's; built unless it is there */
export async function mutantImage(name: MutantName): Promise<string> {
  const { revived }: Mutant = mutants[name];
  const files = mutatedFiles(name);
  if (revived !== undefined) {
    files.set(revived.file, (await mustRun('git', ['show', revived.object], { cwd: projectDirectory })).stdout);
  }
  const root = mkdtempSync(join(tmpdir(), 'pgraft-mutant-'));
  try {
    cpSync(imageContext(projectDirectory), imageContext(root), { recursive: true });
    for (const [file, text] of files) writeFileSync(join(imageContext(root), file), text);
    return buildImage(imageTag(root).replace(':', `-${name}:`), () => [imageContext(root)]);
  } finally {
    rmSync(root, { recursive: true });
  }
}
