import { expect } from 'chai';
import { RUN } from '../../../core/schema/kinds.ts';
import { OK } from '../../../core/schema/outcomes.ts';
import { LIFELINE } from '../../../core/schema/priority.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { World, type Watcher } from '../../../sim/world/world.ts';
import { loadWithBundled, overflowScenario } from '../support/overflow-scenario.ts';

const SEEDS = [1, 2, 3];

/** Runs without invariants, so that only the comparison can fail. */
function run(scenario: ResolvedScenario, watcher: Watcher | null = null): World {
  const world = new World(scenario, watcher);
  world.start();
  world.run(scenario.durationUs);
  return world;
}

describe('of two runs with the same seed', () => {
  function runBilled(seed: number, orders: string): { ledger: string[]; answers: Map<string, object> } {
    const lifelines = new Set<number>();
    const onSent: Watcher['onSent'] = ({ users }, envelope) => {
      if (envelope.kind === RUN && envelope.body.priority === LIFELINE)
        lifelines.add(users.requestOf(envelope)!.index);
    };
    const scenario = loadWithBundled(`
seed: ${seed}
duration: 80s
clusters: { town: { region: eu/fr, nodes: { gateway: 3, index: 1, helper: 2 } } }
economy: { lifeline: 10 }
parameters: { lifelineRequests: 10 }
users:
  - { in: town, people: 8, rate: 90/min, from: 5s, until: 60s, demand: azure-conversation-2023, asks: [{ model: lifeos/memory-retriever-v1 }] }
orders: [${orders}]
`);
    const { machines, operators, users, payers } = run(scenario, { onSent });
    const keys = machines.flatMap((one) => (operators.isMember(one) ? one.disk.records.keys() : []));
    const answers = new Map<string, object>();
    for (const request of users.requests.filter(({ code }) => code === OK))
      answers.set(`${request.user}/${request.n}`, {
        isStored: payers.useIdsOf(request).some((id) => keys.includes(`usage/${id}`)),
        // A gateway may grant more than the allowance while the counts are in transit.
        isLifeline: request.n <= 10 && lifelines.has(request.index),
      });
    return { ledger: [...new Set(keys.filter((key) => key.startsWith('ledger/')))], answers };
  }

  for (const seed of SEEDS)
    it(`the one with a graceful departure loses no record or lifeline (seed ${seed})`, () => {
      const steady = runBilled(seed, '');
      const changed = runBilled(seed, `{ at: 30s, leave: town/gateway-${seed} }`);
      // Simulated users stay with a gateway that has left, which refuses them.
      expect(changed.answers.size).to.be.above(0.6 * steady.answers.size);
      expect([...changed.answers.values()]).to.deep.include({ isStored: true, isLifeline: true });
      expect(changed.ledger).to.have.members(steady.ledger);
      for (const [id, answer] of changed.answers) expect(answer, id).to.deep.equal(steady.answers.get(id));
    });

  const answersOf = (local: number, remote: number): boolean[] =>
    SEEDS.flatMap((seed) =>
      run(overflowScenario({ local, remote, seed })).users.requests.map(({ code }) => code === OK),
    );

  it('the one with spare capacity answers no fewer requests, beyond noise', () => {
    const ladder = [answersOf(1, 0), answersOf(1, 1), answersOf(1, 2), answersOf(2, 2)];
    expect(ladder[0]).to.include(false);
    for (const [i, more] of ladder.slice(1).entries()) {
      const less = ladder[i]!;
      expect(more).to.have.length(less.length);
      const lost = less.filter((isAnswered, at) => isAnswered && !more[at]).length;
      const won = more.filter((isAnswered, at) => isAnswered && !less[at]).length;
      // McNemar's test, at two standard deviations.
      expect(lost - won, `step ${i + 1}`).to.be.at.most(2 * Math.sqrt(lost + won));
    }
  });
});
