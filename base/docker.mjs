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
