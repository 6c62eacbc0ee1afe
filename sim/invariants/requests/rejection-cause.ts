import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { codeOf } from '../../../core/wording/reason.ts';
import type { UserRequest } from '../../people/users/user-request.ts';
import type { World } from '../../world/world.ts';
import type { Machine } from '../../world/machine.ts';
import { ALWAYS, PAUSE_US } from '../fault-model/limits.ts';
import { DEAD, LEFT, ownPeerOf, hasClusterPolicy } from '../support/node-conditions.ts';
import {
  deleteKeysBelow,
  InternalCheck,
  isCovered,
  labelOf,
  trustFor,
  type Sent,
  type Handled,
} from '../support/invariant.ts';
import { NOT_READY, UNKNOWN_MODEL, NO_NODE_CODES } from '../support/constants.ts';
import { ceilingAppliedBy, wasDemoted } from '../trust/attested-trust.ts';

/** Errors that concern one bridge and not the clusters behind it: CLUSTER_UNREACHABLE and NOT_READY. */
const OF_ONE_BRIDGE: readonly number[] = [5, NOT_READY];

const NONE: readonly kinds.Candidate[] = [];

interface RoutingState {
  readonly startCount: number;
  /** The number of the node's last lookup or attempt. Replies to earlier attempts are stale. */
  attempt: number;
  /** The lookup's candidates, until the node calls one. Null if no lookup result came. */
  candidates: readonly kinds.Candidate[] | null;
  asked: number;
  found: kinds.Found | null;
  foundUs: number;
  /** The nodes called. `triedAs` is the attempt number of the last call. */
  readonly tried: number[];
  /** Nodes that declined to compute the request. They may still be called as bridges. */
  readonly declined: number[];
  /** Bridges that have not replied, and candidates skipped as dead. A node that times out in one role is not called in the other. */
  readonly silent: Set<number>;
  triedAs: number;
  /** True if the last node called is a bridge. `isFinal`: other bridges would return the same error. */
  isAbroad: boolean;
  isFinal: boolean;
}

/** Checks that a node tries the eligible candidates before it rejects a request (R5.3-1, R3-4). */
export class RejectionCauseCheck extends InternalCheck {
  readonly name = 'refused-for-cause';
  readonly holds = ALWAYS;
  readonly promise =
    'a node tries an eligible candidate before it rejects a request or sends it to another cluster, and keeps trying while attempts and candidates remain';
  readonly watches = {
    sent: [kinds.FIND, kinds.RUN, kinds.CROSS, kinds.ANSWER, kinds.REFUSED],
    handled: [kinds.FOUND, kinds.CROSS, kinds.REFUSED, kinds.CANCEL, kinds.WAITING],
    notes: [kinds.NOTE_DEAD],
  };
  /** Keyed by request and node. */
  private readonly routings = new Map<number, RoutingState>();
  /** Requests that a peer cluster may decline unless it is faster than their home cluster, with the time to beat. */
  private readonly offers = new Map<number, number>();
  /** The remote bridge that sent each request. The same request from another bridge may be rejected. */
  private readonly remoteCallers = new Map<number, number>();
  /** When one node last declared another dead. It then stops calling that node for requests in progress. */
  private readonly deathsUs = new Map<number, number>();
  /** When each node last received a caller's keep-alive. */
  private readonly waitingUs = new Map<number, number>();
  /** The last event in which a request arrived in a loop. Such a request is always rejected. */
  private loopEvent = -1;
  /** The event in which a node last handled a CANCEL, which justifies giving up a request. */
  private cancelEvent = -1;

