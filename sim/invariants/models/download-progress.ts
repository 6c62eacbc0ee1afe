import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Pull } from '../../../core/models/model-state.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { ChunkWanted, FindHolders, Holder } from '../../../core/schema/model-bodies.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import {
  healthyForUs,
  LATE_US,
  ownPeerOf,
  parameterRangesOf,
  SECOND_US,
} from '../support/node-conditions.ts';
import { hadFullDisk, InternalCheck, isCovered, mayLoseData } from '../support/invariant.ts';
import { liveMembersOf, labelOfVersion, modelsOf } from './expected-versions.ts';
import { PerBoot } from '../support/per-boot.ts';

/** A node's download activity since it started. */
class Fetching {
  /** By version: the holders that have replied since they were last asked, and so may be asked again. */
  readonly offered = new Map<string, Set<number>>();
  /** Versions of which the node has requested a chunk or a page of hashes. */
  readonly begun = new Set<string>();
  /** The last search for holders. `isAgain`: an earlier search failed. `isNarrow`: no bridge was asked. */
  search: {
    readonly event: number;
    readonly pull: Pull;
    readonly isAgain: boolean;
    isNarrow: boolean;
  } | null = null;
  /** The event in which a holder offered a version for which no request is in flight. */
  offeredIn = -1;
}

/** Checks that model downloads make progress and fetch only missing chunks (R7.2-1). */
export class DownloadProgressCheck extends InternalCheck {
  readonly name = 'pulls-proceed';
  override readonly subject = 'releases';
  readonly promise =
    'a node downloads only missing chunks, a few at a time, from nodes that have them, switches holder on timeout, and counts a chunk only once it is on disk';
  readonly watches = {
    handled: [kinds.HOLDER, kinds.CHUNK, kinds.MODEL_PAGE],
    sent: [kinds.FIND_HOLDERS, kinds.CHUNK_WANTED, kinds.PAGE_WANTED],
    ticks: true,
  } as const;
  private readonly fetching = new PerBoot(() => new Fetching());

  override onHandled(world: World, { kind, from, to, body }: Envelope): void {
    const machine = world.machines[to];
    const models = modelsOf(machine);
    if (models === null) return;
    const fetching = this.fetching.of(machine);
    const { id, isWhole, region } = body as Holder;
    let offered = fetching.offered.get(id);
    if (offered === undefined) fetching.offered.set(id, (offered = new Set()));
    if (kind !== kinds.HOLDER) {
      offered.add(from);
      this.settle(world, machine, fetching);
      fetching.search = null;
      return;
    }
    if (!isWhole) offered.delete(from);
    if (!isWhole || !isCovered(region, world.library!.find(id)?.entry.regions ?? [])) return;
    offered.add(from);
    const { pull, liars } = models;
    if (pull?.id !== id || pull.wanted.length > 0 || liars.includes(ownPeerOf(world, machine, from))) return;
    const isFellow = (type: string): boolean =>
      liveMembersOf(world, machine, type).includes(world.machines[from]);
    if (isFellow('compute') || isFellow('bridge')) fetching.offeredIn = world.events;
  }

  override onSent(world: World, { kind, from, to, body }: Envelope): void {
    const machine = world.machines[from];
    const pull = modelsOf(machine)?.pull ?? null;
    if (pull === null) return;
    const fetching = this.fetching.of(machine);
    if (kind !== kinds.FIND_HOLDERS) this.checkAsking(world, machine, fetching, to, body as ChunkWanted);
    else if ((body as FindHolders).id === pull.id)
      this.noteSearch(world, machine, fetching, to, body as FindHolders);
  }

  private checkAsking(
    world: World,
    machine: Machine,
    fetching: Fetching,
    to: number,
    asked: ChunkWanted,
  ): void {
    const { spec, node, platter } = machine;
    const { id, page, place } = asked;
    const say = (what: string): void =>
      this.violate(world, `${spec.name} downloads ${labelOfVersion(world, id)} but ${what}`);
    this.checked++;
    if (fetching.offeredIn === world.events) fetching.offeredIn = -1;
    if (fetching.offered.get(id)?.delete(to) !== true)
      say(`asks ${world.identities.names[to]}, which has not replied or is not an eligible holder`);
    if (node.models!.pull!.wanted.length > parameterRangesOf(world)[1].pullInFlight)
      say('has too many chunks in flight');
    if (fetching.begun.has(id)) return;
    fetching.begun.add(id);
    const kept = platter.records.get(`model/held/${id}/${page}`)?.model?.held;
    if (!kept || platter.writes.length > 0 || mayLoseData(world, spec.name) || hadFullDisk(world, spec.name))
      return;
    // A request for a page of hashes has no `place`.
    if (place === undefined || kept.chunks.some(({ hash }) => hash === kept.hashes.hashes[place]))
      say('requests data that was on its disk at startup');
  }

