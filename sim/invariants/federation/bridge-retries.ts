import type { Envelope } from '../../../core/kernel/envelope.ts';
import { ANSWER, CROSS, REFUSED, WORKING, type Refused } from '../../../core/schema/kinds.ts';
import type { RequestSpec } from '../../../core/schema/request-spec.ts';
import type { UserRequest } from '../../people/users/user-request.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { isHonest } from '../support/node-conditions.ts';
import {
  deleteKeysBelow,
  InternalCheck,
  isCovered,
  labelOf,
  type Handled,
  type Sent,
} from '../support/invariant.ts';
import { PEER, NO_ELIGIBLE_NODE } from '../support/constants.ts';
import { wasDemoted } from '../trust/attested-trust.ts';
import { mayHaveForgedDemotion } from '../fault-model/attacks.ts';

/** `NOBODY` lists the error codes that mean there was no node to call. `NOBODY_ASKED` adds those that a called node returns. */
const NOBODY: readonly number[] = [1, NO_ELIGIBLE_NODE, 5];
const NOBODY_ASKED: readonly number[] = [...NOBODY, 3, 6];

/** A request that a bridge must forward to another cluster. */
interface Outward {
  readonly startCount: number;
  readonly asker: number;
  readonly attempt: number;
  readonly want: RequestSpec;
  /** True if the request can also run at home. The bridge may then skip a busy or distant cluster, and must say so. */
  readonly isOffer: boolean;
  readonly tried: number[];
}

/** Checks how bridges forward and retry requests between clusters (R5.2-4, R5.3-1, R5.3-2). */
export class BridgeRetriesCheck extends InternalCheck {
  readonly name = 'crossings-tried';
  readonly holds = ALWAYS;
  readonly promise =
    'a bridge tries every reachable peer bridge that it may before it fails a request, accepts requests for exported models from any bridge of a peer, and never restarts an answered request';
  readonly watches = { handled: [CROSS], sent: [CROSS, WORKING, ANSWER, REFUSED], ticks: true } as const;
  /** Keyed by request and bridge. */
  private readonly outward = new Map<number, Outward>();
  /** The request that a bridge has just received and not yet replied to. */
  private brought: {
    readonly event: number;
    readonly by: number;
    readonly to: Machine;
    readonly request: UserRequest;
    /** True if the request comes from another cluster and must be accepted. */
    readonly isAllowed: boolean;
  } | null = null;

  override onHandled(world: World, envelope: Handled<BridgeRetriesCheck>): void {
    this.onTick(world);
    const { from, to, attempt, body } = envelope;
    const request = world.users.requestOf(envelope);
    const machine = world.machines[to];
    if (request === null || machine.node.bridge === null || machine.wire !== null || !isHonest(machine))
      return;
    if (world.machines[from]?.adversary !== null) return;
    const { path, want, waitUs } = body;
    const isOffer = waitUs !== null;
    const key = request.index * world.machines.length + to;
    if (path.length === 0 && this.outward.get(key)?.startCount !== machine.startCount)
      this.outward.set(key, {
        startCount: machine.startCount,
        asker: from,
        attempt,
        want,
        isOffer,
        tried: [],
      });
    const isAllowed = path.length > 0 && mustAccept(world, machine, envelope, want);
    this.brought = { event: world.events, by: from, to: machine, request, isAllowed };
  }

  override onSent(world: World, envelope: Sent<BridgeRetriesCheck>): void {
    const { kind, from, to, origin, originBoot, n, attempt, body } = envelope;
    if (kind === WORKING && this.brought === null) return;
    const machine = world.machines[from];
    const bridge = machine?.node.bridge ?? null;
    if (bridge === null || machine.wire !== null || machine.adversary !== null) return;
    const request = world.users.requestOf(envelope);
    if (request === null) return;
    const complain = (how: string): void =>
      this.violate(world, `${labelOf(request)}: ${machine.spec.name} ${how}`, request);
    const { brought } = this;
    const isAnswered = bridge.answered.holds(origin, originBoot, n);
    if (brought?.event === world.events && brought.by === to && kind !== CROSS) {
      this.brought = null;
      this.checked++;
      if (kind === WORKING && isAnswered) complain('restarts a request that it has already answered');
      const isBarred = kind === REFUSED && body.code === NO_ELIGIBLE_NODE;
      if (isBarred && brought.isAllowed && !isAnswered) complain('rejects a request that its peering allows');
    }
    if (kind === WORKING) return;
    const key = request.index * world.machines.length + from;
    const outward = this.outward.get(key);
    if (kind === CROSS) {
      if (body.path.length > 0) outward?.tried.push(to);
      return;
    }
    const isOutward =
      outward?.startCount === machine.startCount && outward.asker === to && outward.attempt === attempt;
    const isInward = (world.machines[to]?.cluster ?? machine.cluster) !== machine.cluster;
    if (
      kind === ANSWER &&
      (isOutward || isInward) &&
      !isAnswered &&
      machine.node.config.parameters.maxRemembered > 0
    )
      complain('does not remember that it answered the request');
    if (!isOutward || bridge.outward.searches.holds(origin, originBoot, n)) return;
    this.outward.delete(key);
    const other = kind === ANSWER || isAnswered ? null : findUntriedBridge(world, machine, outward, body);
    if (other !== null && !(outward.tried.length > 0 && this.hasRetries(world, machine)))
      complain(`fails the request without trying ${world.machines[other].spec.name}`);
  }

