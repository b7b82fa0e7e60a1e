/**
 * The marker tells a Terraform state that its cluster has formed (decision 0039). Its resources run nothing, and their
 * `input` says which of them they are. Pure.
 */
import * as z from 'zod';
import { commandName } from '../base/commands.mjs';

/**
 * - `marker`: made after the first Join, and never replaced. The servers keep its id
 * - `volumes`: replaced by a plan that has to create every server's volume
 * - `begin-empty`: the value of the prop beginEmpty that a deploy has used up
 */
const markerParts = ['marker', 'volumes', 'begin-empty'] as const;

export type MarkerPart = (typeof markerParts)[number];

export const markerInput = z.object({
  part: z.enum(markerParts),
  prefix: z.string(),
  /** Of `begin-empty`. */
  reason: z.string().optional(),
});

/** Its address in the standalone stack, which the review also uses for a cluster in a user's stack. */
export function markerAddress(part: MarkerPart): string {
  return `terraform_data.${part}`;
}

/** What a state knows of a cluster that has formed. */
export interface Marker {
  readonly id: string;
  /** The prop beginEmpty is set, and no deploy has used up its value. */
  readonly mayBeginEmpty: boolean;
}

export const beginEmptyReason = z
  .string({ error: "not text; write the date and the reason, as in '2027-01-31: the test data may go'" })
  .regex(/\S/, { error: 'empty; write the date and the reason' });

interface Named {
  readonly prefix: string;
  readonly ownStack?: true | undefined;
  readonly machines?: unknown;
}

const lost = 'has formed, and no declared server has its data';

/** Why a deploy is refused, with the ways out. Without a full stop. */
export function lossText({ prefix, ownStack, machines }: Named): string {
  const place = machines === undefined ? 'on another Docker engine, deploy there' : 'on other machines, correct hosts';
  const [restore, empty] = ownStack
    ? ["set restoreFrom: { to: 'latest' }", "set beginEmpty: '<date and reason>', with a value that is new"]
    : [
        `run ${commandName('restore', '--to latest --as', prefix)}`,
        `run ${commandName('destroy')}, then ${commandName('start')}`,
      ];
  return (
    `cluster ${prefix} ${lost}, so nothing is created. If the cluster is ${place}. ` +
    `To restore it from its backups, ${restore}. To begin with an empty database, ${empty}`
  );
}

/** Whether an error of Terraform has the words of lossText(). */
export function reportsLoss(error: string): boolean {
  return error.includes(lost);
}
