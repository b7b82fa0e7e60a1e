/** How long a member waits for a connection. */
import { tellLibraftProgram } from './libraft-program.js';

tellLibraftProgram('dial_test');
