/** Engine precedes another hook, in its process, if synthesis could not tell the engine of the stack's provider. */
import { resolve } from 'node:path';
import { hookEngineVariable, stackOfUnknownEngine } from '../../base/provider-engine.mjs';
import { readHookCluster } from '../../cluster/hook-input.js';
import { openEngines } from '../access/engines.js';
import { main } from '../lib/command.js';
import { describeProcess } from '../lib/processes.mjs';
import { engineText, expectSameEngine } from '../operations/checks/same-engine.js';
import { pullObjects } from '../operations/checks/stack-state.js';

await main(async () => {
  const { prefix } = readHookCluster(process.env);
  const directory = resolve(stackOfUnknownEngine(process.env[hookEngineVariable]) ?? '');
  // see run.mjs for the arguments
  const terraform = describeProcess(Number(process.argv[3]))?.command[0] ?? 'terraform';
  const fix =
    "the Terraform state is needed to tell whether this deploy's scripts use the same Docker engine as the stack's provider; run this again when it can be read";
  if (!(await expectSameEngine(prefix, await pullObjects(terraform, directory, fix), openEngines())))
    console.log(`uses ${engineText()}, which has to be that of the stack's Docker provider`);
  return 0;
});
