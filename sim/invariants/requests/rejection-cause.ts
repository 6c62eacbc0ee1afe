import type { Envelope } from '../../../core/kernel/envelope.ts';
import {
  ANSWER,
  CANCEL,
  CROSS,
  FIND,
  FOUND,
  NOTE_DEAD,
  REFUSED,
  RUN,
  type Candidate,
  type Cross,
  type Found,
  type Noted,
  type Refused,
} from '../../../core/schema/kinds.ts';
import type { UserRequest } from '../../people/users.ts';
import type { World } from '../../world/world.ts';
import type { Machine } from '../../world/machine.ts';
import { DEAD, LEFT, ownPeerOf } from '../support/node-conditions.ts';
import { Invariant, isCovered, labelOf, trustFor } from '../invariant.ts';

/**
 * The refusals that say “there is nobody”: NO_CAPABLE_NODE, NO_ELIGIBLE_NODE, OVERLOADED, CLUSTER_UNREACHABLE,
 * TRUST_TOO_LOW. Numbers of the wire.
 */
const NOBODY_CODES: readonly number[] = [1, 2, 3, 5, 6];
const UNKNOWN_MODEL = 8;
const NOT_READY = 10;
/** What a bridge says of itself, and not of what lies behind it: CLUSTER_UNREACHABLE and NOT_READY. */
const OF_ONE_BRIDGE: readonly number[] = [5, NOT_READY];

const NONE: readonly Candidate[] = [];

/** What a node has done and heard for one request. */
interface Hearing {
  readonly life: number;
  /** Under which number it asked last, index nodes or others: an answer to an earlier question is too late. */
  attempt: number;
  /** The list that it was given for it, until it asks one of them; null if none came. */
  candidates: readonly Candidate[] | null;
  asked: number;
  /** All that it was last told for it; null if nothing. */
  found: Found | null;
  foundUs: number;
  /** Whom it has asked to answer it, and under which number the last of these. */
  readonly tried: number[];
  /** Those of them that have refused to compute it: they may still be asked as bridges. */
  readonly declined: number[];
  /** Bridges among them that have not answered: who is silent in one role is not asked in the other. */
  readonly silent: Set<number>;
  triedAs: number;
  /** Whether that one is a bridge, and has said what others would say, too. */
  isAbroad: boolean;
  isFinal: boolean;
}

