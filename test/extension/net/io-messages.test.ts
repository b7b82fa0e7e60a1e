/** Messages that would crash libraft are filtered out. */
import { tellLibraftProgram } from './libraft-program.js';

tellLibraftProgram('io_messages_test');
