import { monitoringDirectory } from './monitoring-files.js';
import { mustRun } from './shell.js';

const image = 'pgraft-test-prometheus';
const dockerfile =
  'FROM debian:trixie-slim\nRUN apt-get update && apt-get install -y --no-install-recommends prometheus';

/** The output of a shell command in a container that has Prometheus' promtool, and monitoring/ at /monitoring. */
export async function promtool(command: string, input = ''): Promise<string> {
  await mustRun('docker', ['build', '--force-rm', '--quiet', '--tag', image, '-'], { input: dockerfile });
  const options = ['--rm', '--interactive', '--network', 'none', '--volume', `${monitoringDirectory}:/monitoring:ro`];
  return (await mustRun('docker', ['run', ...options, image, 'sh', '-c', command], { input })).output;
}
