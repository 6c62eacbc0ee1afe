import { expect } from 'chai';
import { NETWORK } from '../../../../core/kernel/peers.ts';
import { DEAD, LEFT } from '../../../../core/membership/member.ts';
import { recordOf } from '../../../../core/schema/disk-records.ts';
import {
  DIALLED,
  FIND,
  FOUND,
  JOINED,
  LOADED,
  NOTE_READY,
  NOTED,
  REFUSED,
  RUN,
  STORE,
} from '../../../../core/schema/kinds.ts';
import type { Search } from '../../../../core/requests/search-state.ts';
import { REJECTED_BUSY } from '../../../../core/schema/outcomes.ts';
import type { Invariant } from '../../../../sim/invariants/support/invariant.ts';
import { LookupCacheCheck } from '../../../../sim/invariants/discovery/lookup-cache.ts';
import { RejectionCodesCheck } from '../../../../sim/invariants/requests/error-codes.ts';
import { RestartRecoveryCheck } from '../../../../sim/invariants/runtime/restart-recovery.ts';
import { envelopeOf } from '../../../support/rig.ts';
import type { TestEnvelope } from '../../../support/test-envelope.ts';
import { FRANCE_COMPUTE, FRANCE_FRONT, sent, createStage, type Stage } from '../stage.ts';

const reported = ({ breaches }: Invariant): string[] => breaches.map(({ what }) => what);

/** Gives the French gateway a pending request that waits for `asked`. */
function hold({ world, unrestricted }: Stage, asked: number, changes: Partial<Search> = {}): Search {
  const { searches } = world.machines[FRANCE_FRONT].node.gateway!.searcher;
  const before = searches.get(unrestricted.user, 0, unrestricted.n);
  if (before !== undefined) searches.delete(before);
  const search = {
    key: searches.takeKey(),
    origin: unrestricted.user,
    originBoot: 0,
    n: unrestricted.n,
    want: unrestricted.want,
    asked,
    attempt: 0,
    isFinding: false,
    isRetrying: false,
    candidates: null,
    deadlineUs: Infinity,
    tried: [] as number[],
    ...changes,
  } as Search;
  searches.add(search, Infinity);
  return search;
}