/** R5.3-1, R3-4: an error names what is so. */
export class RefusedForCause extends Invariant {
  readonly name = 'refused-for-cause';
  readonly tier = 'internal';
  readonly promise =
    'nobody refuses a request, or takes it abroad, without having asked anyone, when what it was told named an eligible node, nor gives it up while it may ask another';
  readonly watches = {
    sent: [FIND, RUN, CROSS, ANSWER, REFUSED],
    handled: [FOUND, CROSS, REFUSED, CANCEL],
    notes: [NOTE_DEAD],
  };
  /** By request and node. */
  private readonly hearings = new Map<number, Hearing>();
  /** What a neighbour takes only if it has it sooner than its home: it may say no to it. */
  private readonly offers = new Set<number>();
  /** Who brought a node from abroad what it works on: it may refuse another bridge that brings the same. */
  private readonly bringers = new Map<number, number>();
  /** When a node last took another for dead: from then on it asks it for nothing that it had begun. */
  private readonly deathsUs = new Map<number, number>();
  /** In which event a request last came in a circle: it is refused for that, whatever else goes on for it. */
  private circledIn = -1;
  /** The event in which a node last handled a CANCEL, which is cause enough to give up. */
  private cancelledIn = -1;

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to } = envelope;
    const request = world.users.requestOf(envelope);
    if (request === null || world.machines[from].adversary !== null || this.circledIn === world.events)
      return;
    const key = keyOf(world, request, from);
    // A gateway that computes, too, tells itself how that went, and may still ask others.
    const isLastWord = to !== from && (kind === ANSWER || kind === REFUSED);
    if (kind === REFUSED && this.hearings.has(key)) {
      // That somebody may not bring it says nothing of how it goes.
      if ((this.bringers.get(key) ?? to) !== to || isClosed(world, from, to)) return;
    }
    if (kind === ANSWER) {
      if (isLastWord) this.hearings.delete(key);
      return;
    }
    const { lives } = world.machines[from];
    let hearing = this.hearings.get(key);
    if (hearing === undefined || hearing.life !== lives) {
      hearing = createHearing(lives);
      if (kind !== REFUSED) this.hearings.set(key, hearing);
    }
    if (kind === FIND) {
      hearing.attempt = envelope.attempt;
      hearing.candidates = null;
      hearing.found = null;
    } else if (kind === RUN) {
      hearing.asked++;
      hearing.candidates = NONE;
      noteTried(hearing, envelope, false);
    } else if (kind === CROSS) {
      const { path, waitUs } = envelope.body as Cross;
      if (
        path.length === 0 &&
        (waitUs ?? 0) <= world.machines[envelope.from].node.config.parameters.leaveAfterUs
      )
        this.judgeNeglect(world, request, envelope, hearing, 'took it abroad');
      if (path.length === 0) noteTried(hearing, envelope, true);
    } else {
      if (this.cancelledIn !== world.events) this.judge(world, request, envelope, hearing);
      if (isLastWord) this.hearings.delete(key);
    }
  }

  override onNoted({ machines, nowUs }: World, { from, body }: Envelope): void {
    this.deathsUs.set((body as Noted).chosen * machines.length + from, nowUs);
  }

  override onHandled(world: World, envelope: Envelope): void {
    const request = world.users.requestOf(envelope);
    if (request === null || envelope.to >= world.machines.length) return;
    const key = keyOf(world, request, envelope.to);
    if (envelope.kind === CANCEL) {
      this.cancelledIn = world.events;
      return;
    }
    if (envelope.kind === CROSS) {
      const { path, waitUs } = envelope.body as Cross;
      if (path.length > 1) {
        this.circledIn = world.events;
        return;
      }
      if (path.length > 0 && !this.hearings.has(key)) this.bringers.set(key, envelope.from);
      if (path.length > 0 && waitUs !== null) this.offers.add(key);
      else this.offers.delete(key);
      return;
    }
    const hearing = this.hearings.get(key);
    if (hearing === undefined || hearing.life !== world.machines[envelope.to]?.lives) return;
    if (envelope.kind === REFUSED) {
      const isOfLast = hearing.tried.at(-1) === envelope.from && hearing.triedAs === envelope.attempt;
      const { code } = envelope.body as Refused;
      if (isOfLast) hearing.silent.delete(envelope.from);
      if (isOfLast && !hearing.isAbroad) hearing.declined.push(envelope.from);
      if (isOfLast) hearing.isFinal = hearing.isAbroad && !OF_ONE_BRIDGE.includes(code);
      return;
    }
    if (hearing.attempt !== envelope.attempt) return;
    hearing.found = envelope.body as Found;
    hearing.foundUs = world.nowUs;
    hearing.candidates = hearing.found.candidates;
  }

  private judge(world: World, request: UserRequest, envelope: Envelope, hearing: Hearing): void {
    const { code } = envelope.body as Refused;
    const refuser = world.machines[envelope.from].spec.name;
    if (code === UNKNOWN_MODEL) {
      this.checked++;
      if (world.scenario.models.some(({ name }) => name === request.want.model))
        this.violate(world, `${labelOf(request)}: ${refuser} says that there is no such model`, request);
      return;
    }
    const isDeclined = this.offers.delete(keyOf(world, request, envelope.from));
    // A gateway that is a bridge, too, hears from itself that nobody abroad has it sooner, and asks at home then.
    if (NOBODY_CODES.includes(code) && !isDeclined && envelope.to !== envelope.from)
      this.judgeNeglect(world, request, envelope, hearing, 'refused it');
    if (NOBODY_CODES.includes(code) && isDeclined) this.judgeDeclined(world, request, envelope, hearing);
    if (envelope.to !== envelope.from && !isDeclined && (NOBODY_CODES.includes(code) || code === NOT_READY))
      this.judgeTries(world, request, envelope, hearing);
  }

  /** Nobody has it sooner than one that has a free slot. */
  private judgeDeclined(world: World, request: UserRequest, { from }: Envelope, hearing: Hearing): void {
    const { node, spec, wire } = world.machines[from];
    if (hearing.candidates === null || hearing.asked > 0 || node.bridge === null || wire !== null) return;
    this.checked++;
    const { inFlight, targets } = node.bridge.inward;
    const free = hearing.candidates.find(
      (one) =>
        isEligible(world, request, one) &&
        Math.max(inFlight.get(one.peer) ?? 0, one.load.running + one.load.queued) < one.load.slots &&
        (targets.get(one.peer)?.ejections ?? 0) === 0,
    );
    if (free !== undefined)
      this.violate(
        world,
        `${labelOf(request)}: ${spec.name} says that nobody has it sooner, and ${world.identities.names[free.peer]} has a free slot`,
        request,
      );
  }

  /** R5.3-3: who is refused by one is brought to another, as long as tries are left. */
  private judgeTries(world: World, request: UserRequest, { from, to }: Envelope, hearing: Hearing): void {
    const { found, tried, declined, isFinal } = hearing;
    const { retries, retryBudgetLeast } = world.machines[from].node.config.parameters;
    if (found === null || isFinal || tried.length > retries) return;
    // That no node was asked at all is neglect, and judged as that.
    if (tried.length === 0 && (to !== request.user || found.bridges.length === 0)) return;
    const { gateway, bridge } = world.machines[from].node;
    // What others are tried anew with may have left nothing for this one.
    const isBusy = [gateway?.searcher, bridge?.inward].some((one) => (one?.retriesInFlight ?? 0) > 0);
    if (tried.length > 0 && (isBusy || retryBudgetLeast < 2)) return;
    this.checked++;
    const isNew = (peer: number): boolean =>
      !tried.includes(peer) && this.mayAsk(world, world.machines[from], hearing, peer);
    const isNewBridge = (peer: number): boolean =>
      tried.filter((one) => one === peer).length === Number(declined.includes(peer)) &&
      this.mayAsk(world, world.machines[from], hearing, peer);
    const node = found.candidates.find((one) => isNew(one.peer) && isEligible(world, request, one))?.peer;
    const other = node ?? (to === request.user ? found.bridges.find(isNewBridge) : undefined);
    if (other === undefined) return;
    if (tried.length > 0 && this.countRetried(world, from, hearing) >= retryBudgetLeast) return;
    const names = [from, other].map((peer) => world.identities.names[peer]);
    this.violate(world, `${labelOf(request)}: ${names[0]} gives up, and could ask ${names[1]}`);
  }

  /** Counts the other retries of a node from its messages. Its own counter is read after the step, when some may have ended. */
  private countRetried({ machines, users }: World, node: number, but: Hearing): number {
    return [...this.hearings].filter(
      ([key, one]) =>
        key % machines.length === node &&
        one !== but &&
        one.life === but.life &&
        one.tried.length > 1 &&
        users.requests[Math.floor(key / machines.length)].endedUs === 0,
    ).length;
  }

  /** Whether a node has not found another silent, or taken it for dead, since it was told of it, nor knows by now that it has died or left. */
  private mayAsk(world: World, machine: Machine, { foundUs, silent }: Hearing, peer: number): boolean {
    const deathUs = this.deathsUs.get(peer * world.machines.length + machine.peer) ?? -1;
    return deathUs < foundUs && !silent.has(peer) && !isGone(world, machine, peer);
  }

  private judgeNeglect(
    world: World,
    request: UserRequest,
    { from }: Envelope,
    hearing: Hearing,
    does: string,
  ): void {
    if (hearing.candidates === null) return;
    this.checked++;
    if (hearing.asked > 0) return;
    const eligible = hearing.candidates.find(
      (one) => isEligible(world, request, one) && this.mayAsk(world, world.machines[from], hearing, one.peer),
    );
    if (eligible === undefined) return;
    this.violate(
      world,
      `${labelOf(request)}: ${world.machines[from].spec.name} ${does}, was told of ${world.identities.names[eligible.peer]}, and did not ask it`,
      request,
    );
  }
}

