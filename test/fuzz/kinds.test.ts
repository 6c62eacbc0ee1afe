import { expect } from 'chai';
import { loadFederation } from '../../sim/fuzz/federations.ts';
import { drawFaultSchedule, underSchedule } from '../../sim/generators/fault-schedule.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { World } from '../../sim/world/world.ts';
import { DOCUMENTS, ENTRIES, KindObserver, kindsOfOrder, ORDERS } from './kinds.ts';

/** The kinds that no generator produces, and why. */
const REASONS: Readonly<Record<string, string>> = {
  'order resetMajority': 'Simulated operators reset a lost majority by themselves, in the recovery phase.',
  'entry reversal of a tariff':
    'Nodes accept it only before the tariff begins, by their own clocks, and the checks of bills assume that a stored tariff applies.',
  'document DEVICE/signed': "It is the key store's reply, whose signature goes into another document.",
};

const MAX_SEEDS = 200;
const MAX_RUN_US = 90_000_000;

/** Yields generated federations. Those with a new kind of order, or with both pods and votes, come first. */
function* federations(seen: ReadonlySet<string>): Generator<ResolvedScenario> {
  const others: ResolvedScenario[] = [];
  for (let seed = 1; seed <= MAX_SEEDS; seed++) {
    const federation = loadFederation(seed);
    const scenario = underSchedule(federation, drawFaultSchedule(federation, seed));
    const isRich = federation.pods !== undefined && federation.clusters[0]!.governance !== undefined;
    if (isRich || scenario.orders?.flatMap(kindsOfOrder).some((kind) => !seen.has(kind))) yield scenario;
    else others.push(scenario);
  }
  yield* others;
}

describe('generated federations', function () {
  this.timeout(900_000);

  it('produce every kind of order, ledger entry and signed document that has no stated exception', () => {
    const all = [...ORDERS, ...ENTRIES, ...DOCUMENTS];
    const observer = new KindObserver();
    const { seen } = observer;
    const findMissing = (): string[] => all.filter((kind) => !seen.has(kind) && !(kind in REASONS));
    for (const scenario of federations(seen)) {
      const world = new World(scenario, observer);
      world.start();
      world.run(Math.min(MAX_RUN_US, scenario.durationUs));
      observer.observeBoards(world);
      for (const order of scenario.orders ?? [])
        if (order.atUs < MAX_RUN_US) for (const kind of kindsOfOrder(order)) seen.add(kind);
      if (findMissing().length === 0) break;
    }
    expect(findMissing(), 'kinds without a generator or a reason').to.deep.equal([]);
    const outdated = Object.keys(REASONS).filter((kind) => seen.has(kind) || !all.includes(kind));
    expect(outdated, 'reasons that no longer apply').to.deep.equal([]);
  });
});
