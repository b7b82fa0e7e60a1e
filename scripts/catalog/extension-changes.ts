/** What a deploy does to the declared extensions of a database, and why it cannot. Pure. */
import { extensionsOf, shownName, type DeclaredDatabase, type DeclaredExtension } from '../../cluster/catalog.js';
import { groupsOf } from '../../cluster/settings/catalog.js';
import type { Existing } from './existing.js';
import type { InstalledExtension, Offer } from './installed-extensions.js';

interface About {
  readonly database: string;
  readonly extension: string;
}

export type ExtensionChange =
  /** With what it requires, and with the owner's rights. `schema` is absent if the extension prescribes it. */
  | (About & { readonly kind: 'create-extension'; readonly schema?: string; readonly version?: string })
  | (About & { readonly kind: 'move-extension'; readonly from: string; readonly to: string })
  | (About & { readonly kind: 'update-extension'; readonly from: string; readonly to: string })
  /** The owner of the database gets the rights that it lacks. */
  | (About & { readonly kind: 'share-extension'; readonly hasSchema: boolean });

export function extensionChanges(declared: DeclaredDatabase, existing: Existing): ExtensionChange[] {
  return requiredFirst(extensionsOf(declared), existing.offers).flatMap((wanted): ExtensionChange[] => {
    const { name, schema, version } = wanted;
    const about = { database: declared.name, extension: name };
    const installed = findInstalled(declared.name, name, existing);
    if (installed === undefined) {
      const isChosen = schema !== undefined && findOffer(wanted, existing.offers)?.schema !== schema;
      return [
        { kind: 'create-extension', ...about, ...(isChosen && { schema }), ...(version !== undefined && { version }) },
      ];
    }
    const differs = (value: string | undefined, from: string): value is string => value !== undefined && value !== from;
    return [
      ...(differs(schema, installed.schema)
        ? [{ kind: 'move-extension', ...about, from: installed.schema, to: schema } as const]
        : []),
      ...(differs(version, installed.version)
        ? [{ kind: 'update-extension', ...about, from: installed.version, to: version } as const]
        : []),
      ...(installed.isShared ? [] : [{ kind: 'share-extension', ...about, hasSchema: schema !== undefined } as const]),
    ];
  });
}

/** CASCADE would create a required one without its own schema and version. */
function requiredFirst(extensions: readonly DeclaredExtension[], offers: Existing['offers']): DeclaredExtension[] {
  const direct = new Map(
    offers?.map(({ name }) => {
      const wanted = extensions.find((one) => one.name === name) ?? { name };
      return [name, findOffer(wanted, offers)?.requires ?? []];
    }),
  );
  // each requires all that its required ones do, and more
  return extensions.toSorted((one, other) => groupsOf(one.name, direct).size - groupsOf(other.name, direct).size);
}

/** Each with its fix. */
export function extensionObstacles(declared: DeclaredDatabase, existing: Existing): string[] {
  return extensionsOf(declared).flatMap((wanted) => {
    const subject = `database ${shownName(declared.name)} declares the extension ${shownName(wanted.name)}`;
    if (existing.available?.includes(wanted.name) === false)
      return `${subject}, which the servers do not have; correct its name, or add its Debian package to packages`;
    const installed = findInstalled(declared.name, wanted.name, existing);
    const causes =
      installed === undefined
        ? creationObstacles(wanted, existing.offers)
        : alterationObstacles(wanted, installed, existing.offers);
    return causes.map((cause) => `${subject} ${cause}`);
  });
}

function creationObstacles(wanted: DeclaredExtension, offers: Existing['offers']): string[] {
  if (offers === undefined) return [];
  const { name, schema, version } = wanted;
  const offer = findOffer(wanted, offers);
  if (offer === undefined && version !== undefined) {
    const versions = offers.filter((one) => one.name === name).map((one) => one.version);
    return [`at version ${version}, which the servers cannot create; choose one of ${versions.join(', ')}`];
  }
  const prescribed = offer?.schema ?? schema;
  if (schema === undefined || prescribed === undefined || prescribed === schema) return [];
  return [`in schema ${shownName(schema)}, but it can only be in ${shownName(prescribed)}; remove its schema`];
}

function alterationObstacles(
  { schema, version }: DeclaredExtension,
  installed: InstalledExtension,
  offers: Existing['offers'],
): string[] {
  const refusal = installed.refusedMoves.find(({ to }) => to === schema);
  // without offers the servers get another image, which may bring the update
  const isOutOfReach = offers !== undefined && version !== undefined && !installed.reachable.includes(version);
  return [
    ...(refusal === undefined
      ? []
      : [
          `in schema ${shownName(refusal.to)}, where it cannot move: ${refusal.cause}; declare its schema ${shownName(installed.schema)}`,
        ]),
    ...(isOutOfReach
      ? [
          `at version ${version}, to which no update leads from ${installed.version}; choose one of ${installed.reachable.join(', ')}`,
        ]
      : []),
  ];
}

function findInstalled(database: string, name: string, { extensions }: Existing): InstalledExtension | undefined {
  return extensions.get(database)?.find((one) => one.name === name);
}

function findOffer({ name, version }: DeclaredExtension, offers: Existing['offers']): Offer | undefined {
  return offers?.find((one) => one.name === name && (version === undefined ? one.isDefault : one.version === version));
}
