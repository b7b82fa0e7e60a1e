import type { Readable } from 'node:stream';

/** Characters. A child may run for hours, and the cause of its failure comes last. */
const kept = 20_000;

/** Reads a child's standard error from now on. @returns a function that gives the end of what has come so far */
export function collectErrors({ stderr }: { readonly stderr: Readable }): () => string {
  let errors = '';
  stderr.setEncoding('utf8').on('data', (text: string) => (errors = (errors + text).slice(-kept)));
  return () => errors.trim();
}
