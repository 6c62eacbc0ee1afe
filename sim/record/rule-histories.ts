import { quorumOfChain, type Chain } from '../../core/governance/log/chain.ts';
import { CHANGES, type Change } from '../../core/governance/rules/changes.ts';
import { keyOf, rulesAt, type Effect, type Rules } from '../../core/governance/rules/rules.ts';
import type { Track } from '../../core/governance/rules/tracks.ts';
import type { Peer, Pure } from '../../core/kernel/peers.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import type { Parameters } from '../../core/schema/parameters.ts';
import type { RulesStory, ToldChange, ToldSetting, ToldTrack } from './decisions.ts';

/** How whoever watches a cluster calls what its documents name. */
export interface Naming {
  readonly cluster: string;
  readonly pure: Pure;
  /** What its nodes were configured with. */
  readonly parameters: Parameters;
  operatorOf(operator: Peer): string;
  nodeOf(node: Peer): string;
  /** When a wall clock that is right shows that. */
  timeOf(wallUs: number): number;
}

/** On which proposal an entry has decided, and when a node had it first. */
export interface Decided {
  readonly proposal: string;
  readonly atUs: number;
}

/** What is in force. `decided`: by the names of entries. */
export function tellRules(
  naming: Naming,
  chain: Chain,
  rules: Rules,
  decided: ReadonlyMap<string, Decided>,
): Omit<RulesStory, 'sinceUs'> {
  const effects = [...rules.effects.values()].filter(({ change }) => CHANGES[change.what] !== 'confirm');
  return {
    cluster: naming.cluster,
    operators: rules.seats.map(({ operator, teller, votesFromWallUs }) => ({
      name: naming.operatorOf(operator),
      node: naming.nodeOf(teller),
      votesFromUs: Math.max(0, naming.timeOf(votesFromWallUs)),
    })),
    threshold: rules.threshold,
    quorum: quorumOfChain(chain),
    tracks: rules.tracks.map(tellTrack),
    settings: effects.map((effect) => tellSetting(naming, chain, effect, decided)),
  };
}

function tellTrack({ decides, lastsUs, ...track }: Track): ToldTrack {
  return {
    ...track,
    decides: decides.map((what) => CHANGES[what]),
    lastsUs: lastsUs === NEVER_US ? null : lastsUs,
  };
}

function tellSetting(
  naming: Naming,
  chain: Chain,
  { change, decision, fromWallUs, untilWallUs }: Effect,
  decided: ReadonlyMap<string, Decided>,
): ToldSetting {
  const { proposal, atUs } = decided.get(decision) ?? { proposal: '', atUs: 0 };
  return {
    ...tellChange(naming, chain, rulesAt(chain, chain.effects, fromWallUs - 1), change),
    proposal,
    // An entry has the date of the polls in it, and is agreed on later.
    fromUs: Math.max(atUs, naming.timeOf(fromWallUs)),
    untilUs: untilWallUs === NEVER_US ? null : naming.timeOf(untilWallUs),
  };
}

/** A change, and what it would change by these rules. */
export function tellChange(naming: Naming, chain: Chain, rules: Rules, change: Change): ToldChange {
  const { what, name, value, subject } = change;
  const isOfNode = CHANGES[what] === 'node';
  const isOfOperator = subject !== null && !isOfNode;
  // Live, whoever is admitted has chosen a name.
  const isNamed = CHANGES[what] === 'admit-operator' && name !== '';
  return {
    what: CHANGES[what],
    name: isOfNode ? naming.nodeOf(subject!) : name,
    value: isOfOperator ? null : value,
    before: isOfOperator ? null : findValue(naming, chain, rules, change),
    operator: isNamed ? name : isOfOperator ? naming.operatorOf(subject) : null,
  };
}

/** What a thing is by these rules; null: each node has its own, or there is nothing. */
function findValue({ parameters }: Naming, chain: Chain, rules: Rules, change: Change): number | null {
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

/** The first letters of a proposal's name: no two of a cluster share them. */
export function shortNameOf(name: string): string {
  return name.slice(0, 12);
}
