import { expect } from 'chai';
import fc from 'fast-check';
import { bytesOf } from '../../../../core/pods/base/state.ts';
import { POD_DELETED, POD_RULED, POD_WRITE, POD_WRITTEN, REFUSED } from '../../../../core/schema/kinds.ts';
import type { Parameters } from '../../../../core/schema/parameters.ts';
import { itProperty } from '../../../support/property.ts';
import { podCluster, PodOwner, signPolicy } from '../../../support/pods.ts';
import { Rig, SECOND_US } from '../../../support/rig.ts';
import { subscriptionOf, tariffOf } from '../fixtures.ts';
import { Treasury } from '../treasury.ts';
import { explain, type Reason } from '../../../../core/wording/reason.ts';

/** One millionth of a host's 1 TB. */
const SHARE_BYTES = 1e6;
const SMALL_SHARE = { strangerStoragePpm: 1, maxPods: 10_000_000 };

/** Ann has an account. */
function start(hosts: number, parameters: Partial<Parameters>, isBilled = true): Rig {
  const rig = new Rig(podCluster(Array(hosts).fill('eu/fr'), { parameters })).start();
  const treasury = new Treasury(rig, 'front');
  const fromWallUs = rig.wallOffsetUs;
  if (isBilled)
    treasury.bring([
      treasury.sign({ tariff: tariffOf({ fromWallUs }) }, 1),
      treasury.sign({ subscription: subscriptionOf(rig.peer('ann'), { fromWallUs }) }, 1),
    ]);
  rig.advance(2 * SECOND_US);
  return rig;
}

function write(owner: PodOwner, number: number, sizeBytes: number) {
  const policy = signPolicy(owner.rig.cast, owner.peer, number, 1);
  const content = { hash: `content-${number}`, sizeBytes, keyId: 0 };
  return owner.say(POD_WRITE, { policy, content, context: [], opening: owner.opening(number) });
}

describe('pod storage without an account', () => {
  itProperty(
    'R2-5: never exceeds its share of any host, and never keeps a subscriber from writing',
    fc.array(fc.tuple(fc.nat(2), fc.integer({ min: 200_000, max: 900_000 })), {
      minLength: 4,
      maxLength: 10,
    }),
    (writes) => {
      const rig = start(3, { ...SMALL_SHARE, podCopies: 2 });
      const owners = ['ann', 'ben', 'mallory'].map((name) => new PodOwner(rig, name));
      const replies = writes.map(([who, bytes], i) => {
        const reply = write(owners[who], i + 1, bytes);
        if (who === 0) expect(reply!.kind).to.equal(POD_WRITTEN);
        return who === 0 ? null : reply?.kind;
      });
      rig.advance(20 * SECOND_US);
      for (const host of ['host-1', 'host-2', 'host-3']) {
        const unpaid = [...rig.node(host).pods!.entries.values()].filter(
          ({ metadata }) => metadata.policy!.terms.owner !== owners[0].peer,
        );
        expect(unpaid.reduce((sum, { copy }) => sum + bytesOf(copy), 0)).to.be.at.most(SHARE_BYTES);
      }
      return replies.includes(POD_WRITTEN) && replies.includes(REFUSED);
    },
    { seed: 25, runs: 20 },
  );

  it('R2-5: is limited only where a tariff is in force, and the refusal names the remedy', () => {
    const ben = new PodOwner(start(1, SMALL_SHARE), 'ben');
    expect(write(ben, 1, 600_000)!.kind).to.equal(POD_WRITTEN);
    expect(explain((write(ben, 2, 600_000)!.body as { detail: Reason }).detail)).to.match(
      /ask an operator for an account/,
    );
    const free = new PodOwner(start(1, SMALL_SHARE, false), 'ben');
    expect(write(free, 1, 2 * SHARE_BYTES)!.kind).to.equal(POD_WRITTEN);
  });

  it('R2-5: cannot use up the pod count, by writes, policies or deletions', () => {
    const rig = start(1, { maxPods: 20, maxTombstones: 30 });
    const [ann, ben] = ['ann', 'ben'].map((name) => new PodOwner(rig, name));
    const create = (number: number) =>
      ben.rule(signPolicy(rig.cast, ben.peer, number, 1), 8 * SECOND_US)!.kind;
    expect([1, 2, 3].map(create)).to.deep.equal([POD_RULED, POD_RULED, REFUSED]);
    expect(write(ben, 4, 10)!.kind).to.equal(REFUSED);
    const remove = (number: number) => ben.delete(number, 8 * SECOND_US)!.kind;
    expect(remove(1)).to.equal(POD_DELETED);
    expect(create(3), 'the deletion has made room').to.equal(POD_RULED);
    expect([5, 6, 7].map(remove), 'unknown pods').to.deep.equal([POD_DELETED, POD_DELETED, REFUSED]);
    expect([2, 3].map(remove)).to.deep.equal([POD_DELETED, POD_DELETED]);
    expect(create(8), 'the tombstones use up the share').to.equal(REFUSED);
    expect(write(ann, 1, 10)!.kind).to.equal(POD_WRITTEN);
  });
});
