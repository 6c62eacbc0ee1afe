/** The terms that new proposals add to their admissions and removals (R8.2-13), and their description. */
import {
  CHANGES,
  isRemoval,
  MAJORITY_THRESHOLD,
  numberOfChange,
  type Change,
} from '../../core/governance/documents/changes.ts';
import { mayDecide } from '../../core/governance/documents/tracks.ts';
import { isChosenMinority } from '../../core/governance/rules/threshold.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { UsageError } from '../terminal/usage.ts';
import { rulesAfter } from './consequences.ts';
import { isReplacementKey } from './key-replacement.ts';

export interface TermOptions {
  readonly threshold?: number;
  readonly temporary?: boolean;
  readonly loseData?: boolean;
}

/** `track` is undefined unless the proposal needs a particular one. */
export function withTerms(
  log: DecisionLog,
  changes: readonly Change[],
  track: string | undefined,
  options: TermOptions,
): Change[] {
  if (log.isCouncil) return [...changes];
  return withThreshold(log, withRemovalTerms(log, changes, track, options), track, options);
}

function withRemovalTerms(
  { archive }: DecisionLog,
  changes: readonly Change[],
  track: string | undefined,
  { temporary = false, loseData = false }: TermOptions,
): Change[] {
  const mayLapse = archive!.chain.rules.tracks.some(
    ({ name, lastsUs }) => name === track && lastsUs !== NEVER_US,
  );
  if (temporary && !mayLapse && changes.some(isRemoval))
    throw new UsageError('--temporary needs a track whose decisions lapse, e.g. --track emergency');
  return changes.map((change) => {
    if (!isRemoval(change)) return change;
    return {
      ...change,
      isLasting: mayLapse && !temporary ? true : null,
      losesData: loseData && CHANGES[change.what] === 'node' ? true : null,
    };
  });
}

function withThreshold(
  log: DecisionLog,
  changes: Change[],
  track: string | undefined,
  { threshold }: TermOptions,
): Change[] {
  const { chain } = log.archive!;
  const isAdmission = (change: Change): boolean =>
    CHANGES[change.what] === 'admit-operator' && !isReplacementKey(change);
  const setOnAdmissions = (value: number): Change[] =>
    changes
      .filter(({ what }) => CHANGES[what] !== 'threshold')
      .map((change) => (isAdmission(change) ? { ...change, threshold: value } : change));
  if (!changes.some(isAdmission)) return changes;
  if (threshold !== undefined) {
    // A separate change of the threshold is valid only for the operators before the admission.
    const isTooEarly =
      threshold > chain.rules.seats.length && threshold <= rulesAfter(log, changes).seats.length;
    return isTooEarly ? setOnAdmissions(threshold) : changes;
  }
  const needed = [numberOfChange('threshold'), ...changes.map(({ what }) => what)];
  const isDecidable = chain.rules.tracks.some(
    (one) => one.name === (track ?? one.name) && needed.every((what) => mayDecide(one, what)),
  );
  const isChosen = isChosenMinority(chain, chain.effects, rulesAfter(log, []));
  return isDecidable && !isChosen ? setOnAdmissions(MAJORITY_THRESHOLD) : changes;
}

export function describeTerms(changes: readonly Change[]): string[] {
  const lines = changes.flatMap(({ threshold = null, isLasting, losesData }) => [
    ...(threshold === null ? [] : [describeThreshold(threshold)]),
    ...(losesData === true ? ['pods that only the removed nodes store are given up'] : []),
    ...(isLasting === true ? ['the removal is permanent if its votes would also confirm it'] : []),
  ]);
  return [...new Set(lines)];
}

function describeThreshold(threshold: number): string {
  const signers =
    threshold === MAJORITY_THRESHOLD
      ? 'with three or more operators, at least a majority'
      : `${threshold} of the operators`;
  return `${signers} must sign the admission of a node`;
}
