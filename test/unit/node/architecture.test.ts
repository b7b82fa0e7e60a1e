import { expect, it, onTestFinished } from 'vitest';
import { changeText } from '../../../scripts/operations/upgrade/architecture.js';
import { NodeShell } from './node-shell.js';

it('the entry point records a change of architecture with the same statement as the scripts', () => {
  const node = new NodeShell();
  onTestFinished(() => {
    node.dispose();
  });
  const statement = /UPDATE [^;]+/.exec(node.call('echo "$change_architecture"').stdout)?.[0];
  expect(statement?.toLowerCase()).toBe(changeText.trim().replace('public.', ''));
});
