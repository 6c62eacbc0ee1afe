import type { Load } from '../../../core/schema/manifest.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { Offered } from '../../../core/schema/border-bodies.ts';
import { MAX_DRIFT_PPM } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { hadAdversary, hadLinkFault } from '../fault-model/history.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { hasFixedTrust, hasOnlyAttestedTrust, surelyHasTrust, trustOf } from '../trust/attested-trust.ts';
import { acceptsFrom, ownPeerOf, versionListed } from '../support/node-conditions.ts';
import { InternalCheck, isCovered, type Handled, type Sent } from '../support/invariant.ts';
import { COMMUNITY } from '../support/constants.ts';
import { countedSinceUs } from '../fault-model/clock-jumps.ts';
import { mayHaveWithheldAttestations } from '../fault-model/attacks.ts';

/** Maximum numbers of compute nodes and bridges in one lookup result. */
const MOST_NODES = 32;
const MOST_BRIDGES = 8;
/** Maximum number of models reported to a bridge. */
const MOST_MODELS = 64;

/** The last heartbeat that a listed node sent directly to an index node. */
interface Heartbeat {
  load: Load;
  beatUs: number;
  /** Time of the last message of any kind. */
  atUs: number;
}

interface HeartbeatLog {
  readonly startCount: number;
  readonly membership: Machine['node']['membership'];
  readonly of: Map<number, Heartbeat>;
  /** The signatures of the attestations that each node announced directly. Relayed entries may lack attestations. */
  readonly announced: Map<number, readonly string[]>;
}

/** Checks the candidates that index nodes return for a lookup (R3-3, R3-4). */
export class LookupResultsCheck extends InternalCheck {
  readonly name = 'lookup-results';
  readonly holds = ALWAYS;
  readonly promise =
    'lookup results match each node’s last heartbeat and include every eligible node, and an index node removes only nodes that are gone';
  readonly watches = {
    handled: [kinds.BEAT, kinds.MANIFEST, kinds.FIND],
    sent: [kinds.FOUND, kinds.OFFERED],
    notes: [kinds.NOTE_REMOVED, kinds.NOTE_READY, kinds.NOTE_DEAD, kinds.NOTE_LEFT, kinds.NOTE_EXPIRED],
  } as const;
  /** Indexed by index node. The entry is reset when that node restarts or rejoins its cluster. */
  private readonly heartbeats: (HeartbeatLog | undefined)[] = [];
  private asked: kinds.Find | null = null;
  private readonly readyUs: number[] = [];

  override onHandled(world: World, { kind, from, to, body }: Handled<LookupResultsCheck>): void {
    const machine = world.machines[to];
    if (machine === undefined || machine.node.index === null || from >= world.machines.length) return;
    if (kind === kinds.FIND) {
      this.asked = body;
      return;
    }
    if (from !== to && !acceptsFrom(world, machine, from)) return;
    const { of, announced } = this.heartbeatsOf(machine);
    const before = of.get(from);
    if (kind === kinds.MANIFEST) {
      announced.set(
        from,
        body.attestations.map(({ signature }) => signature),
      );
      if (before !== undefined) before.atUs = world.nowUs;
      return;
    }
    const { version, load } = body;
    // A heartbeat with an unknown manifest version is ignored until the index node has fetched that manifest.
    const listed = versionListed(machine.node.index.directory, ownPeerOf(world, machine, from));
    if (listed?.epoch !== version.epoch || listed.version !== version.version) return;
    if (before === undefined) of.set(from, { load, beatUs: world.nowUs, atUs: world.nowUs });
    else {
      before.load = load;
      before.beatUs = world.nowUs;
      before.atUs = world.nowUs;
    }
  }

  override onNoted(world: World, { from, body }: Envelope<typeof kinds.NOTED>): void {
    const { note, chosen } = body;
    if (note === kinds.NOTE_READY) {
      this.readyUs[from] = world.nowUs;
      return;
    }
    if (note === kinds.NOTE_EXPIRED) {
      // The member is gone, although its renewal may arrive within the same step.
      this.heartbeats[from]?.of.delete(chosen);
      return;
    }
    if (note !== kinds.NOTE_REMOVED) {
      this.checkGone(world, world.machines[from], chosen);
      return;
    }
    this.checkRemoval(world, world.machines[from], chosen);
    this.heartbeats[from]?.of.delete(chosen);
  }

  /** Checks that an index node stops listing a member that it has found to be dead or departed. */
  private checkGone(world: World, machine: Machine, peer: number): void {
    const { index, membership } = machine.node;
    const own = ownPeerOf(world, machine, peer);
    if (index === null || membership === null || !index.directory.has(own)) return;
    // The member may have come back within the same step.
    const row = membership.table.find(own);
    if (row < 0 || !membership.table.isLiveAt(row))
      this.violate(
        world,
        `${machine.spec.name} still lists ${world.machines[peer].spec.name}, which it knows is gone`,
      );
  }

