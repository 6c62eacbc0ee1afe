import type { Manifest, ManifestVersion } from '../../../core/schema/manifest.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { MANIFEST, type Announcement } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { hasLied, Invariant } from '../invariant.ts';

/** Epochs are numbered by the second. */
const EPOCH_US = 1_000_000;

/** R4-3. What a node has signed is what it has announced itself: it signs nothing else of the kind. */
export class ManifestsAuthentic extends Invariant {
  readonly name = 'manifests-authentic';
  readonly promise =
    'an index node lists nothing of a node that the node did not say itself, which numbers whatever is new';
  readonly watches = { sent: [MANIFEST], ticks: true } as const;
  private readonly said = new Announced();
  /** What was found to be authentic is not looked at again. */
  private readonly known = new WeakSet<Manifest>();
  /** By node: the highest version that it has given itself, in which life, and when it first spoke in that. */
  private readonly last: (
    | { readonly life: number; readonly atUs: number; version: ManifestVersion }
    | undefined
  )[] = [];
  /** By node: what it has last said of itself. */
  private readonly bodies: (
    | { readonly life: number; readonly version: ManifestVersion; readonly body: string }
    | undefined
  )[] = [];

  override onSent(world: World, envelope: Envelope): void {
    const { manifest, version } = envelope.body as Announcement;
    if (envelope.from !== manifest.id) return;
    const machine = world.machines[manifest.id];
    this.judgeNumber(world, machine, version, this.said.add(manifest, version));
    this.judgeOrder(world, machine, version);
  }

  /** Who has heard a version asks for nothing more, and holds another body under it for a lie. */
  private judgeNumber(world: World, machine: Machine, version: ManifestVersion, body: string): void {
    const { index, lives, spec, adversary } = machine;
    const before = this.bodies[index];
    this.bodies[index] = { life: lives, version, body };
    if (before?.life !== lives || adversary !== null || before.body === body) return;
    this.checked++;
    if (!isAbove(version, before.version) && !isAbove(before.version, version))
      this.violate(
        world,
        `${spec.name} says something else of itself, and numbers it like what it said before`,
      );
  }

  /** R3-2: what a node says after a start outranks all that it has said before, even if its disk has lost that. */
  private judgeOrder(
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
    const isClockTrue = !world.scenario.faults.some(
      (fault) => fault.kind === 'clock' && fault.nodes.includes(spec.name),
    );
    if (last === undefined || adversary !== null || !isClockTrue || hasLied(world, spec.name)) return;
    // A node without a past goes by the calendar, to the second: it cannot tell two losses within one apart.
    if (version.version === 1 && world.nowUs - last.atUs < EPOCH_US) return;
    this.checked++;
    if (!isAbove(version, last.version))
      this.violate(
        world,
        `${spec.name} has started, and what it says of itself does not outrank what it has said`,
      );
  }

  override onTick(world: World): void {
    for (const machine of world.machines) if (machine.isUp) this.judge(world, machine);
  }

  private judge(world: World, { node, spec }: Machine): void {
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
          `${spec.name} lists ${world.machines[subject].spec.name} as it never announced itself`,
        );
    }
  }
}

function isAbove(left: ManifestVersion, right: ManifestVersion): boolean {
  return left.epoch > right.epoch || (left.epoch === right.epoch && left.version > right.version);
}

/** Who has said what of itself, in the world's numbers. */
export class Announced {
  private readonly bodies = new Map<string, Set<string>>();

  /** Gives back the body, as text. */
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
