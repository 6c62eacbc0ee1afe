import { CHUNK, FIND_HOLDERS, HOLDER } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { healthyForUs } from '../fault-model/settled.ts';
import { acceptsFrom, ownPeerOf, parameterRangesOf } from '../support/node-conditions.ts';
import { InternalCheck, isCovered, type Handled, type Sent } from '../support/invariant.ts';
import { bordersOf, isExportedBy, type Border } from '../federation/session-terms.ts';
import { isCompleteAt, labelOfVersion, REVIEW_US, mayHold, maySeed, modelsOf } from './expected-versions.ts';
import { PerBoot, ConditionTimers } from '../support/per-boot.ts';
import { hasRoomFor } from './disk-space.ts';
import { countedSinceUs } from '../fault-model/clock-jumps.ts';

/** A bridge's pending fetch of a version: its last request, its last request from home, and the local nodes that wait. */
interface RelayRequest {
  atUs: number;
  ownUs: number;
  readonly waiting: Set<number>;
}

/** Checks how nodes serve model chunks, and how bridges fetch and cache versions (R7.2-1, R5.2-4). */
export class ChunkServingCheck extends InternalCheck {
  readonly name = 'model-chunk-serving';
  readonly holds = onceSettled();
  override readonly subject = 'releases';
  readonly promise =
    'a node serves a model version to exactly the nodes that may have it; a bridge fetches and caches requested versions, from other clusters only for its own';
  readonly watches = { handled: [FIND_HOLDERS], sent: [FIND_HOLDERS, HOLDER, CHUNK], ticks: true } as const;
  private readonly relayRequests = new PerBoot(() => new Map<string, RelayRequest>());
  /** The versions that each bridge's own cluster has ever requested. */
  private readonly wanted = new PerBoot(() => new Set<string>());
  private readonly timers = new PerBoot(() => new ConditionTimers());
  /** A bridge that is searching for holders in this event and has not asked another cluster yet. */
  private localOnlySearch: { readonly machine: Machine; readonly id: string } | null = null;
  private searchedIn = -1;
  /** The last event in which a bridge received a valid request to fetch a version. */
  private askedIn = -1;

  override onHandled(world: World, { from, to, body }: Handled<ChunkServingCheck>): void {
    const machine = world.machines[to];
    const { id, isToPass } = body;
    const models = isToPass ? modelsOf(machine) : null;
    if (models === null || machine.node.bridge === null) return;
    const isOwn = world.machines[from]?.cluster === machine.cluster;
    if (isOwn) this.wanted.of(machine).add(id);
    if (!models.registry.entries.has(id) || !maySeed(world, machine)) return;
    // A version that the bridge holds for its own use is kept only as long as the bridge needs it.
    if (isCompleteAt(machine, id) && !models.passing.has(id)) return;
    if (isOwn || mayCross(world, machine, from, id)) this.askedIn = world.events;
  }

  private noteRelayRequest(world: World, machine: Machine, id: string, { peer, cluster }: Machine): void {
    const isOwn = cluster === machine.cluster;
    const relayRequests = this.relayRequests.of(machine);
    const wish = relayRequests.get(id) ?? { atUs: 0, ownUs: -Infinity, waiting: new Set() };
    relayRequests.set(id, wish);
    wish.atUs = world.nowUs;
    if (isOwn) wish.ownUs = world.nowUs;
    if (isOwn && !isCompleteAt(machine, id)) wish.waiting.add(peer);
  }

  override onSent(world: World, { kind, from, to, body }: Sent<ChunkServingCheck>): void {
    const machine = world.machines[from];
    const other = world.machines[to];
    if (modelsOf(machine) === null || other === undefined) return;
    const { id } = body;
    const isOwn = other.cluster === machine.cluster;
    if (kind === FIND_HOLDERS) {
      if (machine.node.bridge !== null) this.checkSearch(world, machine, id, isOwn);
      return;
    }
    this.checked++;
    if (this.askedIn === world.events) this.noteRelayRequest(world, machine, id, other);
    const isAllowed = isOwn || mayCross(world, machine, to, id);
    const say = (what: string): void =>
      this.violate(world, `${machine.spec.name} ${what} ${labelOfVersion(world, id)} to ${other.spec.name}`);
    if (kind === CHUNK || body.isWhole) {
      this.relayRequests.of(machine).get(id)?.waiting.delete(to);
      if (!isAllowed) say('wrongly offers');
    } else if (isAllowed && isCompleteAt(machine, id) && maySeed(world, machine))
      say('wrongly denies having');
  }

