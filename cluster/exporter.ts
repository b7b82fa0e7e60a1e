/** The setting `exporter` and the container that it declares. Pure. */
import type { z } from 'zod';
import { portOffsets } from './endpoints.js';
import { numberBetween, objectLike, optional } from './settings/types.js';

const settings = objectLike('{"port": 9187}, or true', {
  port: numberBetween(1, 65535, 'the port that Prometheus scrapes').optional().meta({
    description: 'Host port that Prometheus scrapes',
    propDefault: '9187, or 3755 above `postgresPort`',
  }),
});

export const exporterSettings = optional(settings.meta({ title: 'PgraftExporter' }));

export type ExporterSettings = Readonly<z.output<typeof settings>>;

export interface ExporterSpec {
  readonly container: string;
  /** On the host. */
  readonly port: number;
  /** The id of its machine. @default - the cluster has no `hosts` */
  readonly machine?: number | undefined;
}

/** The cluster's exporter; undefined unless `exporter` is set. */
export function exporterOf({
  prefix,
  postgresPort,
  exporter,
}: {
  readonly prefix: string;
  readonly postgresPort: number;
  readonly exporter?: ExporterSettings | undefined;
}): ExporterSpec | undefined {
  if (exporter === undefined) return undefined;
  return { container: `${prefix}-exporter`, port: exporter.port ?? postgresPort + portOffsets.exporter };
}
