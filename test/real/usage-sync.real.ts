/** Usage anti-entropy between a gateway of this release and one of the previous release. */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { nameOf } from '../../core/economy/ledger/names.ts';
import { HOUR_US } from '../../core/kernel/time.ts';
import { hashBytes, LiveIds, readIdentity, signHash } from '../../live/base/identity.ts';
import { RecordLog } from '../../live/devices/record-log.ts';
import { Pilot, type PilotNode } from '../compat/pilot.ts';
import { CURRENT, RELEASE_0_2, RELEASE_0_5 } from '../compat/release.ts';
import { ANN, useOf, writeOf } from '../core/economy/fixtures.ts';
import { eventually } from '../live/hosts.ts';

describe(`a gateway that shares an account with one of ${RELEASE_0_5.version}`, function () {
  this.timeout(400_000);
  const nowUs = Date.now() * 1_000;
  let pilot: Pilot;

  /** Adds the records numbered `first` to `last` to a stopped node's log. They span about two months. */
  function addUsage({ name }: PilotNode, first: number, last: number): void {
    const ids = new LiveIds([]);
    const path = join(pilot.cwd, name, 'records.log');
    const [signer, user] = ['paris', 'user'].map((folder) => readIdentity(join(pilot.cwd, folder)));
    const log = new RecordLog(path, ids);
    for (let i = first; i <= last; i++) {
      const peers = { subscriber: ids.peerOf(user.id), gateway: ids.peerOf(signer.id) };
      const use = {
        ...useOf(ANN, '2026-01-01', i),
        ...peers,
        id: hashBytes(`${i}`),
        wallUs: nowUs - 3 * i * HOUR_US,
      };
      appendFileSync(
        path,
        log.lineOf([writeOf({ ...use, signature: signHash(signer, nameOf(ids, 'use', use)) }, ids)]),
      );
    }
  }

  before(() => (pilot = new Pilot()));
  after(() => pilot.close());

  it('R2-10: sends the old usage records that the other lacks, and receives those that it lacks', async () => {
    // Release 0.2.0 keeps usage records in its log, where the test can add them.
    const paris = await pilot.init(RELEASE_0_2, 'paris', '--region eu/fr --roles gateway,index');
    const lyon = await pilot.init(RELEASE_0_2, 'lyon', '--region eu/fr --roles gateway,index');
    await pilot.found(paris, 'europe');
    await pilot.admit(lyon, paris);
    await pilot.openAccount(RELEASE_0_2, paris);
    for (const { daemon } of [paris, lyon]) await daemon!.stop();
    addUsage(paris, 1, 300);
    addUsage(lyon, 200, 450);
    paris.release = CURRENT;
    lyon.release = RELEASE_0_5;
    await Promise.all([pilot.start(paris), pilot.start(lyon)]);
    // The first round of anti-entropy starts after a minute.
    await sleep(65_000);
    // Each gateway is read by the other release's client.
    for (const [client, gateway] of [
      [RELEASE_0_5, paris],
      [CURRENT, lyon],
    ] as const)
      await eventually(
        `all records at ${gateway.name}`,
        async () =>
          expect((await client.must('receipts', pilot.at(gateway))).output).to.include(
            'recorded 450 answers',
          ),
        120_000,
      );
  });
});
