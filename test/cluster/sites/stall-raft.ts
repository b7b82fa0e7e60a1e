import { docker } from '../../support/shell.js';

/** Once the server accepts connections again, its Raft worker stands still for longer than an election takes. */
export async function stallRaft(server: string): Promise<void> {
  const worker = "--full '^postgres: .* pgraft consensus'";
  const script = `until pg_isready -q && pkill -STOP ${worker}; do sleep 0.1; done; sleep 15; pkill -CONT ${worker} || true`;
  await docker('exec', server, 'timeout', '120', 'sh', '-c', script);
}
