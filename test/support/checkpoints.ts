/**
 * In the data directory. No checkpoint ends while this file exists: CheckPointLogicalRewriteHeap() cannot parse its name.
 * A checkpointer that is stopped by a signal instead may hold a buffer's lock, for which writes then wait.
 */
export const againstCheckpoints = 'pg_logical/mappings/map-none';
