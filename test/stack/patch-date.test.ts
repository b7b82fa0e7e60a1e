import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { resources, synthesize, type Template } from './synthesize.js';

const features = { pooler: true, exporter: true, backup: { s3: { bucket: 'backups', endpoint: 'store.example.com' } } };
const hosts = { 1: 'root@192.0.2.1', 2: 'root@192.0.2.2', 3: 'root@192.0.2.3' };

const imagesOf = (template: Template) =>
  Object.values(resources(template, 'docker_container')).map(({ image }) => String(image));

describe.each([
  ['on one machine', features],
  ['with hosts', { ...features, hosts }],
])('a cluster %s', (_, context) => {
  const plain = synthesize(context);

  // golden.test.ts has the resources themselves, as they were before the setting existed
  it('has no trace of patchDate without the setting, and other sources change only hashes', () => {
    expect(plain.text).not.toMatch(/PATCH_DATE|pgraft\.patched|patchDate/);
    for (const image of imagesOf(plain)) expect(image).toMatch(/:(17-)?[0-9a-f]{12}$/);
    const edited = synthesize(context, (root) => {
      for (const name of ['server', 'pooler', 'exporter'])
        writeFileSync(join(root, 'images', name, 'Dockerfile'), 'FROM scratch\nLABEL other=sources\n');
    });
    const withoutHashes = ({ text }: Template) => text.replaceAll(/\b[0-9a-f]{12}\b/g, '<hash>');
    expect(imagesOf(edited).filter((image) => imagesOf(plain).includes(image))).toEqual([]);
    expect(withoutHashes(edited)).toBe(withoutHashes(plain));
  });

  it('gives every container another image with each patchDate, and has the same resources', () => {
    const dated = ['2027-01-05', '2027-01-05.2'].map((patchDate) => synthesize({ ...context, patchDate }));
    expect(new Set([plain, ...dated].flatMap(imagesOf)).size).toBe(9);
    const names = ({ resource }: Template) => Object.values(resource).flatMap((named) => Object.keys(named));
    for (const template of dated) expect(names(template)).toEqual(names(plain));
  });
});
