/** A container that runs one command and is removed. Pure. */
import type { TemporaryCommand } from './image/client.js';

/** Without an entry point of its own, it runs that of the servers' image. */
export type TemporaryContainer = Setup &
  (
    | { readonly entrypoint: string; readonly command: readonly string[] }
    | { readonly entrypoint?: never; readonly command: TemporaryCommand }
  );

interface Setup {
  /** It must exist: our images are in no registry. */
  readonly image: string;
  /** @default - Docker chooses one */
  readonly name?: string;
  /** @default - that of the image */
  readonly user?: string;
  /** A network's name, or `default` for the engine's own. @default none */
  readonly network?: string;
  /** Each as `volume:path`, with `:ro` if it is only read. @default - none */
  readonly volumes?: readonly string[];
  /** Each as `name=value`. @default - none */
  readonly environment?: readonly string[];
  /** Each as `name=value`. @default - none */
  readonly labels?: readonly string[];
  /** Limit in MiB, without swap. @default 0, which is none */
  readonly memory?: number;
}

export function runArguments(container: TemporaryContainer): string[] {
  const { image, command, entrypoint, user, network = 'none', volumes, environment, labels, memory = 0 } = container;
  const each = (option: string, values: string | readonly string[] = []) =>
    [values].flat().flatMap((value) => [option, value]);
  return [
    ...['run', '--rm', '--interactive', '--network', network, '--no-healthcheck', '--pull', 'never'],
    // its output may have secrets, which a driver such as journald would keep. We are attached, and read no log
    ...['--log-driver', 'none'],
    ...(memory === 0 ? [] : ['--memory', `${memory}m`, '--memory-swap', `${memory}m`]),
    ...each('--name', container.name),
    ...each('--env', environment),
    ...each('--volume', volumes),
    ...each('--label', labels),
    ...each('--user', user),
    ...each('--entrypoint', entrypoint),
    ...[image, ...command],
  ];
}
