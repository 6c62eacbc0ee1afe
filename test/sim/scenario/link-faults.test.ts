import { expect } from 'chai';
import type { ResolvedFault } from '../../../sim/scenario/resolved.ts';
import { smallScenarioWith, load, problemsOf, SMALL } from '../support/scenario-text.ts';

const CUT = 'at: 1min\n    for: 20s\n    cut: { between: [france, us-east] }';

/** Resolves `fault`, a one-line YAML list item, in a scenario with five similar clusters. */
function loadFive(fault: string): ResolvedFault[] {
  const nodes = 'nodes: { front: 1, helper: 2 }';
  const clusters = [
    `clusters:`,
    `  paris: { region: eu/fr, ${nodes} }`,
    `  lyon: { region: eu/fr, ${nodes} }`,
    `  nice: { region: eu/fr, ${nodes} }`,
    `  boston: { region: americas/us-east, ${nodes} }`,
    `  miami: { region: americas/us-east, ${nodes} }`,
    `peerings: full-mesh`,
    `faults:`,
    `  - ${fault}`,
  ].join('\n');
  return [...load(`${SMALL.slice(0, SMALL.indexOf('clusters:'))}${clusters}\n`).faults];
}

const linksOf = (on: string): object => {
  const [{ from, to, bothWays, more, only }, ...others] = loadFive(`{ at: 1s, cut: ${on} }`) as never[];
  expect(others).to.deep.equal([]);
  return JSON.parse(JSON.stringify({ from, to, bothWays, more, only })) as object;
};

const timesOf = (fields: string): object[] =>
  load(smallScenarioWith(CUT, `${fields}\n    crash: france`)).faults.map((fault) => {
    const { kind, nodes, ...times } = fault as ResolvedFault & { nodes: string[] };
    expect([kind, nodes.length]).to.deep.equal(['crash', 3]);
    return times;
  });

describe('link selectors', () => {
  it('isolate separates a cluster or node from all others', () => {
    const others = ['paris', 'lyon', 'boston', 'miami'];
    expect(linksOf('{ isolate: nice }')).to.deep.equal({ from: ['nice'], to: others, bothWays: true });
    expect(linksOf('{ isolate: nice/helper-1 }')).to.deep.equal({
      from: ['nice/helper-1'],
      to: ['paris', 'lyon', 'nice', 'boston', 'miami'],
      bothWays: true,
    });
  });

  it('halves splits the clusters in two, leaving a bridge on neither side', () => {
    const halves = { from: ['paris', 'lyon', 'nice'], to: ['boston', 'miami'], bothWays: true };
    expect(linksOf('{ halves: all }')).to.deep.equal(halves);
    expect(linksOf('{ between: [eu, others] }')).to.deep.equal(halves);
    expect(linksOf('{ halves: all, bridge: nice }')).to.deep.equal({
      ...halves,
      from: ['paris', 'lyon'],
    });
    expect(linksOf('{ between: [eu, americas], bridge: [paris, miami] }')).to.deep.equal({
      from: ['lyon', 'nice'],
      to: ['boston'],
      bothWays: true,
    });
  });

  it('ring lets each cluster receive from a different majority', () => {
    const neighbours = new Map<string, string[]>();
    for (const [names, all] of [
      ['all', ['paris', 'lyon', 'nice', 'boston', 'miami']],
      ['[eu, boston]', ['paris', 'lyon', 'nice', 'boston']],
      ['eu', ['paris', 'lyon', 'nice']],
    ] as const) {
      const { from, to, bothWays, more } = linksOf(`{ ring: ${names} }`) as Record<string, never>;
      expect(bothWays).to.equal(false);
      const received = [{ from, to }, ...(more as { from: string[]; to: string[] }[])].map((pair) => {
        const { from, to } = pair as { from: string[]; to: string[] };
        expect(to).to.have.length(1);
        const rest = all.filter((name) => !from.includes(name));
        expect(rest, 'each cluster reaches itself').to.include(to[0]);
        expect(rest.length, 'a majority').to.equal(Math.floor(all.length / 2) + 1);
        if (all.length === 5) neighbours.set(to[0], rest);
        return rest.join(' ');
      });
      expect(new Set(received).size).to.equal(all.length);
    }
    expect(neighbours.get('paris'), 'of five, itself and one on each side').to.have.members([
      'miami',
      'paris',
      'lyon',
    ]);
  });

  it('apart separates regions or listed sides', () => {
    expect(linksOf('{ apart: regions }')).to.deep.equal(linksOf('{ between: [eu, americas] }'));
    expect(linksOf('{ apart: [paris, [lyon, nice], miami] }')).to.deep.equal({
      from: ['paris'],
      to: ['lyon', 'nice'],
      bothWays: true,
      more: [
        { from: ['paris'], to: ['miami'] },
        { from: ['lyon', 'nice'], to: ['miami'] },
      ],
    });
  });

  it('a side may mix nodes, groups and clusters', () => {
    expect(linksOf('{ from: [boston/helper, paris], to: nice/front-1 }')).to.deep.equal({
      from: ['paris', 'boston/helper-1', 'boston/helper-2'],
      to: ['nice/front-1'],
      bothWays: false,
    });
  });

  it('only accepts message types and operations', () => {
    expect(linksOf('{ isolate: nice, only: [REQUEST, ANNOUNCE/manifest] }')).to.include.keys('only');
  });
});

