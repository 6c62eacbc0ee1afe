import { expect } from 'chai';
import { describeIncomes } from '../../../sim/aggregate/income-sources.ts';
import { sumsOver } from '../../../sim/aggregate/records.ts';
import { AggregateSimulation } from '../../../sim/aggregate/simulation.ts';
import { charging, csvOfMembers, loadCoop, runCoop, sampleMembers, TABLE } from './member-support.ts';

const MEMBERS = sampleMembers(500);
const CSV = csvOfMembers(MEMBERS);
const WITHOUT_INCOMES = 'members: [{ file: data.csv, columns: { income: none } }]';
const BLOCKS = 'blocks: [{ upTo: 100000, price: 0.01EUR }, { price: 0.03EUR }]';
const VOTE = '\ngovernance: { assembly: { limitsRises: false } }';
const FIFTHS = [0, 1, 2, 3, 4].map((i) =>
  MEMBERS.toSorted((a, b) => a.income - b.income).slice(100 * i, 100 * (i + 1)),
);
const total = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0);
const users = (more: string): string =>
  `{ in: town, demand: azure-conversation-2023, asks: [{ model: chat }], ${more} }`;

describe('a table of members', () => {
  it('gives the first bills of each income quintile, as calculated from the table', () => {
    const { quintiles, incomes } = runCoop(CSV, TABLE, 'duration=1mo', ...charging(BLOCKS, 'prepaid: 20000'));
    const billOf = ({ input, output }: (typeof MEMBERS)[number]): number => {
      const metered = Math.max(0, input + output - 20_000);
      return 10 + Math.min(metered, 100_000) * 1e-5 + Math.max(0, metered - 100_000) * 3e-5;
    };
    FIFTHS.forEach((fifth, i) =>
      expect(quintiles[i].charged).to.be.closeTo(total(fifth.map(billOf)), 0.0051),
    );
    expect(quintiles[4].charged).to.be.above(2 * quintiles[0].charged);
    expect(describeIncomes(incomes!)).to.equal('Incomes come from the table of members.');
  });

  it('gives the bills under metering and the number who gain, as calculated from the table', () => {
    const metered = 'economy.tariffs={ metered: { from: 3mo, fixed: 2EUR, blocks: [{ price: 0.03EUR }] } }';
    const { assembly } = runCoop(CSV, TABLE + VOTE, metered, 'economy.people.spends=100%');
    const meanIncome = total(MEMBERS.map(({ income }) => income)) / 500;
    // The values of requests are exponentially distributed, and those below the price are not sent.
    const outcomeOf = ({ income, requests, input, output }: (typeof MEMBERS)[number]) => {
      const worth = (0.1 * income) / meanIncome;
      const price = ((input + output) / requests) * 3e-5;
      const share = Math.exp(-price / worth);
      return { bill: 2 + requests * share * price, gains: 8 > requests * worth * (1 - share) };
    };
    FIFTHS.forEach((fifth, i) => {
      const sum = sumsOver(assembly!.filter(({ quintile }) => quintile === i + 1));
      const outcomes = fifth.map(outcomeOf);
      expect(sum('billsAfter')).to.be.closeTo(total(outcomes.map(({ bill }) => bill)), 0.005);
      expect(sum('gainers')).to.equal(outcomes.filter(({ gains }) => gains).length);
    });
    expect(sumsOver(assembly!)('gainers')).to.be.within(100, 450);
  });

  it('bills exactly the tokens beyond the stated lifeline, even above the budget', () => {
    const csv = `requests,input_tokens,output_tokens,lifeline_requests,lifeline_tokens,income
90,70001,9000,40,1234,100\n7,600,77,7,677,1\n0,0,0,0,0,900\n4000,9000003,500000,20,30000,50`;
    const set = charging('lifeline: 20', 'blocks: [{ price: 0.01EUR }]');
    const simulation = new AggregateSimulation(loadCoop(csv, TABLE, ...set));
    const [{ subscribers, tariff }] = simulation.clusters;
    const bills: number[] = [];
    subscribers.forecastEach(tariff, (micros) => bills.push(micros));
    expect(bills).to.deep.equal([10_777_670, 10_000_000, 10_000_000, 104_700_030]);
    expect(simulation.step()[0]).to.include({ charged: 135.4777, revenue: 135.4777, answered: 4097 });
  });

  it("is refused if it has free requests, but today's tariff has no lifeline", () => {
    const csv = 'requests,tokens,lifeline_requests\n300,300000,40';
    expect(() => loadCoop(csv)).to.throw('aggregate: { today: { lifeline: REQUESTS } }');
    expect(() => loadCoop(csv, TABLE, 'aggregate.today={ lifeline: 20 }')).not.to.throw();
  });

  it("bills the table's tokens at today's use under another lifeline, whatever the assumed response", () => {
    const billOf = (csv: string, today: number, next: number, worth: string): number =>
      runCoop(
        csv,
        TABLE + VOTE,
        ...charging(`lifeline: ${today}`, 'blocks: [{ price: 0.05EUR }]'),
        `economy.tariffs={ next: { from: 3mo, lifeline: ${next} } }`,
        `economy.people.worth=${worth}`,
      ).tariffChoices![0].tariffs[0].cohorts[0].billsAtSameUse;
    const shortFree = 'requests,tokens,lifeline_requests,lifeline_tokens\n400,1000000,200,100000';
    expect(billOf(shortFree, 10, 0, '0.1EUR')).to.equal(60);
    const noneFree = 'requests,tokens\n150,150000';
    expect(billOf(noneFree, 0, 5, '0.05EUR')).to.equal(billOf(noneFree, 0, 5, '100EUR'));
  });

  it('frees few more requests of a member who sends them in bursts, when the lifeline doubles', () => {
    const csv = 'requests,tokens,lifeline_requests,group\n300,300000,40,bursts\n300,300000,300,steady';
    const doubled = 'economy.tariffs={ doubled: { from: 3mo, lifeline: 40 } }';
    const set = [...charging('lifeline: 20', 'blocks: [{ price: 0.01EUR }]'), 'economy.people.worth=100EUR'];
    const [bursts, steady] = runCoop(csv, TABLE + VOTE, doubled, ...set).assembly!;
    // Two days with 150 requests each.
    expect(bursts.billsBefore).to.be.closeTo(12.6, 0.001);
    expect(bursts.billsAfter).to.be.closeTo(12.2, 0.001);
    expect(steady).to.include({ billsBefore: 10, billsAfter: 10 });
  });

  it('gives no results by income, and sets no budget, if incomes are unknown', () => {
    const result = runCoop(
      CSV,
      WITHOUT_INCOMES,
      'economy.fixed=100EUR',
      'aggregate={ today: { fixed: 10EUR } }',
    );
    expect(result.quintiles).to.deep.equal([]);
    expect(result.cohorts.every(({ quintile, income }) => quintile === 0 && income === 0)).to.equal(true);
    expect(result.measurements.filter(({ metric }) => /poorest|richest/.test(metric.name))).to.deep.equal([]);
    expect(result.months[0]).to.include({ revenue: 50_000, debt: 0 });
    expect(describeIncomes(result.incomes!)).to.match(/^Incomes are unknown/);
  });

  it('says which incomes come from the table, from a stated distribution and from neither', () => {
    const sourcesOf = (blanks: number, ...set: string[]) => {
      const csv = CSV.split('\n').map((row, i) => (i > 0 && i <= blanks ? row.replace(/\d+$/, '') : row));
      const { incomes, quintiles, warnings } = runCoop(csv.join('\n'), TABLE, 'duration=1mo', ...set);
      return { ...incomes![0], covered: sumsOver(quintiles)('people'), warnings: warnings.join() };
    };
    expect(sourcesOf(100)).to.include({ source: 'table', fromTable: 400, unknown: 100, covered: 400 });
    expect(sourcesOf(100, 'economy.people.inequality=35%')).to.include({
      source: 'mixed',
      stated: 100,
      covered: 500,
    });
    expect(sourcesOf(400)).to.include({ source: 'unknown', covered: 0 });
    expect(sourcesOf(400).warnings).to.match(/only 100 of 500 people have one/);
    const plain = runCoop('', `users: [${users('people: 50, rate: 500/d')}]`);
    expect(plain.incomes![0]).to.include({ source: 'assumed', assumed: 50 });
  });
});

