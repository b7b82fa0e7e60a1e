import { catalogTriggers, type Catalog } from '../../../../cluster/catalog.js';
import { plannedCatalog, reviewCatalog, type CatalogFacts } from '../../../../scripts/plan/catalog.js';
import { changesOf } from '../../../../scripts/plan/changes.js';
import { review, type Review } from '../../../../scripts/plan/review.js';
import { readPlan } from '../../../../scripts/plan/terraform-plan.js';
import { healthyView } from '../fakes.js';
import { deployed, planOf } from './worlds.js';

/** The review of a healthy cluster in which only the roles and databases are edited. */
export function reviewOfCatalogs(
  from: Catalog | undefined,
  to: Catalog | undefined,
  facts: Omit<CatalogFacts, 'repair'>,
): Review {
  const [before, after] = [from, to].map((declared) => declared && { triggers_replace: catalogTriggers(declared) });
  const isSame = JSON.stringify(before) === JSON.stringify(after);
  const action = isSame ? 'none' : after === undefined ? 'delete' : before === undefined ? 'create' : 'replace';
  const address = 'terraform_data.catalog';
  const rest = readPlan(planOf(deployed, deployed));
  const hook = { address, action, before, after, unknown: {}, reason: undefined } as const;
  const plan = { ...rest, resources: new Map([...rest.resources, [address, hook]]) };
  const planned = plannedCatalog(plan);
  if (planned === undefined) throw new Error('the plan has no hook Catalog');
  return review({
    ...{ prefix: 'pgraft', shrinkBelowMajority: false, firstUnfinished: false, others: [], obstacles: [], remarks: [] },
    changes: changesOf('pgraft', plan),
    situation: { kind: 'live', view: healthyView(3) },
    catalog: reviewCatalog(planned, { ...facts, repair: 'npm start' }),
  });
}
