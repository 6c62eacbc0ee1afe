import type { ManifestVersion } from '../../../core/schema/manifest.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import {
  BEAT,
  MANIFEST,
  MANIFEST_WANTED,
  ROWS,
  type Announcement,
  type Beat,
} from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { acceptsFrom, ownPeerOf, READY, versionListed } from '../support/node-conditions.ts';
import { InternalCheck, type Handled } from '../support/invariant.ts';

/** A directory is the CRDT merge of all the announcements that its index node has received (R3-2). */
export class DirectoryMergeCheck extends InternalCheck {
  readonly name = 'directory-merge';
  readonly holds = ALWAYS;
  readonly promise =
    'an index node lists every received announcement in that version or a later one, keeps last-heard times accurate, requests the manifest of an unknown sender, and quarantines exactly the nodes against which it has proof';
  readonly watches = {
    handled: [BEAT, MANIFEST, ROWS],
    sent: [MANIFEST_WANTED],
    steps: true,
    ticks: true,
  } as const;
  /** The announcements that the current step must merge. */
  private brought: readonly Announcement[] | null = null;
  /** True if the announcement is new and comes directly from the node that it describes, so other index nodes may lack it. */
  private isNews = false;
  /** Upper bound on each node's last-heard time, on the index node's clock. Second-hand reports must not advance that time. */
  private readonly latestUs = new Map<Peer, number>();
  /** A node whose manifest the index node `by` must request during `event`. */
  private unknown: { readonly event: number; readonly by: Machine; readonly peer: Peer } | null = null;

  /** An equivocator must stay quarantined even after a long absence or a new manifest. */
  override onTick(world: World): void {
    for (const { node, spec, adversary, wire } of world.machines) {
      if (node.index === null || node.index.evidence.size === 0 || adversary !== null) continue;
      const { directory, evidence } = node.index;
      // With a full evidence table, an index node may quarantine a node without storing the proof.
      if (evidence.size < node.config.parameters.maxEvidence)
        for (const slot of directory.slots())
          if (directory.isQuarantinedAt(slot) && !evidence.has(directory.peerAt(slot)))
            this.violate(world, `${spec.name} quarantines a node without proof`);
      for (const culprit of evidence.keys()) {
        this.checked++;
        if (directory.get(culprit)?.isQuarantined !== false) continue;
        const name = wire === null ? world.machines[culprit].spec.name : node.pure.idOf(culprit);
        this.violate(world, `${spec.name} does not quarantine ${name} despite proof of equivocation`);
      }
    }
  }

  override onHandled(world: World, { kind, from, to, body }: Handled<DirectoryMergeCheck>): void {
    const sender = world.machines[from];
    const machine = world.machines[to];
    if (kind === BEAT) {
      if (sender !== undefined && machine !== undefined) this.hearBeat(world, machine, from, body);
      return;
    }
    if (sender === undefined || machine === undefined || sender.adversary !== null) return;
    const { index, config } = machine.node;
    const { maxDirectory, silentAfterUs } = config.parameters;
    if (index === null || index.directory.size >= maxDirectory || !acceptsFrom(world, machine, from)) return;
    // A second-hand report of a node that has timed out does not add it to the directory.
    const rows = kind === ROWS ? body.rows.filter(({ ageUs }) => ageUs < silentAfterUs) : [];
    this.brought = kind !== ROWS ? [body] : rows.map(({ announced }) => announced);
    const { directory } = index;
    if (kind !== ROWS) {
      const { manifest, version } = body;
      const isNew = !isHeld(versionListed(directory, ownPeerOf(world, machine, manifest.id)), version);
      this.isNews = isNew && from === manifest.id;
    }
    const { monoUs, wallUs } = world.stepper.clockOf(machine);
    const table = machine.node.membership?.table;
    for (const { announced, ageUs } of rows ?? []) {
      const own = ownPeerOf(world, machine, announced.manifest.id);
      const row = table?.find(own) ?? -1;
      // A member whose admission has expired is removed earlier in the same step.
      const slot = row >= 0 && table!.untilWallUsAt(row) <= wallUs ? -1 : directory.slotOf(own);
      this.latestUs.set(announced.manifest.id, slot < 0 ? monoUs - ageUs : directory.heardAt(slot));
    }
  }

  private hearBeat(world: World, machine: Machine, from: Peer, { version }: Beat): void {
    const { index, phase } = machine.node;
    if (index === null || phase !== READY || !acceptsFrom(world, machine, from)) return;
    const listed = versionListed(index.directory, ownPeerOf(world, machine, from));
    if (!isHeld(listed, version)) this.unknown = { event: world.events, by: machine, peer: from };
  }

  override onSent(_world: World, { to }: Envelope): void {
    if (to === this.unknown?.peer) this.unknown = null;
  }

  override onStep(world: World, machine: Machine): void {
    if (this.brought !== null || this.unknown !== null) this.checkStep(world, machine);
  }

  private checkStep(world: World, machine: Machine): void {
    const { brought, unknown, latestUs } = this;
    // A step's messages are observed after the step, so wait for a later event.
    if (unknown !== null && unknown.event < world.events) {
      this.unknown = null;
      this.violate(
        world,
        `${unknown.by.spec.name} receives a heartbeat from ${world.machines[unknown.peer].spec.name} but does not request the manifest that it lacks`,
      );
    }
    if (brought === null) return;
    const { isNews } = this;
    this.brought = null;
    this.isNews = false;
    const { index } = machine.node;
    if (index === null) return;
    for (const { manifest, version } of brought) {
      const subject = world.machines[manifest.id];
      if (subject === undefined || subject.adversary !== null || subject.cluster !== machine.cluster)
        continue;
      this.checked++;
      const own = ownPeerOf(world, machine, manifest.id);
      if (!isHeld(versionListed(index.directory, own), version))
        this.violate(
          world,
          `${machine.spec.name} received an announcement of ${subject.spec.name} but does not list that version`,
        );
      else if (index.directory.heardAt(index.directory.slotOf(own)) > (latestUs.get(manifest.id) ?? Infinity))
        this.violate(
          world,
          `${machine.spec.name} advances the last-heard time of ${subject.spec.name} from a second-hand report`,
        );
      const hasOthers = machine.node.membership?.indexNodes.some((peer) => peer !== machine.node.self);
      if (isNews && hasOthers === true && !index.pending.has(own))
        this.violate(
          world,
          `${machine.spec.name} does not forward the new announcement of ${subject.spec.name}`,
        );
    }
    latestUs.clear();
  }
}

/** Returns true if `listed` is the given version or a later one. */
function isHeld(listed: ManifestVersion | undefined, { epoch, version }: ManifestVersion): boolean {
  return (
    listed !== undefined && (listed.epoch > epoch || (listed.epoch === epoch && listed.version >= version))
  );
}