  override onSent(world: World, envelope: Sent<RejectionCauseCheck>): void {
    const { kind, from, to } = envelope;
    const request = world.users.requestOf(envelope);
    if (request === null || world.machines[from].adversary !== null || this.loopEvent === world.events)
      return;
    const key = keyOf(world, request, from);
    // A gateway that also computes replies to itself, and may still try other nodes.
    const isLastWord = to !== from && (kind === kinds.ANSWER || kind === kinds.REFUSED);
    if (kind === kinds.REFUSED && this.routings.has(key)) {
      // Rejecting a caller that may not send the request says nothing about the request itself.
      if ((this.remoteCallers.get(key) ?? to) !== to || isClosed(world, from, to)) return;
    }
    if (kind === kinds.ANSWER) {
      if (isLastWord) this.routings.delete(key);
      return;
    }
    const { startCount } = world.machines[from];
    let routing = this.routings.get(key);
    if (routing === undefined || routing.startCount !== startCount) {
      routing = createRoutingState(startCount);
      if (kind !== kinds.REFUSED) this.routings.set(key, routing);
    }
    if (kind === kinds.FIND) {
      routing.attempt = envelope.attempt;
      routing.candidates = null;
      routing.found = null;
    } else if (kind === kinds.RUN) {
      routing.asked++;
      routing.candidates = NONE;
      noteTried(routing, envelope, false);
    } else if (kind === kinds.CROSS) {
      const { path, waitUs } = envelope.body;
      if (
        path.length === 0 &&
        (waitUs === null || !hasClusterPolicy(world.machines[from])) &&
        (waitUs ?? 0) <= world.machines[envelope.from].node.config.parameters.leaveAfterUs
      )
        this.checkUntried(world, request, envelope, routing, 'sent it to another cluster');
      if (path.length === 0) noteTried(routing, envelope, true);
      // A candidate that counts as dead now may be alive again by the time that the bridge replies.
      if (path.length === 0 && waitUs === null)
        for (const { peer } of routing.found?.candidates ?? NONE)
          if (isGone(world, world.machines[from], peer)) routing.silent.add(peer);
    } else {
      const isAbandoned =
        codeOf(envelope.body.detail) === 'request-abandoned' && this.isCallerGone(world, from, to);
      if (this.cancelEvent !== world.events && !isAbandoned) this.check(world, request, envelope, routing);
      if (isLastWord) this.routings.delete(key);
    }
  }

  /** Returns true if a bridge's caller has lately been down, or silent for longer than a pause (R5.3-5). */
  private isCallerGone({ machines, nowUs }: World, bridge: number, caller: number): boolean {
    const { isUp, startCount, anchorUs } = machines[caller];
    if (!isUp || (startCount > 1 && anchorUs > nowUs - PAUSE_US)) return true;
    return (this.waitingUs.get(caller * machines.length + bridge) ?? 0) <= nowUs - PAUSE_US;
  }

  override onNoted({ machines, nowUs }: World, { from, body }: Envelope<typeof kinds.NOTED>): void {
    this.deathsUs.set(body.chosen * machines.length + from, nowUs);
  }

  override onHandled(world: World, envelope: Handled<RejectionCauseCheck>): void {
    if (envelope.kind === kinds.WAITING) {
      this.waitingUs.set(envelope.from * world.machines.length + envelope.to, world.nowUs);
      return;
    }
    const request = world.users.requestOf(envelope);
    if (request === null || envelope.to >= world.machines.length) return;
    const key = keyOf(world, request, envelope.to);
    if (envelope.kind === kinds.CANCEL) {
      this.cancelEvent = world.events;
      return;
    }
    if (envelope.kind === kinds.CROSS) {
      const { path, waitUs, withinUs } = envelope.body;
      if (path.length > 1) {
        this.loopEvent = world.events;
        return;
      }
      if (path.length > 0 && !this.routings.has(key)) this.remoteCallers.set(key, envelope.from);
      if (path.length > 0 && waitUs !== null)
        this.offers.set(key, Math.min(withinUs ?? Infinity, this.offers.get(key) ?? Infinity));
      else this.offers.delete(key);
      return;
    }
    const routing = this.routings.get(key);
    if (routing === undefined || routing.startCount !== world.machines[envelope.to]?.startCount) return;
    if (envelope.kind === kinds.REFUSED) {
      const isOfLast = routing.tried.at(-1) === envelope.from && routing.triedAs === envelope.attempt;
      const { code, detail } = envelope.body;
      // This reply follows the caller's own timeout, which it does not undo.
      if (codeOf(detail) === 'job-abandoned') return;
      if (isOfLast) routing.silent.delete(envelope.from);
      if (isOfLast && !routing.isAbroad) routing.declined.push(envelope.from);
      if (isOfLast) routing.isFinal = routing.isAbroad && !OF_ONE_BRIDGE.includes(code);
      return;
    }
    if (routing.attempt !== envelope.attempt) return;
    const found = envelope.body;
    // A node knows its own load better than the lookup does.
    routing.found = { ...found, candidates: found.candidates.filter(({ peer }) => peer !== envelope.to) };
    routing.foundUs = world.nowUs;
    routing.candidates = routing.found.candidates;
  }

