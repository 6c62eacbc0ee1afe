import { expect } from 'chai';
import { itLong } from '../../support/long.ts';
import { admit, eventually, Hosts } from '../hosts.ts';
import type { Json } from '../support/pilot.ts';
import { ScriptedServer } from '../upstream/scripted-server.ts';
import { MONTH_MS, operate, startTrade, type Side } from './clusters.ts';
import { answerSlowly, ChatLoad } from './members.ts';

describe('a priced peering that has ended', function () {
  this.timeout(400_000);
  let hosts: Hosts;
  let upstream: ScriptedServer;
  before(async () => {
    hosts = new Hosts();
    upstream = await ScriptedServer.start(answerSlowly);
  });
  after(() => Promise.all([hosts.close(), upstream.stop()]));

  const debtAt = async (side: Side): Promise<Json> =>
    JSON.parse(await operate(side, 'ledger', 'settle', '--json')).debts[0];

  itLong(
    'R2-9: still gets its last statement, which a new bridge recovers, and both clusters see its payment',
    async () => {
      const { town, lab, members } = await startTrade(hosts, upstream.url, 1);
      const load = new ChatLoad(town.hosts[0].url, members.slice(0, 1));
      await load.untilAnswered(2);
      // The load runs until the end, so some answers are in no statement yet.
      await operate(lab, 'cluster', 'peer', town.name, '--end', '--yes');
      await load.stop();
      await eventually(
        'the last statement',
        async () => (await debtAt(lab)).running.givenMicros === 0,
        5 * MONTH_MS,
      );

      const { outstandingMicros } = await debtAt(lab);
      expect(outstandingMicros).to.be.above(0);
      await town.bridges[0].stop('SIGKILL');
      await admit(town, await hosts.init('heir', 'bridge'));
      await eventually(
        'the account at the new bridge',
        async () => (await debtAt(town))?.outstandingMicros === -outstandingMicros,
        5 * MONTH_MS,
      );
      await operate(lab, 'ledger', 'settle', town.name, `${(outstandingMicros / 1e6).toFixed(6)}EUR`);
      await eventually('the payment', async () => (await debtAt(town)).outstandingMicros === 0);
    },
  );
});
