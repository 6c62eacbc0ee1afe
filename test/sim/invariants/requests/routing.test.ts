import { expect } from 'chai';
import { RUN } from '../../../../core/schema/kinds.ts';
import { STAGE_CLUSTER } from '../../../../core/schema/outcomes.ts';
import { LoadBalancingCheck } from '../../../../sim/invariants/requests/load-balancing.ts';
import { createStage, FRANCE_FRONT, sent, US_COMPUTE, US_FRONT } from '../stage.ts';

const SOONER = US_FRONT;
const LATER = US_COMPUTE;
const LOAD = { running: 4, slots: 4, room: 1, serviceUs: 1_000_000, installedModels: ['a'], draining: false };

/** Gives the gateway a search that has just asked one of two nodes, which have 4 and 14 jobs queued. */
function stageSearch(asked: number, changes: object, conversation: number | null = null) {
  const stage = createStage();
  const { searcher } = stage.world.machines[FRANCE_FRONT].node.gateway!;
  const run = sent(stage.unrestricted, { kind: RUN, from: FRANCE_FRONT, to: asked });
  const { origin, originBoot, n, attempt } = run;
  const candidates = [SOONER, LATER].map((peer, i) => ({
    peer,
    region: 'americas',
    trust: 4,
    gpuMemoryBytes: 24e9,
    isOffered: true,
    ageUs: 0,
    load: { ...LOAD, queued: 4 + 10 * i },
  }));
  const search = {
    origin,
    originBoot,
    n,
    attempt,
    asked,
    tried: [asked],
    crossed: [],
    struck: [],
    bridges: [],
    candidates,
    stage: STAGE_CLUSTER,
    hasLeft: false,
    foundUs: 1,
    askedUs: 1,
    waitUs: 0,
    withinUs: 0,
    want: { ...stage.unrestricted.want, conversation },
    ...changes,
  };
  searcher.inFlight.set(asked, 1);
  Object.defineProperty(searcher, 'searches', { value: { get: () => search } });
  return { ...stage, searcher, run };
}

describe('load-balancing', () => {
  function errorOf(asked: number, changes = {}, holder?: number): string {
    const { world, lineage, searcher, run } = stageSearch(asked, changes, 7);
    if (holder !== undefined)
      searcher.history.turns.set(7, { conversation: 7, peer: holder, savedPpm: 0, untilUs: 2 });
    const invariant = new LoadBalancingCheck(lineage);
    invariant.onSent(world, run);
    return invariant.breaches.map(({ what }) => what).join();
  }

  it('detects the choice of the slowest node', () => {
    expect(errorOf(SOONER)).to.equal('');
    expect(errorOf(LATER)).to.contain('slowest node');
  });

  it('detects a long wait before other clusters are asked, and an offer that is accepted wrongly', () => {
    expect(errorOf(SOONER, { bridges: [FRANCE_FRONT] })).to.contain('without asking another cluster');
    expect(errorOf(SOONER, { withinUs: 1_000_000 })).to.contain('its own cluster would be faster');
  });

  it('detects a conversation that moves to a slower node', () => {
    expect(errorOf(LATER, {}, SOONER)).to.contain('moves its conversation');
    expect(errorOf(SOONER, {}, LATER)).to.equal('');
  });
});
