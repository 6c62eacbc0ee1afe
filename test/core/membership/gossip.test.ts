import { expect } from 'chai';
import { createRandom, drawBelow } from '../../../core/kernel/rng.ts';
import { pushPullScale } from '../../../core/membership/push-pull.ts';
import { GossipQueue, retransmitLimit } from '../../../core/membership/gossip.ts';

describe('gossip', () => {
  it('R5.2-2: retransmits each item 4 · ⌈log10(N + 1)⌉ times', () => {
    const golden = [
      [0, 0],
      [1, 4],
      [9, 4],
      [10, 8],
      [99, 8],
      [100, 12],
      [999, 12],
      [1_000, 16],
    ];
    for (const [members, times] of golden) expect(retransmitLimit(4, members), `${members}`).to.equal(times);
    expect([0, 1, 99].map((members) => retransmitLimit(3, members))).to.deep.equal([0, 3, 6]);
  });

  it('R5.2-2: tables are compared every 30 s × (⌈log2 N − 5⌉ + 1) above 32 members', () => {
    // memberlist's TestPushPullScale.
    const golden = [
      [1, 1],
      [32, 1],
      [33, 2],
      [64, 2],
      [65, 3],
      [128, 3],
      [129, 4],
      [1_000, 6],
    ];
    for (const [members, scale] of golden) expect(pushPullScale(members), `${members}`).to.equal(scale);
  });

  function take(queue: GossipQueue, most: number, limit: number): number[] {
    const taken = Array.from({ length: Math.min(most, queue.size) }, (_, i) => queue.peerAt(i));
    queue.pass(taken.length, limit);
    return taken;
  }

  it('sends the least transmitted items first, and drops items at the retransmit limit', () => {
    const queue = new GossipQueue();
    queue.add(1, 1, false);
    queue.add(2, 2, false);
    expect(take(queue, 1, 3)).to.deep.equal([2]);
    expect(take(queue, 1, 3)).to.deep.equal([1]);
    queue.add(3, 3, false);
    expect(take(queue, 2, 3)).to.deep.equal([3, 2]);
    const rest = [take(queue, 3, 3), take(queue, 3, 3), take(queue, 3, 3)].flat();
    expect([1, 2, 3].map((peer) => rest.filter((one) => one === peer).length)).to.deep.equal([2, 1, 2]);
    expect(queue.size).to.equal(0);
  });

  it('removes all items about a dropped peer', () => {
    const queue = new GossipQueue();
    for (const peer of [1, 2, 2, 3]) queue.add(peer, peer, false);
    queue.drop(2);
    expect([take(queue, 1, 4), queue.size]).to.deep.equal([[3], 2]);
  });

  it('matches a reference queue under random additions, drops and sends', () => {
    const random = createRandom([1, 2, 3, 4]);
    const queue = new GossipQueue();
    // Reference model: items sorted by transmit count, with new items first.
    let items: { peer: number; sent: number }[] = [];
    let longest = 0;
    for (let step = 0; step < 3_000; step++) {
      const peer = drawBelow(random, 500);
      const act = drawBelow(random, 10);
      if (act < 8) {
        queue.add(peer, peer, false);
        items.unshift({ peer, sent: 0 });
      } else if (act < 9) {
        queue.drop(peer);
        items = items.filter((item) => item.peer !== peer);
      } else {
        const most = drawBelow(random, 24);
        const sent = items.splice(0, most);
        expect(take(queue, most, 4)).to.deep.equal(sent.map((item) => item.peer));
        for (const item of sent) if (++item.sent < 4) items.push(item);
        items.sort((left, right) => left.sent - right.sent);
      }
      expect(queue.size).to.equal(items.length);
      longest = Math.max(longest, items.length);
    }
    expect(longest).to.be.above(100);
  });
});
