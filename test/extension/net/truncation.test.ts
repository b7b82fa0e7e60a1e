/** A Raft log whose truncation was interrupted. */
import { tellLibraftProgram } from './libraft-program.js';

tellLibraftProgram('truncation_test');
