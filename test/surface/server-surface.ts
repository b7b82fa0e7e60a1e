/** The part of the surface that the extension declares, read from its SQL and C sources. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { requirement } from './compare.js';

export function serverSurface(root: string): string[] {
  // the second is its place up to 1c339b6
  const directory = ['images/server/pgraft', 'image/pgraft'].map((path) => join(root, path)).find(existsSync);
  if (directory === undefined) throw new Error(`${root} has no sources of the extension`);
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  const read = (names: string[]) => names.map((name) => readFileSync(join(directory, name), 'utf8'));
  const named = (pattern: RegExp) => files.filter((name) => pattern.test(name));
  const target = (script: string) => script.replace(/^.*--|\.sql$/g, '');
  const scripts = named(/^pgraft--.*\.sql$/).sort((a, b) =>
    target(a).localeCompare(target(b), 'en', { numeric: true }),
  );
  const gucs = captures(
    read(named(/^server\/.*\.c$/)).join('\n'),
    /\b(?:DefineCustom|define_)\w+\(\s*"(pgraft\.\w+)"/g,
  );
  return [
    ...sqlSurface(read(scripts).join('\n')),
    ...gucs.map((name) => `guc ${name}`),
    ...http(read(named(/^core\/health.*\.c$/))),
  ];
}

/** The functions that are left after these statements. */
export function sqlSurface(scripts: string): string[] {
  const text = scripts.replace(/--.*|'(?:[^']|'')*'/g, (match) => (match.startsWith('--') ? '' : "''"));
  const statements = /\b(CREATE|DROP) (?:OR REPLACE )?FUNCTION (?:IF EXISTS )?(\w+) ?(?:\(([^)]*)\))?([^;]*);/gi;
  const functions = new Map<string, string[]>();
  for (const [, verb = '', name = '', list = '', rest = ''] of text.replace(/\s+/g, ' ').matchAll(statements)) {
    if (verb.toUpperCase() === 'DROP') functions.delete(name);
    else functions.set(name, [...(functions.get(name) ?? []), ...sqlFunction(`sql ${name}`, list, rest)]);
  }
  return [...functions.values()].flat();
}

function sqlFunction(owner: string, list: string, rest: string): string[] {
  const items = (text: string) => text.split(',').flatMap((item) => item.trim() || []);
  const inputs = items(list).filter((item) => !/^OUT /i.test(item));
  const outputs = items(list).flatMap((item) => captures(item, /^OUT (.*)/gi));
  const columns = [...outputs, ...captures(rest, /RETURNS TABLE ?\(([^)]*)\)/gi).flatMap(items)];
  return [
    owner,
    ...inputs.flatMap((input, index) => {
      const [declared, fallback] = input.split(/ DEFAULT /i);
      const name = `argument ${index + 1}`;
      return [`${owner} ${name}: ${declared ?? ''}`, ...(fallback === undefined ? [requirement(owner, name)] : [])];
    }),
    ...columns.map((column, index) => `${owner} column ${index + 1}: ${column}`),
    ...captures(rest, /RETURNS ((?:SETOF )?[\w[\]]+)/gi).map((type) => `${owner} returns ${type}`),
  ];
}

/** The keys of a document are listed without their nesting, under the first route that has it. */
function http(files: readonly string[]): string[] {
  const source = files.join('\n');
  const functions = files.flatMap((text, file) =>
    [...text.matchAll(/^(\w+)\(([^]*?)^}/gm)].map(([, name = '', body = '']) => ({ file, name, body })),
  );
  // two files may have static functions of one name
  const find = (name: string, from?: number) =>
    functions.filter((one) => one.name === name && (one.file === from || name.startsWith('pgraft_')));
  const keysOf = (writer: string) => {
    // grows while it is iterated
    const called = new Set(find(writer));
    for (const { file, body } of called)
      for (const callee of captures(body, /(\w+)\(/g).flatMap((name) => find(name, file))) called.add(callee);
    return [...called].flatMap(({ body }) => captures(body, /\\"(\w+)\\":/g));
  };
  const routes = [...source.matchAll(/\{"(\/[^"]*)", \w+, (\w+),/g)].map(([, path = '', writer = '']) => ({
    path,
    writer,
  }));
  return [
    ...routes.flatMap(({ path, writer }) => {
      const first = routes.find((route) => route.writer === writer)?.path ?? path;
      const facts = first === path ? keysOf(writer).map((key) => `key ${key}`) : [`has the keys of ${first}`];
      return [`route ${path}`, ...facts.map((fact) => `route ${path} ${fact}`)];
    }),
    ...captures(source, /pgraft_query_value\(query, "(\w+)"/g).map((name) => `route parameter ${name}`),
    ...captures(source, /\b(?:write_number|write_seconds|describe)\(\s*text,\s*"(\w+)"/g).map(
      (name) => `metric pgraft_${name}`,
    ),
  ];
}

function captures(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([, capture = '']) => capture);
}
