import { describe, expect, it } from 'vitest';
import { readAlerts, readDashboard } from '../support/monitoring-files.js';

describe('monitoring/alerts.yml', () => {
  it.each(readAlerts())('$alert says what it means, what to do, and how urgent that is', ({ labels, annotations }) => {
    expect(['critical', 'warning']).toContain(labels['severity']);
    expect(Object.keys(annotations)).toEqual(['summary', 'description']);
  });

  it('has each name once', () => {
    const names = readAlerts().map(({ alert }) => alert);
    expect(names).not.toEqual([]);
    expect(new Set(names).size).toBe(names.length);
  });
});

describe('monitoring/dashboard.json', () => {
  // A range query would list every server that was the primary in the time range.
  it.each(readDashboard().panels.filter(({ type }) => type === 'stat'))('shows $title as of now', ({ targets }) => {
    expect(targets).toMatchObject([{ instant: true }]);
  });

  it('has its panels side by side, each with an id of its own', () => {
    const { panels } = readDashboard();
    expect(panels.map(({ type }) => type)).toContain('stat');
    const cells = panels.flatMap(({ gridPos: { x, y, w, h } }) =>
      Array.from({ length: w * h }, (_, index) => `${x + (index % w)},${y + Math.floor(index / w)}`),
    );
    expect(new Set(cells).size).toBe(cells.length);
    expect(new Set(panels.map(({ id }) => id)).size).toBe(panels.length);
    expect(Math.max(...panels.map(({ gridPos: { x, w } }) => x + w))).toBeLessThanOrEqual(24);
  });
});
