/** The frequent docker commands as requests to the Engine API. Each gives the output that docker would print. */
import { parseArgs } from 'node:util';
import * as z from 'zod';
import { orUndefined } from '../lib/errors.js';
import type { EngineApi, Printed } from './engine-api.js';

/** @throws Error if it has no result. It has changed nothing then */
export type ApiCommand = (api: EngineApi, input: string) => Promise<Printed>;

/** An object of a list, with its fields by the names that they have in `--format`. */
interface Listed {
  readonly fields: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>> | null | undefined;
}

interface List {
  readonly path: string;
  /** Those of `--format`. `--quiet` prints the first. */
  readonly fields: readonly [string, ...string[]];
  /** In docker's order. @param isShort without `--no-trunc` */
  readonly read: (answer: unknown, isShort: boolean) => Listed[];
}

const Labels = z.record(z.string(), z.string()).nullish();
const container = z.object({
  Id: z.string(),
  Names: z.array(z.string()),
  State: z.string(),
  Image: z.string(),
  Labels,
});
const volumes = z.object({ Volumes: z.array(z.object({ Name: z.string(), Labels })).nullable() });
const network = z.object({ Id: z.string(), Name: z.string(), Labels });

const shortId = (id: string) => id.replace(/^sha256:/, '').slice(0, 12);
const byName = (a: { Name: string }, b: { Name: string }) => (a.Name < b.Name ? -1 : 1);

const containerList: List = {
  path: '/containers/json',
  fields: ['ID', 'Names', 'State', 'Image'],
  read: (answer, isShort) =>
    container
      .array()
      .parse(answer)
      .map(({ Id, Names, State, Image, Labels: labels }) => {
        // the name of a link has a further slash
        const names = Names.map((name) => name.slice(1)).filter((name) => !isShort || !name.includes('/'));
        const image = isShort && Image.startsWith('sha256:') ? shortId(Image) : Image;
        return { fields: { ID: isShort ? shortId(Id) : Id, Names: names.join(), State, Image: image }, labels };
      }),
};

const lists: Readonly<Record<string, List>> = {
  ps: containerList,
  'container ls': containerList,
  'volume ls': {
    path: '/volumes',
    fields: ['Name'],
    read: (answer) =>
      (volumes.parse(answer).Volumes ?? [])
        .sort(byName)
        .map(({ Name, Labels: labels }) => ({ fields: { Name }, labels })),
  },
  'network ls': {
    path: '/networks',
    fields: ['ID', 'Name'],
    read: (answer, isShort) =>
      network
        .array()
        .parse(answer)
        .sort(byName)
        .map(({ Id, Name, Labels: labels }) => ({ fields: { ID: isShort ? shortId(Id) : Id, Name }, labels })),
  },
};

const listOptions = {
  all: { type: 'boolean' },
  quiet: { type: 'boolean' },
  'no-trunc': { type: 'boolean' },
  filter: { type: 'string', multiple: true },
  format: { type: 'string' },
} as const;

/** @returns undefined for a command, an option or a format that only docker knows */
export function apiCommandFor(args: readonly string[]): ApiCommand | undefined {
  const [first, second, ...rest] = args;
  if (first === 'exec' && second === '--interactive') {
    const [name = '-', ...command] = rest;
    return isOption(name) ? undefined : async (api, input) => api.exec(name, command, input);
  }
  if (first === 'container' && second === 'inspect') return rest.some(isOption) ? undefined : inspecting(rest);
  const start = first === 'ps' ? 1 : 2;
  const list = lists[args.slice(0, start).join(' ')];
  return list && listing(list, args.slice(start));
}

function isOption(word: string): boolean {
  return word.startsWith('-');
}

function inspecting(names: readonly string[]): ApiCommand {
  return async (api) => {
    const answers = names.map(async (name) => api.get(`/containers/${encodeURIComponent(name)}/json`));
    return printing([JSON.stringify(await Promise.all(answers))]);
  };
}

function listing({ path, fields, read }: List, args: string[]): ApiCommand | undefined {
  const options = orUndefined(() => parseArgs({ args, options: listOptions }).values);
  const format = options?.quiet === true ? `{{.${fields[0]}}}` : options?.format;
  if (options === undefined || format === undefined) return undefined;
  const columns = format.split('\t').map((column) => columnOf(column, fields));
  if (!columns.every((column) => column !== undefined)) return undefined;
  const filters: Record<string, Record<string, true>> = {};
  for (const filter of options.filter ?? []) {
    const [key = '', ...value] = filter.split('=');
    filters[key] = { ...filters[key], [value.join('=')]: true };
  }
  const query = new URLSearchParams({ filters: JSON.stringify(filters), ...(options.all === true && { all: '1' }) });
  return async (api) => {
    const listed = read(await api.get(`${path}?${query.toString()}`), options['no-trunc'] !== true);
    return printing(listed.map((one) => columns.map((column) => column(one)).join('\t')));
  };
}

function columnOf(template: string, known: readonly string[]): ((one: Listed) => string) | undefined {
  const label = /^\{\{\.Label "([\w.-]+)"\}\}$/.exec(template)?.[1];
  if (label !== undefined) return ({ labels }) => labels?.[label] ?? '';
  const field = known.find((name) => template === `{{.${name}}}`);
  return field === undefined ? undefined : ({ fields }) => fields[field] ?? '';
}

function printing(lines: readonly string[]): Printed {
  return { exitCode: 0, stdout: lines.map((line) => `${line}\n`).join(''), stderr: '' };
}