describe('invariants for cached and persisted state', () => {
  it('lookup-cache-fallback detects routing from an expired or missing lookup, and calls to departed nodes', () => {
    const stage = createStage();
    const { world, lineage, unrestricted } = stage;
    const invariant = new LookupCacheCheck(lineage);
    const say = (kind: number, from: number, to: number): TestEnvelope =>
      sent(unrestricted, { kind, from, to, body: {} });
    const choose = (): string[] => {
      const before = reported(invariant).length;
      hold(stage, FRANCE_COMPUTE);
      invariant.onSent(world, say(RUN, FRANCE_FRONT, FRANCE_COMPUTE));
      return reported(invariant).slice(before);
    };
    expect(choose()[0]).to.match(/calls france\/compute from a result cached/);
    hold(stage, FRANCE_FRONT, { isFinding: true });
    invariant.onHandled(world, say(FOUND, FRANCE_FRONT, FRANCE_FRONT));
    expect(choose()).to.deep.equal([]);
    const { table } = world.machines[FRANCE_FRONT].node.membership!;
    const think = (incarnation: number, state: number): void =>
      table.setState(table.find(FRANCE_COMPUTE), world.identities.rank(FRANCE_COMPUTE), incarnation, state);
    think(8, DEAD);
    expect(choose()[0]).to.match(/knows that the node is dead/);
    think(9, LEFT);
    expect(choose()[0]).to.match(/knows that the node is no longer a member/);
    world.nowUs += world.scenario.parameters.recallUs + 1_000_000;
    expect(choose()[0]).to.match(/from a result cached 601000000 µs ago/);
  });

  it('refusals-true detects a retry delay longer than the shortest one that a node returned', () => {
    const stage = createStage();
    const { world, lineage, unrestricted } = stage;
    const invariant = new RejectionCodesCheck(lineage);
    const rejected = [{ peer: FRANCE_COMPUTE, cluster: 'france', reason: REJECTED_BUSY }];
    const refuse = (from: number, to: number, retryAfterUs: number): void => {
      const envelope = sent(unrestricted, {
        kind: REFUSED,
        from,
        to,
        body: { code: 3, retryAfterUs, rejected, detail: '' },
      });
      if (to === unrestricted.user) invariant.onSent(world, envelope);
      else invariant.onHandled(world, envelope);
    };
    hold(stage, FRANCE_COMPUTE);
    refuse(FRANCE_COMPUTE, FRANCE_FRONT, 9_000_000);
    refuse(FRANCE_COMPUTE, FRANCE_FRONT, 4_000_000);
    refuse(FRANCE_FRONT, unrestricted.user, 4_000_000);
    expect(reported(invariant)).to.deep.equal([]);
    refuse(FRANCE_FRONT, unrestricted.user, 9_000_000);
    expect(reported(invariant)[0]).to.match(/delay of 9000000 µs, although a node has room in 4000000 µs/);
  });

  it('lookup-cache-fallback detects a lookup sent to an index node that has just timed out', () => {
    for (const [afterUs, isUnreached, violated] of [
      [400_000, false, 0],
      [2_000_000, false, 1],
      [2_600_000, false, 0],
      [1_500_000, true, 1],
      [2_000_000, true, 0],
    ] as const) {
      const stage = createStage();
      const { world, lineage, unrestricted } = stage;
      const invariant = new LookupCacheCheck(lineage);
      const ask = (): void => {
        hold(stage, FRANCE_FRONT, { isFinding: true });
        const envelope = { kind: FIND, from: FRANCE_FRONT, to: FRANCE_FRONT, body: {} };
        invariant.onSent(world, sent(unrestricted, envelope));
      };
      hold(stage, FRANCE_FRONT, { isFinding: true });
      invariant.onHandled(
        world,
        sent(unrestricted, { kind: FOUND, from: FRANCE_FRONT, to: FRANCE_FRONT, body: {} }),
      );
      world.nowUs += 10_000_000;
      ask();
      const body = { peer: FRANCE_FRONT, isReached: false, detail: '' };
      if (isUnreached) invariant.onHandled(world, envelopeOf(DIALLED, NETWORK, FRANCE_FRONT, body));
      world.nowUs += afterUs;
      ask();
      expect(invariant.violated, `${afterUs}`).to.equal(violated);
    }
  });

  it('restarts-remembered detects a node that restarts without restoring its stored state', () => {
    const { world, lineage } = createStage();
    const { node } = world.machines[FRANCE_FRONT];
    const invariant = new RestartRecoveryCheck(lineage);
    const start = (hasLeft: boolean): string[] => {
      const record = recordOf({ affiliation: { certificate: null, hasLeft } });
      const body = { entries: [{ key: 'affiliation', record }], corrupt: [], next: '', condition: 0 };
      invariant.onHandled(world, envelopeOf(LOADED, -1, FRANCE_FRONT, body));
      invariant.onNoted(
        world,
        envelopeOf(NOTED, FRANCE_FRONT, -3, { note: NOTE_READY, chosen: FRANCE_FRONT }),
      );
      return reported(invariant);
    };
    expect(start(false)).to.deep.equal([]);
    expect(start(true)).to.deep.equal(['france/front has restarted without restoring whether it has left']);
    node.index!.evidence.set(FRANCE_COMPUTE, {} as never);
    for (let i = 0; i < 7; i++) {
      world.nowUs += 1_000_000;
      invariant.onTick(world);
    }
    expect(reported(invariant)[1]).to.equal('france/front has not stored its proof against france/compute');
  });

  it('restarts-remembered detects a reused boot number', () => {
    const { world, lineage } = createStage();
    const invariant = new RestartRecoveryCheck(lineage);
    const machine = world.machines[FRANCE_FRONT];
    const boot = (bootCount: number): string[] => {
      machine.startCount++;
      machine.bootCount = bootCount;
      const ready = { note: NOTE_READY, chosen: FRANCE_FRONT };
      invariant.onNoted(world, envelopeOf(NOTED, FRANCE_FRONT, -3, ready));
      return reported(invariant);
    };
    expect([boot(2), boot(3)]).to.deep.equal([[], []]);
    expect(boot(1)).to.deep.equal(['france/front reuses boot number 1']);
  });

  it('restarts-remembered detects a member that is recorded on its disk as having left', () => {
    const { world, lineage } = createStage();
    const invariant = new RestartRecoveryCheck(lineage);
    const store = (hasLeft: boolean): number => {
      const record = recordOf({ affiliation: { certificate: null, hasLeft } });
      const body = { writes: [{ key: 'affiliation', record }] };
      invariant.onSent(world, envelopeOf(STORE, FRANCE_FRONT, -1, body));
      invariant.onTick(world);
      return invariant.violated;
    };
    expect([store(false), store(true)]).to.deep.equal([0, 1]);
    expect(reported(invariant)[0]).to.equal('france/front is a member but wrote the opposite to its disk');
  });

  it('restarts-remembered detects a write retry that would overwrite a newer record', () => {
    const { world, lineage } = createStage();
    const invariant = new RestartRecoveryCheck(lineage);
    const { node } = world.machines[FRANCE_FRONT];
    const key = 'settings/changed';
    const record = recordOf({ feature: { feature: 'settings', document: '' } });
    for (const n of [1, 2])
      invariant.onSent(
        world,
        Object.assign(envelopeOf(STORE, FRANCE_FRONT, -1, { writes: [{ key, record }] }), { n }),
      );
    const refuse = (n: number): number => {
      const write = { n, feature: 'settings', key, document: '', hasFailed: true };
      node.features = { ...node.features, writes: new Map([[n, write]]) };
      invariant.onTick(world);
      return invariant.violated;
    };
    expect([refuse(2), refuse(1)]).to.deep.equal([0, 1]);
    expect(reported(invariant)[0]).to.match(/would overwrite settings\/changed with an older value/);
  });

  it('restarts-remembered detects an admission that is confirmed before it is persisted', () => {
    const { world, lineage } = createStage();
    const invariant = new RestartRecoveryCheck(lineage);
    const { node, disk } = world.machines[FRANCE_FRONT];
    const held = node.config.certificate!;
    const later = { ...held, untilWallUs: held.untilWallUs + 1 };
    const say = (certificate: typeof held): number => {
      const operator = world.operators.operatorOf(world.machines[FRANCE_FRONT]);
      invariant.onSent(world, envelopeOf(JOINED, FRANCE_FRONT, operator, { certificate }));
      return invariant.violated;
    };
    expect([say(held), say(later)]).to.deep.equal([0, 1]);
    expect(reported(invariant)[0]).to.equal('france/front confirms an admission that is not on its disk');
    disk.records.set('affiliation', recordOf({ affiliation: { certificate: later, hasLeft: false } }));
    expect(say(later)).to.equal(1);
  });

  it('restarts-remembered detects a feature’s write that never reaches the disk', () => {
    const { world, lineage } = createStage();
    const invariant = new RestartRecoveryCheck(lineage);
    const key = 'settings/changed';
    const recordFor = (document: string) => recordOf({ feature: { feature: 'settings', document } });
    const ask = (document: string | null): number => {
      const record = document === null ? null : recordFor(document);
      invariant.onSent(world, envelopeOf(STORE, FRANCE_FRONT, -1, { writes: [{ key, record }] }));
      const before = invariant.violated;
      for (let i = 0; i < 9; i++) {
        world.nowUs += 1_000_000;
        invariant.onTick(world);
      }
      return invariant.violated - before;
    };
    const { records } = world.machines[FRANCE_FRONT].disk;
    records.set(key, recordFor('1'));
    expect([ask('1'), ask('2') > 0, ask(null) > 0]).to.deep.equal([0, true, true]);
    records.delete(key);
    expect(ask(null)).to.equal(0);
  });
});
