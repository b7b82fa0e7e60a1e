import { expect, it } from 'vitest';
import { imageAgeLines, readImageAges } from '../../../../scripts/status/image-ages.js';
import { dockerAnswering, healthyView, runningImages } from '../fakes.js';

const history = (installed: string) =>
  `2027-01-05T10:00:00Z\tCOPY node\n2027-01-04T10:00:00Z\tRUN apt-get install -y $PACKAGES\n` +
  `${installed}\t/bin/sh -c apt-get update && apt-get -o A=b install -y tini\n2026-01-01T00:00:00Z\t\n`;

it('the age is that of the packages in the oldest image of a kind, and an unknown age is not zero', async () => {
  const { engines } = dockerAnswering((args) => {
    if (args[0] === 'ps') return runningImages({ new: 'server', old: 'server', pool: 'pooler', gone: 'exporter' });
    if (args.includes('gone')) return { exitCode: 1, stderr: 'Error: No such image: gone' };
    return history(args.includes('old') ? '2026-12-06T12:00:00+01:00' : '2027-01-04T09:00:00Z');
  });
  const images = await readImageAges('pgraft', engines, Date.parse('2027-01-05T12:00Z'));
  expect(imageAgeLines({ ...healthyView(3), images }).join()).toContain(
    'Age of the images: servers 30 days, poolers 1 day, exporter not known',
  );
});