function createHearing(life: number): Hearing {
  return {
    life,
    attempt: 0,
    candidates: null,
    asked: 0,
    found: null,
    foundUs: 0,
    tried: [],
    declined: [],
    silent: new Set(),
    triedAs: 0,
    isAbroad: false,
    isFinal: false,
  };
}

function noteTried(hearing: Hearing, { to, attempt }: Envelope, isAbroad: boolean): void {
  hearing.tried.push(to);
  if (isAbroad) hearing.silent.add(to);
  hearing.attempt = hearing.triedAs = attempt;
  hearing.isAbroad = isAbroad;
  hearing.isFinal = false;
}

function keyOf({ machines }: World, { index }: UserRequest, node: number): number {
  return index * machines.length + node;
}

/** Whether a peering has ended: what is brought again is refused then, and what is under way goes on. */
function isClosed({ machines, peerings, settlements, nowUs }: World, from: number, to: number): boolean {
  const own = machines[from].spec.cluster;
  const other = machines[to]?.spec.cluster ?? own;
  if (other === own) return false;
  return peerings.inForce(own, other, nowUs) === undefined || settlements.isSuspended(own, other, nowUs);
}

/** Whether a node knows by now that a member has died or left. */
export function isGone(world: World, machine: Machine, peer: number): boolean {
  const { membership } = machine.node;
  if (membership === null) return false;
  const row = membership.table.find(ownPeerOf(world, machine, peer));
  return row >= 0 && [DEAD, LEFT].includes(membership.table.stateAt(row));
}

/**
 * R3-4: the hard filters, over what was told of a node.
 * @param mayDisplace whether it may take the place of others that wait
 */
export function isEligible(
  world: World,
  { want }: UserRequest,
  candidate: Candidate,
  mayDisplace = false,
): boolean {
  const model = world.scenario.models.find(({ name }) => name === want.model);
  const { region, trust, gpuMemoryBytes, isOffered, load } = candidate;
  return (
    model !== undefined &&
    isCovered(region, want.allowedRegions) &&
    trust >= trustFor(want) &&
    gpuMemoryBytes >= model.requiredMemoryBytes &&
    isOffered &&
    !load.draining &&
    (load.room > 0 || (mayDisplace && load.queued > 0))
  );
}
