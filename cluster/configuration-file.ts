/** Parses the context of cdktf.json, with error messages that name the line and the fix. Pure. */
import { decodeText } from '../base/text-file.mjs';

export interface Configuration {
  /** The command that cdktf runs. */
  readonly app?: string | undefined;
  readonly context: Readonly<Record<string, unknown>>;
  /** Each begins with its location in the file. */
  readonly mistakes: readonly string[];
}

/** @param names the names of all settings, to detect one that is misplaced outside "context" */
export function readConfiguration(bytes: Buffer, names: readonly string[]): Configuration {
  const mistake = (...mistakes: string[]) => ({ context: {}, mistakes });
  let text: string;
  try {
    text = decodeText(bytes, (cause) => new Error(`${cause}; save it as UTF-8`));
  } catch (error) {
    return mistake((error as Error).message);
  }
  // cdktf reads the file, too
  if (bytes[0] === 0xef) {
    return mistake('line 1: begins with a byte order mark, which cdktf cannot read; save it as UTF-8 without one');
  }
  let content: unknown;
  try {
    content = JSON.parse(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return mistake(describe(text, syntaxErrorOffset(text)));
  }
  if (!isObject(content)) return mistake('line 1: not an object; write {"context": {"nodes": 3}}');
  const misplaced = Object.keys(content).flatMap((key) => {
    const line = `line ${lineOf(text, text.indexOf(JSON.stringify(key)))}, ${JSON.stringify(key)}`;
    if (key !== 'context' && key.toLowerCase() === 'context') return [`${line}: write it in small letters`];
    return names.includes(key) ? [`${line}: has no effect outside "context"; move it into "context"`] : [];
  });
  const { context = {}, app: command } = content;
  const app = typeof command === 'string' ? command : undefined;
  if (!isObject(context)) return { app, ...mistake(...misplaced, '"context": not an object; write {"nodes": 3}') };
  return { app, context, mistakes: misplaced };
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** The offset of the syntax error, found by bisection because Node does not always report it. */
function syntaxErrorOffset(text: string): number {
  let low = 0;
  let high = text.trimEnd().length;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (isJsonPrefix(text.slice(0, middle + 1))) low = middle + 1;
    else high = middle;
  }
  return low;
}

function isJsonPrefix(beginning: string): boolean {
  try {
    JSON.parse(beginning);
    return true;
  } catch (error) {
    const { message } = error as Error;
    const position = /at position (\d+)/.exec(message)?.[1];
    return position === undefined ? message.includes('end of JSON input') : Number(position) >= beginning.length;
  }
}

function describe(text: string, position: number): string {
  const before = text.slice(0, position).trimEnd();
  const found = text[position];
  if (found === undefined)
    return `line ${lineOf(text, position)}: the file ends too early; a closing } or " is missing`;
  if (before.endsWith(',') && /[}\]]/.test(found)) {
    return `line ${lineOf(text, before.length - 1)}: a comma after the last entry; remove it`;
  }
  const line = `line ${lineOf(text, position)}`;
  if (found === '/' || found === '#') return `${line}: a comment, which JSON does not have; remove it`;
  if (found === "'") return `${line}: a single quote; JSON has double ones`;
  if (found === '"' && /["\d\w}\]]$/.test(before))
    return `line ${lineOf(text, before.length - 1)}: no comma at its end; add it`;
  return `${line}: ${JSON.stringify(found)} is not expected there; make it JSON again`;
}

function lineOf(text: string, position: number): number {
  return text.slice(0, position).split('\n').length;
}
