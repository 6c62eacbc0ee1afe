import { expect } from 'chai';
import { DEAD } from '../../../../core/membership/member.ts';
import { LOADING } from '../../../../core/node/node-state.ts';
import { FIND_MEMBERS, RUN } from '../../../../core/schema/kinds.ts';
import type { Search } from '../../../../core/requests/search-state.ts';
import { TimersCheck } from '../../../../sim/invariants/runtime/timers.ts';
import type { Invariant } from '../../../../sim/invariants/support/invariant.ts';
import { ReconnectionCheck } from '../../../../sim/invariants/membership/reconnection.ts';
import { envelopeOf } from '../../../support/rig.ts';
import { FRANCE_COMPUTE, FRANCE_FRONT, sent, createStage, US_FRONT } from '../stage.ts';

const reported = ({ breaches }: Invariant): string[] => breaches.map(({ what }) => what);

describe('reconnection-attempts', () => {
  it('detects a member that requests member lists but never contacts lost members', () => {
    const { world, lineage } = createStage();
    const { node } = world.machines[FRANCE_FRONT];
    const invariant = new ReconnectionCheck(lineage);
    const violatedBy = (...asked: readonly number[]): number => {
      const before = invariant.violated;
      for (const to of asked) invariant.onSent(world, envelopeOf(FIND_MEMBERS, FRANCE_FRONT, to, {}));
      world.events++;
      invariant.onTick(world);
      return invariant.violated - before;
    };
    expect(violatedBy(FRANCE_COMPUTE)).to.equal(0);
    // The node remembers a member from a previous boot.
    node.known = [...node.known, { peer: US_FRONT, address: '' }];
    expect([violatedBy(FRANCE_COMPUTE), violatedBy(FRANCE_COMPUTE, US_FRONT)]).to.deep.equal([1, 0]);
    const { table } = node.membership!;
    const certificate = table.certificateAt(0);
    table.add(world.identities.rank(US_FRONT), { ...table.memberAt(1), peer: US_FRONT, certificate });
    expect(violatedBy(FRANCE_COMPUTE)).to.equal(0);
    table.setState(table.find(US_FRONT), world.identities.rank(US_FRONT), 1, DEAD);
    expect([violatedBy(FRANCE_COMPUTE), violatedBy(FRANCE_COMPUTE, US_FRONT)]).to.deep.equal([1, 0]);
  });
});

describe('timers-scheduled', () => {
  it('detects overdue work on an idle node', () => {
    const { world, lineage } = createStage();
    const invariant = new TimersCheck(lineage);
    const { node } = world.machines[FRANCE_FRONT];
    const pass = (): number => {
      world.nowUs += 3_000_000;
      for (const machine of world.machines) machine.node.wakeAtUs = 0;
      invariant.onTick(world);
      return invariant.violated;
    };
    pass();
    expect(reported(invariant)[0]).to.match(/^france\/front is late with its heartbeat$/);
    node.presence.nextBeatUs = Infinity;
    const before = reported(invariant).length;
    pass();
    expect(reported(invariant)[before]).to.match(/^france\/front is late to/);
    Object.assign(node, { phase: LOADING, retryAtUs: 1 });
    const then = reported(invariant).length;
    pass();
    expect(reported(invariant)[then]).to.equal('france/front is late to retry reading its disk');
  });

  it('detects a late wake-up time and a call without a timeout', () => {
    const { world, lineage, unrestricted } = createStage();
    const invariant = new TimersCheck(lineage);
    const { node } = world.machines[FRANCE_FRONT];
    invariant.onTick(world);
    expect(invariant.violated).to.equal(0);
    node.wakeAtUs = node.presence.nextBeatUs + 1;
    invariant.onTick(world);
    expect(reported(invariant)).to.deep.equal(['france/front would not wake in time with its heartbeat']);
    const { searches } = node.gateway!.searcher;
    const { user: origin, n } = unrestricted;
    const search = { key: 1, origin, originBoot: 0, n, asked: FRANCE_COMPUTE, silentAtUs: 5, deadlineUs: 9 };
    searches.add(search as Search, 5);
    const ask = (dueUs: number): number => {
      searches.deadlines.set(1, dueUs);
      invariant.onSent(world, sent(unrestricted, { kind: RUN, from: FRANCE_FRONT, to: FRANCE_COMPUTE }));
      return invariant.violated;
    };
    expect([ask(5), ask(9)]).to.deep.equal([1, 2]);
    expect(reported(invariant)[1]).to.match(/without setting a timeout/);
  });

  it('detects a periodic task without a timer', () => {
    const { world, lineage } = createStage();
    const invariant = new TimersCheck(lineage);
    const { node } = world.machines[FRANCE_FRONT];
    node.membership!.nextProbeUs = Number.MAX_SAFE_INTEGER;
    world.nowUs += 3_000_000;
    invariant.onTick(world);
    expect(reported(invariant)).to.include('france/front has no timer to probe members');
  });
});
