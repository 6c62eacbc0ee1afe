import { expect } from 'chai';
import { withChecks } from '../../sim/checks/suspensions.ts';
import { BUILT_IN_INVARIANTS } from '../../sim/run/evaluations.ts';
import { Campaign, runSeed } from '../../sim/fuzz/fuzz.ts';
import { loadScenario } from '../../sim/run/load.ts';
import { itLong } from '../support/long.ts';
import { testSeed } from '../support/seeds.ts';

/** Two cycles of the seed profiles. A campaign stops as soon as each of its guarantees has reached the required count. */
const SEEDS = 40;
const REQUIRED = SEEDS / 5;

/** The scenario for each guarantee that `own-data` evaluates too rarely. */
const ASSIGNED: Readonly<Record<string, readonly string[]>> = {
  'pilot-three-clusters': [
    'records-authentic',
    'exports-honoured',
    'one-crossing',
    'no-false-death',
    'tester-isolated',
    'demotion-honoured',
  ],
  streaming: ['streams-whole', 'streams-survive', 'cancels-obeyed'],
  'signed-boards': ['boards-signed', 'signatures-spread', 'removals-delivered', 'capacity-used'],
  'one-script': ['shares-fair'],
  'captured-vouchers': ['quarantine-holds', 'trust-earned'],
  'two-customers': [
    'api-key-revocation',
    'api-key-quota',
    'settlements-true',
    'settlements-whole',
    'prices-agreed',
    'debt-enforcement',
    'remittances-merged',
    'uses-counted',
    'uses-kept',
    'ledger-shown',
    'bills-true',
    'bills-complete',
    'books-balanced',
    'lifelines-first',
    'lifelines-granted',
    'voucher-single-use',
  ],
  '../test/fuzz/sole-host': ['signed-entries-survive'],
  'neighbour-owes': ['debtors-warned'],
  'pods-paid': ['storage-counted'],
  '../test/fuzz/small-host': ['writes-find-room'],
  'agents-at-work': ['steps-counted', 'state-handed-over'],
  'split-decision': [
    'one-decision',
    'ballots-counted',
    'decisions-act',
    'rules-followed',
    'majority-rule',
    'audits-honoured',
  ],
  'seat-recalled': ['seats-filled'],
  'small-council': ['seats-appointed'],
  'right-to-delete': ['pod-slots-shared'],
  'bad-model': ['models-whole', 'copies-allowed', 'last-copy-kept', 'revoked-not-served', 'canary-evidence'],
};

/** The campaigns that are short enough for CI. */
const SHORT = ['streaming'];

describe('every guarantee is evaluated in a fifth of the seeds of a shipped scenario', function () {
  this.timeout(900_000);
  const assigned = Object.values(ASSIGNED).flat();
  const others = BUILT_IN_INVARIANTS.filter(
    ({ tier, name }) => tier === 'guarantee' && !assigned.includes(name),
  ).map(({ name }) => name);

  for (const [name, guarantees] of Object.entries({ ...ASSIGNED, 'own-data': others }))
    (SHORT.includes(name) ? it : itLong)(`${name} evaluates its guarantees without a failure`, () => {
      const scenario = withChecks(loadScenario(`scenarios/${name}.yaml`), 'guarantees');
      const campaign = new Campaign(name);
      const countOf = (guarantee: string): number => campaign.guarantees[guarantee] ?? 0;
      const findRare = (): string[] => guarantees.filter((one) => countOf(one) < REQUIRED);
      for (let seed = 1; seed <= SEEDS && findRare().length > 0; seed++)
        campaign.add(runSeed(scenario, testSeed(seed)));
      expect([
        ...campaign.findings.map(({ seed, reasons }) => `seed ${seed}: ${reasons[0]}`),
        ...findRare().map((one) => `${one}: ${countOf(one)} of ${SEEDS} seeds`),
      ]).to.deep.equal([]);
    });
});
