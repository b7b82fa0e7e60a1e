/** What each step does, and what one checkout that is always current would get. It knows of no folder. Pure. */
import type { Kind } from './deal.js';

/** The app's code. */
export interface Code {
  readonly nodes: number;
  /** Megabytes. */
  readonly workMem: number;
  readonly maxConnections: number;
  /** Each reads the database app, and has credentials. */
  readonly roles: readonly string[];
  readonly recipients: 1 | 2;
  /** Props for one deploy, which the next edit removes. */
  readonly once?: object | undefined;
}

export interface Model {
  /** As it was last deployed. */
  readonly code: Code;
  readonly archives: number;
  /** How often the password of each role, and the Raft key, have changed. @default 0 */
  readonly changes: Readonly<Record<string, number>>;
}

export interface Command {
  readonly args: readonly string[];
  readonly code: Code;
  readonly status: number;
  /** @default - it prints no review */
  readonly verdict?: 'No change' | 'Safe' | 'Careful' | 'Dangerous';
  /** @default false */
  readonly hasAgeKey?: boolean;
}

export interface Course {
  /** Everything in Docker is lost first. @default false */
  readonly loses?: boolean;
  readonly commands: readonly Command[];
  readonly after: Model;
}

export const raftKey = 'the Raft key';

const firstCode: Code = { nodes: 1, workMem: 5, maxConnections: 100, roles: ['reader1'], recipients: 1 };

/** No backup is scheduled, so each new archive needs one. */
const backUp = (code: Code): Command => ({ args: ['backup'], code, status: 0 });

export const firstDeploy: Course = {
  // it names the recipient
  commands: [{ args: ['deploy'], code: firstCode, status: 0, verdict: 'Careful' }, backUp(firstCode)],
  after: { code: firstCode, archives: 1, changes: {} },
};

/** @param number of the step */
export function courseOf(kind: Kind, model: Model, number: number): Course {
  const { nodes, workMem, maxConnections, roles, recipients } = model.code;
  switch (kind) {
    case 'setting':
      return edit(model, { workMem: workMem + 1 }, 'Safe');
    case 'restart':
      return edit(model, { maxConnections: maxConnections + 10 }, nodes === 1 ? 'Careful' : 'Safe');
    case 'role':
      return edit(model, { roles: [...roles, `reader${roles.length + 1}`] }, 'Safe');
    case 'recipient':
      return recipients === 1
        ? edit(model, { recipients: 2 }, 'Careful')
        : withNewArchive(edit(model, { recipients: 1 }, 'Careful'));
    case 'grow':
      return edit(model, { nodes: 3 }, 'Safe');
    case 'shrink':
      return edit(model, { nodes: 1, once: { shrinkBelowMajority: true } }, 'Dangerous', '--allow-dangerous');
    case 'no-edit':
      return edit(model, model.code, 'No change');
    case 'drop':
      return { commands: [stopped(model, { databases: {}, dropDatabases: ['shop'] })], after: model };
    case 'rotate-app':
      return rotatePassword(model, 'app');
    case 'rotate-postgres':
      return rotatePassword(model, 'postgres');
    case 'rotate-role':
      return rotatePassword(model, `reader${1 + (number % roles.length)}`);
    case 'rotate-key':
      return command(['rotate-key'], changed(model, raftKey));
    case 'new-archive':
      return command(['backup', '--new-archive'], { ...model, archives: model.archives + 1 });
    case 'recovery':
      return recovery(model, []);
    case 'deploy-then-recovery':
      return recovery(model, [stopped(model)]);
  }
}

function edit(
  model: Model,
  edits: Partial<Code>,
  verdict: NonNullable<Command['verdict']>,
  ...flags: string[]
): Course {
  const code = { ...model.code, once: undefined, ...edits };
  return { commands: [{ args: ['deploy', ...flags], code, status: 0, verdict }], after: { ...model, code } };
}

function stopped({ code }: Model, once?: object): Command {
  return { args: ['deploy'], code: { ...code, once }, status: 3, verdict: 'Dangerous' };
}

function command(args: readonly string[], after: Model): Course {
  return { commands: [{ args, code: after.code, status: 0 }], after };
}

function rotatePassword(model: Model, role: string): Course {
  return command(['rotate-password', role], changed(model, role));
}

/** The passwords stay, and no old server may join. */
function recovery(model: Model, before: readonly Command[]): Course {
  const once = { restoreFrom: { to: 'latest' } };
  // no deploy has removed it since the last recovery
  const isLeft = 'restoreFrom' in (model.code.once ?? {});
  const { commands, after } = isLeft
    ? edit(changed(model, raftKey), { once }, 'Dangerous', '--allow-dangerous')
    : edit(changed(model, raftKey), { once }, 'Careful');
  const withKey = [...(isLeft ? [stopped(model, once)] : []), ...commands].map((one) => ({ ...one, hasAgeKey: true }));
  return withNewArchive({ loses: true, commands: [...before, ...withKey], after });
}

function withNewArchive(course: Course): Course {
  const { commands, after } = course;
  return { ...course, commands: [...commands, backUp(after.code)], after: { ...after, archives: after.archives + 1 } };
}

function changed(model: Model, secret: string): Model {
  return { ...model, changes: { ...model.changes, [secret]: (model.changes[secret] ?? 0) + 1 } };
}
