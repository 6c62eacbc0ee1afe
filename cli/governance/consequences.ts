/** Checks a proposal as a whole. Nodes validate each change separately, and let the last of two conflicting ones win. */
import { isDeepStrictEqual } from 'node:util';
import { CHANGES, type Change } from '../../core/governance/documents/changes.ts';
import { findTrackError } from '../../core/governance/documents/tracks.ts';
import { keyOf, rulesAt, type Rules } from '../../core/governance/rules/rules.ts';
import { withThreshold } from '../../core/governance/rules/threshold.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import { explain } from '../../core/wording/reason.ts';
import { describeChange } from '../../live/client/change-text.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { findRuleWarnings } from '../../live/client/governance-warnings.ts';
import { isSameText } from '../../live/client/name-matching.ts';

/** Returns the rules that would apply if the changes passed now. */
export function rulesAfter(
  { archive, wallUs }: DecisionLog,
  changes: readonly Change[],
  probationUs = 0,
): Rules {
  const { chain } = archive!;
  const terms = { decision: '', height: chain.height + 1, fromWallUs: wallUs, untilWallUs: NEVER_US };
  const effects = changes.map((change) => ({ ...terms, change, votesFromWallUs: wallUs + probationUs }));
  return rulesAt(chain, withThreshold(chain, [...chain.effects, ...effects], effects), wallUs);
}

/** Describes how a proposal contradicts itself, or returns null. */
export function findContradiction(log: DecisionLog, changes: readonly Change[]): string | null {
  for (const [i, first] of changes.entries()) {
    const second = changes.slice(i + 1).find((one) => conflicts(first, one));
    if (second !== undefined)
      return `“${describeChange(first, log)}” conflicts with “${describeChange(second, log)}”`;
  }
  // A single invalid change gets the more specific error of the ordinary validation.
  if (changes.length < 2) return null;
  const { seats, tracks } = rulesAfter(log, changes);
  for (const { what, name, value } of changes) {
    if (CHANGES[what] === 'threshold' && value! > seats.length)
      return `it requires ${value} signatures, but leaves only ${seats.length} of the operators`;
    const track =
      CHANGES[what] === 'track' ? tracks.find((one) => name.startsWith(`${one.name}.`)) : undefined;
    const error = track === undefined ? null : findTrackError(track);
    if (error !== null) return explain(error);
  }
  return null;
}

function conflicts(first: Change, second: Change): boolean {
  if (isDeepStrictEqual(first, second)) return false;
  // Leaving one council and then joining another is consistent, although all councils share a key.
  if (CHANGES[first.what] === 'join' && first.value === 0 && first.name !== second.name) return false;
  return keyOf(first) === keyOf(second) || undermines(first, second) || undermines(second, first);
}

/** Returns true if `other` takes the name, the validator or a role of an operator that the proposal admits. */
function undermines(admission: Change, { what, name, subject, value }: Change): boolean {
  if (CHANGES[admission.what] !== 'admit-operator') return false;
  if (CHANGES[what] === 'admit-operator') return name !== '' && isSameText(name, admission.name);
  return value === 0 && subject === (CHANGES[what] === 'node' ? admission.validator : admission.subject);
}

/** Returns a warning for a contradiction, and for each risk that the cluster would newly run if the proposal passed. */
export function describeConsequences(
  log: DecisionLog,
  changes: readonly Change[],
  probationUs: number,
): string[] {
  const known = findRuleWarnings(rulesAfter(log, []), log.wallUs).map(({ code }) => code);
  const contradiction = findContradiction(log, changes);
  return [
    ...(contradiction === null ? [] : [`warning: the proposal contradicts itself: ${contradiction}`]),
    ...findRuleWarnings(rulesAfter(log, changes, probationUs), log.wallUs)
      .filter(({ code }) => !known.includes(code))
      .map(({ message }) => `warning, if this passes: ${message}`),
  ];
}
