/** 0.2.0 is the first release that keeps its version and its records on the servers. */
import { describe } from 'vitest';
import { testTakeOver } from './declared-take-over.js';

describe('a cluster of 0.2.0 with TLS, declared roles, rights given by hand and a logical slot', () => {
  testTakeOver('f393f428');
});