describe('today as the baseline', () => {
  const FLAT = `users: [${users('people: 500, rate: 2500/d')}]\naggregate: { spread: 50% }`;

  for (const [name, sections, set] of [
    ['a flat fee', TABLE, []],
    ['blocks and a lifeline', TABLE, charging(BLOCKS, 'lifeline: 3', 'prepaid: 20000')],
    ['constant elasticity', TABLE, [...charging(BLOCKS), 'aggregate.use=constant-elasticity']],
    ['users who opt in', FLAT, ['aggregate.baseline=today', ...charging(BLOCKS)]],
  ] as const)
    it(`keeps members and revenue within 2 % for five unchanged years, with ${name}`, () => {
      const { months, warnings } = runCoop(CSV, sections, 'duration=5y', ...set);
      const requests = sections === FLAT ? (2500 * 730) / 24 : total(MEMBERS.map((one) => one.requests));
      expect(months).to.have.length(60);
      for (const { subscribers, revenue, answered } of months) {
        expect(subscribers).to.be.at.least(490);
        expect(revenue / months[0].charged).to.be.closeTo(1, 0.02);
        expect(answered / requests).to.be.closeTo(1, 0.02);
      }
      expect(warnings.join()).to.not.match(/baseline|budgets|today/);
    });

  it('loses few members to a small rise of the fee, and many to a large one', () => {
    const lostAt = (fixed: string): number => {
      const set = ['duration=3y', 'aggregate={ today: { fixed: 10EUR } }', `economy.fixed=${fixed}`];
      return 500 - runCoop(CSV, TABLE, ...set).months.at(-1)!.subscribers;
    };
    expect(lostAt('10EUR')).to.equal(0);
    expect(lostAt('10.20EUR')).to.be.within(1, 15);
    expect(lostAt('18EUR')).to.be.above(100);
  });

  it('gives no verdict if a member who plans ahead would never choose their use', () => {
    // With the demand that explains a use just inside the cheap block, the dear one is not worth buying.
    const falling = charging('blocks: [{ upTo: 100000, price: 0.05EUR }, { price: 0.0001EUR }]');
    const verdictOf = (use: string) =>
      runCoop('requests,tokens\n101,101000', TABLE, ...falling, `aggregate.use=${use}`).verdict;
    expect(['willingness-to-pay', 'constant-elasticity'].map(verdictOf)).to.deep.equal(['pass', 'unknown']);
  });

  it('applies a base rate of churn that the scenario states', () => {
    const { months } = runCoop(CSV, TABLE, 'aggregate={ churn: { name: dissatisfaction, base: 5% } }');
    expect(months[0].left).to.be.within(12, 40);
  });

  it('warns if members would leave although nothing changes', () => {
    expect(runCoop('', FLAT).warnings.join()).to.match(/town, baseline: \d+ % would leave although nothing/);
    expect(runCoop('', FLAT, 'economy.people.worth=20EUR').warnings.join()).to.not.match(/baseline/);
  });

  it("warns if the nodes cannot answer today's requests", () => {
    const { warnings } = runCoop(CSV, TABLE, 'models.chat.writes=4', 'templates.gpu.slots=1');
    expect(warnings.join()).to.match(/today's service: [\d.]+ % of the requests fail in month 1/);
  });
});

describe('groups of members', () => {
  const SCHOOLS = `users:
  - ${users('name: households, people: 200, rate: 2000/d')}
  - ${users('name: schools, people: 4, rate: 12000/d')}${VOTE}`;
  const METERED = 'economy.tariffs={ metered: { from: 3mo, fixed: 2EUR, blocks: [{ price: 0.004EUR }] } }';
  const billOfSchools = ({ assembly }: ReturnType<typeof runCoop>): number => {
    const sum = sumsOver(assembly!.filter(({ group }) => group === 'schools'));
    return sum('billsAfter') / sum('members');
  };

  it("warns if a household's budget suppresses a school's use, until it has its own income", () => {
    const shared = runCoop('', SCHOOLS, METERED);
    expect(shared.warnings.join()).to.match(/budgets of schools: they suppress \d+ % .* tariff metered/);
    const own = runCoop('', SCHOOLS, METERED, 'aggregate={ groups: { schools: { income: 50000EUR } } }');
    expect(own.warnings.join()).to.not.match(/budgets of schools/);
    expect(billOfSchools(shared)).to.be.below(100);
    expect(billOfSchools(own)).to.be.above(400);
    expect(
      own.cohorts.filter(({ group }) => group === 'schools').map(({ quintile }) => quintile),
    ).to.deep.equal([5]);
  });

  it('also warns of budgets under a tariff whose price the run sets', () => {
    const equal = 'economy.tariffs={ equal: { from: 3mo, fixed: 2EUR, equalRevenue: blocks } }';
    expect(runCoop('', SCHOOLS, equal).warnings.join()).to.match(/budgets of schools: .* tariff equal/);
  });

  it("gives a table's group its own behaviour and votes, whatever the accents and case of its name", () => {
    const rows = Array.from(
      { length: 100 },
      (_, i) => `100,90000,${['Écoles', 'Ménages', 'ecoles', 'MENAGES'][i % 4]}`,
    );
    const sections = `${TABLE}
aggregate: { groups: { ecoles: { churn: { name: dissatisfaction, base: 50% }, never: 100% } } }
governance: { assembly: { limitsRises: false, groups: { ménages: { turnout: 0% } } } }`;
    const { cohorts, assembly } = runCoop(['requests,tokens,group', ...rows].join('\n'), sections, METERED);
    const [schools, homes] = ['Écoles', 'Ménages'].map((name) =>
      sumsOver(cohorts.filter(({ group }) => group === name)),
    );
    expect([schools('people'), schools('paid'), homes('subscribers')]).to.deep.equal([50, 0, 50]);
    expect(schools('subscribers')).to.be.below(20);
    expect(sumsOver(assembly!.filter(({ group }) => group === 'Ménages'))('yes')).to.equal(0);
    expect(sumsOver(assembly!.filter(({ group }) => group === 'Écoles'))('yes')).to.be.above(0);
  });

  it("does not make households more sensitive to prices when a school's income joins the table", () => {
    const homes = `requests,tokens,income,group\n${'100,900000,1000,homes\n100,900000,3000,homes\n'.repeat(5)}`;
    const billsOfHomes = (csv: string): number =>
      sumsOver(runCoop(csv, TABLE + VOTE, METERED).assembly!.filter(({ group }) => group === 'homes'))(
        'billsAfter',
      );
    expect(billsOfHomes(`${homes}900,800000,90000,schools`)).to.be.closeTo(billsOfHomes(homes), 1e-6);
  });

  it('refuses a group that nobody belongs to', () => {
    expect(() => loadCoop('', SCHOOLS, 'aggregate={ groups: { scools: { spends: 5% } } }')).to.throw(
      /scools[^]*schools/,
    );
  });
});