  private checkSearch(world: World, machine: Machine, id: string, isAtHome: boolean): void {
    const { pull, currents } = machine.node.models!;
    if (pull?.id !== id) return;
    const { entry } = world.library!.find(id)!;
    if (this.searchedIn !== world.events) {
      this.settle(world);
      this.searchedIn = world.events;
      const { liars: byzantinePeers } = machine.node.models!;
      const hasIt = ({ session, other, isReceived, isOpen }: Border): boolean =>
        isReceived &&
        isOpen &&
        isExportedBy(other, entry.name) &&
        isCovered(session.region, entry.regions) &&
        !byzantinePeers.includes(session.peer);
      const sinceUs = world.nowUs - (this.relayRequests.of(machine).get(id)?.ownUs ?? -Infinity);
      const isWanted =
        currents.get(entry.name)?.isWanted === true ||
        sinceUs < parameterRangesOf(world)[0].passModelUs - REVIEW_US;
      if (isWanted && bordersOf(world, machine).some(hasIt)) this.localOnlySearch = { machine, id };
    }
    if (isAtHome) return;
    this.localOnlySearch = null;
    if (!this.wanted.of(machine).has(id) && !currents.has(entry.name))
      this.violate(
        world,
        `${machine.spec.name} searches other clusters for ${labelOfVersion(world, id)}, which no node of its cluster wants`,
      );
  }

  private settle(world: World): void {
    if (this.localOnlySearch === null) return;
    const { machine, id } = this.localOnlySearch;
    this.localOnlySearch = null;
    this.violate(
      world,
      `${machine.spec.name} does not search other clusters for ${labelOfVersion(world, id)}, which its cluster wants`,
    );
  }

  override onTick(world: World): void {
    if (world.library === null) return;
    this.settle(world);
    for (const machine of world.machines) {
      if (machine.node.bridge === null || modelsOf(machine) === null) continue;
      const timers = this.timers.of(machine);
      const error = healthyForUs(world, machine) > 0 ? this.findError(world, machine) : '';
      this.checked++;
      if (timers.lastUs(world, 'passing', error) >= REVIEW_US)
        this.violate(world, `${machine.spec.name} ${error}`);
    }
  }

  /** Returns '' if the bridge holds or is fetching exactly the recently requested versions, or else a description. */
  private findError(world: World, machine: Machine): string {
    const { pull, held, passing } = machine.node.models!;
    const [least] = parameterRangesOf(world);
    const relayRequests = this.relayRequests.of(machine);
    for (const [id, { atUs, waiting }] of relayRequests) {
      const label = labelOfVersion(world, id);
      for (const peer of waiting) if (!acceptsFrom(world, machine, peer)) waiting.delete(peer);
      if (countedSinceUs(world, machine, atUs) > least.passModelUs - REVIEW_US) relayRequests.delete(id);
      else if (!passing.has(id)) return `has forgotten that it was asked for ${label}`;
      else if (isCompleteAt(machine, id)) {
        if (waiting.size > 0) return `has fetched ${label} but does not notify the nodes that asked`;
      } else if (pull === null && mayHold(world, machine, id) && hasRoomFor(machine, id))
        return `does not fetch ${label}, for which it was asked`;
    }
    if (machine.node.compute !== null) return '';
    if (pull !== null && !(passing.has(pull.id) && mayHold(world, machine, pull.id)))
      return `fetches ${labelOfVersion(world, pull.id)} without cause`;
    const left = [...held.keys()].find((id) => !passing.has(id));
    return left === undefined ? '' : `keeps ${labelOfVersion(world, left)}, which no node wants`;
  }
}

/** Returns true if a bridge may send a version to a bridge of another cluster. */
function mayCross(world: World, machine: Machine, to: number, id: string): boolean {
  const peer = ownPeerOf(world, machine, to);
  const border = bordersOf(world, machine).find(({ session }) => session.peer === peer);
  const entry = world.library!.find(id)?.entry;
  if (border === undefined || entry === undefined || !border.isOpen) return false;
  return isExportedBy(border.own, entry.name) && isCovered(border.session.region, entry.regions);
}
