/** How the value of a setting is written: as the text of a variable, and as a prop. Pure. */
import { readList } from './list.js';

export interface Form {
  /** The prop's type in TypeScript. */
  readonly type: string;
  /** Invalid text is returned unchanged, for the schema to reject. */
  readonly fromText: (text: string) => unknown;
  /** Continues the description on the settings page. @default - nothing */
  readonly inText?: string;
  /** Continues the description in the prop's comment. @default - nothing */
  readonly inCode?: string;
}

export const asText: Form = { type: 'string', fromText: (text) => text };

export const asNumber: Form = {
  type: 'number',
  fromText: (text) => (/^[+-]?\d+(\.\d+)?$/.test(text.trim()) ? Number(text) : text),
};

export const asNumberOrText: Form = { ...asNumber, type: 'number | string' };

export const asFlag: Form = { type: 'boolean', fromText: (text) => flag(text) ?? text };

export const asNames: Form = {
  type: 'readonly string[]',
  fromText: (text) => list(text, readList(text)),
  inText: '. The value is a [list](#lists-and-durations)',
};

/** `old shop` is one database. Reading it as two would drop the wrong ones. */
export const asDatabases: Form = {
  ...asNames,
  fromText: (text) => list(text, readList(text, { hasSpaces: true })),
};

export const asIds: Form = {
  ...asNames,
  type: 'readonly number[]',
  fromText: (text) => list(text, readList(text).map(asNumber.fromText)),
  inCode: '. An example is `[4]`',
};

export const asFirewall: Form = {
  type: "readonly string[] | 'own'",
  fromText: (text) => (text.trim() === 'own' ? 'own' : asNames.fromText(text)),
  inText: '. Write the networks as a [list](#lists-and-durations)',
  inCode: ". An example is `['10.0.1.0/24']`",
};

export const asHosts: Form = {
  type: 'Readonly<Record<number, string | PgraftHost>>',
  fromText: (text) => {
    if (/^\s*[[{]/.test(text)) return json(text);
    return Object.fromEntries(readList(text).map((ssh, index) => [index + 1, ssh]));
  },
  inText:
    '. In a variable, write a JSON object, or list the SSH targets in the order of the servers, such as `root@10.0.0.1 root@10.0.0.2 root@10.0.0.3`',
  inCode: ". An example is `{ 1: 'root@10.0.0.1', 2: 'root@10.0.0.2', 3: 'root@10.0.0.3' }`",
};

export const asStandby: Form = {
  type: 'PgraftStandby',
  fromText: (text) => (text.trimStart().startsWith('{') ? json(text) : { cluster: text.trim() }),
  inText:
    '. In a variable, write the prefix of the other cluster, or a JSON object such as `{"cluster": "east", "delay": "1h"}`',
};

export const asPostgresSettings: Form = {
  type: 'Readonly<Record<string, string | number | boolean>>',
  fromText: json,
  inText: '. In a variable, write a JSON object such as `{"work_mem": "64MB"}`',
  inCode: ", such as `{ work_mem: '64MB' }`. A setting that the cluster manages is refused",
};

/** `true`, `false`, or an object of the interface `type`. @param example JSON */
export function asFeature(type: string, example: string): Form {
  return {
    type: `boolean | ${type}`,
    fromText: (text) => flag(text) ?? json(text),
    inText: `. Write \`true\` to use the defaults, or an object such as \`${example}\``,
    inCode: '. Write `true` to use the defaults',
  };
}

/** Objects of the interface `type`, by name. @param example JSON */
export function asByName(type: string, example: string): Form {
  return {
    type: `Readonly<Record<string, ${type}>>`,
    fromText: json,
    inText: `. Write an object such as \`${example}\``,
  };
}

/** A text without items is a mistake, such as an unset variable of the shell. The empty list is `[]`. */
function list(text: string, items: readonly unknown[]): unknown {
  if (text.trimStart().startsWith('[')) return json(text);
  return items.length === 0 ? text : items;
}

function flag(text: string): boolean | undefined {
  const word = text.trim().toLowerCase();
  return word === 'true' || word === 'false' ? word === 'true' : undefined;
}

function json(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