describe('link fault kinds', () => {
  it('resolve with their parameters and defaults', () => {
    const on = { from: ['france'], to: ['us-east'], bothWays: true, atUs: 60e6, untilUs: 80e6 };
    const kindOf = (text: string): object =>
      load(smallScenarioWith('cut: { between: [france, us-east] }', text)).faults[0];
    for (const [text, fault] of [
      ['hold: { isolate: france }', { kind: 'hold' }],
      ['slow: { isolate: france, factor: 2.5 }', { kind: 'slow', factorPpm: 2_500_000 }],
      ['delay: { isolate: france, by: 1s }', { kind: 'delay', addUs: 1e6 }],
      ['delay: { isolate: france, by: [0s, 10ms, 1s] }', { kind: 'delay', addUs: [0, 10_000, 1e6] }],
      ['reorder: { isolate: france, by: 1s }', { kind: 'reorder', ppm: 1_000_000, byUs: 1e6 }],
      ['reorder: { isolate: france, by: 1s, chance: 5% }', { kind: 'reorder', ppm: 50_000, byUs: 1e6 }],
      [
        'bandwidth: { isolate: france, limit: 1Mb/s }',
        { kind: 'bandwidth', bytesPerSecond: 125_000, queueBytes: 1e6 },
      ],
      [
        'bandwidth: { isolate: france, limit: 8kb/s, queue: 20kB }',
        { kind: 'bandwidth', bytesPerSecond: 1_000, queueBytes: 20_000 },
      ],
    ] as const)
      expect(kindOf(text), text).to.deep.equal({ ...fault, ...on });
  });
});

describe('fault timing in a scenario', () => {
  it('every repeats a fault a given number of times, until a time or until the end', () => {
    const at = (...starts: number[]): object[] =>
      starts.map((s) => ({ atUs: s * 1e6, untilUs: (s + 5) * 1e6 }));
    expect(timesOf('every: 30s\n    for: 5s')).to.deep.equal(at(30, 60, 90));
    expect(timesOf('every: 30s\n    at: 0s\n    for: 5s')).to.deep.equal(at(0, 30, 60, 90));
    expect(timesOf('every: 30s\n    times: 2\n    for: 5s')).to.deep.equal(at(30, 60));
    expect(timesOf('every: 20s\n    until: 1min\n    for: 5s')).to.deep.equal(at(20, 40));
  });

  it('flap accepts fixed or sampled durations', () => {
    expect(timesOf('at: 10s\n    flap: { down: 2s, up: [1s, 3s, 10s] }')).to.deep.equal([
      { atUs: 10e6, untilUs: null, flap: { onUs: [2e6, 2e6], offUs: [1e6, 3e6, 10e6] } },
    ]);
  });

  it('after resolves a trigger event and its subjects', () => {
    const anchor = { nth: 1, delayUs: 0, forUs: null };
    const helpers = ['france/helper-1', 'france/helper-2'];
    expect(timesOf('after: node.down(france/helper)')).to.deep.equal([
      { atUs: 0, untilUs: null, after: { event: 'node.down', of: helpers, ...anchor } },
    ]);
    expect(
      timesOf(
        'after: { event: "request.outcome(OVERLOADED, CLUSTER_UNREACHABLE)", delay: 2s, nth: 3 }\n    for: 5s',
      ),
    ).to.deep.equal([
      {
        atUs: 0,
        untilUs: null,
        after: {
          event: 'request.outcome',
          of: ['OVERLOADED', 'CLUSTER_UNREACHABLE'],
          nth: 3,
          delayUs: 2e6,
          forUs: 5e6,
        },
      },
    ]);
    const two =
      'at: 1s\n    name: first\n    cut: { isolate: france }\n  - after: fault.ended(first)\n    at: 5s\n    mustFire: true';
    const [, second] = load(smallScenarioWith(CUT, `${two}\n    crash: france`)).faults;
    expect(second).to.deep.include({ atUs: 5e6, mustFire: true });
    expect(second.after).to.deep.equal({ event: 'fault.ended', of: ['first'], ...anchor });
  });
});

type Mistake = [what: string, fault: string, found: string, expected?: string | undefined, hint?: string];

