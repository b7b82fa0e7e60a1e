import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { currentAttempt, readRecord, recordPath } from '../../../../cluster/cluster-record.js';
import {
  beginFirstDeploy,
  beginJoining,
  changeRecord,
  finishFirstDeploy,
  forgetRecord,
  isDeployUnfinished,
  isFirstDeployUnfinished,
} from '../../../../scripts/state/deploy-record.js';

describe('the record of a cluster', () => {
  let root: string;
  const path = () => recordPath(root, 'pgraft');
  const read = () => readRecord(path());
  const attempt = () => currentAttempt(read().firstDeploy);
  const write = (name: string, text: string) => {
    mkdirSync(dirname(path()), { recursive: true });
    writeFileSync(join(dirname(path()), name), text);
  };
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'pgraft-record-'));
  });
  afterEach(() => {
    rmSync(root, { recursive: true });
  });

  it('counts each interrupted attempt, until the cluster has formed', () => {
    expect(attempt()).toBe(1);
    beginFirstDeploy('pgraft', root);
    expect(isFirstDeployUnfinished('pgraft', root)).toBe(true);
    expect(attempt()).toBe(2);
    beginFirstDeploy('pgraft', root);
    finishFirstDeploy('pgraft', root);
    expect(isFirstDeployUnfinished('pgraft', root)).toBe(false);
    expect(attempt()).toBe(2);
  });

  it('counts no further attempt once a server may be a member', () => {
    beginFirstDeploy('pgraft', root);
    beginJoining('pgraft', root);
    expect([attempt(), isFirstDeployUnfinished('pgraft', root)]).toEqual([1, true]);
  });

  it('is not made for a cluster that formed without one, nor kept for one that is gone', () => {
    finishFirstDeploy('pgraft', root);
    expect(existsSync(dirname(path()))).toBe(false);
    beginFirstDeploy('pgraft', root);
    forgetRecord('pgraft', root);
    expect(readdirSync(dirname(path()))).toEqual([]);
    expect(attempt()).toBe(1);
  });

  it('marks a deploy as unfinished until it succeeds', () => {
    expect(isDeployUnfinished('pgraft', root)).toBe(false);
    changeRecord('pgraft', { unfinished: true }, root);
    changeRecord('pgraft', { unfinished: true }, root);
    expect(isDeployUnfinished('pgraft', root)).toBe(true);
    changeRecord('pgraft', { unfinished: undefined }, root);
    changeRecord('pgraft', { unfinished: undefined }, root);
    expect(isDeployUnfinished('pgraft', root)).toBe(false);
    expect(readdirSync(dirname(path()))).toEqual([]);
  });

  it.each([
    ['first-deploy.json', '{"attempt":2,"finished":true}\n', { firstDeploy: { attempt: 2, finished: true } }],
    ['first-deploy.json', '{"attempt":1,"finished":false}\n', { firstDeploy: { attempt: 1, finished: false } }],
    ['unfinished', 'npm start has begun a deploy that has not ended well yet\n', { unfinished: true }],
    ['failover-paused', 'a hook has paused failover for a lowered setting\n', { failoverPaused: true }],
  ] as const)('takes over %s %j of an older version', (name, text, record) => {
    write(name, text);
    expect(read()).toEqual(record);
    const [key = ''] = Object.keys(record);
    const other = key === 'unfinished' ? ({ failoverPaused: true } as const) : ({ unfinished: true } as const);
    changeRecord('pgraft', other, root);
    expect(readdirSync(dirname(path()))).toEqual(['cluster.json']);
    expect(read()).toEqual({ ...record, ...other });
  });

  it('migrates all legacy files together, and does not read them again', () => {
    write('first-deploy.json', '{"attempt":3,"finished":true}');
    write('strangers.json', '{"strangers":[]}');
    write('unfinished', '');
    write('failover-paused', '');
    changeRecord('pgraft', { failoverPaused: undefined }, root);
    const record = { firstDeploy: { attempt: 3, finished: true }, unfinished: true };
    expect(read()).toEqual(record);
    // of a process that was killed before it had removed it
    write('failover-paused', '');
    expect(read()).toEqual(record);
  });

  it.each([
    ['cluster.json', ''],
    ['cluster.json', '[]'],
    ['cluster.json', '{"firstDeploy": {"attempt": 1}}'],
    ['cluster.json', '{"firstDeploy": {"attempt": "1", "finished": true}}'],
    ['first-deploy.json', ''],
    ['first-deploy.json', '{"attempt": 1}'],
    ['first-deploy.json', '[]'],
  ])('refuses %s with %j, and says what to do', (name, text) => {
    write(name, text);
    expect(() => isFirstDeployUnfinished('pgraft', root)).toThrow(`${name} is damaged; write {`);
  });

  it('reads a record with the list of unmanaged containers, which releases up to 0.4.0 have kept', () => {
    write('cluster.json', '{"unfinished":true,"unmanaged":["c0ffee"]}');
    expect(read()).toMatchObject({ unfinished: true });
  });
});
