/** 0.4.0 is the first release whose backups have bundles. */
import { describe } from 'vitest';
import { testTakeOver } from './declared-take-over.js';

describe('a cluster of 0.4.0 with TLS, declared roles, rights given by hand and a logical slot', () => {
  testTakeOver('242d6835');
});
