/** The project's configuration with one more reporter. `--reporter` would take the place of the others. */
import { mergeConfig } from 'vitest/config';
import project from '../../../vitest.config.js';
import { FileResults, fileResultsVariable } from './file-results.js';

const path = process.env[fileResultsVariable];
if (path === undefined) throw new Error(`${fileResultsVariable} is not set; this configuration is for .ci/suites`);

export default mergeConfig(project, { test: { reporters: [new FileResults(path)] } });
