/** A running node's copy of the board. It stores changes, passes documents to the core, and joins once admitted. */
import { randomInt } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Logger } from 'pino';
import { DOCUMENTS, type SuppliedDocuments } from '../../core/documents/documents.ts';
import { expectBody, type Payload } from '../../core/kernel/payload.ts';
import type { Join } from '../../core/membership/affiliation-bodies.ts';
import { certificateOf, isDeparting } from '../../core/membership/affiliation.ts';
import { isStarted } from '../../core/membership/members.ts';
import type { Certificate, Seed } from '../../core/schema/admission-documents.ts';
import { JOIN, JOINED, LEAVE, LEFT, REFUSED } from '../../core/schema/kinds.ts';
import { GroupCommit } from '../devices/group-commit.ts';
import { readDocuments, writeDocumentsLater } from '../folder/documents.ts';
import type { LiveConsole } from '../node/console.ts';
import type { LiveNode } from '../node/live-node.ts';
import { ApplicantBoots } from './applicant-boots.ts';
import { describeHandovers } from '../node/pod-handovers.ts';
import { handOver, type Departure } from './departure.ts';
import type { Issued } from './invitations.ts';
import { PartnerExchange } from './partner-exchange.ts';
import { ClusterError } from '../../core/board/shapes.ts';
import { readState, writeStateLater, type ClusterState, type HeldTrust } from './state-file.ts';
import { releaseTrust } from './resubmitted-trust.ts';
import {
  supplyKeyOf,
  departedOf,
  displayNamesOf,
  isListedBridge,
  memberCardsOf,
  suppliedDocumentsOf,
} from '../../core/board/supply.ts';
import { Sync } from './sync.ts';
import { type LiveBoard, LEAVE_MS, liveBoard, signerOf, wallUs } from './live-board.ts';
import { because, codeOf, explain, type Reason, type ReasonCode } from '../../core/wording/reason.ts';
import { JOIN_RETRY_US, TICK_US } from '../../core/board/sync-plan.ts';
import type { UserListener } from '../http/access/user-listener.ts';
import { submitCouncilCharter } from './drafts.ts';
import { lostTermsOf } from '../../core/trust/authority.ts';
import { seatsKnownTo } from '../../core/governance/known-seats.ts';

/** Interval for passing the documents to the core again, in case an index node missed their announcement. */
const RESUPPLY_MS = 600_000;
/** Upper bound on a JOIN. The core gives up earlier, once it has tried all contacts. */
const JOIN_MS = 300_000;

const replicas = new WeakMap<LiveNode, BoardReplica>();

/** Returns null for a node whose folder has no board. */
export function clusterOf(live: LiveNode): BoardReplica | null {
  return replicas.get(live) ?? null;
}

export class BoardReplica {
  readonly live: LiveNode;
  readonly log: Logger;
  readonly board: LiveBoard;
  readonly partners: PartnerExchange;
  readonly sync: Sync;
  readonly applicantBoots = new ApplicantBoots();
  readonly pick: (count: number) => number = randomInt;
  invitations: Issued[];
  hasLeft: boolean;
  held: readonly HeldTrust[];
  /** Why the latest attempt to join failed, or null. */
  joinFault: Reason | null = null;
  /** The seeds for joining. They are needed because all the members that a returning node remembers may be gone. */
  sponsors: Seed[];
  /** The user port, if the node has one. */
  users: UserListener | null = null;
  readonly console: LiveConsole;
  private timer: NodeJS.Timeout | undefined;
  private storedRevision: number;
  private readonly stores = new GroupCommit<void>(() => this.writeState());
  private readonly changeStores = new GroupCommit<void>(() => this.storeChanges());
  /** Settles when the changes of the latest `apply` are stored. */
  private changesStored = Promise.resolve();
  /** The result of the latest `store`. */
  private stored = Promise.resolve();
  private releasing: Promise<void> | null = null;
  /** Describes the inputs of the latest `apply`. */
  private applied = '';
  private supplied: SuppliedDocuments | null = null;
  private joinAtMs = 0;
  private departure: Promise<Departure> | null = null;
  private lastError = '';

  /** Returns null if the node's folder has no board. Throws JsonError if the file is damaged. */
  static open(live: LiveNode, console: LiveConsole, log: Logger): BoardReplica | null {
    const state = readState(live.folder, live.ids);
    return state === null ? null : new BoardReplica(live, console, log, state);
  }

