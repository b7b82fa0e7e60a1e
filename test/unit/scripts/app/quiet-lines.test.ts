import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { shownOfApply, withoutClusterResources } from '../../../../scripts/app/quiet-lines.js';
import { changesOnly } from '../../../../scripts/lib/terraform-plan.js';
import type { ClusterResources } from '../../../../scripts/plan/clusters.js';

/** What Terraform 1.11 printed for a deploy that raised max_connections of cluster shop. */
const recorded = readFileSync(join(import.meta.dirname, 'recorded-roll.txt'), 'utf8');
const [plan = '', apply = ''] = recorded.trimEnd().split(/(?<=14 to destroy\.)\n\n/);

function resourcesOf(prefix: string, addresses: readonly string[]): ClusterResources {
  return new Map(addresses.map((address) => [address, { prefix, address: address.replace(`${prefix}-`, '') }]));
}

const planned = [...plan.matchAll(/^ {2}# (\S+) must be replaced$/gm)].map(([, address = '']) => address);
const own = resourcesOf('shop', [...planned, 'docker_volume.shop-replica3_data']);

describe('the plan on a terminal', () => {
  it("has one line for the cluster's resources", () => {
    expect(withoutClusterResources(plan, own))
      .toBe(`Terraform used the selected providers to generate the following execution
plan. Resource actions are indicated with the following symbols:
-/+ destroy and then create replacement

Terraform will perform the following actions:

  # Not shown: 14 resources that the review above covers.

Plan: 14 to add, 0 to change, 14 to destroy.`);
  });

  it.each(planned)('has all lines of %s if that belongs to no cluster', (address) => {
    const whole = plan.split(/\n\n(?= {2}# \w|Plan: )/).find((part) => part.startsWith(`  # ${address} `)) ?? 'none';
    const others = planned.filter((one) => one !== address);
    expect(withoutClusterResources(plan, resourcesOf('shop', others))).toContain(whole);
  });

  it('hides nothing after a resource whose end it does not find', () => {
    const unknown = '  # docker_container.shop-primary is new in kind\n\n  # aws_instance.db will be destroyed\n    }';
    expect(withoutClusterResources(unknown, own)).toBe(unknown);
  });
});

describe('the plan after changes outside of Terraform', () => {
  /** What Terraform 1.11 printed after two volumes were deleted. */
  const printed = readFileSync(join(import.meta.dirname, 'recorded-drift.txt'), 'utf8');
  const whole = printed.slice(printed.indexOf('Note: Objects'), printed.lastIndexOf('\n\n─'));

  it('has those changes and the actions, with or without closing instructions', () => {
    expect(changesOnly(printed)).toBe(whole);
    expect(changesOnly(`${whole}\n`)).toBe(whole);
  });

  it("hides only the actions on the cluster's resources", () => {
    const ours = resourcesOf('shop', ['docker_volume.shop-primary_data', 'terraform_data.shop-join']);
    expect(withoutClusterResources(whole, ours).match(/(?<=^ {2}# )\w.*/gm)).toEqual([
      'docker_volume.shop-primary_data has been deleted',
      'docker_volume.uploads has been deleted',
      'docker_volume.uploads will be created',
      'terraform_data.old will be destroyed',
      'Not shown: 2 resources that the review above covers.',
    ]);
  });
});

describe('the apply on a terminal', () => {
  const hook = (text: string) => `terraform_data.shop-join (local-exec): ${text}`;

  it('is the steps and the outputs', () => {
    expect(
      apply
        .split('\n')
        .flatMap((line) => shownOfApply(line, own).line ?? [])
        .join('\n'),
    ).toBe(`✓ PostgreSQL starts with the declared settings (2.8s)
✓ shop-replica1 is healthy (260ms)
✓ shop-replica2 is healthy (140ms)
✓ another server takes over from shop-primary (2.7s)
✓ shop-primary is healthy (94ms)
✓ the Raft group has a leader (144ms)
✓ the leader accepts writes and every standby streams (23ms)

Apply complete! Resources: 14 added, 0 changed, 14 destroyed.

Outputs:

site = "https://shop.example"`);
  });

  it.each([
    'terraform_data.shop-join2: Creating...',
    'module.db.terraform_data.shop-join: Destroying... [id=1]',
    'terraform_data.shop-join: Importing... [id=1]',
    'Warning: Argument is deprecated',
    '  Enter a value:',
  ])('shows as it is: %s', (line) => {
    expect(shownOfApply(line, own)).toEqual({ line });
  });

  it.each([
    'warning: the disk is small',
    'not checked: the bucket',
    '✗ the Raft group has a leader (1m)',
    'a new note',
  ])('shows what a hook says: %s', (line) => {
    expect(shownOfApply(hook(line), own)).toEqual({ line });
  });

  it('shows a wait in the spinner, and a deleted volume as a step', () => {
    expect(shownOfApply(hook('  waiting for a leader (5s)'), own)).toEqual({ detail: 'waiting for a leader (5s)' });
    expect(shownOfApply('docker_volume.shop-replica3_data: Destruction complete after 0s', own)).toEqual({
      line: '✓ volume shop-replica3-data is deleted',
    });
  });

  it('names the cluster of a step if the stack has several', () => {
    const both = new Map([...own, ...resourcesOf('crm', ['terraform_data.crm-join'])]);
    expect(shownOfApply(hook('✓ done (1s)'), both)).toEqual({ line: '[shop] ✓ done (1s)' });
  });
});
