/** Where a server's container shows a setting in Terraform's plan. The review names a change by it. Pure. */
import { portsInside } from '../endpoints.js';

export interface Trace {
  /** Of `docker_container`. */
  readonly attribute: string;
  /** The label or variable within that attribute. @default - none */
  readonly entry?: string;
  /** The setting as the review shows it, from the attribute's value; undefined if that does not tell. */
  readonly shown: (value: unknown) => string | undefined;
}

/** An attribute that is a limit. The registry's provider stores an unset one as zero, or as empty text. */
export function inLimit(attribute: string, unit: string): Trace {
  return { attribute, shown: (value) => (Number(value) > 0 ? `${Number(value)} ${unit}` : 'no limit') };
}

/** @param absent is shown if the container lacks the label */
export function inLabel(entry: string, absent?: string): Trace {
  const shown = (value: unknown) => labelsIn(value).find(({ label }) => label === entry)?.value ?? absent;
  return { attribute: 'labels', entry, shown };
}

/** @param empty is shown if the variable is empty or missing */
export function inVariable(entry: string, empty: string): Trace {
  const shown = (value: unknown) => {
    const text = variablesIn(value).get(entry) ?? '';
    return text === '' ? empty : text;
  };
  return { attribute: 'env', entry, shown };
}

interface Port {
  readonly internal: unknown;
  readonly external: unknown;
  readonly ip: unknown;
}

/** @param absent is shown if the port is not published */
export function inPort(use: ReturnType<typeof useOf>, part: 'external' | 'ip', absent?: string): Trace {
  const shown = (value: unknown) => {
    const found = (Array.isArray(value) ? (value as Port[]) : []).find((port) => useOf(port) === use)?.[part];
    return typeof found === 'string' || typeof found === 'number' ? String(found) : absent;
  };
  return { attribute: 'ports', shown };
}

function useOf({ internal }: Port): 'postgres' | 'health' | 'raft' {
  if (internal === portsInside.postgres) return 'postgres';
  return internal === portsInside.health ? 'health' : 'raft';
}

/** @param value of the attribute `labels` */
export function labelsIn(value: unknown): readonly { readonly label: string; readonly value: string }[] {
  return Array.isArray(value) ? (value as { label: string; value: string }[]) : [];
}

/** @param value of the attribute `env` */
export function variablesIn(value: unknown): Map<string, string> {
  const entries = Array.isArray(value) ? value.filter((entry) => typeof entry === 'string') : [];
  return new Map(entries.map((entry) => [entry.slice(0, entry.indexOf('=')), entry.slice(entry.indexOf('=') + 1)]));
}