  private constructor(live: LiveNode, console: LiveConsole, log: Logger, state: ClusterState) {
    this.live = live;
    this.console = console;
    this.log = log;
    this.board = liveBoard(live.ids, () => live.driver.node.config.genesis, {
      seats: () => seatsKnownTo(live.driver.node, this.board.wallUs),
      lostTerms: () => lostTermsOf(live.driver.node.config),
    }).adopt(state.board);
    this.storedRevision = this.board.revision;
    this.invitations = state.invitations;
    this.hasLeft = state.hasLeft;
    this.held = state.held ?? [];
    this.sponsors = [...live.driver.node.given.seeds];
    this.partners = new PartnerExchange(live, this.board, console);
    this.sync = new Sync(this);
    live.departed = departedOf(state.board);
    live.board = this.board;
    live.hasHeldDocuments = () => this.held.length > 0;
    replicas.set(live, this);
  }

  /** Call this once the core has booted. Before that, the node has not read which operators are in office. */
  start(): void {
    this.timer = setInterval(() => this.tick(), TICK_US / 1_000).unref();
    this.tick();
  }

  /** Stores the changes since the last tick, and waits for all writes, so that none outlives the node's lock on its folder. */
  async close(): Promise<void> {
    if (this.isRunning && this.board.revision !== this.storedRevision) void this.store();
    clearInterval(this.timer);
    this.timer = undefined;
    await Promise.allSettled([this.changesStored, this.stored]);
  }

  get isRunning(): boolean {
    return this.timer !== undefined;
  }

  get isMember(): boolean {
    return isStarted(this.live.driver.node);
  }

  /** True for a cluster's first node until it has joined. It already takes applications, so that one round of signatures admits all nodes. */
  get isFounding(): boolean {
    return this.sponsors.length === 0 && certificateOf(this.live.driver.node) === null;
  }

  /** Writes the board and the invitations to disk. A request that changes them is answered only after this. */
  store(): Promise<void> {
    return (this.stored = this.stores.add());
  }

  private async writeState(): Promise<void> {
    const { board, invitations, hasLeft, live } = this;
    const { revision } = board;
    const held = this.held.length === 0 ? null : [...this.held];
    await writeStateLater(live.folder, { board: board.contents, invitations, hasLeft, held }, live.ids);
    this.storedRevision = revision;
  }

  /** Hands over the node's state and leaves. If some state remains, the node stays a member unless `isForced`. */
  async leave(isForced = false, excused?: ReasonCode): Promise<Departure> {
    while (this.departure !== null) await this.departure.catch(() => undefined);
    return (this.departure = this.depart(isForced, excused).finally(() => (this.departure = null)));
  }

  private async depart(isForced: boolean, excused?: ReasonCode): Promise<Departure> {
    const { live, board } = this;
    const { self } = live.driver.node;
    const outcome = this.hasLeft && !this.isMember ? 'left-earlier' : 'left';
    const remaining = outcome === 'left' ? await handOver(live, this.console, isForced) : [];
    const isShared = await this.sync.withAllMembers();
    const isNeeded = this.isMember && memberCardsOf(board).some(({ node }) => node !== self);
    const unshared = isNeeded && !isShared ? [because('unmoved-board')] : [];
    remaining.push(...unshared);
    // After this return, the next tick cancels the handover.
    if (!isForced && remaining.some((one) => excused === undefined || codeOf(one) !== excused))
      return { outcome: 'stayed', remaining, staying: [], stayingCount: 0, isListedBridge: false };
    const handovers = describeHandovers(live.driver.node, live.names, live.driver.readClocks());
    // The new card ends the renewal of the admission, and lets the other pod hosts stop counting this one.
    this.hasLeft = true;
    this.updateCard();
    await this.store();
    await this.sync.withAllMembers();
    const reply = await this.console.order(LEAVE, {}, LEAVE_MS);
    if (reply?.kind !== LEFT) throw new ClusterError(`the node has not left: ${explain(reasonOf(reply))}`);
    const left = reply.body;
    const isListed = board.partners.size > 0 && isListedBridge(board, self);
    return {
      ...left,
      outcome,
      remaining: [...(left.remaining ?? []), ...unshared],
      singleCount: outcome === 'left' ? (handovers?.single ?? 0) : 0,
      isListedBridge: isListed,
    };
  }

  async rejoin(sponsor: Seed): Promise<void> {
    this.sponsors = [sponsor];
    this.hasLeft = false;
    this.joinFault = null;
    this.joinAtMs = 0;
    await this.store();
  }

