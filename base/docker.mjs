/** What both setup and the commands know of Docker. */

export const baseImage = 'debian:trixie-slim';

/**
 * The fix for a user who may not use Docker. Undefined if docker's error is about something else.
 *
 * @param {string} problem
 */
export function permissionFix(problem) {
  // Must not match ssh's "Permission denied (publickey)", which no group membership fixes.
  if (!/permission denied while trying to connect to the docker|connect: permission denied/i.test(problem)) {
    return undefined;
  }
  return 'run as a user who may use Docker: root, or a member of the group docker (`sudo usermod -aG docker $USER`, then log in again)';
}

/**
 * The fix for a docker command and an engine that share no version of the API. Undefined for other errors.
 *
 * @param {string} problem
 */
export function versionFix(problem) {
  const [, age] = /Error response from daemon: client version [\d.]+ is too (new|old)\b/.exec(problem) ?? [];
  if (age === undefined) return undefined;
  const fix =
    age === 'new'
      ? 'upgrade the engine, or use a docker command that speaks its API (29.0 to 29.2 need an engine of 25 or newer)'
      : 'upgrade the docker command';
  return `unset DOCKER_API_VERSION if it is set, or ${fix}`;
}
