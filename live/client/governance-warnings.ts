/** Finds the states of a cluster in which a minority can take control, one lost key is final, or decisions apply late. */
import { quorumOf } from '../../core/governance/consensus/quorum.ts';
import { numberOfChange } from '../../core/governance/documents/changes.ts';
import { PASSED, YES } from '../../core/governance/documents/documents.ts';
import { mayDecide, MEMBERSHIP_TRACK } from '../../core/governance/documents/tracks.ts';
import { electorateOf, type Rules, type Seat } from '../../core/governance/rules/rules.ts';
import { lacksMajorityRule } from '../../core/governance/rules/safeguards.ts';
import { safeThresholdOf } from '../../core/governance/rules/threshold.ts';
import { countVotes } from '../../core/governance/voting/tally.ts';
import type { Archive } from '../../core/governance/log/archive.ts';
import { MINUTE_US } from '../../core/kernel/time.ts';
import { formatTime } from './times.ts';

export interface GovernanceWarning {
  readonly code:
    | 'minority-control'
    | 'minority-signs'
    | 'operator-key-final'
    | 'validator-key-final'
    | 'validator-missing'
    | 'validator-recovering'
    | 'peering-missing'
    | 'seat-missing'
    | 'log-ahead'
    | 'log-conflict'
    | 'log-missing';
  readonly message: string;
  readonly remedy: string;
}

const SOLE_OPERATOR: GovernanceWarning = {
  code: 'operator-key-final',
  message: "If the only operator's key is lost, no node can be admitted or renewed again.",
  remedy: 'Back up the key folder. Three operators with a charter can replace a lost key.',
};

/** Returns the warning for a cluster that has no charter. */
export function warningWithoutCharter(operators: number, threshold: number): GovernanceWarning {
  if (operators === 1) return SOLE_OPERATOR;
  return {
    code: 'operator-key-final',
    message: `A charter needs every operator's signature. Until the cluster has one, a lost operator key cannot be replaced${describeLockout(operators, threshold)}.`,
    remedy: `Back up every key folder, and adopt a charter with \`watershed cluster sign --approve charter\`${operators === 2 ? '. Then admit a third operator' : ''}.`,
  };
}

function describeLockout(operators: number, threshold: number): string {
  return threshold < operators ? '' : ', and no node can be admitted or renewed without it';
}

/** Returns true if a date is further ahead of the clock than ordinary skew explains. */
export function isAhead(dateWallUs: number, wallUs: number): boolean {
  return dateWallUs > wallUs + MINUTE_US;
}

/** Warns if a log's date is in the future. No entry is dated before its predecessor, so new decisions wait for that date. */
export function findDateWarnings(archive: Archive | null, wallUs: number): GovernanceWarning[] {
  if (archive === null || !isAhead(archive.chain.wallUs, wallUs)) return [];
  const { charter, chain } = archive;
  const log = charter.council === null ? 'the decision log' : `the log of ${charter.scope}`;
  return [
    {
      code: 'log-ahead',
      message: `The date of ${log} is ahead of the node's clock. New decisions, even emergency ones, take effect no earlier than ${formatTime(chain.wallUs, wallUs)}.`,
      remedy:
        "If the clock is behind, correct it. Otherwise wait, because the log's date cannot be set back. Until then, an operator whom such a decision removes can still sign, and a node that it removes stays a member.",
    },
  ];
}

/** Returns the warnings for a charter's rules. `wallUs` determines which operators are still on probation. */
export function findRuleWarnings(rules: Rules, wallUs: number): GovernanceWarning[] {
  if (rules.council !== null) return [];
  return [
    ...checkMajority(rules),
    ...checkThreshold(rules.seats.length, rules.threshold),
    ...checkOperatorKeys(rules),
    ...checkValidators(rules, wallUs),
  ];
}

function* checkMajority({ tracks }: Rules): Generator<GovernanceWarning> {
  const names = tracks.filter(lacksMajorityRule).map(({ name }) => name);
  if (names.length === 0) return;
  // Among at most 16 operators, 51% equals "more than half", and it needs no quoting.
  const rules = names.map((name) => `--rule ${name}.yes=51%`).join(' ');
  yield {
    code: 'minority-control',
    message: `The charter lets a minority of the operators change who controls the cluster (${names.length === 1 ? 'track' : 'tracks'} ${names.join(', ')}).`,
    remedy: `Require yes votes from more than half of all operators: watershed propose Majority ${rules}`,
  };
}

export function* checkThreshold(operators: number, threshold: number): Generator<GovernanceWarning> {
  const safe = safeThresholdOf(operators);
  if (threshold >= safe) return;
  yield {
    code: 'minority-signs',
    message: `Any ${threshold === 1 ? 'one' : threshold} of the ${operators} operators can admit nodes and move members' credit without the others.`,
    remedy: `Require the signatures of a majority: watershed propose Signatures --threshold ${safe}`,
  };
}

function* checkOperatorKeys({ seats: { length }, tracks, threshold }: Rules): Generator<GovernanceWarning> {
  const others = [{ choice: [YES], votes: length - 1 }];
  const canReplace = tracks.some(
    (track) =>
      mayDecide(track, numberOfChange('admit-operator')) &&
      countVotes(track, length, others).outcome === PASSED,
  );
  if (length === 1) yield SOLE_OPERATOR;
  else if (!canReplace)
    yield {
      code: 'operator-key-final',
      message: `Changing the operators needs all ${length} votes, so a lost operator key cannot be replaced${describeLockout(length, threshold)}.`,
      remedy: `Back up every key folder, and ${length === 2 ? 'admit a third operator' : `lower the shares of the ${MEMBERSHIP_TRACK} track`}.`,
    };
}

function* checkValidators(rules: Rules, wallUs: number): Generator<GovernanceWarning> {
  const voters = electorateOf(rules, wallUs);
  if (voters.filter((seat) => hasValidator(rules, seat)).length > quorumOf(voters.length)) return;
  yield {
    code: 'validator-key-final',
    message:
      "Every validator is needed to count votes. If a validator node's key is lost, no vote is counted until the operators replace it with `watershed appoint NODE --recover`.",
    remedy:
      'Back up those nodes with `watershed node backup`. Three voting operators with a validator each can lose one.',
  };
}

/**
 * Warns if a council's member has too few peerings for the council to survive the loss of one cluster. A cluster knows
 * only its own peerings. If every member peers with half of the seats, the peerings contain a cycle through all members
 * (Dirac's theorem), so the others stay connected without any one of them.
 */
export function findMissingPeerings(
  cluster: string,
  members: readonly string[],
  peered: readonly string[],
): GovernanceWarning[] {
  const others = [...new Set(members)].filter((one) => one !== cluster);
  const missing = others.filter((one) => !peered.includes(one));
  const needed = Math.ceil((others.length + 1) / 2) - (others.length - missing.length);
  if (!members.includes(cluster) || missing.length === 0 || needed <= 0) return [];
  const partners = missing.length === 1 ? missing[0] : `${needed} of these clusters`;
  return [
    {
      code: 'peering-missing',
      message: `${cluster} has no peering with ${missing.join(', ')}, so the loss of one cluster can stop the council.`,
      remedy: `Ask ${partners} for the LINE from \`watershed cluster peer --invite\`, and to accept this offer with \`watershed cluster sign\`: watershed cluster peer LINE --export none`,
    },
  ];
}

/** Returns false if the seat's node is banned, or is the placeholder of a replaced key (see key-replacement.ts). */
export function hasValidator({ effects }: Rules, { operator, validator }: Seat): boolean {
  return validator !== operator && effects.get(`node ${validator}`)?.change.value !== 0;
}
