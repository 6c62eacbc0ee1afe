import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { EvidenceFound, Rows } from '../../../core/schema/registry-bodies.ts';
import {
  EVIDENCE,
  FOUND,
  MANIFEST,
  ROWS,
  type Announcement,
  type Found,
} from '../../../core/schema/kinds.ts';
import type { World } from '../../world/world.ts';
import { acceptsFrom, ownPeerOf } from '../support/node-conditions.ts';
import { WhiteBoxGuarantee } from '../support/invariant.ts';
import { Announced } from './manifest-authenticity.ts';

/** Checks that an index node stops listing a node that signed two manifests with one version, until it restarts (R4-3). */
export class EquivocationCheck extends WhiteBoxGuarantee {
  readonly name = 'quarantine-holds';
  readonly promise =
    'an index node never returns a node that it has seen equivocate, and quarantines no other node';
  readonly watches = { sent: [MANIFEST, FOUND], handled: [MANIFEST, ROWS, EVIDENCE], ticks: true } as const;
  private readonly said = new Announced();
  /** Known equivocators, keyed by index node and boot. */
  private readonly guilty = new Map<string, Set<number>>();

  override onSent(world: World, { kind, from, body }: Envelope): void {
    if (kind === MANIFEST) {
      const { manifest, version } = body as Announcement;
      if (from === manifest.id) this.said.add(manifest, version);
      return;
    }
    const guilty = this.guilty.get(keyOf(world, from));
    if (guilty === undefined) return;
    const { candidates, bridges } = body as Found;
    this.checked++;
    for (const peer of [...candidates.map((candidate) => candidate.peer), ...bridges]) {
      if (!guilty.has(peer)) continue;
      const [index, offered] = [from, peer].map((number) => world.machines[number].spec.name);
      this.violate(world, `${index} offers ${offered}, which it has seen equivocate`);
    }
  }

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
        const subject = wire === null ? world.machines[culprit] : undefined;
        if (subject?.adversary === null)
          this.violate(
            world,
            `${spec.name} holds evidence against ${subject.spec.name}, which has not equivocated`,
          );
        if (directory.get(culprit)?.isQuarantined !== false) continue;
        const name = wire === null ? world.machines[culprit].spec.name : node.pure.idOf(culprit);
        this.violate(world, `${spec.name} does not quarantine ${name} despite proof of equivocation`);
      }
    }
  }

  override onHandled(world: World, { kind, from, to, body }: Envelope): void {
    const machine = world.machines[to];
    if (machine === undefined || machine.node.index === null || !acceptsFrom(world, machine, from)) return;
    if (kind === MANIFEST) this.compare(world, to, body as Announcement);
    else if (kind === ROWS)
      for (const { announced } of (body as Rows).rows) this.compare(world, to, announced);
    else {
      const { first, second } = (body as EvidenceFound).evidence;
      const isProof =
        first.manifest.id === second.manifest.id &&
        JSON.stringify(first.manifest) !== JSON.stringify(second.manifest);
      const areSaid = [first, second].every(({ manifest }) => this.said.has(manifest, first.version));
      if (isProof && areSaid && this.isKept(world, to, first.manifest.id))
        this.note(world, to, first.manifest.id);
    }
  }

  /** Evidence against members is always stored. Evidence against other nodes depends on free space and is not checked. */
  private isKept(world: World, to: number, subject: number): boolean {
    return this.listed(world, to, subject) !== undefined;
  }

  private compare(world: World, to: number, { manifest, version }: Announcement): void {
    const listed = this.listed(world, to, manifest.id);
    if (listed === undefined || !this.said.has(manifest, version)) return;
    const isSameVersion =
      listed.version.epoch === version.epoch && listed.version.version === version.version;
    const isSameBody = JSON.stringify({ ...listed.manifest, id: manifest.id }) === JSON.stringify(manifest);
    if (isSameVersion && !isSameBody) this.note(world, to, manifest.id);
  }

  private listed(world: World, to: number, subject: number) {
    const machine = world.machines[to];
    return machine.node.index!.directory.get(ownPeerOf(world, machine, subject));
  }

  private note(world: World, to: number, subject: number): void {
    const key = keyOf(world, to);
    const guilty = this.guilty.get(key);
    if (guilty === undefined) this.guilty.set(key, new Set([subject]));
    else guilty.add(subject);
  }
}

/** The key includes the boot, because an index node loses its evidence in a crash. */
function keyOf({ machines }: World, peer: number): string {
  return `${peer} ${machines[peer].lives}`;
}