/** Each fault replaces the partition in SMALL, at line 33, column 5. */
const MISTAKES: readonly Mistake[] = [
  ['no time', 'crash: france', '33:5: at is missing', 'a time such, e.g. 30s, or else "every" or "after"'],
  [
    'dropping only heartbeats',
    'at: 1s\n    cut: { isolate: france, only: [HEARTBEAT] }',
    '34:36: only has "HEARTBEAT"',
    'another type: dropping only heartbeats would make live nodes look dead. A cut without "only" drops them too',
  ],
  [
    'an unknown operation',
    'at: 1s\n    cut: { isolate: france, only: [ANNOUNCE/manifests] }',
    '34:36: only has "ANNOUNCE/manifests"',
    undefined,
    'did you mean "ANNOUNCE/manifest"?',
  ],
  [
    'two link selectors',
    'at: 1s\n    cut: { isolate: france, halves: all }',
    '34:10: this fault needs exactly one link selector',
    '"between" two sides, "from" one "to" another, "within" clusters, or one of isolate, apart, halves, ring, pairs',
  ],
  [
    'an unknown node on one side',
    'at: 1s\n    cut: { between: [france/helpr-1, us-east] }',
    '34:22: there is no node "france/helpr-1"',
    undefined,
    'did you mean "france/helper-1"?',
  ],
  ['a ring of two', 'at: 1s\n    cut: { ring: all }', '34:18: these are 2 clusters', 'at least 3'],
  [
    'halves of a single cluster',
    'at: 1s\n    cut: { halves: all, bridge: france }',
    '34:20: this is 1 cluster',
    'at least 2',
  ],
  [
    'a bridge over a ring',
    'at: 1s\n    cut: { ring: all, bridge: france }',
    '34:23: "bridge" cannot be combined with "within" or "ring"',
    'none',
  ],
  [
    'all clusters isolated',
    'at: 1s\n    cut: { isolate: [france, us-east] }',
    '34:21: there are no other clusters',
    'at least one cluster on each side',
  ],
  [
    'one cluster on two sides',
    'at: 1s\n    cut: { apart: [france, us-east, eu] }',
    '34:37: france is on both sides',
    'each cluster on one side',
  ],
  [
    'a flap period that is too short',
    'at: 1s\n    flap: { down: 50ms, up: 1s }\n    crash: france',
    '34:19: down is "50ms"',
    'a time of at least 100ms, e.g. 3s, or a list of them at evenly spaced quantiles, from 0 to 1',
  ],
  [
    'flap on an instantaneous fault',
    'at: 1s\n    flap: { down: 1s, up: 1s }\n    heal: all',
    '34:5: heal is instantaneous',
    'no "flap" here',
  ],
  [
    'overlapping repetitions',
    'every: 10s\n    for: 10s\n    crash: france',
    '34:10: the fault repeats before it has ended',
    'less than 10s',
  ],
  [
    'too many repetitions',
    'every: 1ms\n    crash: france',
    '33:12: the fault would repeat 119999 times',
    'at most 1000 times',
  ],
  [
    'more repetitions than fit in the run',
    'every: 50s\n    times: 3\n    crash: france',
    '34:12: only 2 occurrences fit into the time available',
    'a smaller "times" or a shorter "every"',
  ],
  [
    'times is set, but the fault does not repeat',
    'at: 1s\n    times: 3\n    crash: france',
    '34:5: times is set, but the fault does not repeat',
    '"every" as well',
  ],
  [
    'an unknown event',
    'after: node.dwon\n    crash: france',
    '33:12: there is no event "node.dwon"',
    undefined,
    'did you mean "node.down"?',
  ],
  ['a malformed event', 'after: soon\n    crash: france', '33:12: after is "soon"', undefined],
  [
    'an unknown outcome',
    'after: request.outcome(OVERLODED)\n    crash: france',
    '33:12: there is no outcome "OVERLODED"',
    undefined,
    'did you mean "OVERLOADED"?',
  ],
  [
    'an unknown fault name',
    'after: fault.ended(atlantic)\n    crash: france',
    '33:12: there is no fault named "atlantic"',
  ],
  [
    'a duplicate fault name',
    'at: 1s\n    name: a\n    crash: france\n  - at: 1s\n    name: a\n    crash: france',
    '37:11: the fault name a is used twice',
    'each name once',
  ],
  [
    'a bandwidth limit that is too low',
    'at: 1s\n    bandwidth: { isolate: france, limit: 10b/s }',
    '34:42: limit is "10b/s"',
  ],
  [
    'a slowdown factor below 1',
    'at: 1s\n    slow: { isolate: france, factor: 0.5 }',
    '34:38: factor is 0.5',
    'a number from 1 to 1000',
  ],
];

describe('fault validation rejects', () => {
  for (const [what, fault, found, expected, hint] of MISTAKES) {
    it(`${what}: ${found}`, () => {
      const problems = problemsOf(smallScenarioWith(CUT, fault));
      expect(problems.map((one) => `${one.line}:${one.column}: ${one.found}`)).to.deep.equal([found]);
      if (expected !== undefined) expect(problems[0].expected).to.equal(expected);
      if (hint !== undefined) expect(problems[0].hint).to.equal(hint);
    });
  }
});
