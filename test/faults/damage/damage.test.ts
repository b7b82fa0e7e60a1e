/** Every file of a standby's volume, spoilt: what its users see, and how it is mended. */
import { describe } from 'vitest';
import { sample } from '../../support/sample.js';
import { playDamages } from './damaged-standby.js';
import { raftDamages } from './raft-damages.js';
import { volumeDamages } from './volume-damages.js';

const sampled = [...sample('Raft files', raftDamages, 3), ...sample('volume files', volumeDamages, 3)];

describe("a standby's spoilt file:", () => {
  playDamages([...raftDamages, ...volumeDamages].filter((damage) => damage.telling ?? sampled.includes(damage)));
});
