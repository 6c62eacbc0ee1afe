import { expect } from 'chai';
import { hasKind } from '../../../core/kernel/payload.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { HOOKS } from '../../../core/node/hooks.ts';
import { releaseAnswer } from '../../../core/requests/gateway.ts';
import { DEADLINE_EXCEEDED, OVERLOADED } from '../../../core/schema/outcomes.ts';
import { LIFELINE, PAID } from '../../../core/schema/priority.ts';
import { FEDERATION, Rig, SECOND_US } from '../../support/rig.ts';

function hook(rig: Rig, changes: Partial<typeof HOOKS>): void {
  Object.assign(rig.node('front'), { hooks: { ...HOOKS, ...changes } });
}

/** Releases the held answer to Ann's request. Returns false if it is no longer held. */
function release(rig: Rig, n: number): boolean {
  let isInTime = false;
  rig.step(rig.station('front'), (now, out) => {
    isInTime = releaseAnswer(
      { node: rig.node('front'), now, out },
      { origin: rig.peer('ann'), originBoot: 0, n },
    );
  });
  rig.pump();
  return isInTime;
}

describe('an answer that a feature holds back', () => {
  it('is sent once on release, even if the request was repeated', () => {
    const rig = new Rig().start();
    hook(rig, { holdsAnswer: () => true });
    rig.ask('ann', 'front', 1);
    rig.pump();
    rig.advance(2 * SECOND_US);
    rig.ask('ann', 'front', 1);
    rig.pump();
    expect(rig.outcomes('ann', 1)).to.deep.equal([]);
    expect(rig.mail.at(-1)!.kind, 'the client receives a keep-alive').to.equal(kinds.WORKING);
    expect([release(rig, 1), release(rig, 1)]).to.deep.equal([true, false]);
    expect(rig.outcomes('ann', 1).map(({ kind }) => kind)).to.deep.equal([kinds.ANSWER]);
    expect(rig.sent.filter(({ kind }) => kind === kinds.RUN)).to.have.length(1);
  });

  it('becomes DEADLINE_EXCEEDED at the deadline and cannot be released later', () => {
    const rig = new Rig().start();
    hook(rig, { holdsAnswer: () => true });
    rig.ask('ann', 'front', 1, { timeLeftUs: 5 * SECOND_US });
    rig.pump();
    rig.advance(6 * SECOND_US);
    expect(release(rig, 1)).to.equal(false);
    const outcomes = rig.outcomes('ann', 1).map(({ body }) => (body as kinds.Refused).code);
    expect(outcomes).to.deep.equal([DEADLINE_EXCEEDED]);
  });
});

describe('a gateway with request priorities', () => {
  it('briefly sheds requests at a priority that just hit overload, but never lifeline requests', () => {
    const small = { ...FEDERATION[1], slots: 1, queueLimit: 0 };
    const rig = new Rig([FEDERATION[0], small]).start();
    rig.isInferring = false;
    let priority = PAID;
    hook(rig, { rank: () => ({ priority, refused: null }) });
    const asksOf = (n: number): number => {
      const before = rig.sent.length;
      rig.ask('ann', 'front', n);
      rig.pump();
      return rig.sent.slice(before).filter(({ kind }) => hasKind({ kind }, [kinds.FIND, kinds.RUN])).length;
    };
    for (const n of [1, 2]) expect(asksOf(n)).to.be.above(0);
    expect(asksOf(3), 'no other node is contacted').to.equal(0);
    const refused = rig.outcomes('ann', 3).map(({ body }) => body as kinds.Refused);
    expect(refused.map(({ code }) => code)).to.deep.equal([OVERLOADED]);
    expect(refused[0].retryAfterUs).to.be.above(0);
    priority = LIFELINE;
    expect(asksOf(4)).to.be.above(0);
    priority = PAID;
    rig.advance(2 * SECOND_US);
    expect(asksOf(5), 'shedding has ended').to.be.above(0);
  });
});
