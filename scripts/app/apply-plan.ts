/** Applies the saved plan of a user's stack, with all of Terraform's output or with only what matters on a terminal. */
import { stripVTControlCharacters } from 'node:util';
import { InterruptedError, UserError } from '../lib/errors.js';
import { hasColours, openProgress } from '../lib/progress.js';
import { terminalLines } from '../lib/terminal-text.js';
import type { DeployLog } from './deploy-log.js';
import { followTerraform } from './follow-terraform.js';
import type { AppPlan } from './plan-app.js';
import { beginsErrors, hookErrorFilter, shownOfApply, withoutCauses } from './quiet-lines.js';

type SavedPlan = Pick<AppPlan, 'terraform' | 'env' | 'file' | 'own'> & {
  readonly stack: Pick<AppPlan['stack'], 'name' | 'directory'>;
};

/** Shows what Terraform prints while it applies a plan. */
interface Display {
  readonly hasColours: boolean;
  readonly show: (lines: readonly string[]) => void;
  /** Shows that the user has interrupted. */
  readonly notify: (line: string) => void;
  /** @param causes the errors of the hooks, or undefined unless Terraform has failed by itself */
  readonly end: (causes?: readonly string[]) => void;
}

/**
 * Terraform refuses the plan if the state has changed since.
 *
 * @param log takes the routine lines. Without it, all of Terraform's output is shown.
 * @throws UserError when Terraform fails; InterruptedError
 */
export async function applyPlan(plan: SavedPlan, log?: DeployLog): Promise<void> {
  const { status, interruptedBy, causes, hasError } = await apply(plan, log ? quietly(plan, log) : verbosely(plan));
  if (log) console.log(`\n${log.whereabouts()}`);
  if (status === 0) return;
  if (interruptedBy !== undefined)
    throw new InterruptedError(interruptedBy, 'interrupted: what was made so far stays; the next deploy resumes');
  const advice = hasError
    ? 'see the error above'
    : 'it has shown no error. Its output may have been lost, as on a full disk, and its state may not have been saved. ' +
      `Before you deploy again, check the free space, and look for errored.tfstate in ${plan.stack.directory}`;
  const failure = `${plan.terraform} apply of stack ${plan.stack.name} failed; ${advice}`;
  throw new UserError([...causes, failure].join('\n'));
}

async function apply(plan: SavedPlan, display: Display) {
  const args = ['apply', '-input=false', ...(display.hasColours ? [] : ['-no-color']), plan.file];
  const seen = { hasError: false };
  const onLines = (lines: readonly string[]) => {
    seen.hasError ||= lines.map(stripVTControlCharacters).some(beginsErrors);
    display.show(lines);
  };
  let failure: readonly string[] | undefined;
  try {
    const ended = await followTerraform(args, plan, { onLines, notify: display.notify });
    if (ended.status !== 0 && ended.interruptedBy === undefined) failure = ended.causes;
    return { ...ended, ...seen };
  } finally {
    display.end(failure);
  }
}

function verbosely({ env }: SavedPlan): Display {
  let print = console.log;
  return {
    hasColours: hasColours(process.stdout.isTTY, env),
    show(lines) {
      for (const line of lines) {
        if (beginsErrors(stripVTControlCharacters(line))) print = console.error;
        print(line);
      }
    },
    notify: console.error,
    end: () => undefined,
  };
}

/** Holds all errors back until the end, so that each is shown once, although every hook of a deploy may have it. */
function quietly({ own }: SavedPlan, log: DeployLog): Display {
  const progress = openProgress(process.stdout, process.stderr);
  const isHookError = hookErrorFilter(own);
  const [hidden, errors]: [string[], string[]] = [[], []];
  const showLine = (text: string) => {
    // Terraform prints its errors last
    if (errors.length > 0 || beginsErrors(text)) errors.push(text);
    else if (!isHookError(text)) {
      const { line, detail } = shownOfApply(text, own);
      if (line === undefined) hidden.push(text);
      else progress.print(line);
      if (detail !== undefined) progress.detail(detail);
    }
  };
  progress.working('Terraform applies the plan');
  return {
    hasColours: false,
    show(lines) {
      log.add(lines);
      lines.map(terminalLines).forEach(showLine);
    },
    notify: progress.print,
    end(causes) {
      progress.end();
      const others = withoutCauses(errors, causes ?? []);
      if (causes !== undefined && hidden.length > 0 && (causes.length === 0 || others.length > 0))
        progress.print(['The deploy has failed. These lines of Terraform were hidden:', ...hidden, ''].join('\n'));
      others.forEach(progress.print);
    },
  };
}
