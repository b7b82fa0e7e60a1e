/** The program and project directories, which are the same in a checkout. Loaded before any package is installed. */
import { join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Where the program is: its sources, images/server/ and provider/. Nothing is ever written there. */
export const programDirectory = fileURLToPath(new URL('..', import.meta.url));

/** Whether this is an installed npm package rather than a checkout. */
export const isInstalled = programDirectory.split(sep).includes('node_modules');

/** Where the user's files are: cdktf.json, .env, and .pgraft with the state and the secrets of each cluster. */
export const projectDirectory = isInstalled ? join(process.cwd(), sep) : programDirectory;
