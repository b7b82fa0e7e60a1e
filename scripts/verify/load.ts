/** The limits on the load of a verification, as an operator gives them. Pure. */
import { UserError } from '../lib/errors.js';

export interface Load {
  /** Statements that each server runs at once. */
  readonly jobs: number;
  /** Bytes that each server reads in a second, on average. @default - no limit */
  readonly maxRate?: number | undefined;
}

export const defaultJobs = 2;
const mostJobs = 64;

/** A deploy has no flags for them. */
export const loadVariables = { jobs: 'PGRAFT_VERIFY_JOBS', maxRate: 'PGRAFT_VERIFY_MAX_RATE' };

/**
 * @param flags they count more than the variables
 * @throws UserError for a bad value
 */
export function loadOf(
  flags: { readonly jobs?: string; readonly maxRate?: string },
  variables: NodeJS.ProcessEnv = process.env,
): Load {
  const given = (key: keyof Load, flag: string) => {
    const [name, text] =
      flags[key] === undefined ? [loadVariables[key], variables[loadVariables[key]]] : [flag, flags[key]];
    return text === undefined || (text === '' && name !== flag) ? undefined : { name, text };
  };
  const [jobs, rate] = [given('jobs', '--jobs'), given('maxRate', '--max-rate')];
  return { jobs: jobs === undefined ? defaultJobs : jobsOf(jobs), maxRate: rate && rateOf(rate) };
}

interface Given {
  readonly name: string;
  readonly text: string;
}

function jobsOf({ name, text }: Given): number {
  if (/^[1-9]\d*$/.test(text) && Number(text) <= mostJobs) return Number(text);
  throw new UserError(`${name} is ${JSON.stringify(text)}; give a whole number from 1 to ${mostJobs}`);
}

function rateOf({ name, text }: Given): number {
  const [, count, unit = ''] = /^([1-9]\d{0,8}) ?([kMG])(?:i?B)?(?:\/s)?$/i.exec(text) ?? [];
  if (count !== undefined) return Number(count) * 1024 ** ('kmg'.indexOf(unit.toLowerCase()) + 1);
  throw new UserError(
    `${name} is ${JSON.stringify(text)}; give the bytes a second as a whole number with kB, MB or GB, such as 50MB`,
  );
}

/** A job needs up to three connections on a server, and half of the free ones are left to the clients. */
export function jobsWithin(freeConnections: number, jobs: number): number {
  return Math.max(1, Math.min(jobs, Math.floor(freeConnections / 6)));
}