  /** Checks that an index node does not remove a live member with a recent heartbeat. */
  private checkRemoval(world: World, machine: Machine, peer: number): void {
    const { membership, config } = machine.node;
    const received = this.heartbeatsOf(machine).of.get(peer);
    const isOut = membership === null && config.detector !== 'heartbeat';
    if (machine.adversary !== null || received === undefined || isOut) return;
    this.checked++;
    const row = membership?.table.find(ownPeerOf(world, machine, peer)) ?? 0;
    const isThere = membership === null || (row >= 0 && membership.table.isLiveAt(row));
    const silentUs = countedSinceUs(world, machine, received.beatUs);
    const { silentAfterUs } = config.parameters;
    if (isThere && silentUs < silentAfterUs - 2 - (silentAfterUs * MAX_DRIFT_PPM) / 1_000_000)
      this.violate(
        world,
        `${machine.spec.name} removes ${world.machines[peer].spec.name} from its directory although it had a heartbeat ${silentUs} µs ago`,
      );
  }

  override onSent(world: World, { kind, from, body }: Sent<LookupResultsCheck>): void {
    const machine = world.machines[from];
    if (machine.adversary !== null || machine.node.index === null) return;
    if (kind === kinds.FOUND && this.asked === null) return;
    this.checked++;
    const listensUs = countedSinceUs(world, machine, this.readyUs[from] ?? -Infinity);
    const { warmUs } = machine.node.config.parameters;
    if (listensUs < warmUs - 2 - (warmUs * MAX_DRIFT_PPM) / 1_000_000)
      this.violate(world, `${machine.spec.name} answers a lookup after warming up for only ${listensUs} µs`);
    if (kind === kinds.OFFERED) this.checkOffers(world, machine, body);
    else this.checkFound(world, machine, this.asked!, body);
  }

  /** Checks the list of models sent to a bridge, which decides what other clusters can request. */
  private checkOffers(world: World, machine: Machine, { models }: Offered): void {
    if (models.length === MOST_MODELS) return;
    const { directory } = machine.node.index!;
    const slots = directory.slots();
    const has = (slot: number, model: string): boolean =>
      !directory.isQuarantinedAt(slot) && directory.loadAt(slot)?.installedModels.includes(model) === true;
    const idle = models.find((model) => !slots.some((slot) => has(slot, model)));
    if (idle !== undefined)
      this.violate(
        world,
        `${machine.spec.name} reports that ${idle} is offered but lists no node that has it`,
      );
    for (const [peer, { load }] of this.heartbeatsOf(machine).of) {
      const { spec } = world.machines[peer];
      const missing = load.installedModels.find((model) => !models.includes(model));
      if (missing === undefined || spec.compute === null) continue;
      if (directory.get(ownPeerOf(world, machine, peer))?.isQuarantined !== false) continue;
      this.violate(world, `${machine.spec.name} does not report that ${spec.name} offers ${missing}`);
    }
  }

  private checkFound(
    world: World,
    machine: Machine,
    asked: kinds.Find,
    { candidates, bridges }: kinds.Found,
  ): void {
    const log = this.heartbeatsOf(machine);
    for (const candidate of candidates) {
      const received = log.of.get(candidate.peer);
      const isKnown = isAttested(world, machine, log, candidate.peer);
      const error =
        received === undefined ? null : errorOf(world, machine, asked, candidate, received, isKnown);
      if (error !== null)
        this.violate(
          world,
          `${machine.spec.name} returns ${world.machines[candidate.peer].spec.name} ${error}`,
        );
    }
    if (!candidates.some(({ isOffered }) => isOffered)) this.checkSilentNodes(world, machine, asked);
    const least = asked.minTrust > 1 ? COMMUNITY : 1;
    for (const bridge of bridges)
      if (hasOnlyAttestedTrust(world, bridge) && trustOf(world, bridge) < least)
        this.violate(
          world,
          `${machine.spec.name} returns ${world.machines[bridge].spec.name} as a bridge although its trust level is too low`,
        );
    this.checkMissing(world, machine, asked, candidates, bridges);
  }

  /** A caller takes a result without offers as final, so a restarted index node must first hear from the nodes that it lists. */
  private checkSilentNodes(world: World, machine: Machine, { model }: kinds.Find): void {
    const { directory } = machine.node.index!;
    const { warmUs, heartbeatUs } = machine.node.config.parameters;
    if (countedSinceUs(world, machine, this.readyUs[machine.index]) > warmUs + heartbeatUs / 2) return;
    const holders = world.machines.filter(
      ({ spec, cluster }) => cluster === machine.cluster && spec.installedModels.includes(model),
    );
    const listed = holders.flatMap(({ peer }) => directory.get(ownPeerOf(world, machine, peer)) ?? []);
    const isPlain = !hadAdversary(world, () => true) && world.library === null;
    if (isPlain && listed.length > 0 && listed.every(({ load }) => load === null))
      this.violate(world, `${machine.spec.name} reports no offer of ${model} before its nodes have reported`);
  }

