/** 7b03924 is the first release with TLS, declared roles and logical slots. */
import { describe } from 'vitest';
import { testTakeOver } from './declared-take-over.js';

describe('a cluster of 7b03924 with TLS, declared roles, rights given by hand and a logical slot', () => {
  testTakeOver('7b03924');
});
