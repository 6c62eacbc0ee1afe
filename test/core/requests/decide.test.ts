import { expect } from 'chai';
import { createRandom, type RandomState } from '../../../core/kernel/rng.ts';
import type { Load } from '../../../core/schema/manifest.ts';
import { MAX_REJECTED, type Candidate } from '../../../core/schema/kinds.ts';
import { DEFAULT_PARAMETERS } from '../../../core/schema/parameters.ts';
import type { Target } from '../../../core/requests/breaker.ts';
import {
  chooseNode,
  errorOfRejections,
  filterCandidates,
  findRejection,
  type CallerState,
} from '../../../core/requests/decide.ts';
import { estimateAll } from '../../../core/requests/estimates.ts';
import * as outcomes from '../../../core/schema/outcomes.ts';
import { deepFreeze, Rig } from '../../support/rig.ts';

const idle: Load = {
  running: 0,
  queued: 0,
  slots: 2,
  room: 4,
  serviceUs: 1_000_000,
  freeMemoryBytes: 0,
  installedModels: [],
  loadedModels: [],
  draining: false,
};

function candidate(changes: Partial<Candidate> = {}, load: Partial<Load> = {}): Candidate {
  const plain = { peer: 1, region: 'eu/fr', trust: 4, gpuMemoryBytes: 24e9, ageUs: 0 };
  const offer = { isOffered: true, isLoaded: true };
  return deepFreeze({ ...plain, ...offer, load: { ...idle, ...load }, ...changes });
}

const target: Target = {
  rttUs: 0,
  failures: 0,
  ejections: 0,
  ejectedUntilUs: 0,
  isOnTrial: false,
  lastAskedUs: 0,
  sentUs: [],
  endedUs: [],
};

function asker(changes: Partial<CallerState> = {}): CallerState {
  const parameters = DEFAULT_PARAMETERS;
  return {
    cluster: 'france',
    tried: [],
    inFlight: new Map(),
    unread: new Map(),
    turn: null,
    targets: new Map(),
    monoUs: 10,
    parameters,
    ...changes,
  };
}

const want = deepFreeze(new Rig().want({ allowedRegions: ['eu'], minTrust: 3 }));

function decide(candidates: readonly Candidate[], caller: CallerState, random: RandomState) {
  const { eligible, rejected } = filterCandidates(want, 8e9, candidates, caller);
  return {
    chosen: eligible.length === 0 ? null : chooseNode(eligible, [], random).candidate,
    eligible,
    rejected,
  };
}

/** Returns the share of 1,000 choices that each candidate gets. */
function sharesOf(candidates: readonly Candidate[], caller: CallerState): number[] {
  const random = createRandom([1, 2, 3, 4]);
  const chosen = Array.from({ length: 1_000 }, () => decide(candidates, caller, random).chosen);
  return candidates.map((one) => chosen.filter((other) => other === one).length / 1_000);
}

