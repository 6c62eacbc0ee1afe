/**
 * The signing threshold follows admissions (R8.2-13). It is computed when an admission is counted, so it is right even if
 * several admissions are open at once. The result is an ordinary `threshold` effect, which no later removal lowers.
 */
import { CHANGES, MAJORITY_THRESHOLD, numberOfChange, type Change } from '../documents/changes.ts';
import { rulesAt, sortEffects, type Effect, type Founding, type Rules } from './rules.ts';

/** With two operators, a majority would be both, so one lost key would block all signing. */
const MIN_OPERATORS = 3;

/** Returns the threshold that this number of operators should at least have. */
export function safeThresholdOf(operators: number): number {
  return operators < MIN_OPERATORS ? 1 : Math.floor(operators / 2) + 1;
}

/** Adds the threshold that a decision's admissions set. `effects` is sorted, and includes the decision's own, `made`. */
export function withThreshold(founding: Founding, effects: Effect[], made: readonly Effect[]): Effect[] {
  const admission = made.findLast(
    ({ change }) => CHANGES[change.what] === 'admit-operator' && (change.threshold ?? null) !== null,
  );
  if (admission === undefined) return effects;
  const { seats, threshold } = rulesAt(founding, effects, admission.fromWallUs);
  const wanted = admission.change.threshold!;
  const value =
    wanted === MAJORITY_THRESHOLD
      ? Math.max(threshold, safeThresholdOf(seats.length))
      : Math.min(wanted, seats.length);
  if (value === threshold) return effects;
  const change: Change = {
    what: numberOfChange('threshold'),
    name: '',
    value,
    subject: null,
    validator: null,
  };
  return sortEffects([...effects, { ...admission, change }]);
}

/** Returns true if the threshold in force was below a majority when three or more operators chose it. */
export function isChosenMinority(founding: Founding, effects: readonly Effect[], rules: Rules): boolean {
  const chosenWallUs = rules.effects.get('threshold ')?.fromWallUs ?? 0;
  const { seats, threshold } = rulesAt(founding, effects, chosenWallUs);
  return threshold < safeThresholdOf(seats.length);
}