  private check(
    world: World,
    request: UserRequest,
    envelope: Envelope<typeof kinds.REFUSED>,
    routing: RoutingState,
  ): void {
    const { code } = envelope.body;
    const refuser = world.machines[envelope.from].spec.name;
    if (code === UNKNOWN_MODEL) {
      this.checked++;
      if (world.scenario.models.some(({ name }) => name === request.want.model))
        this.violate(world, `${labelOf(request)}: ${refuser} wrongly reports an unknown model`, request);
      return;
    }
    const withinUs = this.offers.get(keyOf(world, request, envelope.from)) ?? 0;
    const isDeclined = this.offers.delete(keyOf(world, request, envelope.from));
    // A gateway that is also a bridge tells itself that no other cluster is faster, and then tries its own cluster.
    if (NO_NODE_CODES.includes(code) && !isDeclined && envelope.to !== envelope.from)
      this.checkUntried(world, request, envelope, routing, 'rejected it');
    if (NO_NODE_CODES.includes(code) && isDeclined)
      this.checkDeclined(world, request, envelope, routing, withinUs);
    if (envelope.to !== envelope.from && !isDeclined && (NO_NODE_CODES.includes(code) || code === NOT_READY))
      this.checkTries(world, request, envelope, routing);
  }

  /** Checks that a cluster does not decline an offered request while one of its nodes is idle and fast enough. */
  private checkDeclined(
    world: World,
    request: UserRequest,
    { from }: Envelope,
    routing: RoutingState,
    withinUs: number,
  ): void {
    const { node, spec, wire } = world.machines[from];
    if (routing.candidates === null || routing.asked > 0 || node.bridge === null || wire !== null) return;
    this.checked++;
    const { inFlight, targets } = node.bridge.inward;
    const free = routing.candidates.find(
      (one) =>
        isEligible(world, world.machines[from], request, one) &&
        one.load.serviceUs > 0 &&
        (inFlight.get(one.peer) ?? 0) + one.load.running + one.load.queued === 0 &&
        2 * one.load.serviceUs + (targets.get(one.peer)?.rttUs ?? 0) < withinUs &&
        // A node that has not answered its last calls may still be working on them, whatever its older report shows.
        (targets.get(one.peer)?.failures ?? 0) === 0 &&
        (targets.get(one.peer)?.ejections ?? 0) === 0,
    );
    if (free !== undefined)
      this.violate(
        world,
        `${labelOf(request)}: ${spec.name} declines it as no faster although ${world.identities.names[free.peer]} is idle`,
        request,
      );
  }

  /** Checks that a rejected request is retried elsewhere while attempts remain (R5.3-3). */
  private checkTries(
    world: World,
    request: UserRequest,
    { from, to }: Envelope,
    routing: RoutingState,
  ): void {
    const { found, tried, declined, isFinal } = routing;
    const { retries, retryBudgetLeast } = world.machines[from].node.config.parameters;
    if (found === null || isFinal || tried.length > retries) return;
    // `checkUntried` covers the case in which no node was called.
    if (tried.length === 0 && (to !== request.user || found.bridges.length === 0)) return;
    const { gateway, bridge } = world.machines[from].node;
    // Other retries may have used up the retry budget.
    const isBusy = [gateway?.searcher, bridge?.inward].some((one) => (one?.retriesInFlight ?? 0) > 0);
    if (tried.length > 0 && (isBusy || retryBudgetLeast < 2)) return;
    this.checked++;
    const isNew = (peer: number): boolean =>
      !tried.includes(peer) && this.mayAsk(world, world.machines[from], routing, peer);
    const isNewBridge = (peer: number): boolean =>
      tried.filter((one) => one === peer).length === Number(declined.includes(peer)) &&
      this.mayAsk(world, world.machines[from], routing, peer);
    const node = found.candidates.find(
      (one) => isNew(one.peer) && isEligible(world, world.machines[from], request, one),
    )?.peer;
    const other = node ?? (to === request.user ? found.bridges.find(isNewBridge) : undefined);
    if (other === undefined) return;
    if (tried.length > 0 && this.countRetried(world, from, routing) >= retryBudgetLeast) return;
    const names = [from, other].map((peer) => world.identities.names[peer]);
    this.violate(world, `${labelOf(request)}: ${names[0]} fails the request without trying ${names[1]}`);
  }