  /** After a failed search, a node must also ask bridges, which can fetch from other clusters. */
  private noteSearch(
    world: World,
    machine: Machine,
    fetching: Fetching,
    to: number,
    body: FindHolders,
  ): void {
    const { pull, liars } = machine.node.models!;
    if (fetching.search?.event !== world.events) {
      if (body.isToKeep) return;
      this.settle(world, machine, fetching);
      const isAgain = fetching.search?.pull === pull;
      const isNarrow = liveMembersOf(world, machine, 'bridge').some(
        ({ peer }) => !liars.includes(ownPeerOf(world, machine, peer)),
      );
      fetching.search = { event: world.events, pull: pull!, isAgain, isNarrow };
    }
    const { spec, cluster } = world.machines[to];
    const isHeeded = body.isToPass || machine.node.bridge !== null;
    if (spec.types.includes('bridge') && cluster === machine.cluster && isHeeded)
      fetching.search.isNarrow = false;
  }

  private settle(world: World, { spec }: Machine, { search }: Fetching): void {
    if (search === null || !search.isAgain || !search.isNarrow) return;
    search.isNarrow = false;
    const label = labelOfVersion(world, search.pull.id);
    this.violate(world, `${spec.name} finds no holder of ${label} but does not ask a bridge to fetch it`);
  }

  override onTick(world: World): void {
    if (world.library === null) return;
    for (const machine of world.machines) {
      const models = modelsOf(machine);
      if (models === null) continue;
      const fetching = this.fetching.of(machine);
      this.settle(world, machine, fetching);
      if (fetching.offeredIn >= 0)
        this.violate(world, `${machine.spec.name} finds a holder for its download but requests nothing`);
      fetching.offeredIn = -1;
      if (models.pull === null) continue;
      this.checked++;
      const fault = findUnkept(machine, models.pull) ?? findStandstill(world, machine, models.pull);
      if (fault !== null)
        this.violate(
          world,
          `${machine.spec.name} downloads ${labelOfVersion(world, models.pull.id)} but ${fault}`,
        );
    }
  }
}

/** Checks that chunks counted as fetched are on disk, because the node will not request them again. */
function findUnkept({ node, platter }: Machine, { id, wanted }: Pull): string | null {
  const { held, stocking } = node.models!;
  if (stocking.some((one) => one.id === id)) return null;
  for (const [page, list] of (held.get(id)?.pages ?? []).entries()) {
    if (list === null) continue;
    const storing = wanted.filter((one) => one.page === page && one.storing !== 0);
    const isKept = (hash: string, place: number): boolean =>
      !list.have[place] || platter.holds(hash) || storing.some((one) => one.place === place);
    if (!list.hashes.hashes.every(isKept)) return 'counts a chunk that is not on its disk';
    if (list.count !== list.have.filter(Boolean).length) return 'miscounts its chunks';
  }
  return null;
}

/** Checks that the download waits for the disk, a chunk or a new search, each with a bounded timeout. */
function findStandstill(world: World, machine: Machine, { wanted, nextAskUs }: Pull): string | null {
  const { platter } = machine;
  if (healthyForUs(world, machine) <= LATE_US || platter.writes.length > 0) return null;
  if (wanted.some(({ storing }) => storing !== 0)) return null;
  const [, { chunkUs, pullWaitMostUs }] = parameterRangesOf(world);
  const inUs =
    Math.min(nextAskUs, ...wanted.map(({ dueUs }) => dueUs)) - world.stepper.clockOf(machine).monoUs;
  if (inUs < -LATE_US) return 'is late to try another holder';
  return inUs > (wanted.length > 0 ? chunkUs : pullWaitMostUs) + SECOND_US ? 'has no timeout pending' : null;
}
