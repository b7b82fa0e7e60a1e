/** Reviews a plan that takes a whole cluster away. No hook keeps a quorum then, so the usual findings do not apply. Pure. */
import { backupsLeft } from './backups.js';
import type { NodeChange } from './changes.js';
import { count, list } from './format.js';
import type { Procedure } from './procedure.js';
import type { Judgement } from './review.js';
import type { Facts, ReviewInput } from './situation.js';

type Verdict = Pick<Judgement, 'outcome' | 'verdict' | 'dangers'>;

const savedDestroy =
  'Run it as cdktf destroy or terraform destroy. The hooks take the apply of a saved plan for a shrink, which fails at the last server.';

/** Undefined if the cluster stays. */
export function removalOf(input: ReviewInput, facts: Facts): Judgement | undefined {
  const { changes, mishap, destroys = false, held, newer } = input;
  if (changes.declared.length > 0 && mishap !== 'readdressed') return undefined;
  const deployed = changes.nodes.filter(({ action }) => action !== 'added');
  const isHeld = ({ volume, data }: NodeChange) =>
    data !== 'lost' && (held?.includes(volume) ?? changes.protection.before);
  const isRefused = destroys && changes.hooks.vetoes && (newer !== undefined || deployed.some(isHeld));
  const causes = [{ setting: destroys ? 'a destroy' : 'the code no longer has it at this address' }];
  const nodes = deployed.map((node): NodeChange => {
    const data = node.data === 'lost' ? 'lost' : isRefused || isHeld(node) ? 'kept' : 'removed';
    return { ...node, action: isRefused ? 'none' : 'removed', data, causes: isRefused ? [] : causes };
  });
  const stops = nodes.length > 0 && !isRefused;
  return {
    level: nodes.length === 0 ? 'safe' : 'dangerous',
    ...(isRefused ? refusedDestroy(input) : verdictOf(input, nodes)),
    nodes,
    procedure: procedureOf(stops ? nodes.length : 0, facts),
    backups: stops ? backupsLeft(changes.backups?.before) : undefined,
  };
}

function verdictOf(input: ReviewInput, nodes: readonly NodeChange[]): Verdict {
  const { prefix, mishap, destroys = false } = input;
  if (nodes.length === 0) {
    const verdict = `removes what an unfinished deploy of cluster ${prefix} left in the state, which has no server and no data.`;
    return { outcome: 'succeeds', verdict, dangers: [] };
  }
  const volumes = (action: NodeChange['data']) =>
    nodes.filter(({ data }) => data === action).map(({ volume }) => volume);
  const [kept, deleted] = [volumes('kept'), volumes('removed')];
  const deletion =
    deleted.length === 0 ? [] : [`${list(deleted)} ${deleted.length === 1 ? 'is' : 'are'} deleted with the data.`];
  const dangers = [...deletion, ...(destroys ? [savedDestroy] : adviceOf(input))];
  if (kept.length > 0) {
    const [run, remedy] = destroys ? ['destroy', 'A deploy'] : ['deploy', 'Putting the cluster back into the code'];
    return {
      outcome: 'fails',
      verdict: `stops the servers of cluster ${prefix}, and then fails at the volumes that protectData holds; the data stays.`,
      dangers: [
        `Clients lose the database. Docker refuses to delete ${list(kept)}, so the ${run} fails. ${remedy} ` +
          'brings it back with its data. To delete it, deploy protectData: false first.',
        ...dangers,
      ],
    };
  }
  if (mishap === 'readdressed') {
    const verdict = `would delete cluster ${prefix} and all its data, although the code still declares it.`;
    // the guard of the new addresses races with the deletion
    return { outcome: 'unknown', verdict, dangers };
  }
  const verdict = `removes cluster ${prefix} and all its data, with ${count(nodes.length, 'server')}.`;
  return { outcome: 'succeeds', verdict, dangers };
}

function refusedDestroy({ prefix, newer }: ReviewInput): Verdict {
  return {
    outcome: 'refused',
    verdict: `would remove cluster ${prefix} and all its data. The destroy is refused, and the servers stay as they are.`,
    dangers: [newer ?? 'protectData holds the volumes. To delete them, deploy protectData: false first.'],
  };
}

function adviceOf({ prefix, mishap, created = [] }: ReviewInput): string[] {
  if (mishap === 'readdressed') {
    return [
      'The construct was moved or renamed in the same change as the upgrade of pgraft-cluster, so Terraform does not recognize ' +
        'its resources. Upgrade first: deploy with the construct in its old place and under its old id. After that it can be moved.',
    ];
  }
  if (created.length === 0) return [];
  return [
    `This plan also creates ${list(created)}, empty. Another prefix is another cluster, and the prefix defaults to the ` +
      `construct's id. To rename only the construct, give it prefix: '${prefix}'.`,
  ];
}

function procedureOf(stopped: number, { primary }: Facts): Procedure {
  const now = primary === undefined ? '' : `${primary.container} leads. `;
  const stops = stopped > 0;
  return {
    atOnce: stopped,
    steps: [],
    leadership: `${now}${stops ? 'Afterwards there is no leader.' : 'Leadership does not move.'}`,
    leadershipMoves: 'no',
    writes: stops ? 'Writes and reads stop, and do not resume.' : 'No write has to wait.',
    longestWait: stops ? null : 0,
    interrupts: stops,
  };
}
