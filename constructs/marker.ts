/** The marker of a formed cluster, and the hook `Identity`, which gives its id to the servers (decision 0039). */
import type { ITerraformDependable, Postcondition, TerraformResource } from 'cdktf';
import { Construct } from 'constructs';
import { hookMarkerVariable } from '../cluster/hook-input.js';
import { lossText, type MarkerPart } from '../cluster/marker.js';
import { declareHook, type HookContext } from './hook.js';
import { declareResource, terraformLiteral } from './resource.js';

export interface MarkerProps {
  readonly context: HookContext;
  readonly join: TerraformResource;
  /** The servers' volumes. */
  readonly volumes: readonly TerraformResource[];
  /** A restore is requested, so the volumes may be missing. */
  readonly restores: boolean;
}

interface PartProps {
  readonly dependsOn: readonly ITerraformDependable[];
  readonly input?: Readonly<Record<string, string>>;
  readonly triggers?: Readonly<Record<string, string>>;
  readonly postcondition?: readonly Postcondition[];
}

export class Marker extends Construct {
  /** It depends on all the rest. */
  readonly identity: TerraformResource;
  readonly #context: HookContext;

  constructor(scope: Construct, id: string, { context, join, volumes, restores }: MarkerProps) {
    super(scope, id);
    this.#context = context;
    const { prefix, beginEmpty } = context.cluster;
    // true while one volume exists. Otherwise it is unknown until the apply, which replaces the resource
    const kept = `\${anytrue([${volumes.map((volume) => `${addressOf(volume)}.id != ""`).join(', ')}])}`;
    const existing = this.#declare('volumes', { dependsOn: [], triggers: { kept } });
    const reason = beginEmpty === undefined ? undefined : { reason: terraformLiteral(beginEmpty) };
    // after Join, so that a deploy which fails can be repeated
    const consent = reason && this.#declare('begin-empty', { dependsOn: [join], input: reason, triggers: reason });
    const allowed = [isNew('self'), `!${isNew(addressOf(existing))}`, ...(consent ? [isNew(addressOf(consent))] : [])];
    // This fails the plan. A hook would be too late: a failed apply saves a state without what the engine lacks.
    const keepingData = {
      condition: `\${${allowed.join(' || ')}}`,
      errorMessage: `${terraformLiteral(lossText(context.cluster)).replace(/^c/, 'C')}.`,
    };
    const marker = this.#declare('marker', {
      dependsOn: [join, existing],
      ...(!restores && { postcondition: [keepingData] }),
    });
    this.identity = declareHook(this, {
      context,
      input: { hook: 'identity', prefix },
      triggers: {
        marker: marker.getStringAttribute('id'),
        volumes: volumes.map((volume) => volume.getStringAttribute('id')).join(','),
      },
      dependsOn: [join, marker],
      environment: { [hookMarkerVariable]: '${self.triggers_replace.marker}' },
    });
  }

  #declare(part: MarkerPart, { dependsOn, input, triggers, postcondition }: PartProps): TerraformResource {
    const { cluster, named } = this.#context;
    return declareResource(this, part, {
      type: 'terraform_data',
      name: named(part),
      attributes: {
        input: { part, prefix: cluster.prefix, ...input, planned: '${plantimestamp()}' },
        triggers_replace: triggers,
      },
      dependsOn,
      lifecycle: { ignoreChanges: ['input'], ...(postcondition && { postcondition: [...postcondition] }) },
    });
  }
}

/** Whether this plan creates or replaces a part. One that stays keeps the time of the plan that made it. */
function isNew(address: string): string {
  return `(${address}.input.planned == plantimestamp())`;
}

function addressOf({ terraformResourceType, friendlyUniqueId }: TerraformResource): string {
  return `${terraformResourceType}.${friendlyUniqueId}`;
}