  /** Joins with a certificate. The core verifies it, and fetches the decision log if it does not know the signers. */
  join(certificate: Certificate): void {
    if (performance.now() < this.joinAtMs || certificate.untilWallUs <= wallUs()) return;
    this.joinAtMs = Infinity;
    const order: Join = { application: null, certificate, seeds: this.sponsors };
    void this.console.order(JOIN, order, JOIN_MS).then((reply) => {
      this.joinAtMs = performance.now() + JOIN_RETRY_US / 1_000;
      const error = reply?.kind === JOINED ? null : reasonOf(reply);
      if (error === null) this.log.info({ cluster: this.board.authority.cluster }, 'joined the cluster');
      else if (!isDeepStrictEqual(error, this.joinFault))
        this.log.warn({ reason: explain(error) }, 'the node is admitted but cannot join; retrying');
      this.joinFault = error;
    });
  }

  /** Passes the board's changes to the core at once, and resolves when they are stored. */
  async applyChanges(): Promise<void> {
    const { node } = this.live.driver;
    const inputs = `${supplyKeyOf(this.board, node, this.hasLeft)} ${Math.floor(performance.now() / RESUPPLY_MS)}`;
    if (inputs !== this.applied) {
      // Write last, so that a node with a full or stalled disk still applies its renewed documents.
      this.apply();
      this.applied = inputs;
      this.changesStored = this.changeStores.add().catch((error: unknown) => {
        this.applied = '';
        throw error;
      });
    }
    await this.changesStored;
  }

  private tick(): void {
    if (this.held.length > 0 && this.live.driver.node.config.isClosed !== true)
      this.releasing ??= releaseTrust(this)
        .catch((error: Error) =>
          this.log.error({ reason: error.message }, 'cannot apply the resubmitted rulings and peerings'),
        )
        .finally(() => (this.releasing = null));
    Promise.all([this.applyChanges(), this.actOnBoard()]).then(
      () => (this.lastError = ''),
      ({ message: reason }: Error) => {
        if (reason !== this.lastError)
          this.log.error({ reason }, 'cannot apply the signed documents; retrying');
        this.lastError = reason;
      },
    );
  }

  /** This does not wait for the disk. A card that a crash loses is replaced by one with a later date. */
  private async actOnBoard(): Promise<void> {
    this.followWish();
    submitCouncilCharter(this);
    this.sync.tick();
  }

  /** Makes the node join or leave, according to its owner's latest command. */
  private followWish(): void {
    if (this.departure !== null) return;
    const { node } = this.live.driver;
    const isIn = this.isMember && !isDeparting(node);
    const certificate = this.supplied?.certificate ?? null;
    if (!this.hasLeft && !isIn && certificate !== null) this.join(certificate);
    if (this.hasLeft && isIn)
      this.leave(true).catch((error: Error) => this.log.error({ reason: error.message }, 'cannot leave'));
  }

  private apply(): void {
    const { live, board } = this;
    const { node } = live.driver;
    board.prune();
    this.updateCard();
    live.departed = departedOf(board.contents);
    const supplied = (this.supplied = suppliedDocumentsOf(board, node.given));
    // A node that has never been a member must join through a sponsor, which checks its address.
    const certificate = certificateOf(node) === null ? null : supplied.certificate;
    // The first node must not try to join through the nodes that were admitted with it.
    const overrides = this.isFounding ? { ...supplied.overrides, seeds: [] } : supplied.overrides;
    this.console.ask(DOCUMENTS, { ...supplied, overrides, certificate }, () => true);
    for (const [peer, name] of displayNamesOf(board)) live.names.set(live.ids.idOf(peer), name);
    for (const { id, name } of live.config.launch?.roster ?? []) live.names.set(id, name);
  }

  private async storeChanges(): Promise<void> {
    if (this.board.revision !== this.storedRevision) await this.store();
    const { certificate, overrides } = this.supplied!;
    if (certificate === null || !this.isMember) return;
    const { folder, ids } = this.live;
    const stored = readDocuments(folder, ids);
    if (stored === null) return;
    const { attestations, record, seeds, peerings } = overrides;
    const documents = { ...stored, certificate, attestations, record, seeds, peerings };
    if (!isDeepStrictEqual(documents, stored)) await writeDocumentsLater(folder, documents, ids);
  }

  /** Signs a new card if node.yaml has changed, or if the node leaves or returns. */
  private updateCard(): void {
    const { board, hasLeft, live } = this;
    const { manifest, address, models, installedModels } = live.driver.node.given;
    const name = live.config.name.replace(`${manifest.cluster}/`, '');
    const own = { name, roles: manifest.types, region: manifest.region, address, hasLeft };
    const installed = models.filter((model) => installedModels.includes(model.name));
    board.updateCard({ ...own, models: installed }, signerOf(live.identity, live.ids));
  }
}

function reasonOf(reply: Payload | null): Reason {
  return reply === null ? 'it timed out' : expectBody(reply, REFUSED).detail;
}
