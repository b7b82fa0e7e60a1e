import type { Docker } from '../../access/docker.js';
import type { Report } from '../../lib/report.js';

/** What an operation needs that asks no server by SQL. */
export interface Tools {
  readonly docker: Docker;
  readonly report: Report;
}
