import { expect } from 'chai';
import { MARKS, type Mark } from '../../core/kernel/marks.ts';
import { withChecks } from '../../sim/checks/suspensions.ts';
import { runSeed } from '../../sim/fuzz/fuzz.ts';
import { profileOf } from '../../sim/generators/profiles.ts';
import { loadScenario } from '../../sim/run/load.ts';

/** If a recorded seed no longer reaches its mark, the test tries the seeds up to this one. */
const SEEDS = 300;

/** For each mark, a scenario and a seed that reached it. An outdated seed only makes the test slower. */
const RECORDED: Readonly<Record<string, Partial<Record<Mark, number>>>> = {
  'agents-at-work': {
    'agent-late-reply': 44,
    'agent-step-aborted': 44,
    'usage-moved': 44,
  },
  'bad-model': {
    'manifest-invalid': 5,
    'model-damaged': 5,
    'load-waits': 46,
    'peering-unknown': 49,
    'chunk-wrong': 54,
    'job-expired': 54,
    'job-model-gone': 54,
  },
  'billed-once': {
    'answer-repeated': 9,
    'manifest-conflict': 9,
  },
  'few-machines': {
    'boot-write-failed': 21,
    'retry-after-leaving': 21,
    'write-in-doubt': 21,
  },
  newcomers: {
    'api-key-waits': 17,
    'certificate-unknown': 17,
    'joint-departure': 17,
    'leaver-suspected': 17,
    'member-write-failed': 17,
    'members-unadmitted': 17,
    'recovery-waits': 17,
    'ticket-outdated': 17,
    'admission-ended': 18,
    'probe-unknown': 18,
    'job-displaced': 91,
    'job-distrusted': 91,
    'ledger-repaired': 91,
  },
  'own-data': {
    'agent-consent-lost': 1,
    'consent-waits': 1,
    'decision-forked': 1,
    'forwarder-demoted': 1,
    'node-isolated': 1,
  },
  'pods-at-home': {
    'chunk-repaired': 12,
    'chunk-readable-again': 38,
    'damage-stops-handover': 12,
    'upload-reclaimed': 12,
    'pull-timed-out': 91,
    'upload-rewound': 91,
    'read-behind': 16,
  },
  'pods-paid': {
    'host-quarantined': 51,
  },
  'policy-tightened': {
    'hosts-changed': 1,
    'host-uncounted': 1,
    'majority-reset': 1,
  },
  'right-to-delete': {
    'consensus-reset': 39,
    'deletion-races-write': 39,
    'write-lacks-key': 39,
  },
  'signed-boards': {
    'renewal-relearnt': 27,
    'vote-overdue': 27,
  },
};

/** The generators fork only the logs of single validators, and those forks have not left a lock behind. */
const UNREACHED: readonly Mark[] = ['lock-discarded'];

/** Defines the campaigns of all scenarios, or `only` of some. */
export function testMarks(only?: readonly string[]): void {
  describe('fuzzing a shipped scenario reaches each coverage mark', function () {
    this.timeout(900_000);

    it('every mark is assigned to one scenario, or known to be unreached', () => {
      const assigned = Object.values(RECORDED).flatMap((marks) => Object.keys(marks));
      expect([...assigned, ...UNREACHED]).to.have.members(Object.keys(MARKS));
    });

    for (const [name, recorded] of Object.entries(RECORDED))
      if (only?.includes(name) ?? true)
        it(`${name} reaches its marks without a failure`, () => {
          const scenario = withChecks(loadScenario(`scenarios/${name}.yaml`), 'guarantees');
          const missing = new Set(Object.keys(recorded));
          const others = Array.from({ length: SEEDS }, (_, i) => i + 1).filter(
            (seed) => !profileOf(scenario, seed).isLong,
          );
          for (const seed of new Set([...Object.values(recorded), ...others])) {
            if (missing.size === 0) break;
            const { failure, reasons, marks } = runSeed(scenario, seed);
            expect(failure, `seed ${seed}: ${reasons[0]}`).to.equal(null);
            for (const mark of marks) missing.delete(mark);
          }
          expect([...missing], `the marks that seeds 1..${SEEDS} missed`).to.deep.equal([]);
        });
  });
}