  private heartbeatsOf({ index, startCount, node: { membership } }: Machine): HeartbeatLog {
    let received = this.heartbeats[index];
    if (received?.startCount !== startCount || received.membership !== membership)
      this.heartbeats[index] = received = { startCount, membership, of: new Map(), announced: new Map() };
    return received;
  }

  /** Checks that every eligible node is in the result, unless other eligible nodes already fill it to the size limit. */
  private checkMissing(
    world: World,
    machine: Machine,
    find: kinds.Find,
    candidates: readonly kinds.Candidate[],
    bridges: readonly number[],
  ): void {
    const { directory } = machine.node.index!;
    const bytes =
      world.scenario.models.find(({ name }) => name === find.model)?.requiredMemoryBytes ?? Infinity;
    const isFull =
      candidates.length === MOST_NODES &&
      candidates.every((one) => couldServe(world, find, one.peer, one.load, bytes));
    const log = this.heartbeatsOf(machine);
    for (const [peer, { load }] of log.of) {
      const { spec } = world.machines[peer];
      if (!isAttested(world, machine, log, peer)) continue;
      const isOverlooked =
        !isFull &&
        couldServe(world, find, peer, load, bytes) &&
        !candidates.some((candidate) => candidate.peer === peer);
      const isUnnamed =
        find.withBridges &&
        bridges.length < MOST_BRIDGES &&
        spec.types.includes('bridge') &&
        hasLevel(world, peer, find.minTrust > 1 ? COMMUNITY : 1) &&
        !bridges.includes(peer);
      if (!isOverlooked && !isUnnamed) continue;
      // Quarantined nodes are never returned.
      if (directory.get(ownPeerOf(world, machine, peer))?.isQuarantined !== false) continue;
      this.violate(world, `${machine.spec.name} omits ${spec.name}, which could serve the request`);
    }
  }
}

/** Returns true if the index node has a peer's attestations, either directly or from honest index nodes. */
function isAttested(world: World, indexNode: Machine, { announced }: HeartbeatLog, peer: number): boolean {
  const machine = world.machines[peer];
  const received = announced.get(peer);
  if (received === undefined) return !mayHaveWithheldAttestations(world, machine.cluster);
  const { attestations, parameters } = machine.node.config;
  if (attestations.every(({ signature }) => received.includes(signature))) return true;
  // A link fault can hold back a renewal. The node must deliver it soon after the fault has ended.
  return !hadLinkFault(world, machine, indexNode, world.nowUs - 2 * parameters.exchangeUs);
}

/** Describes what is wrong with a candidate, or returns null. */
function errorOf(
  world: World,
  indexNode: Machine,
  { model }: kinds.Find,
  candidate: kinds.Candidate,
  { load, beatUs, atUs }: Heartbeat,
  isKnown: boolean,
): string | null {
  const { spec, adversary } = world.machines[candidate.peer];
  const sinceBeatUs = countedSinceUs(world, indexNode, beatUs);
  const slackUs = 2 + (sinceBeatUs * MAX_DRIFT_PPM) / 1_000_000;
  if (candidate.load !== load && JSON.stringify(candidate.load) !== JSON.stringify(load))
    return 'with a load that differs from its heartbeat';
  if (candidate.ageUs < world.nowUs - atUs - slackUs || candidate.ageUs > sinceBeatUs + slackUs)
    return `as last heard ${candidate.ageUs} µs ago instead of ${sinceBeatUs} µs`;
  if (candidate.isOffered !== load.installedModels.includes(model)) return 'with the wrong models';
  if (adversary !== null) return null;
  if (candidate.region !== spec.region) return 'with the wrong region';
  if (candidate.gpuMemoryBytes !== (spec.compute?.gpuMemoryBytes ?? 0)) return 'with the wrong memory size';
  const trust = trustOf(world, candidate.peer);
  const isTooHigh = candidate.trust > trust && hasOnlyAttestedTrust(world, candidate.peer);
  const isTooLow = candidate.trust < trust && isKnown && hasFixedTrust(world, candidate.peer);
  return isTooHigh || isTooLow ? `with the wrong trust level ${candidate.trust}` : null;
}

function couldServe(
  world: World,
  find: kinds.Find,
  peer: number,
  load: Load,
  requiredBytes: number,
): boolean {
  const { spec } = world.machines[peer];
  return (
    load.room > 0 &&
    !load.draining &&
    load.installedModels.includes(find.model) &&
    (spec.compute?.gpuMemoryBytes ?? 0) >= requiredBytes &&
    isCovered(spec.region, find.allowedRegions) &&
    hasLevel(world, peer, find.minTrust)
  );
}

/** Returns true if the node certainly has the trust level. Other invariants check levels that are earned during the run. */
function hasLevel(world: World, peer: number, least: number): boolean {
  return world.machines[peer].adversary === null && surelyHasTrust(world, peer, least);
}
