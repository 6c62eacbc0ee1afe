import type { Archive } from '../../core/governance/documents/archive.ts';
import { beginChain, extendChain, type Chain } from '../../core/governance/log/chain.ts';
import { OUTCOMES, type Entry } from '../../core/governance/documents/documents.ts';
import { isElection } from '../../core/governance/councils/elections.ts';
import { isDeclaration } from '../../core/governance/councils/rfcs.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import { decisionsOf } from '../invariants/governance/decision-logs.ts';
import { Opinions } from '../people/opinions.ts';
import type { Scope } from '../people/scopes.ts';
import { isSetupProposal } from '../scenario/resolve-scope.ts';
import type { ResolvedProposal } from '../scenario/resolved-governance.ts';
import { DECISION_WITNESSES } from '../scenario/resolved-expectations.ts';
import type { World } from '../world/world.ts';

/** The longest archive that any node has of a chain; null if no node has its charter. */
export function archiveOf({ machines }: World, scope: Scope): Archive | null {
  return machines
    .flatMap((machine) => decisionsOf(machine, scope)?.archive ?? [])
    .reduce<Archive | null>(
      (best, one) => (best === null || one.decisions.length > best.decisions.length ? one : best),
      null,
    );
}

/** All that has been decided on one chain, as the node has it that knows most. */
export function entriesOf(world: World, scope: Scope): readonly Entry[] {
  return archiveOf(world, scope)?.decisions.map(({ entry }) => entry) ?? [];
}

/** The proposals that the scenario asks for on a chain, without those that the simulator adds to set up regions and councils. */
export function plannedProposals({ governance }: Scope): ResolvedProposal[] {
  return governance.proposals.filter((one) => !isSetupProposal(one));
}

/** A proposal that operators have counted, and what came of it. */
export interface DecisionTold {
  /** Who has decided: a cluster, `region eu`, or `council`. */
  readonly cluster: string;
  /** Its place in the chain of what they have decided. */
  readonly height: number;
  /** As its author calls it. */
  readonly proposal: string;
  /** By which kind of question. */
  readonly track: string;
  /** When its author made it. */
  readonly proposedUs: number;
  /** When the ballots were over that count, as tellers say. */
  readonly closedUs: number;
  /** `passed`, `rejected`, `no quorum`, or `extended`: it is counted again. */
  readonly outcome: string;
  /** Ballots for it, with those of whoever delegates. */
  readonly yes: number;
  /** Ballots against it, with those of whoever delegates. */
  readonly no: number;
  /** Ballots that say neither. */
  readonly abstained: number;
  /** Operators that could vote. */
  readonly electorate: number;
  /** How many of the operators that could vote want it, whoever votes for them; null: it is not planned, or is no yes-or-no vote of all operators. */
  readonly wantedBy: number | null;
  /** Whether the scenario plans it and operators vote on it. False for spam, for declarations, and for proposals that set up or seat a council. */
  readonly isPlannedVote: boolean;
}

/** Cluster by cluster, then regions and the council, in the order in which they were decided. */
export function tellDecisions(world: World): DecisionTold[] {
  return world.scopes.flatMap((scope) => {
    const archive = archiveOf(world, scope);
    if (archive === null) return [];
    let chain = beginChain(world.identities, archive.chain, archive.charter);
    return archive.decisions.flatMap((decision) => {
      const before = chain;
      chain = extendChain(world.identities, before, decision);
      return describeEntry(world, scope, before, decision.entry) ?? [];
    });
  });
}

function describeEntry(world: World, scope: Scope, before: Chain, entry: Entry): DecisionTold | null {
  const { proposal, count, wallUs, height } = entry;
  if (proposal === null || count === null) return null;
  const { outcome, yes, no, abstained, electorate } = count;
  const planned = plannedProposals(scope).find(({ name }) => name === proposal.title);
  const isPlannedVote = planned !== undefined && !isDeclaration(before, proposal);
  // A release is reviewed by a sample of the electorate.
  const isYesOrNo = isPlannedVote && !isElection(proposal) && electorate === before.electorate.length;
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

/** One for each time that operators have counted a proposal, by its outcome. */
export function witnessesOfDecisions(world: World): string[] {
  return world.scopes.flatMap((scope) =>
    entriesOf(world, scope).flatMap(({ count }) =>
      count === null ? [] : [DECISION_WITNESSES[count.outcome]],
    ),
  );
}
