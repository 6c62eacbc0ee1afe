import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { Guarantee, type Sent, type Handled } from '../support/invariant.ts';
import { PerBoot } from '../support/per-boot.ts';
import { isMemberOnDisk } from '../support/written-membership.ts';
import { Announced } from './manifest-authenticity.ts';

/** Checks that an index node stops listing a node that signed two manifests with one version (R4-3). */
export class EquivocationCheck extends Guarantee {
  readonly name = 'quarantine-holds';
  readonly holds = ALWAYS;
  readonly promise =
    'an index node never returns a node that it has seen equivocate, and quarantines no other node';
  readonly watches = {
    sent: [kinds.MANIFEST, kinds.FOUND],
    handled: [kinds.MANIFEST, kinds.ROWS, kinds.EVIDENCE],
    notes: [kinds.NOTE_JOINED, kinds.NOTE_REMOVED, kinds.NOTE_QUARANTINED],
  } as const;
  /** The adversaries' manifests, and the latest version of each. */
  private readonly announced = new Announced();
  private readonly versions = new Map<number, string>();
  /** For each index node: the nodes that it lists, each with the last manifest received of the latest version. */
  private readonly listed = new PerBoot(() => new Map<number, kinds.Announcement | null>());
  private readonly guilty = new PerBoot(() => new Set<number>());

  override onNoted(world: World, { from, body }: Envelope<typeof kinds.NOTED>): void {
    const index = world.machines[from];
    const { note, chosen } = body;
    if (note !== kinds.NOTE_QUARANTINED) {
      if (world.adversaries.length === 0) return;
      if (note === kinds.NOTE_JOINED) this.listed.of(index).set(chosen, null);
      else this.listed.of(index).delete(chosen);
      return;
    }
    this.checked++;
    this.guilty.of(index).add(chosen);
    const { adversary, spec } = world.machines[chosen] ?? {};
    if (adversary === null && index.adversary === null)
      this.violate(world, `${index.spec.name} quarantines ${spec.name}, which has not equivocated`);
  }

  override onSent(world: World, { kind, from, body }: Sent<EquivocationCheck>): void {
    if (world.adversaries.length === 0) return;
    const sender = world.machines[from];
    if (kind === kinds.MANIFEST) {
      const { manifest, version } = body;
      if (from !== manifest.id || sender.adversary === null) return;
      this.announced.add(manifest, version);
      this.versions.set(from, JSON.stringify(version));
      return;
    }
    const guilty = this.guilty.of(sender);
    if (guilty.size > 0) this.checked++;
    const { candidates, bridges } = body;
    for (const peer of [...candidates.map((candidate) => candidate.peer), ...bridges])
      if (guilty.has(peer) || (this.versions.has(peer) && hasProofOnDisk(world, sender, peer)))
        this.violate(
          world,
          `${sender.spec.name} offers ${world.identities.names[peer]}, which it has seen equivocate`,
        );
  }

  override onHandled(world: World, { kind, from, to, body }: Handled<EquivocationCheck>): void {
    const index = world.machines[to];
    if (this.versions.size === 0 || index === undefined) return;
    // An index node accepts messages from the members that it lists, and always stores evidence against them.
    const listed = this.listed.of(index);
    if (!listed.has(from) || !isMemberOnDisk(world, index)) return;
    if (kind === kinds.EVIDENCE) {
      const { first, second } = body.evidence;
      if (listed.has(first.manifest.id)) this.compare(index, first, second);
      return;
    }
    const all = kind === kinds.ROWS ? body.rows.map((row) => row.announced) : [body];
    for (const announced of all) {
      const { id } = announced.manifest;
      const before = listed.get(id);
      if (before === undefined || this.versions.get(id) !== JSON.stringify(announced.version)) continue;
      if (before !== null) this.compare(index, before, announced);
      listed.set(id, announced);
    }
  }

  private compare(index: Machine, first: kinds.Announcement, second: kinds.Announcement): void {
    const isProof =
      first.manifest.id === second.manifest.id &&
      JSON.stringify(first.version) === JSON.stringify(second.version) &&
      JSON.stringify(first.manifest) !== JSON.stringify(second.manifest) &&
      [first, second].every(({ manifest, version }) => this.announced.has(manifest, version));
    if (isProof) this.guilty.of(index).add(first.manifest.id);
  }
}

function hasProofOnDisk({ identities }: World, { disk, adversary }: Machine, culprit: number): boolean {
  const key = `evidence/${identities.idOf(culprit)}`;
  return adversary === null && disk.records.get(key) !== undefined && !disk.isRotten(key);
}
