import { describe, expect, it } from 'vitest';
import { readConfiguration } from '../../../cluster/configuration-file.js';

const read = (text: string | Buffer) =>
  readConfiguration(typeof text === 'string' ? Buffer.from(text) : text, ['nodes', 'prefix']);

describe('cdktf.json', () => {
  it('has the settings in its context, whatever its line ends', () => {
    expect(read('{\r\n"app": "x",\r\n"context": {"nodes": 5}}')).toMatchObject({ context: { nodes: 5 }, mistakes: [] });
    expect(read('{"app": "x"}')).toMatchObject({ context: {}, mistakes: [] });
  });

  it.each([
    ['{\n"context": {"nodes": 3,\n}}', 'line 2: a comma after the last entry; remove it'],
    ['{\n// mine\n"context": {}}', 'line 2: a comment, which JSON does not have; remove it'],
    ['// mine\n{"context": {}}', 'line 1: a comment, which JSON does not have; remove it'],
    ['{\n"context": {"prefix": exc}\n}', 'line 2: "e" is not expected there; make it JSON again'],
    ['{\n"context": {"packages": ["a",]}\n}', 'line 2: a comma after the last entry; remove it'],
    ["{'context': {}}", 'line 1: a single quote; JSON has double ones'],
    ['{"context": {"nodes": 3\n"prefix": "a"}}', 'line 1: no comma at its end; add it'],
    ['{"context": {"nodes": 3}', 'line 1: the file ends too early; a closing } or " is missing'],
    ['{"Context": {"nodes": 3}}', 'line 1, "Context": write it in small letters'],
    ['{\n"nodes": 3}', 'line 2, "nodes": has no effect outside "context"; move it into "context"'],
    ['{"context": []}', '"context": not an object; write {"nodes": 3}'],
    ['[]', 'line 1: not an object; write {"context": {"nodes": 3}}'],
    ['\uFEFF{}', 'line 1: begins with a byte order mark, which cdktf cannot read; save it as UTF-8 without one'],
    [Buffer.from('{}', 'utf16le'), 'line 1 has a zero byte, as text in UTF-16 does; save it as UTF-8'],
    [
      Buffer.from('{\n"context": {"prefix": "é"}}', 'latin1'),
      'line 2 has a character in another encoding; save it as UTF-8',
    ],
  ])('names line and cause: %j', (text, mistake) => {
    expect(read(text)).toMatchObject({ context: {}, mistakes: [mistake] });
  });
});
