/** The writes that the io layer passes on to libraft's files. */
import { tellLibraftProgram } from './libraft-program.js';

tellLibraftProgram('storage_test');
