import { expect } from 'chai';
import { recordsOf } from '../../../core/economy/ledger/accounts.ts';
import { PURPOSES, type Purpose } from '../../../core/economy/ledger/documents.ts';
import { NO_CAPABLE_NODE, NOT_READY, OK } from '../../../core/schema/outcomes.ts';
import { WALL_EPOCH_US } from '../../../sim/base/clocks.ts';
import { reportLifelines, type LifelineReport } from '../../../sim/checks/lifelines.ts';
import {
  reportQuintiles,
  reportMoney,
  witnessesOfMoney,
  type MoneyReport,
} from '../../../sim/checks/money.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { summarize } from '../../../sim/record/summary.ts';
import { measure } from '../../../sim/study/measures.ts';
import { load, TOWN } from '../support/scenario-text.ts';

const SCENARIO = `
scenario: told
duration: 100s
${TOWN}users: [{ in: france, people: 40, rate: 120/min, demand: steady, asks: [{ model: lifeos/a-v1 }] }]
economy:
  fixed: 8EUR
  lifeline: 0
  prepaid: 0
  blocks: [{ price: 20EUR }]
  people: { income: 1000EUR, worth: 5EUR, never: 20% }
  spending:
    - { at: 50s, for: infrastructure, amount: 50EUR, fair: 20EUR, import: true }
    - { at: 60s, for: rebate, amount: 40EUR }
    - { at: 20s, every: 30s, for: operations, price: 0.03EUR, to: energy }
parameters: { billingMonth: 30s, billingDay: 10s, lifelineRequests: 0 }
expect: { sometimes: [money-arrears, money-overpaid, money-short], never: [money-refused, money-lifeline-refused] }
`;

