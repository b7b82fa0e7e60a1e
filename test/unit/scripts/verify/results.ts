/** Results of a verification of three servers. */
import type { Finding, Verification } from '../../../../scripts/access/verification.js';

export const [primary, first, second] = ['pgraft-primary', 'pgraft-replica1', 'pgraft-replica2'];

export function result(changes: Partial<Verification> = {}): Verification {
  const servers = [primary, first, second];
  return {
    at: '2026-01-02T03:04:05.000Z',
    primary,
    term: 1,
    servers,
    bytes: 1024,
    findings: [],
    gaps: [],
    limits: [],
    ...changes,
  };
}

export function finding(check: Finding['check'], server: string, relation = 'public.account'): Finding {
  return {
    check,
    server,
    ...(check !== 'wal' && check !== 'links' && { database: 'app', relation }),
    problem: 'it is wrong',
  };
}
