/** Checks aggregate mode against the message level. */
import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import fc from 'fast-check';
import { compareService } from '../../../bench/aggregate-service.ts';
import { billOf } from '../../../core/economy/billing/bill.ts';
import { collectRecords, tokensOf } from '../../../core/economy/ledger/records.ts';
import { NO, OUTCOMES, YES } from '../../../core/governance/documents/documents.ts';
import { countBallots } from '../../../core/governance/voting/tally.ts';
import { DEFAULT_PARAMETERS } from '../../../core/schema/parameters.ts';
import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { billTotal } from '../../../sim/aggregate/demand.ts';
import { reportDecisions, type DecisionReport } from '../../../sim/checks/decisions.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { readAccount } from '../../../sim/people/economy/billing.ts';
import {
  ANN,
  blocksOf,
  cast,
  documentOf,
  JANUARY,
  subscriptionOf,
  tariffOf,
  useOf,
} from '../../core/economy/fixtures.ts';
import { itProperty } from '../../support/property.ts';
import { load, TOWN } from './support.ts';

const shipped = (name: string) =>
  readFileSync(new URL(`../../../scenarios/${name}.yaml`, import.meta.url), 'utf8');
const upTo = (max: number, min = 0) => fc.integer({ min, max });

describe('aggregate mode and the message level', function () {
  this.timeout(120_000);

  itProperty(
    "a month's total gives the same bill as its requests one by one",
    fc.tuple(
      fc.array(upTo(30_000, 1), { minLength: 3 }),
      upTo(50_000, 1),
      upTo(9_999),
      upTo(9_999),
      upTo(20_000),
      upTo(2),
    ),
    ([requests, limit, price, rise, prepaidTokens, lifelineRequests]) => {
      const tariff = tariffOf({ lifelineRequests, blocks: blocksOf([limit, price], [0, price + rise]) });
      const documents = [
        documentOf({ tariff }),
        documentOf({ subscription: subscriptionOf(ANN, { prepaidTokens }) }),
      ];
      const uses = requests.map((tokens, i) =>
        useOf(ANN, `2026-01-01T08:${String(i).padStart(2, '0')}`, tokens),
      );
      const bill = billOf(collectRecords(cast, documents, uses), DEFAULT_PARAMETERS, ANN, JANUARY);
      const total = uses.slice(lifelineRequests).reduce((sum, use) => sum + tokensOf(use), 0);
      expect(bill).to.include(billTotal(tariff, prepaidTokens, total));
      return total > prepaidTokens;
    },
    { seed: 1, runs: 300 },
  );

  itProperty(
    "a scripted vote has the protocol's tally",
    fc.tuple(
      fc.array(fc.constantFrom('yes', 'no', 'absent', 'delegating'), { minLength: 2, maxLength: 30 }),
      upTo(100),
      upTo(90, 50),
    ),
    ([roles, quorum, passes]) => {
      const all = roles.map((_, i) => i + 1);
      const who = (role: string) => all.filter((number) => roles[number - 1] === role);
      const people = [
        ...who('absent').map((operators) => ({ operators, are: 'absent' })),
        ...who('delegating').map((operators) => ({
          operators,
          are: 'delegating',
          to: (operators % all.length) + 1,
        })),
      ];
      const proposal = {
        at: '1d',
        prices: '100%',
        appeal: 10,
        ...(who('no').length > 0 ? { against: who('no') } : {}),
      };
      const governance = { quorum: `${quorum}%`, passes: `${passes}%`, people, proposals: [proposal] };
      const scenario = load(
        TOWN,
        'duration=1mo',
        `clusters.town.operators.count=${all.length}`,
        `governance=${JSON.stringify(governance)}`,
      );
      const { outcome, yes, no, electorate } = countBallots(
        scenario.clusters[0].governance!.tracks[1],
        all,
        [
          ...who('yes').map((operator) => ({ operator, choice: [YES] })),
          ...who('no').map((operator) => ({ operator, choice: [NO] })),
        ],
        who('delegating').map((operator) => ({ operator, to: (operator % all.length) + 1, version: 1 })),
      );
      expect(simulateAggregate(scenario).votes[0]).to.include({
        outcome: OUTCOMES[outcome],
        yes,
        no,
        electorate,
      });
      return yes + no > 0;
    },
    { seed: 2, runs: 40 },
  );

  it('counts the same votes when one file runs at both fidelities', () => {
    const text = shipped('quorum-and-turnout');
    const tallies = (
      votes: readonly Pick<DecisionReport, 'proposal' | 'outcome' | 'yes' | 'no' | 'wantedBy'>[],
    ) =>
      Object.fromEntries(
        votes.map(({ proposal, outcome, yes, no, wantedBy }) => [proposal, { outcome, yes, no, wantedBy }]),
      );
    const counted = reportDecisions(simulate(load(text)).world);
    expect(counted).to.have.length(8);
    expect(tallies(simulateAggregate(load(text, 'fidelity=aggregate')).votes)).to.deep.equal(
      tallies(counted),
    );
  });

  it("gives the bills of a message-level run from each month's total", () => {
    const { world } = simulate(load(shipped('tariffs-and-incomes'), 'duration=200s'));
    const { parameters } = world.scenario;
    let metered = 0;
    for (const account of world.treasurers.list[0].billing.accounts) {
      const records = readAccount(world, 0, account, account.uses);
      for (const month of new Set(
        account.uses.map(({ wallUs }) => Math.floor(wallUs / parameters.billingMonthUs)),
      )) {
        const bill = billOf(records, parameters, account.payer.user, month)!;
        const tokens = bill.lines.reduce((sum, line) => sum + tokensOf(line.use) - line.freeTokens, 0);
        expect(bill).to.include(billTotal(bill.tariff!, 0, tokens));
        if (tokens > 0) metered++;
      }
    }
    expect(metered).to.be.above(10);
  });

  it('answers about the same share of requests below and above capacity', () => {
    for (const offered of [0.6, 1.5]) {
      const { message, aggregate } = compareService(
        { nodes: 2, slots: 2, queue: 4, deadline: '30s' },
        offered,
        1_000,
      );
      expect(aggregate).to.be.closeTo(message, 4);
    }
  });
});
