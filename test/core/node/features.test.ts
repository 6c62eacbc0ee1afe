import { expect } from 'chai';
import { Outbox } from '../../../core/kernel/envelope.ts';
import { DISK_FAILED } from '../../../core/schema/disk-conditions.ts';
import { Step, type Feature } from '../../../core/node/feature.ts';
import type { Node } from '../../../core/node/node-state.ts';
import { ledgerShape, type Ledger } from '../../../core/economy/ledger/state.ts';
import { checkNames } from '../../../core/node/feature-states.ts';
import { endWrite, write } from '../../../core/feature/feature-writes.ts';
import { FIND_MEMBERS } from '../../../core/schema/kinds.ts';
import { settings, SET } from '../../../core/settings/settings.ts';
import { envelopeOf, FEDERATION, OpenRig, Rig, SECOND_US } from '../../support/rig.ts';

/** `npm run types` fails if a line that is marked as an error compiles. */
export function readStates({ features }: Node): unknown[] {
  // @ts-expect-error: a name that is declared with another state
  const misnamed: Feature<Ledger> = { name: 'settings', state: ledgerShape };
  return [
    misnamed,
    features.ledger?.documents.size,
    // @ts-expect-error: the state may be null
    features.ledger.documents,
    // @ts-expect-error: another feature's field
    features.ledger?.scopes,
    // @ts-expect-error: a misspelt name
    features.legder?.documents,
  ];
}

describe('features', () => {
  it('need unique, well-formed names that do not collide with other disk key prefixes', () => {
    checkNames(['meter', 'notice-board']);
    for (const names of [['meter', 'meter'], ['asked'], ['pod'], ['Meter'], ['a/b'], ['']])
      expect(() => checkNames(names), names.join()).to.throw(`feature "${names.at(-1)}": `);
  });

  it('can use destructured step methods to sample live members and send to them', () => {
    for (const rig of [new Rig().start(), new OpenRig().start()]) {
      const out = new Outbox();
      const station = rig.station('compute-1');
      const { send, drawMembers } = new Step(settings, { node: station.node, now: rig.nowOf(station), out });
      const drawn = drawMembers(9);
      // A node that uses only heartbeats for membership knows only the index nodes.
      const others = rig instanceof OpenRig ? ['front'] : ['front', 'compute-2'];
      expect(drawn).to.have.members(others.map((name) => rig.peer(name)));
      for (const peer of drawn) send(FIND_MEMBERS, peer, {} as never);
      expect(out.count).to.equal(drawn.length);
    }
  });

  describe('whose disk writes fail', () => {
    let rig: Rig;
    let n = 0;
    beforeEach(() => {
      rig = new Rig(FEDERATION).start();
      rig.failsToStore = () => DISK_FAILED;
    });
    const set = (value: number | null): void => {
      const wanted = [{ name: 'retries', value }];
      const from = rig.peer('operator 1 of france');
      rig.deliver(envelopeOf(SET, from, rig.peer('front'), { wanted }, { n: ++n }));
      rig.pump();
    };
    const heal = (): void => {
      rig.failsToStore = () => null;
      rig.advance(10 * SECOND_US);
    };
    const retriesAfterCrash = (): number => {
      rig.crash('front');
      rig.boot('front');
      rig.pump();
      return rig.node('front').config.parameters.retries;
    };

    it('retry until the write succeeds', () => {
      set(7);
      rig.advance(20 * SECOND_US);
      heal();
      expect(retriesAfterCrash()).to.equal(7);
      const { writes, writeAgainUs } = rig.node('front').features;
      expect([writes, writeAgainUs]).to.deep.equal([null, null]);
    });

    it('retry only the newest value, regardless of the order of disk replies', () => {
      const now = { monoUs: SECOND_US, wallUs: SECOND_US };
      for (const first of [0, 1])
        for (const refused of [0, 1]) {
          const node = rig.node('front');
          const asked = ['old', 'new'].map((document) =>
            write(
              { node, now: { monoUs: 0, wallUs: 0 }, out: new Outbox() },
              'settings',
              'settings/',
              document,
            ),
          );
          for (const one of [first, 1 - first]) endWrite(node, now, asked[one], one !== refused);
          const again = [...(node.features.writes?.values() ?? [])].map(({ document }) => document);
          expect(again).not.to.include('old');
          if (refused === 1) expect(again).to.deep.equal(['new']);
          node.features = { ...node.features, writes: null, writesByKey: null, writeAgainUs: null };
        }
    });

    it('never overwrite a newer value with a retried write', () => {
      set(7);
      set(8);
      rig.failsToStore = () => null;
      set(9);
      heal();
      expect(retriesAfterCrash()).to.equal(9);
      rig.failsToStore = () => DISK_FAILED;
      set(8);
      set(null);
      heal();
      expect(retriesAfterCrash()).to.equal(rig.node('front').given.parameters.retries);
    });
  });
});
