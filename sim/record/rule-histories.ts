import { quorumOfChain, type Chain } from '../../core/governance/log/chain.ts';
import { CHANGES, type Change } from '../../core/governance/documents/changes.ts';
import { keyOf, rulesAt, type Effect, type Rules } from '../../core/governance/rules/rules.ts';
import type { Track } from '../../core/governance/documents/tracks.ts';
import type { Peer, Pure } from '../../core/kernel/peers.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import type { Parameters } from '../../core/schema/parameters.ts';
import type { RulesSnapshot, ChangeRecord, SettingRecord, TrackRecord } from './decisions.ts';

/** Maps the peers and times in a cluster's documents to display names and run times. */
export interface DisplayNames {
  readonly cluster: string;
  readonly pure: Pure;
  readonly parameters: Parameters;
  operatorOf(operator: Peer): string;
  nodeOf(node: Peer): string;
  timeOf(wallUs: number): number;
}

/** The proposal that a log entry decided, and when the entry was first seen. */
export interface DecidedProposal {
  readonly proposal: string;
  readonly atUs: number;
}

/** Describes the rules in force. `decided` is keyed by entry hash. */
export function describeRules(
  naming: DisplayNames,
  chain: Chain,
  rules: Rules,
  decided: ReadonlyMap<string, DecidedProposal>,
): Omit<RulesSnapshot, 'sinceUs'> {
  const effects = [...rules.effects.values()].filter(({ change }) => CHANGES[change.what] !== 'confirm');
  return {
    cluster: naming.cluster,
    operators: rules.seats.map(({ operator, validator, votesFromWallUs }) => ({
      name: naming.operatorOf(operator),
      node: naming.nodeOf(validator),
      votesFromUs: Math.max(0, naming.timeOf(votesFromWallUs)),
    })),
    threshold: rules.threshold,
    quorum: quorumOfChain(chain),
    tracks: rules.tracks.map(describeTrack),
    settings: effects.map((effect) => describeSetting(naming, chain, effect, decided)),
  };
}

function describeTrack({ decides, lastsUs, ...track }: Track): TrackRecord {
  return {
    ...track,
    decides: decides.map((what) => CHANGES[what]),
    lastsUs: lastsUs === NEVER_US ? null : lastsUs,
  };
}

function describeSetting(
  naming: DisplayNames,
  chain: Chain,
  { change, decision, fromWallUs, untilWallUs }: Effect,
  decided: ReadonlyMap<string, DecidedProposal>,
): SettingRecord {
  const { proposal, atUs } = decided.get(decision) ?? { proposal: '', atUs: 0 };
  return {
    ...describeChange(naming, chain, rulesAt(chain, chain.effects, fromWallUs - 1), change),
    proposal,
    // An entry's date comes from its ballot lists, which are signed before validators agree on the entry.
    fromUs: Math.max(atUs, naming.timeOf(fromWallUs)),
    untilUs: untilWallUs === NEVER_US ? null : naming.timeOf(untilWallUs),
  };
}

/** Describes a change, including the previous value under `rules`. */
export function describeChange(
  naming: DisplayNames,
  chain: Chain,
  rules: Rules,
  change: Change,
): ChangeRecord {
  const { what, name, value, subject } = change;
  const isOfNode = CHANGES[what] === 'node';
  const isOfOperator = subject !== null && !isOfNode;
  // In a live federation, an admitted operator has chosen a name.
  const isNamed = CHANGES[what] === 'admit-operator' && name !== '';
  return {
    what: CHANGES[what],
    name: isOfNode ? naming.nodeOf(subject!) : name,
    value: isOfOperator && CHANGES[what] !== 'join' ? null : value,
    before: isOfOperator ? null : findValue(naming, chain, rules, change),
    operator: isNamed ? name : isOfOperator ? naming.operatorOf(subject) : null,
  };
}

/** Returns the current value of a change's target, or null if it is unset or differs between nodes. */
function findValue({ parameters }: DisplayNames, chain: Chain, rules: Rules, change: Change): number | null {
  const decided = rules.effects.get(keyOf(change))?.change.value ?? null;
  if (decided !== null) return decided;
  const { name } = change;
  switch (CHANGES[change.what]) {
    case 'parameter':
      return Object.hasOwn(parameters, name) ? parameters[name as keyof Parameters] : null;
    case 'threshold':
      return chain.threshold;
    case 'track': {
      const [ofTrack, field] = name.split('.');
      const track = chain.charter.tracks.find((one) => one.name === ofTrack);
      return track === undefined ? null : Number(track[field as keyof Track]);
    }
    case 'export':
    case 'peering':
    case 'node':
      return 1;
    default:
      return null;
  }
}

/** Abbreviates a proposal's hash to a prefix that is unique in practice. */
export function shortNameOf(name: string): string {
  return name.slice(0, 12);
}
