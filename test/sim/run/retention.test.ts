import { expect } from 'chai';
import { ERROR_CODES } from '../../../core/schema/outcomes.ts';
import { Distribution } from '../../../sim/base/distribution.ts';
import { phaseAt } from '../../../sim/base/phases.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { simulate, Simulation } from '../../../sim/run/simulate.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { useFolders } from '../extensions/support.ts';
import { longScenario, MINUTE_US } from '../support/long-scenario.ts';

/** Counts the entries of all reachable collections, by the name of the field that leads to them. */
function countEntries(root: object): Map<string, number> {
  const counts = new Map<string, number>();
  const paths = new Map([[root, '']]);
  for (const [object, path] of paths) {
    if (object instanceof Distribution || ArrayBuffer.isView(object)) continue;
    const isCollection = object instanceof Map || object instanceof Set || Array.isArray(object);
    const children = Object.entries<unknown>(isCollection ? [...object.values()] : { ...object });
    if (isCollection) counts.set(path, (counts.get(path) ?? 0) + children.length);
    for (const [key, child] of children)
      if (typeof child === 'object' && child !== null && !paths.has(child))
        paths.set(child, isCollection ? path : `${object.constructor?.name}.${key}`);
  }
  return counts;
}

function expectSameSummary(scenario: ResolvedScenario): Simulation[] {
  const runs = [simulate(scenario), simulate(scenario, { keepsRequests: false })];
  const [kept, released] = runs.map((run) => ({ ...run.summary(), wallMs: 0, eventsPerSecond: 0 }));
  expect(released).to.deep.equal(kept);
  expect(runs[1].world.users.log.released).to.be.above(100);
  return runs;
}

describe('a run that releases its requests', function () {
  this.timeout(120_000);
  const { define } = useFolders();

  it('has the same summary and check counts as a run that keeps them', () => {
    const [kept, released] = expectSameSummary(longScenario(8));
    expect(() => released.world.users.requests).to.throw('does not keep its requests');
    const expected: Record<string, Record<string, number>> = {
      before: {},
      during: {},
      between: {},
      after: {},
    };
    for (const { askedUs, code } of kept.world.users.requests) {
      const counts = expected[phaseAt(kept.world, askedUs)];
      if (code >= 0) counts[ERROR_CODES[code]] = (counts[ERROR_CODES[code]] ?? 0) + 1;
    }
    expect(released.summary().outcomesByPhase).to.deep.equal(expected);
  });

  it('still checks the messages that a fault has held for minutes', () => {
    const span = { atUs: MINUTE_US, untilUs: 7 * MINUTE_US };
    expectSameSummary({
      ...longScenario(11),
      faults: [{ kind: 'hold', from: ['france'], to: ['us-east'], bothWays: true, ...span }],
    });
  });

  it("gives all of them to an extension's metric", async () => {
    const extensions = await define('metrics: { seen: { measure: ({ requests }) => requests.length } }');
    const text = `scenario: counted
duration: 7min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]
clusters: { town: { region: eu/fr, nodes: { gateway: 1, index: 1, helper: 1 } } }
users: [{ in: town, people: 5, rate: 1/s, demand: azure-conversation-2023, asks: [{ model: lifeos/memory-retriever-v1 }] }]`;
    const [, released] = expectSameSummary(loadScenarioText(text, 'counted.yaml', { extensions }));
    const { metrics, requests } = released.summary();
    expect(metrics![0].value).to.equal(requests.total);
  });

  it('has no collection that grows with the requests or the seconds', () => {
    const ignore = (): void => undefined;
    const reel = { frame: ignore, story: ignore, fact: ignore };
    const simulation = new Simulation(longScenario(30), { keepsRequests: false, reel });
    const [early, late] = [6, 26].map((minutes) => {
      while (simulation.world.nowUs < minutes * MINUTE_US) simulation.advance();
      return countEntries(simulation);
    });
    expect(early.get('RequestLog.recent')).to.be.above(100);
    const grown = [...late].filter(([path, count]) => count > 2 * (early.get(path) ?? 0) + 50);
    // The library offers the digest of every ten seconds.
    expect(grown.filter(([path]) => path !== 'World.windows')).to.deep.equal([]);
  });
});
