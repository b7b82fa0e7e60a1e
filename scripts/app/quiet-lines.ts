/**
 * Chooses what a deploy shows on a terminal of Terraform's output. Pure.
 *
 * It reads Terraform's text, because `-json` has neither the attributes that a change sets nor the usual form of errors
 * and outputs. It hides only what it recognizes as routine work on a cluster's own resource, whose addresses come from
 * the JSON plan. So a line in an unknown form is shown.
 */
import { finishedIn, isPreliminary, progressIn } from '../operations/deploy/deploy-lines.js';
import type { ClusterResources } from '../plan/clusters.js';
import { count } from '../plan/format.js';

/** The comment above a resource in a plan. It has a second address if the resource has moved. */
const resourceHeading = /^ {1,2}# ([^\s(]\S*) (?:has moved to (\S+)$)?/;
const resourceEnd = '    }';

/** The text of a plan, with one line in place of the clusters' resources. */
export function withoutClusterResources(plan: string, own: ClusterResources): string {
  const lines = plan.split('\n');
  const shown: string[] = [];
  const hidden = new Set<string>();
  // what was changed outside of Terraform stands above a rule, and the review does not cover it
  const rule = lines.findIndex((line) => /^─{20,}$/.test(line));
  let place = 0;
  for (let index = 0; index < lines.length; index += 1) {
    const line = lines[index] ?? '';
    const [, former, moved] = resourceHeading.exec(line) ?? [];
    const address = moved ?? former ?? '';
    const end = index > rule && own.has(address) ? endOfResource(lines, index) : undefined;
    if (end === undefined) {
      shown.push(line);
      continue;
    }
    hidden.add(address);
    place = shown.length;
    index = lines[end + 1] === '' ? end + 1 : end;
  }
  const summary = `  # Not shown: ${count(hidden.size, 'resource')} that the review above covers.`;
  if (hidden.size > 0) shown.splice(place, 0, summary, '');
  return shown.join('\n');
}

/** Undefined if another resource, or a paragraph of Terraform's, begins before this resource has ended. */
function endOfResource(lines: readonly string[], heading: number): number | undefined {
  const isBoundary = (line: string) => line === resourceEnd || resourceHeading.test(line) || /^[A-Za-z]/.test(line);
  const end = lines.findIndex((line, index) => index > heading && isBoundary(line));
  return lines[end] === resourceEnd ? end : undefined;
}

export interface Shown {
  /** A line to print. @default - none */
  readonly line?: string | undefined;
  /** What the deploy is doing, for the spinner. @default - nothing new */
  readonly detail?: string | undefined;
}

const routineOfTerraform =
  /^(?: \(deposed object \w+\))?: (?:(?:Creating|Modifying|Destroying|Still \w+|Provisioning with '[\w-]+')\.\.\.|(?:Creation|Modifications|Destruction) complete after )/;
const routineOfHook = /^(?:Executing: \[|nothing to do: |\(output suppressed due to \w+ value in config\)$)/;

/** What to show of a line of `terraform apply -no-color`. */
export function shownOfApply(line: string, own: ClusterResources): Shown {
  const [, address = '', rest = ''] = /^([^\s:]+)(.*)$/.exec(line) ?? [];
  const resource = own.get(address);
  if (resource === undefined) return { line };
  const { prefix } = resource;
  const isShared = [...own.values()].some((other) => other.prefix !== prefix);
  const named = (text: string | undefined) => (isShared && text !== undefined ? `[${prefix}] ${text}` : text);
  const standalone = `${resource.address}${rest}`;
  const finished = finishedIn(standalone, prefix);
  if (finished !== undefined) return { line: named(finished) };
  if (routineOfTerraform.test(rest)) return { detail: named(progressIn(standalone)) };
  const said = /^ \(local-exec\): (.*)$/.exec(rest)?.[1];
  if (said === undefined) return { line };
  if (routineOfHook.test(said) || isPreliminary(said)) return {};
  // lineReport() indents the progress of a running step
  return /^ {2}\S/.test(said) ? { detail: named(said.trim()) } : { line: named(said) };
}

/** Whether a line without colours begins one of the errors with which Terraform ends. */
export function beginsErrors(line: string): boolean {
  return /^(?:│ )?Error: /.test(line);
}

/** Call the result for each line in turn. A hook ends with its error, so all its further lines are a part of that error. */
export function hookErrorFilter(own: ClusterResources): (line: string) => boolean {
  const failed = new Set<string>();
  return (line) => {
    const [, address = '', said = ''] = /^([^\s:]+) \(local-exec\): (.*)$/.exec(line) ?? [];
    if (own.has(address) && said.startsWith('error: ')) failed.add(address);
    return failed.has(address);
  };
}

/** Terraform's errors, without those that only quote a hook's error among `causes`. Terraform wraps what it quotes. */
export function withoutCauses(errors: readonly string[], causes: readonly string[]): string[] {
  const unwrapped = (text: string) => text.replaceAll(/\s/g, '');
  const isQuotation = (error: string) =>
    error.startsWith('Error: local-exec provisioner error') &&
    causes.some((cause) => unwrapped(error).includes(unwrapped(`error: ${cause}`)));
  const separate = errors.join('\n').split(/\n(?=(?:Error|Warning): )/);
  return separate.filter((error) => error !== '' && !isQuotation(error));
}
