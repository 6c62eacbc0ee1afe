import { expect } from 'chai';
import { MARKS, type Mark } from '../../core/kernel/marks.ts';
import { withChecks } from '../../sim/checks/suspensions.ts';
import { runSeed } from '../../sim/fuzz/fuzz.ts';
import { profileOf } from '../../sim/generators/profiles.ts';
import { loadScenario } from '../../sim/run/load.ts';
import { itLong } from '../support/long.ts';
import { testSeed } from '../support/seeds.ts';

/** If a recorded seed no longer reaches its mark, the test tries this many other seeds. */
const SEEDS = 300;

/** For each mark, a scenario and a seed that reached it. An outdated seed only makes the test slower. */
const RECORDED: Readonly<Record<string, Partial<Record<Mark, number>>>> = {
  'bad-model': {
    'chunk-wrong': 50020,
    'load-waits': 50020,
    'manifest-invalid': 50020,
    'member-write-failed': 50020,
    'model-damaged': 5,
  },
  'billed-once': {
    'answer-repeated': 70158,
    'usage-moved': 50079,
  },
  'consent-revoked': {
    'chunk-repaired': 62,
    'damage-stops-handover': 62,
    'erasure-agreed': 2,
  },
  'dear-tariff': {
    'consensus-reset': 50051,
    'log-continued': 97015,
    'ledger-repaired': 50051,
    'members-unadmitted': 50051,
    'recovery-waits': 50051,
    'renewal-relearnt': 50051,
    'vote-overdue': 50051,
  },
  'lifelines-hold': {
    'job-displaced': 4,
    'job-expired': 4,
  },
  'model-rollout': {
    'job-model-gone': 50167,
    'peering-unknown': 50167,
  },
  newcomers: {
    'admission-ended': 42,
    'certificate-unknown': 33,
    'ticket-outdated': 33,
  },
  'own-data': {
    'agent-consent-lost': 61365,
    'agent-step-aborted': 61365,
    'consent-waits': 70006,
    'job-distrusted': 61365,
    'read-behind': 61365,
    'restore-completed-by-peer': 1,
  },
  'pods-at-home': {
    'api-key-waits': 41142,
    'boot-write-failed': 41025,
    'chunk-readable-again': 59,
    'decision-forked': 441,
    'host-uncounted': 41142,
    'hosts-changed': 41142,
    'majority-reset': 1,
    'node-isolated': 41142,
    'probe-unknown': 41142,
    'retry-after-leaving': 505,
    'upload-reclaimed': 41142,
    'upload-rewound': 41142,
    'write-in-doubt': 59,
    'write-lacks-key': 41142,
  },
  'right-to-delete': {
    'forwarder-demoted': 35,
    'host-quarantined': 35,
    'joint-departure': 35,
    'manifest-conflict': 35,
    'pull-timed-out': 35,
  },
  serving: {
    'leaver-suspected': 72201,
  },
  'small-world': {
    'agent-late-reply': 70086,
    'deletion-races-write': 70091,
  },
  '../test/fuzz/sole-host': {
    'rollback-completed': 1,
    'rollback-declared': 1,
  },
  'split-decision': {
    'log-offered': 96,
  },
};

/** Too rare for these campaigns: a fork must end just before the height at which a validator voted on the other branch. */
const UNREACHED: readonly Mark[] = ['lock-discarded'];

/** The campaigns that are short enough for CI. */
const SHORT = ['pods-at-home', 'consent-revoked'];

describe('fuzzing a shipped scenario reaches each coverage mark', function () {
  this.timeout(900_000);

  it('every mark is assigned to one scenario, or known to be unreached', () => {
    const assigned = Object.values(RECORDED).flatMap((marks) => Object.keys(marks));
    expect([...assigned, ...UNREACHED]).to.have.members(Object.keys(MARKS));
  });

  for (const [name, recorded] of Object.entries(RECORDED))
    (SHORT.includes(name) ? it : itLong)(`${name} reaches its marks without a failure`, () => {
      const scenario = withChecks(loadScenario(`scenarios/${name}.yaml`), 'guarantees');
      const missing = new Set(Object.keys(recorded));
      const others = Array.from({ length: SEEDS }, (_, i) => testSeed(i + 1)).filter(
        (seed) => !profileOf(scenario, seed).isLong,
      );
      for (const seed of new Set([...Object.values(recorded), ...others])) {
        if (missing.size === 0) break;
        const { failure, reasons, marks } = runSeed(scenario, seed);
        expect(failure, `seed ${seed}: ${reasons[0]}`).to.equal(null);
        for (const mark of marks) missing.delete(mark);
      }
      expect([...missing], `the marks that ${SEEDS} seeds missed`).to.deep.equal([]);
    });
});
