/** Set up before each file of unit tests. Left alone, fast-check takes its seed from the clock. */
import fc from 'fast-check';
import { seed } from './seed.js';

fc.configureGlobal({ seed });
