import { expect } from 'chai';
import * as kinds from '../../../core/schema/kinds.ts';
import { ARREARS, LIFELINE, NO_ACCOUNT, PAID } from '../../../core/schema/priority.ts';
import type { Run } from '../../../core/schema/request-spec.ts';
import { codeOf } from '../../../core/wording/reason.ts';
import { envelopeOf, FEDERATION, OpenRig, SECOND_US } from '../../support/rig.ts';
import { setServiceTime } from '../../support/service-time.ts';

/** A compute node whose jobs end only on demand. Requests are numbered from 1. */
class Queue {
  readonly rig: OpenRig;
  private count = 0;

  constructor(slots: number, queueLimit: number) {
    this.rig = new OpenRig([FEDERATION[0], { ...FEDERATION[1], slots, queueLimit }]).start();
    this.rig.isInferring = false;
    this.rig.drops = ({ kind }) => kind === kinds.CANCEL;
  }

  /** Sends jobs, and returns the refusals that they cause. */
  send(member: string, jobs: number, changes: Partial<Run> = {}): string[] {
    const { rig } = this;
    const sent = Array.from({ length: jobs }, () => {
      const id = { origin: rig.peer(member), n: ++this.count };
      return rig.deliver(
        envelopeOf(kinds.RUN, rig.peer('front'), rig.peer('compute-1'), rig.want(changes), id),
      );
    });
    return sent
      .flat()
      .flatMap((one) => (one.kind === kinds.REFUSED ? `${one.n} ${codeOf(one.body.detail)}` : []));
  }

  /** Ends the oldest running jobs one by one, and returns the requests that take their slots. */
  finish(jobs: number): number[] {
    const { rig } = this;
    return Array.from({ length: jobs }, () => {
      rig.infer('compute-1');
      rig.deliver(rig.wire.at(-1)!);
      return rig.node('compute-1').compute!.jobs.findLast(({ isStarted }) => isStarted)!.n;
    });
  }
}

const PHOTO = { prompt: { hash: 'photo', sizeBytes: 10 << 20, keyId: 0 } };

describe('a shared compute node', () => {
  it('R2-13: gives a lone member every slot, and then divides the slots equally', () => {
    const queue = new Queue(4, 16);
    queue.send('ann', 8);
    queue.send('bob', 4);
    expect(queue.finish(4)).to.deep.equal([9, 10, 5, 6]);
  });

  it('R2-13: lets members take turns at a single slot', () => {
    const queue = new Queue(1, 16);
    queue.send('ann', 4);
    queue.send('bob', 2);
    expect(queue.finish(4)).to.deep.equal([5, 2, 6, 3]);
  });

  it('R2-13: sheds the heaviest backlog until the members are level', () => {
    const queue = new Queue(1, 4);
    expect(queue.send('ann', 6)).to.deep.equal(['6 queue-full']);
    expect(queue.send('bob', 3)).to.deep.equal(['5 queue-shared', '4 queue-shared', '9 queue-full']);
  });

  it('R2-13: gives callers without accounts one share together', () => {
    const queue = new Queue(1, 3);
    queue.send('ann', 3, { priority: NO_ACCOUNT });
    expect(queue.send('bob', 2, { priority: NO_ACCOUNT })).to.deep.equal(['5 queue-full']);
    expect(queue.finish(3)).to.deep.equal([2, 3, 4]);
  });

  it('starts a paid job before lifeline jobs only while their member has half of the slots', () => {
    const startsOf = (priority: number): number[] => {
      const queue = new Queue(4, 16);
      queue.send('ann', 8, { priority: LIFELINE });
      queue.send('bob', 4, { priority });
      return queue.finish(4);
    };
    expect(startsOf(PAID)).to.deep.equal([9, 10, 5, 6]);
    expect(startsOf(ARREARS)).to.deep.equal([5, 6, 7, 8]);
  });

  it("does not count another member's backlog against a short deadline", () => {
    const queue = new Queue(1, 16);
    setServiceTime(queue.rig, 'compute-1', SECOND_US);
    queue.send('ann', 10);
    expect(queue.send('bob', 1, { timeLeftUs: 3 * SECOND_US })).to.deep.equal([]);
    expect(queue.send('ann', 1, { timeLeftUs: 3 * SECOND_US })).to.deep.equal(['12 queue-too-slow']);
  });

  it("keeps memory for other members' prompts, and so does a gateway", () => {
    const queue = new Queue(1, 16);
    expect(queue.send('ann', 6, PHOTO)).to.deep.equal(['6 share-used']);
    expect(queue.send('bob', 1, PHOTO)).to.deep.equal([]);

    const { rig } = new Queue(1, 16);
    for (let n = 1; n <= 6; n++) rig.ask('ann', 'front', n, PHOTO);
    rig.pump();
    expect(codeOf((rig.outcomes('ann', 6)[0].body as kinds.Refused).detail)).to.equal('share-used');
  });
});
