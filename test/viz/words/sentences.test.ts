import { expect } from 'chai';
import type { RequestTrace, RequestTraceStep } from '../../../sim/record/frame.ts';
import { formatClock, formatSpan } from '../../../viz/words/clock.ts';
import {
  hopsOf,
  describeOutcome,
  describeRequest,
  describeSteps,
  type DisplayNames,
} from '../../../viz/words/sentences.ts';

const naming: DisplayNames = {
  labelOf: (cluster) => ({ france: 'France', korea: 'Korea' })[cluster] ?? cluster,
  clusterOf: (node) => (node.includes('/') ? node.slice(0, node.indexOf('/')) : null),
};

function step(
  timeUs: number,
  node: string,
  what: RequestTraceStep['what'],
  rest: Partial<RequestTraceStep>,
): RequestTraceStep {
  return { timeUs, node, what, stage: 'local', about: null, refusal: null, struck: [], ...rest };
}

const busy = { node: 'france/compute-1', cluster: 'france', reason: 'queue full' };
const silent = { node: 'korea/bridge-1', cluster: 'korea', reason: 'cluster unreachable' };

const answered: RequestTrace = {
  id: 'r1',
  askedUs: 0,
  endedUs: 2_340_000,
  cluster: 'france',
  gateway: 'france/gateway-1',
  model: 'm',
  outcome: 'OK',
  servedBy: 'federation',
  server: 'korea/compute-2',
  detail: '',
  steps: [
    step(1_000, 'france/gateway-1', 'opened', {}),
    step(3_000, 'france/gateway-1', 'asked', {
      stage: 'federation',
      about: 'france/bridge-1',
      struck: [busy],
    }),
    step(4_000, 'france/bridge-1', 'asked', { stage: 'federation', about: 'korea/bridge-1' }),
    step(9_000, 'france/bridge-1', 'struck', {
      stage: 'federation',
      about: 'korea/bridge-1',
      struck: [silent],
    }),
    step(9_000, 'france/bridge-1', 'asked', {
      stage: 'federation',
      about: 'korea/bridge-2',
      struck: [silent],
    }),
    step(50_000, 'korea/bridge-2', 'asked', { stage: 'cluster', about: 'korea/compute-2' }),
    step(2_339_000, 'france/gateway-1', 'outcome', { stage: 'federation', about: 'korea/compute-2' }),
  ],
};

describe('a request trace', () => {
  it('describes each step in a sentence, and lists each rejected candidate once', () => {
    const reported = describeSteps(answered, naming);
    expect(reported.map(({ text }) => text)).to.deep.equal([
      'gateway-1 accepts the request.',
      'No candidate is left in France: gateway-1 tries the federation, through bridge-1.',
      'bridge-1 forwards it to bridge-1 in Korea.',
      'bridge-1 times out waiting for bridge-1 in Korea.',
      'bridge-1 forwards it to bridge-2 in Korea.',
      'bridge-2 in Korea asks compute-2 in Korea.',
      'gateway-1 returns the answer from compute-2 in Korea.',
    ]);
    expect(
      reported.map(({ rejected }) => rejected.map(({ who, reason }) => `${who}: ${reason}`)),
    ).to.deep.equal([
      [],
      ['compute-1 in France: queue full'],
      [],
      ['bridge-1 in Korea: cluster unreachable'],
      [],
      [],
      [],
    ]);
    expect(describeRequest(answered, naming)).to.equal('A user of France asked gateway-1 for m.');
    expect(describeOutcome(answered, naming)).to.equal('Answered after 2.34 s by compute-2 in Korea.');
  });

  it('explains that no local node offers the model, and why the request failed', () => {
    const steps = answered.steps.map((noted) => ({ ...noted, struck: [] }));
    const refused = { ...answered, outcome: 'CLUSTER_UNREACHABLE', servedBy: null, server: null, steps };
    expect(describeSteps(refused, naming)[1].text).to.match(/^No node in France offers the model: /);
    expect(describeOutcome(refused, naming)).to.match(/^Failed after 2\.34 s: .* could not be reached\.$/);
    expect(hopsOf(refused).map(({ fate }) => fate)).to.deep.equal(['vain', 'vain', 'vain', 'vain']);
  });

  it('distinguishes a refusal from a timeout', () => {
    const refuses = (changes: object) => {
      const steps = answered.steps.map((noted) =>
        noted.what === 'struck' ? { ...noted, ...changes } : noted,
      );
      return describeSteps({ ...answered, steps }, naming)[3].text;
    };
    expect(refuses({ refusal: 'OVERLOADED' })).to.equal(
      'bridge-1 is refused by bridge-1 in Korea: every node that could have answered was full.',
    );
    // Older recordings have no `refusal` field.
    expect(refuses({ refusal: undefined })).to.equal('bridge-1 times out waiting for bridge-1 in Korea.');
  });

  it('notes a target node’s membership state at the time of the step', () => {
    const membershipOf = (node: string, timeUs: number): string | null =>
      node === 'korea/bridge-1' && timeUs > 5_000 ? 'suspected by its cluster' : null;
    const asides = describeSteps(answered, { ...naming, membershipOf }).map(({ aside }) => aside);
    expect(asides.filter((aside) => aside !== null)).to.deep.equal([
      'bridge-1 at that time: suspected by its cluster.',
    ]);
    expect(describeSteps(answered, naming).every(({ aside }) => aside === null)).to.equal(true);
  });

  it('distinguishes the answer’s route from failed attempts', () => {
    expect(hopsOf(answered)).to.deep.equal([
      { from: 'france/gateway-1', to: 'france/bridge-1', fate: 'answered' },
      { from: 'france/bridge-1', to: 'korea/bridge-1', fate: 'vain' },
      { from: 'france/bridge-1', to: 'korea/bridge-2', fate: 'answered' },
      { from: 'korea/bridge-2', to: 'korea/compute-2', fate: 'answered' },
    ]);
  });
});

describe('times in the dashboard', () => {
  it('are formatted as clock times and readable durations', () => {
    expect([0, 83_400_000, 3_723_000_000].map((us) => formatClock(us))).to.deep.equal([
      '0:00',
      '1:23',
      '1:02:03',
    ]);
    expect(formatClock(83_460_000, true)).to.equal('1:23.4');
    expect([3_400, 340_000, 12_340_000, 125_000_000].map(formatSpan)).to.deep.equal([
      '3 ms',
      '0.34 s',
      '12.3 s',
      '2 min 5 s',
    ]);
  });
});

describe('a gateway that is its own bridge', () => {
  it('is described as trying the federation, not as serving the request', () => {
    const steps = [step(3_000, 'france/door-1', 'asked', { stage: 'federation' })];
    expect(describeSteps({ ...answered, outcome: 'NO_ELIGIBLE_NODE', steps }, naming)[0]!.text).to.equal(
      'No node in France offers the model: door-1 tries the federation, as its own bridge.',
    );
  });
});
