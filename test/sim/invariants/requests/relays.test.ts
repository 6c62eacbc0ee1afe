import { expect } from 'chai';
import { ASK, REFUSED, RUN } from '../../../../core/schema/kinds.ts';
import { ForwardingCheck } from '../../../../sim/invariants/requests/forwarding.ts';
import { FRANCE_COMPUTE, FRANCE_FRONT, sent, createStage, US_COMPUTE, US_FRONT } from '../stage.ts';

describe('requests-relayed', () => {
  /** A gateway receives a request and forwards it to `asked` one second later. */
  function pass(changes: object, ...asked: number[]): string {
    const { world, lineage, unrestricted } = createStage();
    const invariant = new ForwardingCheck(lineage);
    const { want, user } = unrestricted;
    invariant.onHandled(world, sent(unrestricted, { kind: ASK, from: user, to: FRANCE_FRONT, body: want }));
    world.nowUs += 1_000_000;
    const body = { ...want, timeLeftUs: want.timeLeftUs - 1_000_000, ...changes };
    for (const to of asked)
      invariant.onSent(world, sent(unrestricted, { kind: RUN, from: FRANCE_FRONT, to, body }));
    expect(invariant.checked).to.equal(asked.length);
    return invariant.breaches.map(({ what }) => what.replace(/^.*: /, '')).join('; ');
  }

  it('accepts an unchanged request forwarded to distinct nodes with its remaining time', () => {
    expect(pass({}, FRANCE_COMPUTE, US_COMPUTE, US_FRONT)).to.equal('');
  });

  it('detects an extended deadline, lowered trust, a repeated target and too many attempts', () => {
    expect(pass({ timeLeftUs: 30_000_000 }, FRANCE_COMPUTE)).to.match(
      /30000000 µs left instead of 29000000 µs/,
    );
    expect(pass({ minTrust: 0 }, FRANCE_COMPUTE)).to.match(/asks france\/compute with an altered request/);
    expect(pass({}, FRANCE_COMPUTE, FRANCE_COMPUTE)).to.match(/a second time/);
    expect(pass({}, 0, 1, 2, 3)).to.match(/after 3 others, but the limit is 3 attempts/);
  });

  it('detects a forwarded request that was never received, and one held past its deadline', () => {
    const { world, lineage, unrestricted } = createStage();
    const invariant = new ForwardingCheck(lineage);
    const { want, user } = unrestricted;
    const run = sent(unrestricted, { kind: RUN, from: FRANCE_FRONT, to: FRANCE_COMPUTE, body: want });
    invariant.onSent(world, run);
    expect(invariant.breaches[0].what).to.match(/without having received the request/);
    const take = (): void =>
      invariant.onHandled(world, sent(unrestricted, { kind: ASK, from: user, to: FRANCE_FRONT, body: want }));
    take();
    const answer = { kind: REFUSED, from: FRANCE_FRONT, to: user, body: {} };
    invariant.onSent(world, sent(unrestricted, answer));
    world.nowUs += 40_000_000;
    invariant.onTick(world);
    expect(invariant.violated).to.equal(1);
    take();
    world.nowUs += 40_000_000;
    invariant.onTick(world);
    expect(invariant.breaches[1].what).to.match(/france\/front holds it without sending keep-alives/);
  });
});
