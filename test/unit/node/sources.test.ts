/** Rules for the text of the entry point, which shellcheck does not know. */
import { expect, it } from 'vitest';
import { shellFiles } from './entry-point-files.js';

const lines = shellFiles.flatMap(({ file, content }) =>
  content
    .replaceAll('\\\n', ' ')
    .split('\n')
    .filter((text) => !/^\s*#/.test(text))
    .map((text) => ({ file, text })),
);

const filesWith = (pattern: RegExp) => [
  ...new Set(lines.filter(({ text }) => pattern.test(text)).map(({ file }) => file)),
];

const variable = String.raw`\$\{?(\w*data|copy|discarded|restored|upgraded?|replaced|version|volume)_dir\b(:\?)?\}?`;
/** A data directory, one that contains it, or all that is in it. */
const whole = String.raw`${variable}(/\$\w*major)?(/main[.\w]*)?["/*]*(?=[\s;)]|$)`;
const removal = new RegExp(
  String.raw`\b(rm|rmdir|mv|remove_directory|durable_rename|durable_remove) [^|&;]*${whole}|\bfind "?${whole}.*(-delete|\brm\b)|\bgive_up_directory\b`,
);

it.each([
  ['rm -rf "$spool_dir" "$data_dir"', true],
  ['rm -rf "${data_dir:?}/"*', true],
  ['mv -T "$other" "$volume_dir/$newer_major/main"', true],
  ['has_data || remove_directory "$version_dir"', true],
  ['find "$data_dir" -mindepth 1 -delete', true],
  ['rm -f "$data_dir"/*.signal "$data_dir/postmaster.pid"', false],
])('%s counts as the removal of a data directory: %s', (line, counts) => {
  expect(removal.test(line)).toBe(counts);
});

it('R31: one file removes or replaces data directories', () => {
  expect(filesWith(removal)).toEqual(['volume/data-directory.sh']);
});

it('R31: every call that gives up data has a reason', () => {
  const call = /\b(remove_data|retire_data|retire_former_version|remove_copy|retire_copy)\b(?!\(\))(.*)/;
  const reasons = lines.flatMap(({ text }) => call.exec(text)?.[2] ?? []);
  expect(reasons).not.toEqual([]);
  expect(reasons.filter((reason) => !/^ ['"][^'"]/.test(reason))).toEqual([]);
});

it('one file reads JSON, and none matches it with a pattern', () => {
  expect(filesWith(/"[a-z-]+\\?":|'"[a-z]+"'/)).toEqual([]);
  expect(filesWith(/\b(jq|read_json|json_says) /)).toEqual(['backups/archive-json.sh']);
});

it('no function is defined twice, since the later one would win', () => {
  const names = lines.flatMap(
    ({ text }) => /^\s*(?:function +([\w-]+)|([\w-]+) *\(\) *[{(])/.exec(text)?.slice(1).join('') ?? [],
  );
  expect(names).toContain('main');
  expect(names.filter((name, index) => names.indexOf(name) !== index)).toEqual([]);
});
