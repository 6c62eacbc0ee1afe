import { expect } from 'chai';
import { PURPOSES } from '../../../../core/economy/ledger/documents.ts';
import { recordsOf } from '../../../../core/economy/ledger/accounts.ts';
import { archiveOf } from '../../../../sim/devices/archive.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { World } from '../../../../sim/world/world.ts';
import { load, TOWN } from '../../support/scenario-text.ts';

const scenario = (economy: string, more = ''): string => `
scenario: money
duration: 2min
${TOWN}users: [{ in: france, people: 40, rate: 120/min, demand: steady, asks: [{ model: lifeos/a-v1 }] }]
economy: { ${economy} }
${more}`;
const run = (text: string): World => simulate(load(text)).world;

/** How many accounts each node knows of. */
const accountsIn = ({ machines }: World): number[] =>
  machines.map(({ node }) => recordsOf(node).subscriptions.size);

describe('simulated treasurers', () => {
  it('submit the first tariff and subscriptions, after which answers are metered', () => {
    const world = run(scenario('fixed: 5EUR, people: { accounts: 50% }'));
    const { node } = world.machines[0]!;
    const { tariffs, subscriptions } = recordsOf(node);
    expect(tariffs.map(({ tariff }) => tariff.fixedMicros)).to.deep.equal([5_000_000]);
    expect(subscriptions.size).to.be.within(10, 30);
    expect(accountsIn(world)).to.deep.equal(Array(3).fill(subscriptions.size));
    const used = world.machines.flatMap((machine) =>
      [...archiveOf(machine.node)!.uses.values()].flatMap((uses) => [...uses.keys()]),
    );
    const answers = world.users.requests.filter(({ code, user }) => code === 0 && subscriptions.has(user));
    expect(answers.length).to.be.above(20);
    expect(new Set(used).size).to.equal(answers.length);
  });

  it('use another node while one is down, and continue identically from a checkpoint', () => {
    const text = scenario('', 'faults: [{ at: 0s, for: 1min, crash: france/node-1 }]');
    const world = run(text.replace('start: settled', 'start: cold'));
    expect(accountsIn(world)).to.deep.equal([40, 40, 40]);
    const begun = new World(load(text));
    begun.start();
    begun.run(3e6);
    const restored = World.restore(begun.checkpoint());
    restored.run(120e6);
    begun.run(120e6);
    expect(restored.digest()).to.equal(begun.digest());
  });

  it('submit the tariff to another node type if there is no gateway', () => {
    const text = scenario('').replace('types: [gateway, index, compute]', 'types: [index, compute]');
    const world = run(text.replace('2min', '5s').replace(/^users: .*$/m, ''));
    expect(world.machines.map(({ node }) => recordsOf(node).tariffs.length)).to.deep.equal([1, 1, 1]);
  });

  it('bill monthly and record payments according to each user’s habit and budget', () => {
    const people = 'people: { income: 1000EUR, inequality: 0%, spends: 0.4%, late: 30%, never: 20% }';
    const months = 'parameters: { billingMonth: 40s, billingDay: 10s }';
    const world = run(scenario(`fixed: 6EUR, ${people}`, months));
    const { accounts } = world.treasurers.list[0]!.billing;
    const { payments, spendings } = recordsOf(world.machines[0]!.node);
    for (const { payer, payments: made } of accounts) {
      const atUs = made.map(({ wallUs }) => wallUs - made[0]!.wallUs);
      const own = payments.filter(({ subscriber }) => subscriber === payer.user);
      expect(own.every(({ micros }) => micros === 4_000_000)).to.equal(true);
      if (payer.habit === 'never') expect(own).to.have.length(0);
      // The last payment may still be in flight.
      else expect(own.length).to.be.within(3, atUs.length);
    }
    expect(new Set(accounts.map(({ payer }) => payer.habit))).to.have.property('size', 3);
    const firstMonth = payments.filter(({ wallUs }) => wallUs <= spendings[0]!.wallUs).length * 4_000_000;
    // The first tariff's shares for the levy, jobs and operations.
    expect(spendings.slice(0, 3).map(({ micros }) => micros / firstMonth)).to.have.members([0.05, 0.3, 0.45]);
    // The levy pays for work done for others until it is used up.
    const levies = spendings.filter(({ purpose }) => PURPOSES[purpose] === 'levy');
    const levyMicros = levies.reduce((sum, { micros }) => sum + micros, 0);
    const isPaid = [levyMicros + 1, levyMicros - 1, 2, 1].map((micros) =>
      world.treasurers.payByLevy(0, micros),
    );
    expect(isPaid).to.deep.equal([false, true, false, true]);
  });

  it('issue no bill until a gateway has returned a tariff', () => {
    const down = 'faults: [{ at: 0s, for: 30s, crash: [france/node-1, france/node-2, france/node-3] }]';
    const world = new World(load(scenario('fixed: 6EUR', down)));
    world.start();
    const billedBy = (atUs: number): (number | undefined)[] => {
      world.run(atUs);
      return [...new Set(world.treasurers.list[0]!.billing.accounts.map(({ bill }) => bill?.micros))];
    };
    expect(billedBy(30e6)).to.deep.equal([undefined]);
    expect(billedBy(45e6)).to.deep.equal([6_000_000]);
  });

  it('have customers who skip requests that are overpriced or unaffordable', () => {
    const cheap = 'lifeline: 0, prepaid: 0, blocks: [{ price: 0.0001EUR }]';
    const whysOf = (economy: string): string[] => {
      const { payers } = run(scenario(economy, 'parameters: { lifelineRequests: 0 }'));
      return [...new Set(payers.forgone.map(({ why }) => why))];
    };
    expect(whysOf(cheap)).to.deep.equal([]);
    expect(whysOf(cheap.replace('0.0001', '1'))).to.deep.equal(['too dear']);
    expect(whysOf(`${cheap}, fixed: 30EUR, people: { inequality: 0% }`)).to.deep.equal([]);
    expect(whysOf(`${cheap}, fixed: 40EUR, people: { inequality: 0% }`)).to.deep.equal(['no money']);
  });

  it('continue to bill under a successor once every founder has been removed', () => {
    const proposals = '[{ at: 10s, admit: france/node-2 }, { at: 25s, remove: 1 }]';
    const more = `parameters: { billingMonth: 30s, billingDay: 10s }
governance: { ballot: 8s, proposals: ${proposals} }`;
    const simulation = simulate(load(scenario('', more).replace('count: 3, threshold: 2', 'count: 1')));
    const { identities, machines } = simulation.world;
    const [{ operator }] = recordsOf(machines[0]!.node).payments.at(-1)!.signatures;
    expect(simulation.verdict().reasons).to.deep.equal([]);
    expect(identities.names[operator]).to.equal('operator 2 of france');
  });

  it('put a later tariff to a vote if the cluster has governance', () => {
    const months = 'parameters: { billingMonth: 30s, billingDay: 10s }';
    const later = 'fixed: 9EUR, tariffs: { fair: { from: 40s, fixed: 1EUR } }';
    const chargesOf = (governance: string): number[] => {
      const world = run(scenario(later, `${months}\ngovernance: { ballot: 20s, ${governance} }`));
      return recordsOf(world.machines[1]!.node).tariffs.map(({ tariff }) => tariff.fixedMicros);
    };
    expect(chargesOf('')).to.deep.equal([9_000_000, 1_000_000]);
    const proposal = 'proposals: [{ at: 10s, tariff: fair, against: [2, 3] }]';
    expect(chargesOf(proposal)).to.deep.equal([9_000_000]);
  });
});
