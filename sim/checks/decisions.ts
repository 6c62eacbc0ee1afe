import type { Archive } from '../../core/governance/log/archive.ts';
import { beginChain, extendChain, type Chain } from '../../core/governance/log/chain.ts';
import { OUTCOMES, type Decision, type Entry } from '../../core/governance/documents/documents.ts';
import { isElection } from '../../core/governance/councils/elections.ts';
import { isDeclaration } from '../../core/governance/councils/rfcs.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import { decisionsOf } from '../invariants/governance/decision-logs.ts';
import { Opinions } from '../people/governance/opinions.ts';
import type { Scope } from '../people/governance/scopes.ts';
import { isSetupProposal } from '../scenario/governance/resolve-scope.ts';
import type { ResolvedProposal } from '../scenario/governance/resolved-governance.ts';
import { DECISION_WITNESSES } from '../scenario/expect/resolved-expectations.ts';
import type { World } from '../world/world.ts';
import { readSeatChanges } from './seat-changes.ts';

/** Returns the longest copy of a decision log on any node, or null if no node has the charter. */
export function archiveOf({ machines }: World, scope: Scope): Archive | null {
  return machines
    .flatMap((machine) => decisionsOf(machine, scope)?.archive ?? [])
    .reduce<Archive | null>(
      (best, one) => (best === null || one.decisions.length > best.decisions.length ? one : best),
      null,
    );
}

export function entriesOf(world: World, scope: Scope): readonly Entry[] {
  return archiveOf(world, scope)?.decisions.map(({ entry }) => entry) ?? [];
}

/** Returns the scenario's proposals for a decision log, without those that the simulator adds to set up regions and councils. */
export function plannedProposals({ governance }: Scope): ResolvedProposal[] {
  return governance.proposals.filter((one) => !isSetupProposal(one));
}

/** The result of one vote count. */
export interface DecisionReport {
  /** The deciding body: a cluster name, a region such as `region eu`, or `council`. */
  readonly cluster: string;
  /** Position in the decision log. */
  readonly height: number;
  /** The proposal's title. */
  readonly proposal: string;
  /** The voting track, which sets the rules for this type of proposal. */
  readonly track: string;
  /** When the proposal was submitted. */
  readonly proposedUs: number;
  /** When voting closed, according to the validators. */
  readonly closedUs: number;
  /** `passed`, `rejected`, `no quorum`, or `extended` (another count follows). */
  readonly outcome: string;
  /** Votes in favour, including delegated votes. In an election, the votes that rank a candidate. */
  readonly yes: number;
  /** Votes against, including delegated votes. */
  readonly no: number;
  /** Abstentions. */
  readonly abstained: number;
  /** Number of eligible operators. */
  readonly electorate: number;
  /** Number of eligible operators who privately favour the proposal. Null unless it is a planned yes/no vote of all operators. */
  readonly wantedBy: number | null;
  /** Whether the scenario plans it and operators vote on it. False for spam, for declarations, and for proposals that set up or seat a council. */
  readonly isPlannedVote: boolean;
  /** The candidates of an election. Absent for a yes/no proposal. */
  readonly candidates?: readonly string[];
  /** The operators who won a council seat, in order of election. Present if an election or a recall passed. */
  readonly elected?: readonly string[];
  /** The operators who lost a council seat. Present if a recall passed. */
  readonly recalled?: readonly string[];
  /** The method that chose the winners: `single transferable vote`, `plurality` or `lot`. */
  readonly method?: string;
}

/** Returns all vote counts in log order: first for clusters, then for regions and the council. */
export function reportDecisions(world: World): DecisionReport[] {
  return world.scopes.flatMap((scope) => {
    const archive = archiveOf(world, scope);
    if (archive === null) return [];
    let chain = beginChain(world.identities, archive.chain, archive.charter);
    return archive.decisions.flatMap((decision) => {
      const before = chain;
      chain = extendChain(world.identities, before, decision);
      return describeEntry(world, scope, before, decision) ?? [];
    });
  });
}

function describeEntry(world: World, scope: Scope, before: Chain, decision: Decision): DecisionReport | null {
  const { proposal, count, wallUs, height } = decision.entry;
  if (proposal === null || count === null) return null;
  const { outcome, yes, no, abstained, electorate } = count;
  const planned = plannedProposals(scope).find(({ name }) => name === proposal.title);
  const isPlannedVote = planned !== undefined && !isDeclaration(before, proposal);
  // A release is reviewed by a sample of the electorate.
  const isYesOrNo = isPlannedVote && !isElection(proposal) && electorate === before.electorate.length;
  const nameOf = (operator: Peer): string => world.identities.names[operator];
  return {
    cluster: scope.name,
    height,
    proposal: proposal.title,
    track: proposal.track,
    outcome: OUTCOMES[outcome],
    proposedUs: proposal.wallUs - WALL_EPOCH_US,
    closedUs: wallUs - WALL_EPOCH_US,
    yes,
    no,
    abstained,
    electorate,
    wantedBy: isYesOrNo ? countSupporters(world, scope, before, planned) : null,
    isPlannedVote,
    ...(isElection(proposal) && { candidates: proposal.changes.map(({ subject }) => nameOf(subject!)) }),
    ...readSeatChanges(world.identities, before, decision, nameOf),
  };
}

/** The number of operators in the chain's electorate who want a proposal. */
function countSupporters(world: World, scope: Scope, chain: Chain, planned: ResolvedProposal): number {
  const opinions = new Opinions(world.roots.users, scope);
  // Operators who are admitted later take the next numbers, at most one per proposal.
  const { members, governance } = scope;
  const numbers = Array.from({ length: members.length + governance.proposals.length }, (_, i) => i + 1);
  const seated = new Set(chain.electorate.map(({ operator }) => world.identities.names[operator]));
  return numbers.filter((one) => seated.has(scope.nameOf(one)) && opinions.wants(one, planned)).length;
}

/** Returns one witness name per vote count, according to its outcome. */
export function witnessesOfDecisions(world: World): string[] {
  return world.scopes.flatMap((scope) =>
    entriesOf(world, scope).flatMap(({ count }) =>
      count === null ? [] : [DECISION_WITNESSES[count.outcome]],
    ),
  );
}
