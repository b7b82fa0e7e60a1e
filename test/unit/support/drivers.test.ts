import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { drivers, type Driver } from '../../../scripts/status/driver-urls.js';
import { triedDrivers } from '../../cluster/clients/drivers/table.js';

it("the guide's table has each form of `url --driver`, with exactly the drivers and versions that are tried", () => {
  const page = readFileSync(join(import.meta.dirname, '../../../docs', 'guide/clients.md'), 'utf8');
  const section = page.split(/^## /m).find((text) => text.startsWith('Drivers\n')) ?? '';
  const lines = section.split('\n').filter((line) => line.startsWith('|'));
  const rows = lines.slice(2).map((line) => line.split(/\s*\|\s*/).slice(1, 3));
  const triedWith = (form: Driver) =>
    triedDrivers.filter((driver) => driver.form === form).map(({ name, version }) => `${name} ${version}`);
  expect(rows.sort()).toEqual(drivers.map((form) => [`\`${form}\``, triedWith(form).join(', ')]).sort());
});

it('every form of `url --driver` is tried, but that for .NET', () => {
  expect(drivers.filter((form) => !triedDrivers.some((driver) => driver.form === form))).toEqual(['npgsql']);
});
