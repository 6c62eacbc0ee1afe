import { z } from 'zod';
import { NOTES } from '../../../core/schema/kinds.ts';
import { AGENT_STATES } from '../../../core/schema/agent-plan.ts';
import { ERROR_CODES, STAGES } from '../../../core/schema/outcomes.ts';
import { INVARIANT_NAMES } from '../../invariants/names.ts';
import {
  probabilityField,
  choiceField,
  durationField,
  listField,
  mapField,
  NAME,
  REGION,
  patternField,
} from '../../../formats/fields.ts';
import {
  DECISION_WITNESSES,
  GOAL_NAMES,
  LEVEL_PHASES,
  MONEY_WITNESSES,
  ACTUAL_STATES,
} from './resolved-expectations.ts';

const [, ...FAILURES] = ERROR_CODES;

/** Witnesses of the consent flow between pod owners and requesters. See `witnessesOfConsent`. */
const CONSENT_WITNESSES = [
  ...['given', 'clarified', 'modified', 'deferred', 'rejected', 'withdrawn', 'vetoed'].map(
    (what) => `consent-${what}`,
  ),
  ...['standing', 'delegated', 'emergency'].map((how) => `consent-${how}`),
  'pod-used',
  'pod-used-by-agent',
];

/** Witnesses are the observable events that `expect.sometimes` can name. */
const WITNESSES: readonly string[] = [
  ...ERROR_CODES,
  ...STAGES.map((stage) => `served-${stage}`),
  ...NOTES.map((note) => `noted-${note}`),
  ...AGENT_STATES.map((state) => `agent-${state}`),
  ...ACTUAL_STATES.map((truth) => `given-up-${truth}`),
  ...CONSENT_WITNESSES,
  ...DECISION_WITNESSES,
  ...MONEY_WITNESSES,
  ...['write', 'fragile', 'read', 'rule', 'delete', 'certified', 'sealed', 'key-destroyed'].map(
    (what) => `pod-${what}`,
  ),
];

const unwanted = choiceField('An error code, or a noted-, given-up-, decision- or money- witness.', [
  ...FAILURES,
  ...WITNESSES.filter((witness) => /^(noted|given-up|decision|money)-/.test(witness)),
]);
const invariant = choiceField('An invariant.', INVARIANT_NAMES);

const goalSchema = mapField('A liveness goal that must be reached after the last fault.', {
  goal: choiceField('The name of the goal.', GOAL_NAMES as [string, ...string[]]),
  within: durationField(
    'Time limit, counted from the last start or end of a fault. Default 60s.',
    1,
  ).optional(),
});

const levelSchema = mapField('A service level objective.', {
  phase: choiceField(
    'Selects the requests sent before, during or after the faults, or all requests.',
    LEVEL_PHASES,
  ).optional(),
  from: durationField('Selects the requests sent from this time on. Use it instead of phase.', 0).optional(),
  until: durationField('Selects the requests sent before this time.', 1).optional(),
  where: patternField(
    'Selects the users of the clusters in this region. Default: all users.',
    REGION,
    'a region, e.g. eu',
  ).optional(),
  ok: probabilityField('Minimum success rate.').optional(),
  p95: durationField('Limit on the 95th percentile of latency.', 1).optional(),
});

export const expectSchema = mapField('The expected results of the run.', {
  okAtLeast: probabilityField('Minimum success rate of requests. Default 0%.').optional(),
  sometimes: listField(
    'Witnesses (observable events) that must each occur at least once. Otherwise the run is vacuous.',
    choiceField(
      'A witness: a request outcome or another observable event.',
      WITNESSES as [string, ...string[]],
    ),
  ).optional(),
  never: listField(
    'Witnesses (observable events) that must not occur. Default [INTERNAL].',
    unwanted,
  ).optional(),
  neverUnderFaults: listField(
    'Like never, but also checked under the random faults of fuzz.',
    unwanted,
  ).optional(),
  always: listField(
    'Invariants that the run must exercise. Invariants are checked even if they are not listed.',
    invariant,
  ).optional(),
  suspends: listField(
    'Invariants that are not checked, because the scenario breaks their assumptions.',
    invariant,
  ).optional(),
  eventually: listField('Goals after the last fault.', goalSchema).optional(),
  levels: listField('Service levels.', levelSchema).optional(),
});

export const recoveryPhaseSchema = mapField(
  'The recovery phase: a core of the federation is healed and must work again, while all other faults become permanent.',
  {
    at: durationField(
      'Start of the recovery phase. Default: a random time near the middle of the run.',
    ).optional(),
    core: z
      .union(
        [
          z.literal('all'),
          z.literal('survivors'),
          listField('Clusters.', patternField('A cluster.', NAME, 'a cluster'), 1),
        ],
        {
          error: '"all", "survivors", or a list of clusters',
        },
      )
      .meta({
        description:
          'The clusters of the core, all for every honest node, or survivors for every honest node except lost validators and bridges. Default: a random majority.',
      })
      .optional(),
    within: durationField('Time limit for the core to recover. Default 60s.', 1).optional(),
  },
);

export type Expect = z.output<typeof expectSchema>;
export type WrittenRecoveryPhase = z.output<typeof recoveryPhaseSchema>;
