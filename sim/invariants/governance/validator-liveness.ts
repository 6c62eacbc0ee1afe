import type { Appointment, Proposal } from '../../../core/governance/documents/documents.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { isClosedByRollback } from '../fault-model/restrictions.ts';
import { healthyForUs, isSettled } from '../fault-model/settled.ts';
import { SECOND_US } from '../support/node-conditions.ts';
import { decidingNodes, EXTENDED, isAppointed, isFollowedBy, type Holding } from './decision-logs.ts';
import { InternalCheck } from '../support/invariant.ts';
import { PerBoot, ConditionTimers } from '../support/per-boot.ts';
import { isQuorum, delegationKeyOf, ballotKeyOf } from './recount.ts';
import { findList, findStep, overOf, UNVOTED, type Duty } from './validator-duties.ts';
import { flatMap } from '../support/lists.ts';
import { hadClockChange } from '../fault-model/clock-jumps.ts';

/** Time to store and sign a vote, and time to wait for another validator's proposed entry. */
const PROMPT_US = 2 * SECOND_US;
const OFFER_US = 2 * SECOND_US;

/** Checks that validators take each consensus step in time (R8.2-5). */
export class ValidatorLivenessCheck extends InternalCheck {
  readonly name = 'validator-liveness';
  readonly holds = onceSettled();
  override readonly subject = 'decisions';
  readonly promise =
    'a validator lists ballots on time, votes within seconds of having everything that a decision needs, and advances through steps and rounds until it is made';
  readonly watches = { ticks: true } as const;
  private readonly spells = new PerBoot(() => new ConditionTimers());

  override onTick(world: World): void {
    for (const holding of decidingNodes(world)) {
      const { machine, scope, held } = holding;
      const { chain, open } = held.archive;
      const seat = chain.electorate.find(({ validator }) => validator === machine.node.self);
      if (seat === undefined) continue;
      const documents = [...open.values()];
      const isAble =
        open.size > 0 &&
        healthyForUs(world, machine) > 0 &&
        isFollowedBy(world, machine, scope) &&
        !isRemoved(world, machine) &&
        !isClosedByRollback(world, machine) &&
        // A fork halts consensus until operators resolve it.
        documents.every(({ decision }) => decision?.entry.before !== chain.head);
      // A validator that is waiting for a date does not notice a clock jump immediately.
      const isOff = hadClockChange(world, machine);
      this.check(world, holding, 'list', isAble && !isOff ? findList(world, holding, seat.operator) : null);
      // A sole validator that has lost its state must first hear from every member.
      const mayWait =
        chain.electorate.length === 1 &&
        held.consensus?.wholeFrom === null &&
        !isSettled(world, machine.cluster, world.nowUs);
      const what =
        isAble && !mayWait && machine.node.features.writes === null ? findDue(world, holding) : null;
      const hasVoted = documents.some(({ vote }) => vote?.operator === seat.operator);
      // Later rounds have longer timeouts, which the 'step' duty checks.
      const isLater = held.consensus?.height === chain.height + 1 && held.consensus.round > 0;
      const first =
        what === null || hasVoted || isLater ? null : { what: `vote on ${what}`, waitUs: OFFER_US };
      this.check(world, holding, 'first', first);
      this.check(world, holding, 'step', what === null ? null : findStep(holding, seat.operator));
    }
  }

  private check(world: World, { machine, scope, held }: Holding, sort: string, duty: Duty | null): void {
    const how = duty === null ? '' : `${held.archive.chain.head} ${duty.what}`;
    const lastUs = this.spells.of(machine).lastUs(world, `${scope.name} ${sort}`, how);
    if (duty === null) return;
    this.checked++;
    if (lastUs >= duty.waitUs + PROMPT_US)
      this.violate(world, `${machine.spec.name}, for ${scope.name}, does not ${duty.what}`);
  }
}

/** Returns true if the node's own log bans it, by the true time or by its own clock. It must then stop counting. */
function isRemoved(world: World, machine: Machine): boolean {
  const ownUs = world.stepper.clockOf(machine).wallUs - WALL_EPOCH_US;
  return [world.nowUs, ownUs].some((atUs) => world.settlements.knowsOfRemoval(machine, atUs));
}

/** Describes the next thing to decide, or returns null. */
function findDue(world: World, holding: Holding): string | null {
  const { chain, open } = holding.held.archive;
  const documents = [...open.values()];
  const isDue = (one: Appointment | null): boolean => one !== null && isAppointed(chain, one);
  if (documents.some(({ appointment }) => isDue(appointment))) return 'a validator appointment';
  for (const [name, { proposal }] of open)
    if (proposal !== null && isListed(world, holding, name, proposal))
      return `the count of “${proposal.title}”`;
  return null;
}

/** Returns true if a quorum has published final ballot lists and the node has every document that they name. */
function isListed(
  world: World,
  { machine, scope, held }: Holding,
  name: string,
  proposal: Proposal,
): boolean {
  const { author, changes, track: kind } = proposal;
  const { chain, open } = held.archive;
  const track = world.settlements.trackOn(machine, scope, kind, chain.height + 1);
  const isUnvoted = scope.name === 'council' && changes.some(({ what }) => UNVOTED.includes(what));
  if (track === undefined || isUnvoted || !chain.rules.seats.some(({ operator }) => operator === author))
    return false;
  const overWallUs = overOf(proposal, track, chain.outcomes.get(name) === EXTENDED);
  const polls = flatMap([...open.values()], ({ poll }) => (poll?.proposal === name ? [poll] : []));
  const last = polls.filter((poll) => !poll.isEarly && poll.wallUs >= overWallUs);
  const listed = chain.electorate.filter((seat) => last.some(({ operator }) => operator === seat.operator));
  if (!isQuorum(listed.length, chain.electorate.length)) return false;
  const sent = new Set(
    flatMap([...open.values()], ({ ballot, delegation }) => {
      if (delegation !== null) return [delegationKeyOf(delegation)];
      return ballot?.proposal === name ? [ballotKeyOf(ballot)] : [];
    }),
  );
  return polls.every(
    ({ ballots, delegations }) =>
      ballots.every((one) => sent.has(ballotKeyOf(one))) &&
      delegations.every((one) => sent.has(delegationKeyOf(one))),
  );
}