describe('the financial report', () => {
  const simulation = simulate(load(SCENARIO));
  const { world } = simulation;
  const months = reportMoney(world);
  const sum = (of: (month: MoneyReport) => number): number => months.reduce((all, one) => all + of(one), 0);
  const { payments, spendings } = recordsOf(world.machines[0]!.node);

  it('starts from the opening cash, and ends a payment at its until', () => {
    const text = SCENARIO.replace('prepaid: 0', 'prepaid: 0\n  cash: 500EUR').replace(
      'at: 20s, every: 30s',
      'at: 50s, every: 30s, until: 80s',
    );
    const changed = reportMoney(simulate(load(text)).world);
    const [usual, paid] = [months, changed].map((all) =>
      all.map(({ spentMicros }) => spentMicros.operations),
    );
    expect(paid).to.deep.equal([0, 0, usual[2], 0]);
    expect(changed[0].cashMicros - months[0].cashMicros).to.equal(500e6 + usual[0]);
  });

  it('warns of a tariff that passes its vote but breaks a limit', () => {
    const warningsAt = (fixed: string) => {
      const tariffs = `prepaid: 0\n  tariffs: { rise: { from: 60s, announced: 6s, fixed: ${fixed} } }`;
      return simulate(load(`${SCENARIO.replace('prepaid: 0', tariffs)}governance: { ballot: 12s }`)).summary()
        .warnings;
    };
    expect(warningsAt('8.1EUR')).to.equal(undefined);
    expect(String(warningsAt('80EUR'))).to.include('france, rise: the tariff passed, but is not in force');
  });

  it('counts a charge as double billing only if its request definitely failed', () => {
    const request = world.users.requests.find(({ code }) => code === OK)!;
    const twice = [NO_CAPABLE_NODE, NOT_READY, OK].map((code) => {
      request.code = code;
      return witnessesOfMoney(world)['money-billed-twice'];
    });
    expect(twice).to.deep.equal([1, 0, 0]);
  });

  it('does not count the single charge for a lost answer whose retry is rejected', () => {
    const request = world.users.requests.find(({ code }) => code === OK)!;
    Object.assign(request, { code: NO_CAPABLE_NODE, sends: 2 });
    const twice = witnessesOfMoney(world)['money-billed-twice'];
    Object.assign(request, { code: OK, sends: 1 });
    expect(twice).to.equal(0);
  });

  it('matches the payments and spending that nodes have recorded', () => {
    const paid = payments.reduce((all, { micros }) => all + micros, 0);
    expect(sum(({ incomeMicros }) => incomeMicros))
      .to.equal(paid)
      .and.above(300_000_000);
    const spent = (purpose: Purpose): number => sum(({ spentMicros }) => spentMicros[purpose]);
    const all = (['operations', 'infrastructure', 'jobs', 'levy', 'rebate'] as const).map(spent);
    expect(all.reduce((left, right) => left + right)).to.equal(
      spendings.reduce((left, { micros }) => left + micros, 0),
    );
    expect(all.slice(1, 2)).to.deep.equal([50_000_000]);
    expect(sum(({ leakageMicros }) => leakageMicros)).to.equal(50_000_000);
    expect(sum(({ overpaidMicros }) => overpaidMicros)).to.equal(30_000_000);
  });

  it('shows cash as income minus spending, excluding rebates', () => {
    const out = spendings.filter(({ purpose }) => PURPOSES[purpose] !== 'rebate');
    const [came, went] = [payments, out].map((all) => all.reduce((left, { micros }) => left + micros, 0));
    expect(months.at(-1)!.cashMicros).to.equal(came! - went!);
  });

  it('shows energy spending in proportion to the tokens served', () => {
    const energy = spendings.filter(({ payee }) => payee === 'energy');
    const untilUs = Math.max(...energy.map(({ wallUs }) => wallUs)) - WALL_EPOCH_US;
    const tokens = world.users.requests
      .filter(({ code, endedUs }) => code === 0 && endedUs <= untilUs)
      .reduce((all, { answer }) => all + answer!.contextTokens + answer!.generatedTokens, 0);
    expect(energy).to.have.length(3);
    // Each is rounded up.
    expect(energy.reduce((all, { micros }) => all + micros, 0)).to.be.within(30 * tokens, 30 * tokens + 3);
  });

  it('shows unpaid charges as arrears in later months', () => {
    const { chargedMicros, incomeMicros, arrearsMicros } = months[0]!;
    expect(chargedMicros).to.be.above(incomeMicros);
    expect(arrearsMicros).to.equal(0);
    // The unpaid amount becomes arrears a month later.
    expect(months[2]!.arrearsMicros).to.be.above(0);
    expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
  });

  it('splits users into income quintiles that sum to the totals', () => {
    const quintiles = reportQuintiles(world);
    const asked = quintiles.reduce((all, one) => all + one.asked, 0);
    expect(quintiles.map(({ people }) => people)).to.deep.equal([8, 8, 8, 8, 8]);
    expect(asked).to.equal(world.users.requests.length);
    const inArrears = quintiles.reduce((all, one) => all + one.inArrears, 0);
    // These users either never pay or cannot afford to.
    expect(inArrears).to.be.within(8, 39);
    expect(measure(summarize(world, 'pass', [], 1))).to.deep.include({
      'in arrears, %': (100 * inArrears) / 40,
      'poorest served, %': (100 * quintiles[0]!.answered) / (quintiles[0]!.asked + quintiles[0]!.forgone),
      'richest pay, % of income': quintiles[4]!.sharePpm / 10_000,
    });
    expect(quintiles[4]!.incomeMicros).to.be.above(3 * quintiles[0]!.incomeMicros);
    expect(quintiles[0]!.sharePpm).to.be.above(quintiles[4]!.sharePpm);
    expect(quintiles[0]!.forgone).to.be.above(quintiles[4]!.forgone);
  });

  it('counts lifeline and other requests per day', () => {
    const { world: free } = simulate(load(SCENARIO.replace('lifeline: 0', 'lifeline: 1')), {
      untilUs: 30_000_000,
    });
    const days = reportLifelines(free);
    // The run begins in the middle of a day.
    expect(days).to.have.length(4);
    const sumUp = (of: (day: LifelineReport) => number): number =>
      days.reduce((all, day) => all + of(day), 0);
    const lifelines = sumUp((day) => day.lifelines);
    const others = sumUp((day) => day.others);
    expect(lifelines + others).to.equal(free.users.requests.filter(({ code }) => code >= 0).length);
    expect(lifelines)
      .to.be.above(others)
      .and.equal(sumUp(({ begunSoon }) => begunSoon));
    expect(others).to.be.above(0);
  });
});
