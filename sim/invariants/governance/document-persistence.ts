import type { Entry, GovernanceDocument } from '../../../core/governance/documents/documents.ts';
import type { Governance } from '../../../core/governance/state.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { Scope } from '../../people/governance/scopes.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { hasLostPart, hadFullDisk } from '../fault-model/history.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { acceptsFrom, READY } from '../support/node-conditions.ts';
import {
  APPROVED,
  GOVERNANCE_SUBMIT,
  CHANGED_PARAMETER,
  decidingNodes,
  EXPORTED,
  EXTENDED,
  isFollowedBy,
  LIMITED,
  PEERED,
  GOVERNANCE_GOSSIP,
  type Holding,
} from './decision-logs.ts';
import { InternalCheck, type Handled } from '../support/invariant.ts';

/** Limits per operator: open proposals, and conflicting versions of any other document. */
const MOST_PROPOSALS = 8;
const MAX_SENT = 2;

type Named = ReadonlyMap<string, GovernanceDocument>;

/** A node's documents at the last check. */
interface StoredDocuments {
  readonly boot: number;
  readonly losses: number;
  readonly head: string;
  readonly open: Named;
  /** The open proposals that were not on disk yet. */
  readonly unstored: readonly string[];
  /** Without its charter, a restarted node can restore nothing of a log. */
  readonly isCharterStored: boolean;
}

/** A document that a node received while its log had the given head. */
interface Received {
  readonly machine: Machine;
  readonly boot: number;
  readonly held: Governance;
  readonly head: string;
  readonly document: GovernanceDocument;
}

/** Checks that nodes keep proposals and ballots until they are decided, or else votes would be lost (R8.2-2, R8.2-5). */
export class DocumentPersistenceCheck extends InternalCheck {
  readonly name = 'documents-kept';
  readonly holds = ALWAYS;
  override readonly subject = 'decisions';
  readonly promise =
    'a node keeps each document about an open proposal until the proposal is decided, and then keeps the decision, across restarts';
  readonly watches = { handled: [GOVERNANCE_GOSSIP, GOVERNANCE_SUBMIT], ticks: true } as const;
  /** Keyed by node and scope. */
  private readonly shelves = new Map<string, StoredDocuments>();
  /** The proposals that a node may have seen decided and then undecided since the last tick, keyed by node and proposal. */
  private readonly rolledBack = new Set<string>();
  private hearings: Received[] = [];
  /** The governance states of logs that nodes followed at the last tick. */
  private followed: ReadonlySet<Governance> = new Set();

  override onHandled(world: World, { from, to, body }: Handled<DocumentPersistenceCheck>): void {
    const machine = world.machines[to];
    // With `isChecking`, nodes have their own peer numbers, which this check does not translate.
    if (machine.adversary !== null || machine.wire !== null || machine.node.phase !== READY) return;
    const isOfNode = from < world.machines.length;
    // An adversary's documents may be forged.
    if (isOfNode && world.machines[from].adversary !== null) return;
    // Messages from other clusters depend on bridge sessions and are not checked.
    if (isOfNode && (world.machines[from].cluster !== machine.cluster || !acceptsFrom(world, machine, from)))
      return;
    const { scopes } = machine.node.features.governance ?? {};
    if (scopes === undefined) return;
    for (const document of body.documents) {
      const { ballot, delegation } = document;
      if (ballot === null && delegation === null) continue;
      for (const held of scopes.values()) {
        const { chain, open } = held.archive;
        if (delegation === null ? open.has(ballot!.proposal) : delegation.chain === chain.id)
          this.hearings.push({ machine, boot: machine.bootCount, held, head: chain.head, document });
      }
    }
  }

  override onTick(world: World): void {
    const holdings = decidingNodes(world);
    this.rolledBack.clear();
    for (const holding of holdings) this.compare(world, holding);
    const scopes = new Map(holdings.map(({ held, scope }) => [held, scope]));
    const sorted = new Map<Named, Sorted>();
    const before = this.followed;
    this.followed = new Set(
      holdings.flatMap(({ machine, scope, held }) => (isFollowedBy(world, machine, scope) ? [held] : [])),
    );
    const hearings = this.hearings;
    this.hearings = [];
    for (const { machine, boot, held, head, document } of hearings) {
      const { chain, open } = held.archive;
      const scope = scopes.get(held);
      if (scope === undefined || machine.bootCount !== boot || chain.head !== head) continue;
      // The node may have learned only after the message arrived that it follows this log.
      if (!before.has(held) || !this.followed.has(held)) continue;
      const { operator } = (document.ballot ?? document.delegation)!;
      if (!chain.electorate.some((seat) => seat.operator === operator)) continue;
      this.checked++;
      const there = sorted.get(open) ?? new Sorted(open);
      sorted.set(open, there);
      if (!there.has(document)) this.miss(world, machine, document, 'received');
    }
  }

