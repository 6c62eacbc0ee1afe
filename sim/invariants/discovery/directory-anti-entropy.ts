import { DIRECTORY, EVIDENCE, ROWS, TESTIMONY_SUM } from '../../../core/schema/kinds.ts';
import type { DirectoryPart } from '../../../core/schema/registry-bodies.ts';
import type { TestimonySum } from '../../../core/schema/standing-documents.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { isHonest, acceptsFrom } from '../support/node-conditions.ts';
import { InternalCheck, type Handled, type Sent } from '../support/invariant.ts';
import { PendingReplies } from '../support/pending-replies.ts';

type Index = NonNullable<Machine['node']['index']>;
type Directory = Index['directory'];

/** The role `index` in a member's set of types. */
const INDEX_BIT = 8;

/** The rows, proofs and queries that an index node must send to another within one step. */
interface Due {
  readonly event: number;
  readonly by: Machine;
  readonly rows: Set<number>;
  readonly proofs: Set<number>;
  readonly questions: Set<number>;
}

/** Checks that index nodes repair each other's directories, including entries for unreachable nodes (R3-2, R4-3). */
export class DirectoryAntiEntropyCheck extends InternalCheck {
  readonly name = 'directories-compared';
  readonly holds = ALWAYS;
  readonly promise =
    'index nodes detect differences in their directories and trust testimonies by checksum, then exchange newer entries and proofs of equivocation';
  readonly watches = {
    handled: [DIRECTORY],
    sent: [DIRECTORY, ROWS, EVIDENCE, TESTIMONY_SUM],
    ticks: true,
  } as const;
  private readonly owed = new PendingReplies();
  private due: Due | null = null;
  /** Maps each checksum of vouches and audits to the signatures that it covered. */
  private readonly summed = new Map<string, string>();

  override onHandled(world: World, { from, to, body }: Handled<DirectoryAntiEntropyCheck>): void {
    this.settle(world);
    const asker = world.machines[from];
    const machine = world.machines[to];
    const { index, membership, config } = machine.node;
    if (index === null || asker.node.index === null || machine.wire !== null) return;
    if (!isHonest(machine) || asker.adversary !== null || !acceptsFrom(world, machine, from)) return;
    // A forged member record can hide the asker's role for a while, and only index nodes may compare directories.
    if (membership !== null && (membership.table.typesAt(membership.table.find(from)) & INDEX_BIT) === 0)
      return;
    const { monoUs, wallUs } = world.stepper.clockOf(machine);
    // The node first removes members whose admission has expired, which changes its checksums.
    if (membership !== null && wallUs >= membership.table.nextExpiryWallUs) return;
    this.checked++;
    const part = body;
    const { directory } = index;
    if (part.sums.length > 0) {
      const isSame = hasSums(directory, part.sums);
      const theirs = asker.node.index.directory;
      if (hasSums(theirs, part.sums) && isSame !== areAlike(directory, theirs))
        this.violate(
          world,
          `${machine.spec.name} has checksums that do not show whether its directory matches that of ${asker.spec.name}`,
        );
      if (!isSame)
        this.owed.add(world, machine, DIRECTORY, from, 'has a different directory but does not reply to');
      return;
    }
    const due: Due = {
      event: world.events,
      by: machine,
      rows: new Set(),
      proofs: new Set(),
      questions: new Set(),
    };
    listDue(world, index, part, due);
    // Nodes that have timed out need not be reported.
    for (const peer of due.rows) {
      const slot = directory.slotOf(peer);
      if (slot < 0 || monoUs - directory.heardAt(slot) >= config.parameters.silentAfterUs)
        due.rows.delete(peer);
    }
    this.due = due;
  }

