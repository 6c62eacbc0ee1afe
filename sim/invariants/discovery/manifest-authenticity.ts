import type { Manifest, ManifestVersion } from '../../../core/schema/manifest.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { FOUND, MANIFEST, ROWS, type Found } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { hasLostSyncedWrites } from '../fault-model/history.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { Guarantee, type Sent } from '../support/invariant.ts';
import { hadWrongClock } from '../fault-model/clock-jumps.ts';

/** Epochs have a resolution of one second. */
const EPOCH_US = 1_000_000;

/** Checks manifests against those that their nodes announced, because a node signs no others (R4-3). */
export class ManifestAuthenticityCheck extends Guarantee {
  readonly name = 'manifests-authentic';
  readonly holds = ALWAYS;
  readonly promise =
    'an index node offers and passes on only manifests that their nodes announced, and every changed manifest has a new version';
  readonly watches = { sent: [MANIFEST, ROWS, FOUND] } as const;
  private readonly announced = new Announced();
  /** For each node: its highest version, the boot of that version, and the time of its first announcement in that boot. */
  private readonly last: (
    | { readonly startCount: number; readonly atUs: number; version: ManifestVersion }
    | undefined
  )[] = [];
  private readonly bodies: (
    | { readonly startCount: number; readonly version: ManifestVersion; readonly body: string }
    | undefined
  )[] = [];

  override onSent(world: World, envelope: Sent<ManifestAuthenticityCheck>): void {
    if (envelope.kind !== MANIFEST) return this.checkListed(world, envelope);
    const { manifest, version } = envelope.body;
    if (envelope.from !== manifest.id) return;
    const machine = world.machines[manifest.id];
    this.checkNumber(world, machine, version, this.announced.add(manifest, version));
    this.checkOrder(world, machine, version);
  }

  /** A changed manifest needs a new version. Peers do not refetch a known version, and treat a second body as equivocation. */
  private checkNumber(world: World, machine: Machine, version: ManifestVersion, body: string): void {
    const { index, startCount, spec, adversary } = machine;
    const before = this.bodies[index];
    this.bodies[index] = { startCount, version, body };
    if (before?.startCount !== startCount || adversary !== null || before.body === body) return;
    this.checked++;
    if (!isAbove(version, before.version) && !isAbove(before.version, version))
      this.violate(world, `${spec.name} announces a changed manifest under the previous version`);
  }

  /** The first version after a restart must exceed all earlier ones, even if the disk was lost (R3-2). */
  private checkOrder(world: World, machine: Machine, version: ManifestVersion): void {
    const { index, startCount, spec, adversary } = machine;
    const last = this.last[index];
    if (last?.startCount === startCount) {
      if (isAbove(version, last.version)) last.version = version;
      return;
    }
    this.last[index] = { startCount, atUs: machine.anchorUs, version };
    const isClockTrue = !hadWrongClock(world, machine, last?.atUs ?? 0);
    if (last === undefined || adversary !== null || !isClockTrue || hasLostSyncedWrites(machine)) return;
    // A node with an empty disk takes its epoch from the wall clock, so two disk losses within a second share an epoch.
    if (version.version === 1 && machine.anchorUs - last.atUs < EPOCH_US) return;
    this.checked++;
    if (!isAbove(version, last.version))
      this.violate(
        world,
        `${spec.name} has restarted with a manifest version that is not above its earlier ones`,
      );
  }

  private checkListed(world: World, { kind, from, body }: Envelope<typeof FOUND | typeof ROWS>): void {
    const { spec, adversary } = world.machines[from];
    if (adversary !== null) return;
    const check = (peer: number, isAnnounced: boolean): void => {
      this.checked++;
      if (!isAnnounced)
        this.violate(
          world,
          `${spec.name} lists a manifest that ${world.identities.names[peer]} never announced`,
        );
    };
    if (kind === FOUND) for (const one of body.candidates) check(one.peer, this.announced.describes(one));
    else
      for (const {
        announced: { manifest, version },
      } of body.rows)
        check(manifest.id, this.announced.has(manifest, version));
  }
}

function isAbove(left: ManifestVersion, right: ManifestVersion): boolean {
  return left.epoch > right.epoch || (left.epoch === right.epoch && left.version > right.version);
}

/** The manifests that each node has announced, using the simulator's peer numbers. */
export class Announced {
  private readonly bodies = new Map<string, Set<string>>();
  /** By node, then by JSON. */
  private readonly manifests: (Map<string, Manifest> | undefined)[] = [];

  /** Records a manifest and returns it as JSON. */
  add(manifest: Manifest, version: ManifestVersion): string {
    const key = keyOf(manifest, version);
    const body = JSON.stringify(manifest);
    const bodies = this.bodies.get(key);
    if (bodies === undefined) this.bodies.set(key, new Set([body]));
    else bodies.add(body);
    (this.manifests[manifest.id] ??= new Map()).set(body, manifest);
    return body;
  }

  /** Returns true if one of the node's manifests has the candidate's region and memory. */
  describes({ peer, region, gpuMemoryBytes }: Found['candidates'][number]): boolean {
    for (const one of this.manifests[peer]?.values() ?? [])
      if (one.region === region && one.compute?.gpuMemoryBytes === gpuMemoryBytes) return true;
    return false;
  }

  has(manifest: Manifest, version: ManifestVersion): boolean {
    return this.bodies.get(keyOf(manifest, version))?.has(JSON.stringify(manifest)) ?? false;
  }
}

function keyOf({ id }: Manifest, { epoch, version }: ManifestVersion): string {
  return `${id} ${epoch} ${version}`;
}