  /** Counts a node's other retries from its messages. The node's own counter is visible only after the step, which is too late. */
  private countRetried({ machines, users }: World, node: number, but: RoutingState): number {
    return [...this.routings].filter(
      ([key, one]) =>
        key % machines.length === node &&
        one !== but &&
        one.startCount === but.startCount &&
        one.tried.length > 1 &&
        users.log.at(Math.floor(key / machines.length))?.endedUs === 0,
    ).length;
  }

  /** Returns false if the peer is gone or demoted, or if it timed out or was declared dead after the index lookup. */
  private mayAsk(world: World, machine: Machine, { foundUs, silent }: RoutingState, peer: number): boolean {
    const deathUs = this.deathsUs.get(peer * world.machines.length + machine.peer) ?? -1;
    return (
      deathUs < foundUs &&
      !silent.has(peer) &&
      !isGone(world, machine, peer) &&
      !wasDemoted(world, world.machines[peer])
    );
  }

  private checkUntried(
    world: World,
    request: UserRequest,
    { from }: Envelope,
    routing: RoutingState,
    does: string,
  ): void {
    if (routing.candidates === null) return;
    this.checked++;
    if (routing.asked > 0) return;
    const eligible = routing.candidates.find(
      (one) =>
        isEligible(world, world.machines[from], request, one) &&
        this.mayAsk(world, world.machines[from], routing, one.peer),
    );
    if (eligible === undefined) return;
    this.violate(
      world,
      `${labelOf(request)}: ${world.machines[from].spec.name} ${does} without trying the eligible node ${world.identities.names[eligible.peer]}`,
      request,
    );
  }

  override onReleased(requests: number, nodes: number): void {
    deleteKeysBelow(requests * nodes, this.routings, this.offers, this.remoteCallers);
  }
}

function createRoutingState(startCount: number): RoutingState {
  return {
    startCount,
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

function noteTried(routing: RoutingState, { to, attempt }: Envelope, isAbroad: boolean): void {
  routing.tried.push(to);
  if (isAbroad) routing.silent.add(to);
  routing.attempt = routing.triedAs = attempt;
  routing.isAbroad = isAbroad;
  routing.isFinal = false;
}

function keyOf({ machines }: World, { index }: UserRequest, node: number): number {
  return index * machines.length + node;
}

/** Returns true if a peering has ended. Resent requests are then rejected, while those in progress continue. */
function isClosed({ machines, peerings, settlements, nowUs }: World, from: number, to: number): boolean {
  const own = machines[from].spec.cluster;
  const other = machines[to]?.spec.cluster ?? own;
  if (other === own) return false;
  return peerings.inForce(own, other, nowUs) === undefined || settlements.isSuspended(own, other, nowUs);
}

/** Returns true if the node knows that the member has died or left. */
function isGone(world: World, machine: Machine, peer: number): boolean {
  const { membership } = machine.node;
  if (membership === null) return false;
  const row = membership.table.find(ownPeerOf(world, machine, peer));
  return row >= 0 && [DEAD, LEFT].includes(membership.table.stateAt(row));
}

/** Applies the hard routing filters to a candidate (R3-4). `mayDisplace`: the request may displace queued ones. */
function isEligible(
  world: World,
  router: Machine,
  { want }: UserRequest,
  candidate: kinds.Candidate,
  mayDisplace = false,
): boolean {
  const model = world.scenario.models.find(({ name }) => name === want.model);
  const { region, trust, gpuMemoryBytes, isOffered, load } = candidate;
  return (
    model !== undefined &&
    isCovered(region, want.allowedRegions) &&
    Math.min(trust, ceilingAppliedBy(world, router, candidate.peer)) >= trustFor(want) &&
    gpuMemoryBytes >= model.requiredMemoryBytes &&
    isOffered &&
    !load.draining &&
    (load.room > 0 || (mayDisplace && load.queued > 0))
  );
}
