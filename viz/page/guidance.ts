/** A council's decisions apply in the clusters that follow it, unless a cluster overrides them (R8.2-4). */
import type { Decisions, RulesSnapshot, SettingRecord } from '../../sim/record/decisions.ts';
import { findRules } from '../decisions/proposal-status.ts';

/** The kinds of council decision that affect clusters. Other kinds concern only the council. */
const ACTING = ['parameter', 'limit', 'export', 'peering', 'model', 'release', 'protocol'];

export interface CouncilSettings {
  readonly held: readonly SettingRecord[];
  /** Council decisions that the cluster has overridden. */
  readonly refused: readonly SettingRecord[];
}

/** Returns the rules of the council that a cluster with these settings follows, or null. */
export function findCouncil(
  decisions: Decisions,
  settings: readonly SettingRecord[],
  atUs: number,
): RulesSnapshot | null {
  const joined = settings.find(
    ({ what, name, value }) => what === 'join' && value === 1 && name.startsWith('council '),
  );
  if (joined === undefined) return null;
  // A simulation has one council, which is recorded without its name.
  return findRules(decisions, joined.name.split('@')[0], atUs) ?? findRules(decisions, 'council', atUs);
}

export function findCouncilSettings(
  decisions: Decisions,
  { cluster, settings }: RulesSnapshot,
  atUs: number,
): CouncilSettings {
  const council = findCouncil(decisions, settings, atUs);
  const acting = (council?.settings ?? []).filter(
    ({ what, name, value }) =>
      ACTING.includes(what) && value !== null && !(what === 'peering' && name === cluster),
  );
  const ownOf = (one: SettingRecord): SettingRecord[] =>
    settings.filter((own) => own.value !== null && (isSame(own, one) || isBeyond(own, one)));
  return {
    held: acting.filter((one) => ownOf(one).length === 0),
    refused: acting.filter((one) => ownOf(one).some((own) => !isSame(own, one) || own.value !== one.value)),
  };
}

function isSame(one: SettingRecord, other: SettingRecord): boolean {
  return one.what === other.what && one.name === other.name;
}

function isBeyond({ what, name, value }: SettingRecord, limit: SettingRecord): boolean {
  if (what !== 'parameter' || limit.what !== 'limit') return false;
  return limit.name === `${name}.most`
    ? value! > limit.value!
    : limit.name === `${name}.least` && value! < limit.value!;
}
