/** Takes settings.json from the servers, so that a missing or old one does not shrink or move the cluster. */
import { existsSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { readRemembered, rememberedSettingsPath } from '../../../cluster/settings/load.js';
import { projectDirectory, writePrivateFile } from '../../lib/paths.js';
import type { Report } from '../../lib/report.js';
import type { Standing } from './standing.js';

/** In the folder that has deployed last, the file is the newer one. @returns whether it was changed */
export function takeRemembered(prefix: string, { kind, last }: Standing, report: Report): boolean {
  const path = rememberedSettingsPath(projectDirectory, prefix);
  if (last === undefined || (kind === 'last' && existsSync(path))) return false;
  const here = readRemembered(path);
  const taken = { ...last.remembered, ...newerRelease(here, last.remembered) };
  if (isDeepStrictEqual(here, taken)) return false;
  writePrivateFile(path, `${JSON.stringify(taken)}\n`);
  report.note(`${path} is as the last deploy had it: ${JSON.stringify(taken)}`);
  return true;
}

/** update-postgres asks for a release before any deploy, in whichever folder. */
function newerRelease(
  { postgresRelease: here }: Record<string, unknown>,
  { postgresRelease: deployed }: Record<string, unknown>,
) {
  if (typeof here !== 'string') return {};
  const isNewer = typeof deployed !== 'string' || here.localeCompare(deployed, 'en', { numeric: true }) > 0;
  return isNewer ? { postgresRelease: here } : {};
}
