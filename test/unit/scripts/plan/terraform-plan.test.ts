import { describe, expect, it } from 'vitest';
import { parsePlan } from '../../../../scripts/operations/adoption/rebuilt-state.js';
import { readPlan } from '../../../../scripts/plan/terraform-plan.js';

describe('a plan with a resource without arguments, and an output that is known only after the apply,', () => {
  const json = JSON.stringify({
    format_version: '1.2',
    terraform_version: '1.11.4',
    planned_values: { outputs: { site: { sensitive: false } }, root_module: {} },
    output_changes: { site: { actions: ['create'], before: null, after_unknown: true } },
    configuration: { root_module: { resources: [{ address: 'terraform_data.web' }] } },
  });

  it('is read by the review', () => {
    expect(readPlan(json).outputs).toEqual({ site: { before: null, after: undefined } });
  });

  it('is read by the repair of a state', () => {
    expect(parsePlan(json).planned_values.outputs).toEqual({ site: {} });
  });
});
