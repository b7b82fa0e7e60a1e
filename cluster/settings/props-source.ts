/**
 * Generates constructs/setting-props.ts from the settings. A type derived from the schema would lose the comments, and
 * put zod into the package's public types. Pure.
 */
import { z } from 'zod';
import { databaseSettings, extensionSettings, roleSettings } from './catalog.js';
import { hostSettings } from './hosts.js';
import { restoreRequest } from './restore.js';
import { settingNames, settingTable } from './schema.js';

/** What prettier leaves of a line for a member's comment, which it does not wrap. */
const commentWidth = 120 - '   * '.length;

const metadata = z.object({ title: z.string(), description: z.string(), propDefault: z.string() }).partial();
type Metadata = z.infer<typeof metadata>;

/** The module, before formatting. */
export function propsSource(): string {
  const props = settingNames.filter((key) => settingTable[key].isStandaloneOnly !== true);
  const members = props.flatMap((key) => {
    const { schema, form, description, propDefault } = settingTable[key];
    return member(key, schema, form.type, { description: `${description}${form.inCode ?? ''}`, propDefault });
  });
  return [
    '// made by npm run docs from cluster/settings/; changes belong there',
    '',
    '/** The props that are settings of cdktf.json, too. */',
    'export interface PgraftSettings {',
    ...members,
    '}',
    // two settings may have an object of one kind
    ...new Set(
      [
        ...props.map((key) => settingTable[key].schema),
        hostSettings,
        roleSettings,
        databaseSettings,
        extensionSettings,
        restoreRequest,
      ].flatMap(interfacesIn),
    ),
  ].join('\n');
}

/** The interface of an object, followed by those of the objects in it. */
function interfacesIn(schema: z.ZodType): string[] {
  const object = written(schema);
  if (!(object instanceof z.ZodObject)) return [];
  const fields = Object.entries<z.ZodType>(object.shape);
  const { description } = metadataOf(object);
  const own = [
    '',
    ...(description === undefined ? [] : [`/** ${description}. */`]),
    `export interface ${typeOf(object)} {`,
    ...fields.flatMap(([name, field]) => member(name, field, typeOf(field), metadataOf(field))),
    '}',
  ];
  return [own.join('\n'), ...fields.flatMap(([, field]) => interfacesIn(field))];
}

function member(name: string, schema: z.ZodType, type: string, { description, propDefault }: Metadata): string[] {
  const { success: isOptional, data } = schema.safeParse(undefined);
  const paragraphs = [
    ...(description === undefined ? [] : [`${description}.`]),
    ...(isOptional ? [`@default ${propDefault === undefined ? shown(data) : `- ${propDefault}`}`] : []),
  ];
  const lines = paragraphs.flatMap((text) => text.match(new RegExp(`\\S.{0,${commentWidth - 1}}(?= |$)`, 'g')) ?? []);
  return [
    ...(lines.length === 0 ? [] : ['/**', ...lines.map((line) => ` * ${line}`), ' */']),
    isOptional ? `readonly ${name}?: ${type} | undefined;` : `readonly ${name}: ${type};`,
  ];
}

/** The schema of what the user writes, without defaults and conversions. */
function written(schema: z.ZodType): z.ZodType {
  if (schema instanceof z.ZodOptional || schema instanceof z.ZodDefault) return written(schema.unwrap() as z.ZodType);
  if (!(schema instanceof z.ZodPipe)) return schema;
  return written((schema.in instanceof z.ZodTransform ? schema.out : schema.in) as z.ZodType);
}

function typeOf(schema: z.ZodType): string {
  const inner = written(schema);
  const type = titleOf(inner, schema) ?? ['string', 'number', 'boolean'].find((plain) => plain === inner.def.type);
  if (type === undefined) throw new Error(`a setting has a ${inner.def.type} without a type; add meta({ title })`);
  return type;
}

function titleOf(...schemas: z.ZodType[]): string | undefined {
  return schemas.map((schema) => metadataOf(schema).title).find((title) => title !== undefined);
}

function metadataOf(schema: z.ZodType): Metadata {
  return metadata.parse(schema.meta() ?? {});
}

function shown(value: unknown): string {
  if (value === undefined) return '- none';
  return typeof value === 'string' ? value : JSON.stringify(value).replaceAll('"', "'");
}
