import type { ManifestVersion } from '../../../core/schema/manifest.ts';
import type { Rows } from '../../../core/schema/registry-bodies.ts';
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
import { listensTo, ownPeerOf, READY, versionListed } from '../support/node-conditions.ts';
import { Invariant } from '../invariant.ts';

/** R3-2: what an index node holds is the join of all that it was brought. */
export class DirectoriesJoined extends Invariant {
  readonly name = 'directories-joined';
  readonly promise =
    'after an exchange an index node lists each node in the version that it was brought, or a later one, and as heard when it was; who is there and not listed so is asked who it is';
  readonly watches = { handled: [BEAT, MANIFEST, ROWS], sent: [MANIFEST_WANTED], steps: true } as const;
  /** What the step under way is to take in. */
  private brought: readonly Announcement[] | null = null;
  /** Whether that is new there, and comes from the node itself: nobody else may know it. */
  private isNews = false;
  /** By node, when it was heard at the latest, by the clock of the index node: what others say makes nobody younger. */
  private readonly latestUs = new Map<Peer, number>();
  /** Who is to be asked who it is, by whom, and in which event. */
  private unknown: { readonly event: number; readonly by: Machine; readonly peer: Peer } | null = null;

  override onHandled(world: World, { kind, from, to, body }: Envelope): void {
    const [sender, machine] = [world.machines[from], world.machines[to]];
    if (kind === BEAT) {
      if (sender !== undefined && machine !== undefined) this.hearBeat(world, machine, from, body as Beat);
      return;
    }
    if (sender === undefined || machine === undefined || sender.adversary !== null) return;
    const { index, config } = machine.node;
    const { maxDirectory, silentAfterUs } = config.parameters;
    if (index === null || index.directory.size >= maxDirectory || !listensTo(world, machine, from)) return;
    // Hearsay of one that was not heard for long lists nobody.
    const rows = kind === ROWS ? (body as Rows).rows.filter(({ ageUs }) => ageUs < silentAfterUs) : null;
    this.brought = rows === null ? [body as Announcement] : rows.map(({ announced }) => announced);
    const { directory } = index;
    if (rows === null) {
      const { manifest, version } = body as Announcement;
      const isNew = !isHeld(versionListed(directory, ownPeerOf(world, machine, manifest.id)), version);
      this.isNews = isNew && from === manifest.id;
    }
    const { monoUs, wallUs } = world.stepper.clockOf(machine);
    const table = machine.node.membership?.table;
    for (const { announced, ageUs } of rows ?? []) {
      const own = ownPeerOf(world, machine, announced.manifest.id);
      const row = table?.find(own) ?? -1;
      // Whose admission has run out is struck off first, in the same step.
      const slot = row >= 0 && table!.untilWallUsAt(row) <= wallUs ? -1 : directory.slotOf(own);
      this.latestUs.set(announced.manifest.id, slot < 0 ? monoUs - ageUs : directory.heardAt(slot));
    }
  }

  private hearBeat(world: World, machine: Machine, from: Peer, { version }: Beat): void {
    const { index, phase } = machine.node;
    if (index === null || phase !== READY || !listensTo(world, machine, from)) return;
    const listed = versionListed(index.directory, ownPeerOf(world, machine, from));
    if (!isHeld(listed, version)) this.unknown = { event: world.events, by: machine, peer: from };
  }

  override onSent(_world: World, { to }: Envelope): void {
    if (to === this.unknown?.peer) this.unknown = null;
  }

  override onStep(world: World, machine: Machine): void {
    if (this.brought !== null || this.unknown !== null) this.judgeStep(world, machine);
  }

  private judgeStep(world: World, machine: Machine): void {
    const { brought, unknown, latestUs } = this;
    // What a step sends is seen after it.
    if (unknown !== null && unknown.event < world.events) {
      this.unknown = null;
      this.violate(
        world,
        `${unknown.by.spec.name} hears ${world.machines[unknown.peer].spec.name}, does not list it so, and does not ask who it is`,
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
        this.violate(world, `${machine.spec.name} was brought ${subject.spec.name}, and does not list it so`);
      else if (index.directory.heardAt(index.directory.slotOf(own)) > (latestUs.get(manifest.id) ?? Infinity))
        this.violate(
          world,
          `${machine.spec.name} takes ${subject.spec.name} to have been heard later than it was, by what others say`,
        );
      const hasOthers = machine.node.membership?.indexNodes.some((peer) => peer !== machine.node.self);
      if (isNews && hasOthers === true && !index.pending.has(own))
        this.violate(world, `${machine.spec.name} keeps to itself what is new of ${subject.spec.name}`);
    }
    latestUs.clear();
  }
}

/** Whether a version is listed, or a later one. */
function isHeld(listed: ManifestVersion | undefined, { epoch, version }: ManifestVersion): boolean {
  return (
    listed !== undefined && (listed.epoch > epoch || (listed.epoch === epoch && listed.version >= version))
  );
}