  private compare(world: World, { machine, scope, held }: Holding): void {
    const { bootCount, diskLosses, disk } = machine;
    const { chain, open } = held.archive;
    const key = `${machine.index} ${scope.name}`;
    const before = this.shelves.get(key);
    const isStored = (name: string): boolean => disk.records.has(`governance/${scope.key}/open/${name}`);
    const unstored = [...open.keys()].filter((name) => open.get(name)!.proposal !== null && !isStored(name));
    this.shelves.set(key, {
      boot: bootCount,
      losses: diskLosses,
      head: chain.head,
      open: new Map(open),
      unstored,
      isCharterStored: disk.records.has(`governance/${scope.key}/charter`),
    });
    const suspended = findNewlySuspended(open, before?.open);
    for (const id of findCountedProposals(open, suspended)) this.rolledBack.add(`${machine.index} ${id}`);
    if (before?.losses !== diskLosses) return;
    const isOfHead = before.head === chain.head;
    if (isOfHead) this.lookForDecision(world, machine, scope, chain.height);
    else if (chain.names.includes(before.head)) this.lookForStale(world, machine, held);
    else return;
    const isSame = before.boot === bootCount;
    if (!isSame && (!before.isCharterStored || hasLostPart(machine))) return;
    const there = new Sorted(open);
    for (const [name, document] of before.open) {
      if (open.has(name) || !(isOfHead || outlastsEntries(held, name, document))) continue;
      // A document that had not reached the disk before a restart is recovered from other nodes, as are its ballots.
      const isKept = isSame || (isStored(name) && !before.unstored.includes(kindOf(document)?.about ?? ''));
      this.checked++;
      if (!isKept || there.has(document)) continue;
      // The head is also unchanged if the node appended entries and a fork rolled them back, all since the last tick.
      if (isReplacedAppointment(document, suspended)) continue;
      // If an author has too many proposals, the latest are dropped with their ballots, even if space was freed later.
      const proposal = document.proposal ?? open.get(document.ballot?.proposal ?? '')?.proposal ?? null;
      const entries = chain.height - chain.names.indexOf(before.head);
      if (proposal !== null && entries > 0 && there.countBy(proposal.author) + entries >= MOST_PROPOSALS)
        continue;
      // Since the last tick, a fork may have rolled back the entry that counted a proposal, or appointed a list's signer.
      if ((document.proposal ?? document.poll) === null || !isContested(open))
        this.miss(world, machine, document, 'had');
    }
  }

  /** Checks that a node drops decided documents, because they take space that undecided documents need. */
  private lookForStale(world: World, machine: Machine, { archive }: Governance): void {
    const { spec, disk } = machine;
    const { chain, open } = archive;
    if (hasLostPart(machine) || hadFullDisk(world, machine) || disk.writes.length > 0) return;
    for (const [name, { proposal, ballot, poll, offer, vote }] of open) {
      const outcome = chain.outcomes.get(proposal === null ? ((ballot ?? poll)?.proposal ?? '') : name);
      const isCounted = outcome !== undefined && (outcome !== EXTENDED || poll?.isEarly === true);
      if (isCounted || ((offer ?? vote)?.height ?? Infinity) <= chain.height)
        this.violate(world, `${spec.name} keeps a document open after it has been decided`);
    }
  }

  /** Checks that the latest decision is on disk, unless a write is pending. */
  private lookForDecision(world: World, machine: Machine, { key, name: of }: Scope, height: number): void {
    const { spec, node, disk } = machine;
    if (height === 0 || node.features.writes !== null || hasLostPart(machine)) return;
    this.checked++;
    if (!disk.records.has(`governance/${key}/decision/${String(height).padStart(6, '0')}`))
      this.violate(world, `${spec.name} applies decision ${height} of ${of}, which is not on its disk`);
  }

  private miss(
    world: World,
    { spec, node, index }: Machine,
    document: GovernanceDocument,
    how: string,
  ): void {
    // The node dropped the ballot when it was counted, and holds the count instead.
    if (document.ballot !== null && this.rolledBack.has(`${index} ${document.ballot.proposal}`)) return;
    const { what, by } = kindOf(document)!;
    const name = world.identities.names[world.identities.peerOf(node.pure.idOf(by))];
    this.violate(world, `${spec.name} ${how} a ${what} of ${name} but no longer has it`);
  }
}

/** Returns true if the log has forked. */
function isContested(open: Named): boolean {
  return [...open.values()].some(({ decision, resolution }) => (decision ?? resolution) !== null);
}

