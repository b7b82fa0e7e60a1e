/** What monitoring/ has for Prometheus and Grafana. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';

export const monitoringDirectory = join(import.meta.dirname, '..', '..', 'monitoring');

export interface Alert {
  readonly alert: string;
  readonly expr: string;
  readonly for?: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
}

interface Dashboard {
  readonly panels: readonly {
    readonly id: number;
    readonly type: string;
    readonly title: string;
    readonly gridPos: { readonly x: number; readonly y: number; readonly w: number; readonly h: number };
    readonly targets: readonly { readonly expr: string; readonly instant?: boolean }[];
  }[];
}

const read = (name: string) => readFileSync(join(monitoringDirectory, name), 'utf8');

export function readAlerts(): readonly Alert[] {
  const { groups } = parse(read('alerts.yml')) as { groups: readonly { rules: readonly Alert[] }[] };
  return groups.flatMap(({ rules }) => rules);
}

export function readDashboard(): Dashboard {
  return JSON.parse(read('dashboard.json')) as Dashboard;
}

/** Every expression that these files have. */
export function expressions(): string[] {
  return [
    ...readAlerts().map(({ expr }) => expr),
    ...readDashboard().panels.flatMap(({ targets }) => targets.map(({ expr }) => expr)),
  ];
}
