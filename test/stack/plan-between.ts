/** The plan that leads from one synthesized stack to another, as `terraform show -json` prints it. */
import { isDeepStrictEqual } from 'node:util';
import type { Block, Template } from './synthesize.js';

/** By address. */
function blocksOf({ resource }: Template): Map<string, Block> {
  return new Map(
    Object.entries(resource).flatMap(([type, named]) =>
      Object.entries(named).map(([name, block]) => [`${type}.${name}`, block] as const),
    ),
  );
}

function attributesOf(block: Block | undefined): Block | null {
  const isAttribute = ([key]: [string, unknown]) => !['//', 'provisioner', 'depends_on', 'lifecycle'].includes(key);
  return block === undefined ? null : Object.fromEntries(Object.entries(block).filter(isAttribute));
}

/** Every change is a replacement, which gives the resource a new id. */
export function planBetween(deployed: Template, declared: Template): string {
  const [old, blocks] = [blocksOf(deployed), blocksOf(declared)];
  const { removed = [] } = declared as { removed?: readonly { readonly from: string }[] };
  const sides = [...new Set([...old.keys(), ...blocks.keys()])].map((address) => ({
    address,
    before: attributesOf(old.get(address)),
    after: attributesOf(blocks.get(address)),
    triggers: JSON.stringify(blocks.get(address)?.['triggers_replace'] ?? null),
  }));
  const isFixed = (address: string) => (blocks.get(address)?.['lifecycle'] as Block | undefined)?.['ignore_changes'];
  const differing = sides.filter(
    ({ address, before, after }) => isFixed(address) !== 'all' && !isDeepStrictEqual(before, after),
  );
  const replaced = new Set(differing.map(({ address }) => address));
  // the loop also visits what it adds
  for (const source of replaced)
    for (const { address, triggers } of sides) if (triggers.includes(`\${${source}.id}`)) replaced.add(address);
  const changes = sides.map(({ address, before, after }) => {
    const kept = replaced.has(address) ? ['delete', 'create'] : ['no-op'];
    const gone = [removed.some(({ from }) => from === address) ? 'forget' : 'delete'];
    const actions = before === null ? ['create'] : after === null ? gone : kept;
    const [type, name] = address.split('.');
    return { address, type, name, change: { actions, before, after, after_unknown: {} } };
  });
  const resources = [...blocks]
    .filter(([address]) => /(teardown|protect)$/.test(address))
    .map(([address, block]) => {
      const [first] = block['provisioner'] as readonly { readonly 'local-exec': Block }[];
      const environment = { constant_value: first?.['local-exec']['environment'] };
      return { address, provisioners: [{ expressions: { environment } }] };
    });
  return JSON.stringify({
    format_version: '1.2',
    resource_changes: changes,
    configuration: { root_module: { resources } },
  });
}
