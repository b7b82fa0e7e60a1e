/** Members that are added while the leader takes snapshots. The members run without PostgreSQL. */
import { afterAll, beforeAll, expect, it, onTestFailed } from 'vitest';
import { byDepth } from '../../support/depth.js';
import { eventually } from '../../support/eventually.js';
import { Code, ServingGroup } from './serving-group.js';

const rounds = byDepth({ small: 48, full: 240 });
/** Rounds of five different lengths, so that a snapshot falls due at each of their entries in turn. */
const fillers = (round: number) => (round * 2) % 5;

let group: ServingGroup;
beforeAll(async () => {
  group = ServingGroup.create(3, ['SNAPSHOTS_OFTEN=yes', 'DISK_IS_SLOW=yes']);
  for (const id of [1, 2, 3]) await group.start(id);
});
afterAll(() => {
  group.remove();
});

it(
  'a member that lost its state follows again, whichever entry of a new term begins a snapshot',
  async () => {
    onTestFailed(() => {
      for (const { id, said } of [1, 2, 3].map((id) => group.member(id))) console.error(`node ${id}:`, said.slice(-20));
    });
    for (let round = 0; round < rounds; round += 1) {
      const first = await group.leader();
      const [next, lost] = [1, 2, 3].filter((id) => id !== first.id) as [number, number];
      for (let entry = 0; entry < fillers(round); entry += 1) await first.request(`set cluster_name filler${entry}`);
      const transfer = async () => first.request(`transfer ${next}`);
      await eventually('a transfer', transfer, ({ code }) => code === Code.done, 10_000);
      await group.kill(lost);
      group.lose(lost);
      const member = await group.start(lost);
      const name = `${lost} ${group.incarnation(lost)}`;
      await member.shows('its vote', ({ names, servers }) => names.includes(name) && servers.includes(`${lost} voter`));
      expect(await (await group.leader()).request(`set cluster_name round${round}`)).toMatchObject({ code: Code.done });
      await member.shows('the next entry', (status) => status.name === `round${round}`);
    }
  },
  rounds * 10_000,
);
