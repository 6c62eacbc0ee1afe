import { expect } from 'chai';
import { EXPONENTIAL_P95_PPM, EXPONENTIAL_PPM } from '../../../sim/engine/exponential.ts';
import type { QuantileTable, ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { drawKeyed, valueAtQuantile } from '../../../sim/engine/seeds.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { tinyNode, tinyScenario } from '../support/tiny-scenario.ts';

const MS = 1_000;
const S = 1_000 * MS;
/** Mean service time on the accelerator. One token takes one microsecond here. */
const SERVICE_US = 100 * MS;
const POINTS = 4_096;

/** Builds an exponential quantile table whose last interval preserves the mean of the tail. */
function exponentialOf(mean: number): QuantileTable {
  const below = Array.from({ length: POINTS }, (_, i) => -Math.log(1 - i / POINTS));
  return [...below, below.at(-1)! + 2].map((quantile) => Math.round(quantile * mean));
}

const STEADY: QuantileTable = [SERVICE_US, SERVICE_US];
const CASES = [
  { name: 'M/D/1', servers: 1, load: 0.7, service: STEADY, waitUs: (0.7 * SERVICE_US) / (2 * 0.3) },
  {
    name: 'M/M/1',
    servers: 1,
    load: 0.6,
    service: exponentialOf(SERVICE_US),
    waitUs: (0.6 * SERVICE_US) / 0.4,
  },
  { name: 'M/M/3', servers: 3, load: 0.7, service: exponentialOf(SERVICE_US), waitUs: erlangWaitUs(3, 0.7) },
];

/** Returns the mean wait of an M/M/c queue, from the Erlang C formula. */
function erlangWaitUs(servers: number, load: number): number {
  const offered = servers * load;
  let term = 1;
  let sum = 0;
  for (let k = 0; k < servers; k++) {
    sum += term;
    term *= offered / (k + 1);
  }
  const waiting = term / (1 - load);
  return (waiting / (sum + waiting)) * (SERVICE_US / (servers - offered));
}

/** Simulates a FIFO queue with `servers` servers. @returns each customer's wait in µs */
function waitsOf(
  customers: Iterable<readonly [arrivesUs: number, serviceUs: number]>,
  servers: number,
): number[] {
  const freeAtUs = Array<number>(servers).fill(0);
  const waits: number[] = [];
  for (const [arrivesUs, serviceUs] of customers) {
    let next = 0;
    for (let i = 1; i < servers; i++) if (freeAtUs[i] < freeAtUs[next]) next = i;
    const beginsUs = Math.max(arrivesUs, freeAtUs[next]);
    waits.push(beginsUs - arrivesUs);
    freeAtUs[next] = beginsUs + serviceUs;
  }
  return waits;
}

const meanOf = (values: readonly number[]): number =>
  values.reduce((sum, value) => sum + value, 0) / values.length;

/** Builds a scenario with one compute node and Poisson arrivals. */
function queueOf({ servers, load, service }: (typeof CASES)[number], untilUs: number): ResolvedScenario {
  const { network, models, clusters, workloads } = tinyScenario();
  return tinyScenario({
    durationUs: untilUs + 40 * S,
    network: { ...network, fixedPpm: 1_000_000 },
    models: [{ ...models[0], readTokensPerSecond: 1e9, writeTokensPerSecond: 1e6 }],
    clusters: [clusters[0]],
    peerings: [],
    nodes: [
      tinyNode('france/front', 'france', 'eu/fr', ['gateway', 'index']),
      {
        ...tinyNode('france/compute', 'france', 'eu/fr', ['compute'], ['a']),
        slots: servers,
        queueLimit: 4_096,
      },
    ],
    workloads: [
      {
        ...workloads[0],
        // Several users would take turns instead of forming one queue.
        users: 1,
        untilUs,
        meanGapUs: SERVICE_US / (servers * load),
        gapQuantiles: exponentialOf(1_000_000),
        contextTokens: [1, 1],
        generatedTokens: service,
        asks: [workloads[0].asks[0]],
      },
    ],
    faults: [],
    expectations: { okAtLeastPpm: 1_000_000, sometimes: [], never: [] },
  });
}

describe('accelerator queueing', () => {
  for (const queue of CASES) {
    const { name, servers, load, service, waitUs } = queue;

    it(`${name}: each request's wait matches a reference FIFO queue`, () => {
      const { world } = simulate(queueOf(queue, 70 * S));
      const { requests } = world.users;
      expect(requests.length).to.be.greaterThan(300);
      const expected = waitsOf(
        requests.map(({ askedUs, outputTokens }) => [askedUs, outputTokens]),
        servers,
      );
      // The node's own steps add about 0.1 ms per request, which accumulates during a busy period.
      for (const [i, { answer }] of requests.entries())
        expect(answer!.queuedUs, `request ${i}`).to.be.closeTo(expected[i], 5 * MS);
      const found = meanOf(requests.map(({ answer }) => answer!.queuedUs));
      expect(found / meanOf(expected)).to.be.closeTo(1, 0.01);
    });

    it(`${name}: the reference queue's mean wait is within 2.5 % of queueing theory`, () => {
      const gaps = exponentialOf(SERVICE_US / (servers * load));
      function* arrive(): Generator<[number, number]> {
        let atUs = 0;
        for (let n = 0; n < 1_000_000; n++) {
          atUs += valueAtQuantile(gaps, drawKeyed(7, n, 1));
          yield [atUs, valueAtQuantile(service, drawKeyed(7, n, 2))];
        }
      }
      expect(meanOf(waitsOf(arrive(), servers)) / waitUs).to.be.closeTo(1, 0.025);
    });
  }
});

describe('network delays', () => {
  it('use a quantile table that matches the exponential distribution to one millionth', () => {
    const last = EXPONENTIAL_PPM.length - 1;
    const quantiles = EXPONENTIAL_PPM.map((_, i) => -1e6 * Math.log(1 - (i === last ? i - 0.5 : i) / last));
    expect(EXPONENTIAL_PPM).to.deep.equal(quantiles.map((quantile) => Math.round(quantile) + 0));
    expect(EXPONENTIAL_P95_PPM).to.equal(Math.round(-1e6 * Math.log(0.05)));
  });
});