  override onSent(world: World, envelope: Sent<DirectoryAntiEntropyCheck>): void {
    if (envelope.kind === TESTIMONY_SUM) {
      this.checkSum(world, world.machines[envelope.from], envelope.body);
      return;
    }
    this.owed.onSent(world, envelope);
    const { due } = this;
    if (due?.event !== world.events) return;
    const { kind, body } = envelope;
    if (kind === EVIDENCE) due.proofs.delete(body.evidence.first.manifest.id);
    else if (kind === DIRECTORY) for (const peer of body.wanted) due.questions.delete(peer);
    else for (const { announced } of body.rows) due.rows.delete(announced.manifest.id);
  }

  /** If a withdrawn vouch left the checksum unchanged, an index node that missed the withdrawal would never learn of it. */
  private checkSum(world: World, { node, spec, adversary }: Machine, { sum }: TestimonySum): void {
    if (adversary !== null) return;
    const signatures = [...(node.index?.trustLog?.speakers.values() ?? [])]
      .flatMap(({ vouches, audits }) => [...vouches, ...audits].map(({ signature }) => signature))
      .sort((left, right) => (left < right ? -1 : 1))
      .join();
    this.checked++;
    if ((this.summed.get(sum) ?? signatures) !== signatures)
      this.violate(world, `${spec.name} has the same checksum for different testimonies`);
    this.summed.set(sum, signatures);
  }

  override onTick(world: World): void {
    this.settle(world);
  }

  private settle(world: World): void {
    const unsent = this.owed.takeUnsent(world);
    if (unsent !== null) this.violate(world, unsent);
    const { due } = this;
    if (due === null || due.event === world.events) return;
    this.due = null;
    const complain = ([peer]: ReadonlySet<number>, fails: string): void => {
      if (peer !== undefined)
        this.violate(
          world,
          `${due.by.spec.name} compares directories but ${fails} ${world.identities.names[peer]}`,
        );
    };
    complain(due.rows, 'does not send its entry for');
    complain(due.proofs, 'does not send its proof against');
    complain(due.questions, 'does not request its missing entry for');
  }
}

function listDue({ identities }: World, { directory, evidence }: Index, part: DirectoryPart, due: Due): void {
  const { fromRank, untilRank, held, wanted } = part;
  for (const peer of wanted) {
    due.rows.add(peer);
    if (evidence.has(peer)) due.proofs.add(peer);
  }
  if (untilRank === 0) return;
  for (const slot of directory.slots()) {
    const rank = identities.rank(directory.peerAt(slot));
    if (rank >= fromRank && rank < untilRank) due.rows.add(directory.peerAt(slot));
  }
  for (const { peer, version, high, low, isQuarantined } of held) {
    const slot = directory.slotOf(peer);
    const own = slot < 0 ? null : directory.at(slot).version;
    const order = own === null ? -1 : own.epoch - version.epoch || own.version - version.version;
    const isOther =
      order === 0 && (high !== directory.printHighAt(slot) || low !== directory.printLowAt(slot));
    if (order <= 0) due.rows.delete(peer);
    if (order < 0 || isOther || (isQuarantined && !evidence.has(peer))) due.questions.add(peer);
    if (!isQuarantined && evidence.has(peer)) due.proofs.add(peer);
  }
}

function hasSums(directory: Directory, sums: readonly number[]): boolean {
  return sums.every(
    (sum, i) => sum === (i % 2 === 0 ? directory.sumHighOf(i >> 1) : directory.sumLowOf(i >> 1)),
  );
}

/** Returns true if both directories have the same announcements and quarantine the same nodes. */
function areAlike(one: Directory, other: Directory): boolean {
  return (
    one.size === other.size &&
    one.slots().every((slot) => {
      const there = other.slotOf(one.peerAt(slot));
      if (there < 0 || one.isQuarantinedAt(slot) !== other.isQuarantinedAt(there)) return false;
      const ours = one.at(slot);
      const theirs = other.at(there);
      return (
        ours.signature === theirs.signature &&
        ours.attestations.length === theirs.attestations.length &&
        ours.attestations.every(({ signature }, i) => signature === theirs.attestations[i].signature)
      );
    })
  );
}
