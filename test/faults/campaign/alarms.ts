/** What a server's log must not say in a campaign, which damages no file. Pure. */

/** From a power cut until the server's processes were dead: they ran without a disk, which on a real machine they do not. */
export interface Outage {
  readonly from: Date;
  readonly until: Date;
}

const alarm =
  /\b(is|are|has) damaged\b|PANIC:|checksum verification failed|invalid page|recovery needs it|hangs in a switchover|terminated by signal (4|7|11)\b|Assertion .* failed/;
/** PostgreSQL's answer to a disk that the campaign has filled. */
const fullDisk = /No space left on device/;
/** A client or the entry point repeats, later or on another server, what PostgreSQL said while its power was cut. */
const quotedOutage = /(pgraft-node|pg_basebackup|pg_rewind|ERROR|FATAL): .*PANIC: .*Input\/output error/;

/** @param log of `docker logs --timestamps` */
export function alarmsIn(log: string, outages: readonly Outage[]): string[] {
  const isInOutage = (line: string) => {
    const at = new Date(line.slice(0, line.indexOf(' ')));
    return outages.some(({ from, until }) => from <= at && at <= until);
  };
  return log
    .split('\n')
    .filter((line) => alarm.test(line) && !fullDisk.test(line) && !quotedOutage.test(line) && !isInOutage(line));
}

/** The number of segments that checkpoints and restartpoints have recycled. */
export function recycledIn(log: string): number {
  return [...log.matchAll(/ removed, (\d+) recycled;/g)].reduce((sum, [, count]) => sum + Number(count), 0);
}

/** The errors for lack of room that a subscription's worker has got. With `disable_on_error`, each would end the subscription. */
export function subscriptionErrorsIn(log: string): string[] {
  const error =
    /\bERROR: +(.*(?:short of room|No space left).*)\n(?:.*\b(?:DETAIL|HINT): .*\n)*.*\bCONTEXT: +processing remote data/g;
  return [...log.matchAll(error)].map(([, message = '']) => message);
}
