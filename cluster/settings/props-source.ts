/**
 * Generates constructs/setting-props.ts from the settings. A type derived from the schema would lose the comments, and
 * put zod into the package's public types. Pure.
 */
import { defaultOf, settingNames, settingTable } from './schema.js';

/** What prettier leaves of a line for a member's comment, which it does not wrap. */
const commentWidth = 120 - '   * '.length;

/** The module, before formatting. */
export function propsSource(): string {
  const members = settingNames.flatMap((key) => {
    const { form, description, propDefault, isStandaloneOnly } = settingTable[key];
    if (isStandaloneOnly) return [];
    const byDefault = propDefault === undefined ? shown(defaultOf(key)) : `- ${propDefault}`;
    return member(key, form.type, [`${description}${form.inCode ?? ''}.`, `@default ${byDefault}`]);
  });
  return [
    '// made by npm run docs from cluster/settings/schema.ts; changes belong there',
    "import type { PgraftBackup, PgraftExporter, PgraftPooler } from './props.js';",
    '',
    '/** The props that are settings of cdktf.json, too. */',
    'export interface PgraftSettings {',
    ...members,
    '}',
  ].join('\n');
}

function member(name: string, type: string, paragraphs: readonly string[]): string[] {
  const lines = paragraphs.flatMap((text) => text.match(new RegExp(`\\S.{0,${commentWidth - 1}}(?= |$)`, 'g')) ?? []);
  return ['/**', ...lines.map((line) => ` * ${line}`), ' */', `readonly ${name}?: ${type} | undefined;`];
}

function shown(value: unknown): string {
  if (value === undefined) return '- none';
  return typeof value === 'string' ? value : JSON.stringify(value).replaceAll('"', "'");
}
