/** What the parts of `provision` decide for one machine. */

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
