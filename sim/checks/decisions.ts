import { numberOfChange } from '../../core/governance/changes.ts';
import { OUTCOMES, type Entry } from '../../core/governance/documents.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import { decisionsOf } from '../invariants/decisions-known.ts';
import { Opinions } from '../people/opinions.ts';
import type { Scope } from '../people/scopes.ts';
import { DECISION_WITNESSES } from '../scenario/resolved-expectations.ts';
import type { World } from '../world/world.ts';

/** Changes of who votes. */
const SEATS = [numberOfChange('admit-operator'), numberOfChange('remove-operator')];

/** All that has been decided on one chain, as the node has it that knows most. */
export function entriesOf({ machines }: World, scope: Scope): readonly Entry[] {
  const known = machines.map((machine) => decisionsOf(machine, scope)?.archive.decisions ?? []);
  const most = Math.max(...known.map(({ length }) => length));
  return known.find(({ length }) => length === most)!.map(({ entry }) => entry);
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
  /** Operators that truly want it, whoever votes for them; null: the scenario does not say, or they are no longer the founders. */
  readonly wantedBy: number | null;
}

/** Cluster by cluster, then regions and the council, in the order in which they were decided. */
export function tellDecisions(world: World): DecisionTold[] {
  return world.scopes.flatMap((scope) => {
    const { name, governance } = scope;
    const opinions = new Opinions(world.roots.users, scope);
    const operators = governance.tellers.map((_, at) => at + 1);
    let areFounders = true;
    return entriesOf(world, scope).flatMap(({ proposal, count, wallUs, height }) => {
      if (proposal === null || count === null) return [];
      const { outcome, yes, no, abstained, electorate } = count;
      const planned = governance.proposals.find((one) => one.name === proposal.title);
      const isKnown = planned !== undefined && areFounders;
      if (OUTCOMES[outcome] === 'passed' && proposal.changes.some(({ what }) => SEATS.includes(what)))
        areFounders = false;
      return {
        cluster: name,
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
        wantedBy: isKnown ? operators.filter((one) => opinions.wants(one, planned)).length : null,
      };
    });
  });
}

/** One for each time that operators have counted a proposal, by its outcome. */
export function witnessesOfDecisions(world: World): string[] {
  return world.scopes.flatMap((scope) =>
    entriesOf(world, scope).flatMap(({ count }) =>
      count === null ? [] : [DECISION_WITNESSES[count.outcome]],
    ),
  );
}
