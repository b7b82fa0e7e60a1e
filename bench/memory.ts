/** Lines of bash that measure the peak memory of processes inside a container. The file cache does not count. */

const samples = '/tmp/memory';

/** Samples in the background until `kill $!`. @param printRollups a command that prints the processes' smaps_rollup */
export const sampleMemory = (printRollups: string) => `while sleep 0.5; do
  ${printRollups} | awk '/^Pss_(Anon|Shmem):/ { sum += $2 } END { print sum + 0 }'
done >${samples} 2>/dev/null &`;

/** Prints the largest sample, in kB. */
export const printPeakMemory = `sort -n ${samples} | tail -n 1`;
