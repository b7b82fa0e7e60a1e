/** `work` at the first call. Later calls get the same outcome, also a failure. */
export function once<T>(work: () => Promise<T>): () => Promise<T> {
  let outcome: Promise<T> | undefined;
  return async () => (outcome ??= work());
}
