/**
 * The version of pgraft-cluster that is recorded in each server's volume. The commands need nothing of our image but a
 * shell, because an upgrade records its version before it replaces a server.
 */
import { isVersion } from '../../base/version.mjs';
import { cut } from '../lib/command-line.js';
import { isMountFailure } from './docker-errors.js';
import type { Docker } from './docker.js';
import { versionFile } from './image/paths.js';
import type { Observation, ObservedServer } from './observation.js';
import { changeVolume, noImage, type ServerVolume } from './server-volumes.js';

const writing =
  'umask 077 && mkdir -p "${1%/*}" && echo "$2" >"$1.new" && sync "$1.new" && mv "$1.new" "$1" && sync "${1%/*}"';

export type VolumeVersion = ServerVolume &
  (
    | { readonly known: true; readonly version: string | undefined }
    | {
        readonly known: false;
        readonly problem: string;
        /** No container can start with it: there is no image, or its disk is gone. */
        readonly isUnusable?: boolean;
      }
  );

/** Undefined if the file is missing. @throws Error if its text is no version */
export function parseVersionFile(text: string): string | undefined {
  const version = text.trimEnd();
  if (version === '') return undefined;
  if (isVersion(version)) return version;
  throw new Error(`${versionFile} holds ${JSON.stringify(cut(version))}, which is no version; remove that file`);
}

/** Of each volume. Pure. */
export function volumeVersionsIn({ servers }: Observation<'version'>): VolumeVersion[] {
  return servers.map(versionOf);
}

function versionOf({ id, volume, container, images, fromVolume }: ObservedServer<'version'>): VolumeVersion {
  const [server, outcome] = [{ id, volume, container, images }, fromVolume.version];
  if (!outcome.ok) {
    const isUnusable = outcome.problem === noImage || isMountFailure(outcome);
    return { ...server, known: false, problem: outcome.problem, isUnusable };
  }
  try {
    return { ...server, known: true, version: parseVersionFile(outcome.stdout) };
  } catch (error) {
    return { ...server, known: false, problem: (error as Error).message };
  }
}

/** Atomic and durable. @returns why it failed, if it did */
export async function writeVolumeVersion(
  server: ServerVolume,
  version: string,
  docker: Docker,
): Promise<string | undefined> {
  const outcome = await changeVolume(server, ['-c', writing, 'sh', versionFile, version], docker);
  if (outcome === undefined) return noImage;
  return outcome.ok ? undefined : outcome.problem;
}
