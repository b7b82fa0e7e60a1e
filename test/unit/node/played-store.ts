/** The files beside an archive in S3, as a folder of a NodeShell behind a played pgBackRest. */
import { utimesSync } from 'node:fs';
import { join } from 'node:path';
import { volume, type NodeShell } from './node-shell.js';

export const archive = { name: 'east-20261201-093000', encryption: 'its-key' };

export function storeLines({ name, encryption } = archive): string {
  return `repo1-type=s3\nrepo1-path=/backups/${name}\nrepo1-cipher-pass=${encryption}\n`;
}

export class PlayedStore {
  constructor(private readonly node: NodeShell) {
    node.write('bucket/other', '');
    node.program(
      'pgbackrest',
      String.raw`[[ "$2 $3" == '--repo1-path=/backups --repo1-cipher-type=none' ]] || exit 31
      cd "$PGRAFT_ROOT/bucket"
      for file; do :; done
      case "$4" in
        repo-put) cat >"$file" ;;
        repo-get) cat "$file" ;;
        repo-ls) ls | grep -E "$(cut -d = -f 2 <<<"$file")" | xargs -r stat --printf '"%n":{"type":"file","time":%Y}\n' | paste -sd , | sed 's/.*/{&}/' ;;
      esac`,
    );
  }

  /** The server backs up to it. */
  use(): void {
    this.node.write(`${volume}/cluster/backup.d/store.conf`, `[global]\n${storeLines()}`);
  }

  /** @param age seconds */
  put(kind: string, text: string, age = 0): void {
    const [path, time] = [`bucket/${archive.name}.${kind}`, Date.now() / 1000 - age];
    this.node.write(path, text);
    utimesSync(join(this.node.root, path), time, time);
  }

  get(kind: string): string | undefined {
    const path = `bucket/${archive.name}.${kind}`;
    return this.node.has(path) ? this.node.read(path) : undefined;
  }

  fail(): void {
    this.node.program('pgbackrest', 'exit 49');
  }

  /** What a server that follows the archive says after it has read the notes. @param command of `follow` */
  follower(command: 'status' | 'metrics' = 'status'): string {
    const { node } = this;
    const follow = `${volume}/cluster/follow`;
    node.wholeNode();
    node.write(`${follow}/source`, 'first east 0\n');
    node.write(`${follow}/copy`, 'first 0\n');
    for (const directory of [follow, 'var/run/postgresql/follow'])
      node.write(`${directory}/store/store.conf`, storeLines());
    node.write('var/run/postgresql/follow/replay/size', '1048576\n');
    node.write('var/run/postgresql/follow/listed', '');
    const { status, stdout, stderr } = node.call(`(use_source; read_source_notes) || true
      set_phase running
      try_local_query() { echo '1|0/1||t|f'; }
      command_follow ${command}`);
    if (status !== 0) throw new Error(stderr);
    return stdout;
  }
}
