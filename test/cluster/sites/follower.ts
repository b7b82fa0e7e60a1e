/** Looks into the first server of a standby cluster, and holds it up. */
import { docker, run } from '../../support/shell.js';
import type { SiteName, TwoSites } from './two-sites.js';

/** @param type its `backend_type` @returns what lets it go on */
export async function stopProcess(sites: TwoSites, site: SiteName, type: string): Promise<() => Promise<void>> {
  const server = sites.server(site, 'primary');
  const pid = await sites.ask(server, `select pid from pg_stat_activity where backend_type = '${type}'`);
  const signal = async (name: string) => {
    await docker('exec', server, 'bash', '-c', `kill -${name} ${String(pid)}`);
  };
  await signal('STOP');
  return async () => signal('CONT');
}

/** The last request that it read the archive: `poll` or `survey`, and a time. Empty before the first. */
export async function lastPoll(sites: TwoSites, site: SiteName): Promise<string> {
  const server = sites.server(site, 'primary');
  return (await run('docker', ['exec', server, 'cat', '/var/run/postgresql/follow/poke'])).stdout;
}