describe('compute node selection', () => {
  const filters: [string, number, Candidate][] = [
    ['an eligible node', outcomes.REJECTED_NONE, candidate()],
    ['another region', outcomes.REJECTED_REGION, candidate({ region: 'americas' })],
    ['too little trust', outcomes.REJECTED_TRUST, candidate({ trust: 2 })],
    ['exactly enough trust', outcomes.REJECTED_NONE, candidate({ trust: 3 })],
    ['too little memory', outcomes.REJECTED_MEMORY, candidate({ gpuMemoryBytes: 8e9 - 1 })],
    ['exactly enough memory', outcomes.REJECTED_NONE, candidate({ gpuMemoryBytes: 8e9 })],
    ['a missing model', outcomes.REJECTED_MODEL, candidate({ isOffered: false })],
    ['draining', outcomes.REJECTED_DRAINING, candidate({}, { draining: true })],
    ['no room', outcomes.REJECTED_BUSY, candidate({}, { room: 0 })],
    [
      'region is checked before trust and load',
      outcomes.REJECTED_REGION,
      candidate({ region: 'asia', trust: 1 }, { room: 0 }),
    ],
  ];
  for (const [what, strike, of] of filters) {
    it(`filters: ${what}: ${outcomes.REJECTION_REASONS[strike]}`, () =>
      expect(findRejection(want, 8e9, of)).to.equal(strike));
  }

  it('gives a reason for each rejected candidate, and skips those already tried', () => {
    const candidates = [
      candidate({ peer: 1, trust: 1 }),
      candidate({ peer: 2 }),
      candidate({ peer: 3 }, { room: 0 }),
    ];
    const none = decide(candidates, asker({ tried: [2] }), createRandom([1, 2, 3, 4]));
    expect(none).to.deep.equal({
      chosen: null,
      eligible: [],
      rejected: [
        { peer: 1, cluster: 'france', reason: outcomes.REJECTED_TRUST },
        { peer: 3, cluster: 'france', reason: outcomes.REJECTED_BUSY },
      ],
    });
    const { chosen } = decide(candidates, asker(), createRandom([1, 2, 3, 4]));
    expect(chosen).to.equal(candidates[1]);
  });

  it('gives every request to a node with a free slot rather than to one with a queue', () => {
    const candidates = [candidate({ peer: 1 }, { running: 2, queued: 3 }), candidate({ peer: 2 })];
    expect(sharesOf(candidates, asker())).to.deep.equal([0, 1]);
  });

  it('does not fill a small node that only seems a little faster', () => {
    const nodes = [1e6, 1.2e6].map((serviceUs, i) => candidate({ peer: i + 1 }, { slots: 4, serviceUs }));
    expect(sharesOf(nodes, asker({ inFlight: new Map([[1, 1]]) }))).to.deep.equal([0, 1]);
  });

  describe('among batching nodes', () => {
    const nodes = (seconds: readonly number[], running = 0): Candidate[] =>
      seconds.map((one, i) => candidate({ peer: i + 1 }, { slots: 64, running, serviceUs: one * 1e6 }));

    it('lets a few jobs in flight outweigh noise in the service time, but not a much faster pace', () => {
      const caller = asker({ inFlight: new Map([[1, 4]]) });
      expect(sharesOf(nodes([5, 5.5]), caller)).to.deep.equal([0, 1]);
      expect(sharesOf(nodes([5, 8]), caller)).to.deep.equal([1, 0]);
    });

    it('avoids a node that is still reading a long prompt', () => {
      const inFlight = new Map([1, 2].map((peer) => [peer, peer]));
      expect(sharesOf(nodes([5, 5]), asker({ inFlight }))).to.deep.equal([1, 0]);
      expect(sharesOf(nodes([5, 5]), asker({ inFlight, unread: new Map([[1, 1_000]]) }))).to.deep.equal([
        0, 1,
      ]);
    });

    it('spreads ties, and similar nodes that other callers keep busy', () => {
      for (const candidates of [nodes([5, 5, 5]), nodes([5, 5.2, 5.4], 20)])
        for (const share of sharesOf(candidates, asker())) expect(share).to.be.within(0.2, 0.5);
    });
  });

  it('prefers the nearer node unless it is busy', () => {
    const near = candidate({ peer: 1 });
    const far = candidate({ peer: 2 });
    const targets = new Map([
      [1, { ...target, rttUs: 1_000 }],
      [2, { ...target, rttUs: 200_000 }],
    ]);
    const shareOfNear = (inFlight: Map<number, number>) => {
      const random = createRandom([1, 2, 3, 4]);
      const by = asker({ targets, inFlight });
      const chosen = Array.from({ length: 400 }, () => decide([near, far], by, random).chosen);
      return chosen.filter((one) => one === near).length / 400;
    };
    expect(shareOfNear(new Map())).to.equal(1);
    expect(shareOfNear(new Map([[1, 2]]))).to.equal(0);
  });

  it('skips an ejected node and reports the reason', () => {
    const candidates = [candidate({ peer: 1 }), candidate({ peer: 2 })];
    const targets = new Map([[1, { ...target, ejectedUntilUs: 11 }]]);
    const random = createRandom([1, 2, 3, 4]);
    for (let i = 0; i < 20; i++) {
      const { chosen, rejected } = decide(candidates, asker({ targets }), random);
      expect(chosen).to.equal(candidates[1]);
      expect(rejected).to.deep.equal([{ peer: 1, cluster: 'france', reason: outcomes.REJECTED_EJECTED }]);
    }
    const { rejected } = decide(candidates, asker({ targets, monoUs: 11 }), random);
    expect(rejected, 'the ejection has ended').to.deep.equal([]);
  });

  it('reports at most MAX_REJECTED rejections', () => {
    const many = Array.from({ length: 200 }, (_, peer) => candidate({ peer, trust: 1 }));
    const { rejected } = decide(many, asker(), createRandom([1, 2, 3, 4]));
    expect(rejected).to.have.length(MAX_REJECTED);
  });

  it('tries an idle, unmeasured node even if its last round trip was slow', () => {
    const caller = asker({ targets: new Map([[1, { ...target, rttUs: 50_000 }]]) });
    const random = createRandom([1, 2, 3, 4]);
    const choose = (load: Partial<Load>): unknown =>
      decide([candidate({}, load), candidate({ peer: 2 }, { serviceUs: 1_000 })], caller, random).chosen
        ?.peer;
    for (let draw = 0; draw < 8; draw++)
      expect(
        [{ serviceUs: 0 }, { serviceUs: 900 }, { serviceUs: 0, running: 2, queued: 2 }].map(choose),
      ).to.deep.equal([1, 2, 2]);
  });

  it('estimates completion from the report, its age, the caller’s own requests and the round trip', () => {
    const secondsAt = (one: Candidate, own = 0, known: Partial<Target> = {}): number => {
      const targets = new Map([[1, { ...target, ...known }]]);
      return estimateAll([one], asker({ inFlight: new Map([[1, own]]), targets }))[0].completionUs / 1e6;
    };
    const busy = candidate({}, { slots: 1, running: 1, queued: 3, serviceUs: 500_000 });
    expect(secondsAt(candidate(), 0, { rttUs: 70_000 })).to.equal(1.07);
    expect(secondsAt(busy)).to.equal(2.5);
    expect(secondsAt(busy, 2), 'the report includes earlier requests').to.equal(2.5);
    expect(secondsAt(busy, 2, { sentUs: [9, 11] }), 'one was sent since').to.equal(3);
    expect(secondsAt(busy, 0, { endedUs: [11, 12] }), 'two have ended since').to.equal(1.5);
    expect(secondsAt({ ...busy, ageUs: 10_000_000 }), 'half after ten seconds').to.equal(1.5);
    expect(secondsAt(candidate({}, { serviceUs: 0, slots: 0 }), 2), 'one second a job by default').to.equal(
      3,
    );
  });

  it('returns the error of the candidate that came closest to being eligible', () => {
    const {
      REJECTED_BUSY,
      REJECTED_UNREACHABLE,
      REJECTED_SILENT,
      REJECTED_TRUST,
      REJECTED_REGION,
      REJECTED_MODEL,
    } = outcomes;
    const cases: [number[], number][] = [
      [[], outcomes.NO_CAPABLE_NODE],
      [[REJECTED_MODEL], outcomes.NO_CAPABLE_NODE],
      [[REJECTED_REGION, REJECTED_MODEL], outcomes.NO_ELIGIBLE_NODE],
      [[REJECTED_REGION, REJECTED_TRUST], outcomes.TRUST_TOO_LOW],
      [[REJECTED_TRUST, REJECTED_SILENT], outcomes.NO_CAPABLE_NODE],
      [[REJECTED_SILENT, REJECTED_UNREACHABLE], outcomes.CLUSTER_UNREACHABLE],
      [[REJECTED_UNREACHABLE, REJECTED_BUSY], outcomes.OVERLOADED],
    ];
    for (const [reasons, code] of cases) {
      const rejected = reasons.map((reason) => ({ peer: 1, cluster: 'france', reason }));
      expect(outcomes.ERROR_CODES[errorOfRejections(rejected)]).to.equal(outcomes.ERROR_CODES[code]);
    }
  });
});
