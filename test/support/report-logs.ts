/** Set up before each file of tests with servers: after a failure, sends the logs of its removed servers to the reporter. */
import { aroundAll, type RunnerTask } from 'vitest';
import { logsRemovedSince } from './server-logs.js';

// Not afterAll, which is left out when one of the file's own throws.
// eslint-disable-next-line no-empty-pattern -- Vitest takes the names of fixtures from this pattern
aroundAll(async (runFile, {}, file) => {
  await runFile();
  const since = firstFailed(file)?.result?.startTime;
  if (since !== undefined) file.meta.removedLogs = logsRemovedSince(since);
});

function firstFailed(task: Readonly<RunnerTask>): Readonly<RunnerTask> | undefined {
  const inside = task.type === 'suite' ? task.tasks.map(firstFailed).find(Boolean) : undefined;
  return inside ?? (task.result?.errors?.length ? task : undefined);
}
