import type { Manifest, ManifestVersion } from '../../../core/schema/manifest.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { MANIFEST, type Announcement } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { losesSyncedWrites, WhiteBoxGuarantee } from '../support/invariant.ts';
import { hadNodeFault } from '../support/exemptions.ts';

/** Epochs have a resolution of one second. */
const EPOCH_US = 1_000_000;

/** Checks manifests against those that their nodes announced, because a node signs no others (R4-3). */
export class ManifestAuthenticityCheck extends WhiteBoxGuarantee {
  readonly name = 'manifests-authentic';
  readonly promise =
    'an index node lists only manifests that their nodes announced, and every changed manifest has a new version';
  readonly watches = { sent: [MANIFEST], ticks: true } as const;
  private readonly said = new Announced();
  private readonly known = new WeakSet<Manifest>();
  /** For each node: its highest version, the boot of that version, and the time of its first announcement in that boot. */
  private readonly last: (
    | { readonly life: number; readonly atUs: number; version: ManifestVersion }
    | undefined
  )[] = [];
  private readonly bodies: (
    | { readonly life: number; readonly version: ManifestVersion; readonly body: string }
    | undefined
  )[] = [];

  override onSent(world: World, envelope: Envelope): void {
    const { manifest, version } = envelope.body as Announcement;
    if (envelope.from !== manifest.id) return;
    const machine = world.machines[manifest.id];
    this.checkNumber(world, machine, version, this.said.add(manifest, version));
    this.checkOrder(world, machine, version);
  }

  /** A changed manifest needs a new version. Peers do not refetch a known version, and treat a second body as equivocation. */
  private checkNumber(world: World, machine: Machine, version: ManifestVersion, body: string): void {
    const { index, lives, spec, adversary } = machine;
    const before = this.bodies[index];
    this.bodies[index] = { life: lives, version, body };
    if (before?.life !== lives || adversary !== null || before.body === body) return;
    this.checked++;
    if (!isAbove(version, before.version) && !isAbove(before.version, version))
      this.violate(world, `${spec.name} announces a changed manifest under the previous version`);
  }

  /** The first version after a restart must exceed all earlier ones, even if the disk was lost (R3-2). */
  private checkOrder(
    world: World,
    { index, lives, spec, adversary }: Machine,
    version: ManifestVersion,
  ): void {
    const last = this.last[index];
    if (last?.life === lives) {
      if (isAbove(version, last.version)) last.version = version;
      return;
    }
    this.last[index] = { life: lives, atUs: world.nowUs, version };
    const isClockTrue = !hadNodeFault(world, spec.name, ['clock']);
    if (last === undefined || adversary !== null || !isClockTrue || losesSyncedWrites(world, spec.name))
      return;
    // A node with an empty disk takes its epoch from the wall clock, so two disk losses within a second share an epoch.
    if (version.version === 1 && world.nowUs - last.atUs < EPOCH_US) return;
    this.checked++;
    if (!isAbove(version, last.version))
      this.violate(
        world,
        `${spec.name} has restarted with a manifest version that is not above its earlier ones`,
      );
  }

  override onTick(world: World): void {
    for (const machine of world.machines) if (machine.isUp) this.check(world, machine);
  }

  private check(world: World, { node, spec }: Machine): void {
    if (node.index === null) return;
    const { directory } = node.index;
    for (const slot of directory.slots()) {
      const { manifest, version } = directory.at(slot);
      if (this.known.has(manifest)) continue;
      this.checked++;
      const subject = world.identities.peerOf(node.pure.idOf(manifest.id));
      if (this.said.has({ ...manifest, id: subject }, version)) this.known.add(manifest);
      else
        this.violate(
          world,
          `${spec.name} lists a manifest that ${world.machines[subject].spec.name} never announced`,
        );
    }
  }
}

function isAbove(left: ManifestVersion, right: ManifestVersion): boolean {
  return left.epoch > right.epoch || (left.epoch === right.epoch && left.version > right.version);
}

/** The manifests that each node has announced, using the simulator's peer numbers. */
export class Announced {
  private readonly bodies = new Map<string, Set<string>>();

  /** Records a manifest and returns it as JSON. */
  add(manifest: Manifest, version: ManifestVersion): string {
    const key = keyOf(manifest, version);
    const body = JSON.stringify(manifest);
    const bodies = this.bodies.get(key);
    if (bodies === undefined) this.bodies.set(key, new Set([body]));
    else bodies.add(body);
    return body;
  }

  has(manifest: Manifest, version: ManifestVersion): boolean {
    return this.bodies.get(keyOf(manifest, version))?.has(JSON.stringify(manifest)) ?? false;
  }
}

function keyOf({ id }: Manifest, { epoch, version }: ManifestVersion): string {
  return `${id} ${epoch} ${version}`;
}