/** Returns the entries that a fork has moved out of the log, or kept out of it, since the last tick. */
function findNewlySuspended(open: Named, before: Named | undefined): Entry[] {
  const entries: Entry[] = [];
  for (const [name, { decision }] of open)
    if (decision !== null && !before?.has(name)) entries.push(decision.entry);
  return entries;
}

/** Returns true if the document is a validator appointment, and an entry records it or a later one of its operator. */
function isReplacedAppointment({ appointment }: GovernanceDocument, entries: readonly Entry[]): boolean {
  if (appointment === null) return false;
  return entries
    .flatMap(({ appointments }) => appointments)
    .some(({ operator, version }) => operator === appointment.operator && version >= appointment.version);
}

/** Returns the open proposals that the entries count. */
function findCountedProposals(open: Named, entries: readonly Entry[]): string[] {
  const signatures = new Set(entries.map(({ proposal }) => proposal?.signature));
  return [...open].flatMap(([id, { proposal }]) =>
    proposal && signatures.has(proposal.signature) ? [id] : [],
  );
}

/** Changes that no other decision can invalidate. */
const ALWAYS_POSSIBLE: readonly number[] = [CHANGED_PARAMETER, EXPORTED, PEERED, APPROVED, LIMITED];

/** Returns true if a document stays valid after the new log entries, given that none of them finally decided it. */
function outlastsEntries({ archive }: Governance, name: string, document: GovernanceDocument): boolean {
  const { chain, decisions } = archive;
  const { proposal, ballot, delegation } = document;
  // An operator who is removed, even briefly, loses their proposals and the ballots on them.
  const wasAway = decisions.some(({ entry }) =>
    entry.proposal?.changes.some(({ subject }) => subject !== null),
  );
  if (proposal === null) return (ballot !== null && !wasAway) || delegation !== null;
  const hasAuthor = chain.rules.seats.some(({ operator }) => operator === proposal.author);
  const isOpen = (chain.outcomes.get(name) ?? EXTENDED) === EXTENDED;
  return (
    isOpen && hasAuthor && !wasAway && proposal.changes.every(({ what }) => ALWAYS_POSSIBLE.includes(what))
  );
}

/** Classifies a document that must be kept. For each kind, only the latest version and two conflicting copies are needed. */
interface Kind {
  readonly what: string;
  readonly by: Peer;
  readonly about: string;
  readonly version: number;
  readonly words: string;
}

function kindOf({ proposal, ballot, delegation, appointment, poll }: GovernanceDocument): Kind | null {
  if (proposal !== null)
    return { what: 'proposal', by: proposal.author, about: '', version: 0, words: proposal.signature };
  if (ballot !== null)
    return {
      what: 'ballot',
      by: ballot.operator,
      about: ballot.proposal,
      version: 0,
      words: ballot.choice.join(),
    };
  if (poll !== null) {
    const what = poll.isEarly ? 'early list' : 'list';
    return { what, by: poll.operator, about: poll.proposal, version: 0, words: poll.signature };
  }
  const one = delegation ?? appointment;
  if (one === null) return null;
  const what = delegation === null ? 'validator appointment' : 'delegation';
  return { what, by: one.operator, about: '', version: one.version, words: one.signature };
}

/** A node's open documents, indexed on first use. */
class Sorted {
  private readonly open: Named;
  private kinds: Map<string, Kind[]> | null = null;

  constructor(open: Named) {
    this.open = open;
  }

  has(document: GovernanceDocument): boolean {
    const own = kindOf(document);
    if (own === null || (own.about !== '' && !this.open.has(own.about))) return true;
    const others = this.like(own);
    if (others.some(({ version, words }) => version > own.version || words === own.words)) return true;
    const rivals = others.filter(({ version }) => version === own.version);
    return rivals.length >= (own.what === 'proposal' ? MOST_PROPOSALS : MAX_SENT);
  }

  countBy(author: Peer): number {
    return [...this.open.values()].filter(({ proposal }) => proposal?.author === author).length;
  }

  private like(own: Kind): readonly Kind[] {
    this.kinds ??= sortByKind(this.open);
    return this.kinds.get(keyOf(own)) ?? [];
  }
}

function sortByKind(open: Named): Map<string, Kind[]> {
  const kinds = new Map<string, Kind[]>();
  for (const document of open.values()) {
    const kind = kindOf(document);
    if (kind === null) continue;
    const key = keyOf(kind);
    const known = kinds.get(key);
    if (known === undefined) kinds.set(key, [kind]);
    else known.push(kind);
  }
  return kinds;
}

function keyOf({ what, by, about }: Kind): string {
  return `${what} ${by} ${about}`;
}
