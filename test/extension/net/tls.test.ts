/** TLS under the connections between servers. */
import { tellLibraftProgram } from './libraft-program.js';

tellLibraftProgram('tls_test');
