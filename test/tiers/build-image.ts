/** Builds the servers' image, so that the first test with a cluster does not wait for it with one core idle. */
import { ensureImage } from '../support/image.js';

console.log(ensureImage());
