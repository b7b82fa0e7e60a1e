/** Vitest's global setup of the tests that run last. The image's build uses one core, so it runs beside the first tests. */
export { beginImage as setup } from './image.js';
