import { DockerProvider } from '@cdktf/provider-docker/lib/provider/index.js';
import { Token } from 'cdktf';
import { describe, expect, it } from 'vitest';
import { PgraftCluster } from '../../index.js';
import { changeRecord } from '../../scripts/state/deploy-record.js';
import { synthesizeOwn } from './own-stack.js';
import { resources, synthesize, type Block } from './synthesize.js';

const own = (props: object = {}) =>
  resources(
    synthesizeOwn((stack) => [new DockerProvider(stack, 'docker'), new PgraftCluster(stack, 'shop', props)]),
    'terraform_data',
  );
const conditionOf = (marker: Block | undefined) => JSON.stringify((marker?.['lifecycle'] as Block)['postcondition']);

describe('the marker', () => {
  it.each([{}, { nodes: 5 }, { restoreFrom: {} }, { beginEmpty: 'today' }])(
    'follows Join, and nothing can replace or taint it, with %j',
    (props) => {
      const marker = own(props)['shop-marker'];
      expect(marker?.['depends_on']).toContain('terraform_data.shop-join');
      expect(marker).not.toHaveProperty('triggers_replace');
      expect(marker).not.toHaveProperty('provisioner');
    },
  );

  it('names the ways out that each kind of stack has', () => {
    expect(conditionOf(own()['shop-marker'])).toMatch(/set restoreFrom: .* set beginEmpty: /);
    expect(conditionOf(resources(synthesize(), 'terraform_data')['marker'])).toMatch(
      /npm run restore -- --to latest --as pgraft.*npm run destroy, then npm start -- --begin-empty/,
    );
  });

  it('lets a plan create all volumes while a restore is requested', () => {
    expect(conditionOf(own({ restoreFrom: {} })['shop-marker'])).toBeUndefined();
    const restoring = synthesize({}, (root) => {
      changeRecord('pgraft', { restore: { to: 'latest', allowPartial: false, restorePoint: false } }, root);
    });
    expect(conditionOf(resources(restoring, 'terraform_data')['marker'])).toBeUndefined();
  });
});

it.each([
  [true, 'beginEmpty = true (PgraftCluster shop): not text; write the date and the reason'],
  [' ', 'beginEmpty = " " (PgraftCluster shop): empty; write the date and the reason'],
  [Token.asString(1), 'beginEmpty (PgraftCluster shop): a token'],
])('beginEmpty is refused as %j', (beginEmpty, message) => {
  expect(() => own({ beginEmpty })).toThrow(message);
});