  /** Returns true if the bridge is retrying other requests. Retries that end later in this step still use the retry budget. */
  private hasRetries({ machines }: World, { index, startCount }: Machine): boolean {
    return [...this.outward].some(
      ([key, { startCount: earlierStartCount, tried }]) =>
        key % machines.length === index && earlierStartCount === startCount && tried.length > 1,
    );
  }

  override onTick(world: World): void {
    const { brought } = this;
    if (brought === null || brought.event === world.events) return;
    this.brought = null;
    if (brought.isAllowed)
      this.violate(
        world,
        `${labelOf(brought.request)}: ${brought.to.spec.name} does not reply to ${world.machines[brought.by].spec.name}, which sent the request`,
        brought.request,
      );
  }

  override onReleased(requests: number, nodes: number): void {
    deleteKeysBelow(requests * nodes, this.outward);
  }
}

/** Returns true if the bridge's peering requires it to accept the request. Priced peerings are left to `debtors-warned`. */
function mustAccept(world: World, machine: Machine, envelope: Envelope, want: RequestSpec): boolean {
  const { node, spec } = machine;
  const { agreements, sessions, inward } = node.bridge!;
  const sessionOf = (peer: number) =>
    sessions.sessions.find((one) => one.peer === peer && one.lastHeardUs > 0);
  const session = sessionOf(envelope.from);
  const held = agreements.held.get(session?.genesis ?? '');
  if (session === undefined || held === undefined || held.revocation !== null || want.pods.length > 0)
    return false;
  // Only another bridge of the same cluster may take over a request.
  const asker = inward.searches.get(envelope.origin, envelope.originBoot, envelope.n)?.asker;
  if (asker !== undefined && sessionOf(asker)?.genesis !== session.genesis) return false;
  const { left, right, fromWallUs, untilWallUs, price } = held.peering;
  const { exports } = left.cluster === spec.cluster ? left : right;
  const { wallUs } = world.stepper.clockOf(machine);
  return (
    price === null &&
    wallUs >= fromWallUs &&
    wallUs < untilWallUs &&
    node.config.decided?.suspendedClusters.includes(session.cluster) !== true &&
    (exports.includes('*') || exports.includes(want.model)) &&
    sessions.ownModels.includes(want.model) &&
    isCovered(spec.region, want.allowedRegions)
  );
}

/** Returns a remote bridge that could have been tried, or null. */
function findUntriedBridge(
  world: World,
  machine: Machine,
  { want, isOffer, tried }: Outward,
  { code, struck: rejected }: Refused,
): number | null {
  const { bridge, config } = machine.node;
  const { retries, retryBudgetLeast, sessionSilentUs } = config.parameters;
  if (want.pods.length > 0 || !(tried.length === 0 ? NOBODY : NOBODY_ASKED).includes(code)) return null;
  // Other retries may have used up the retry budget.
  const isBusy = bridge!.outward.retriesInFlight > 0 || retryBudgetLeast < 2;
  if (tried.length > retries || (tried.length > 0 && isBusy)) return null;
  const { monoUs } = world.stepper.clockOf(machine);
  const open = bridge!.sessions.sessions.find(
    ({ peer, lastHeardUs, models, region }) =>
      !tried.includes(peer) &&
      !(isOffer && rejected.some((one) => one.peer === peer)) &&
      lastHeardUs > 0 &&
      monoUs - lastHeardUs < sessionSilentUs &&
      models.includes(want.model) &&
      (want.minTrust < PEER || !mayCountAsDemoted(world, world.machines[peer])) &&
      isCovered(region, want.allowedRegions),
  );
  return open?.peer ?? null;
}

function mayCountAsDemoted(world: World, bridge: Machine): boolean {
  return wasDemoted(world, bridge) || mayHaveForgedDemotion(world, bridge.cluster);
}
