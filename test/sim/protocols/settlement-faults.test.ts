import { expect } from 'chai';
import { findBeyondModel } from '../../../sim/checks/beyond-model.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { simulate, type Simulation } from '../../../sim/run/simulate.ts';

/** The buyer pays each statement at once. Months end at 22 s, 52 s and so on. */
function trade(
  rest: string,
  { until = '60s', price = ', price: 0.01EUR', duration = '95s' } = {},
): Simulation {
  const text = `
scenario: trade
duration: ${duration}
start: settled
include: [regions.yaml]
models: { quick: { memory: 4GB, reads: 16000, writes: 100 } }
demands: { steady: { gaps: [100%, 100%], contextTokens: [950, 950], generatedTokens: [50, 50] } }
templates: { bridge: { types: [bridge], trust: verified }, front: { types: [gateway, index], trust: verified } }
clusters:
  buyer: { region: eu/fr, nodes: { front: 1, bridge: 2 } }
  seller:
    region: asia-pac/japan
    exports: all
    nodes:
      front: 1
      bridge: 2
      compute: { types: [compute], gpuMemory: 8GB, models: [quick], slots: 16, trust: verified }
peerings: [{ between: [buyer, seller]${price} }]
users: [{ in: buyer, people: 4, rate: 2/s, from: 2s, until: ${until}, demand: steady, asks: [{ model: quick, regions: anywhere }] }]
parameters: { billingDay: 30s, billingMonth: 30s, debtDue: 15s, debtNotice: 15s }
${rest}
`;
  const simulation = simulate(loadScenarioText(text, 'trade.yaml'));
  expect(simulation.verdictOfChecks()).to.deep.equal({ verdict: 'pass', reasons: [] });
  return simulation;
}

function countAnswers({ world }: Simulation, sinceUs = 0): number {
  return world.users.requests.filter(({ code, askedUs }) => code === 0 && askedUs >= sinceUs).length;
}

/** Returns the number of items and the amount in the statements of each running bridge. */
function settledBy({ world }: Simulation): { count: number; micros: number }[] {
  return world.machines
    .flatMap(({ isUp, node }) => (isUp ? [...(node.features.settlement?.accounts.values() ?? [])] : []))
    .map(({ statements }) => ({
      count: statements.reduce((sum, one) => sum + one.count, 0),
      micros: statements.reduce((sum, one) => sum + one.leftMicros + one.rightMicros, 0),
    }));
}

function expectAllSettled(simulation: Simulation, bridges: number): void {
  const count = countAnswers(simulation);
  expect(count).to.be.above(80);
  expect(settledBy(simulation)).to.deep.equal(Array(bridges).fill({ count, micros: count * 10_000 }));
}

describe('settlement under changes and faults', () => {
  it('R2-9: price changes, also from and to free, refuse no request and leave no debt unpaid', () => {
    const orders = [
      [10, '0.01EUR'],
      [20, '0.02EUR'],
      [30, '0EUR'],
      [40, '0.03EUR'],
    ].map(([at, price]) => `{ at: ${at}s, peer: { between: [buyer, seller], price: ${price} } }`);
    const simulation = trade(`orders: [${orders.join()}]`, { price: '' });
    const { users, creditors } = simulation.world;
    expect(countAnswers(simulation)).to.equal(users.requests.length);
    // Two answers a second: 10 s at 1 cent, 10 s at 2 cents and 20 s at 3 cents. Each change may affect one more or fewer.
    const [{ micros }] = settledBy(simulation);
    expect(micros).to.be.closeTo(1_800_000, 100_000);
    expect(creditors.remitted.reduce((sum, one) => sum + one.micros, 0)).to.equal(micros);
  });

  for (const bridge of ['buyer/bridge-1', 'buyer/bridge-2', 'seller/bridge-1', 'seller/bridge-2'])
    it(`R2-9: every answer is settled without ${bridge}`, () => {
      const simulation = trade(`faults: [{ at: 0.5s, crash: ${bridge} }]`, { duration: '150s' });
      expectAllSettled(simulation, 3);
    });

  for (const restart of ['', ', { at: 70s, restart: buyer/bridge-1 }'])
    it(`R2-9: a bridge whose disk rots keeps every statement${restart && ', also after a restart'}`, () => {
      const faults = `faults: [{ at: 36s, bitRot: buyer/bridge-1 }${restart}]`;
      expectAllSettled(trade(faults, { duration: '150s' }), 4);
    });

  it('R2-9: two halves that sign rival statements settle every answer once, and are paid once', () => {
    // The restart starts new batches, so the losing half deletes its first ones before it learns of its rival.
    const halves = '{ between: [[buyer/bridge-1, seller/bridge-1], [buyer/bridge-2, seller/bridge-2]] }';
    const faults = `faults:
  - { at: 0.5s, for: 170s, cut: ${halves} }
  - { at: 18s, restart: [buyer/bridge-1, buyer/bridge-2] }`;
    const simulation = trade(faults, { until: '110s', duration: '240s' });
    expectAllSettled(simulation, 4);
    const paid = simulation.world.creditors.remitted.reduce((sum, one) => sum + one.micros, 0);
    expect(paid).to.equal(settledBy(simulation)[0].micros);
  });

  it('R2-9: a creditor whose bridges have lost the payments does not limit a partner that has paid', () => {
    const faults = `faults:
  - { at: 27.6s, for: 42s, restore: [seller/bridge-1, seller/bridge-2] }
  - { at: 69s, for: 10s, hold: { from: [buyer], to: [seller], only: [REPLICATE/remittances] } }`;
    const { world } = trade(faults, { until: '95s' });
    const refusals = world.users.requests.map(({ refused }) => refused?.detail ?? '');
    expect(refusals.join()).not.to.include('unpaid');
  });

  it('reports the amount of the entries whose every copy is lost', () => {
    const { world, checker } = trade(
      'faults: [{ at: 10s, for: 1s, wipe: [buyer/bridge-1, buyer/bridge-2, seller/bridge-1, seller/bridge-2] }]',
    );
    const lost = world.users.requests.filter(({ code, endedUs }) => code === 0 && endedUs < 10.1e6).length;
    const amounts = findBeyondModel(world, checker.invariants)!.losses.map(({ what }) =>
      Number(/^nobody can bill .* that seller served for buyer, worth ([\d.]+) EUR$/.exec(what)![1]),
    );
    expect(amounts.reduce((sum, amount) => sum + amount, 0)).to.be.closeTo(lost / 100, 1e-9);
  });
});
