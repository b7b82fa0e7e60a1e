/** The answer of pgrep or test that finds nothing. `docker exec` ends with 1 too if the container is down, but says so. */
export const notFound = { status: 1, stdout: '', stderr: '' } as const;
