import { Board, type BoardContext } from '../../../core/board/board.ts';
import { readLostLog } from '../../../core/board/lost-decisions.ts';
import { GOVERNANCE_SUBMIT } from '../../../core/governance/governance.ts';
import { clusterArchiveOf } from '../../../core/governance/state.ts';
import { ReportWriter } from '../../../core/board/report-writer.ts';
import { RevocationIntake } from '../../../core/board/revocation-intake.ts';
import {
  boardShape,
  EMPTY_BOARD,
  type BoardContents,
  type Report,
  type Signer,
} from '../../../core/board/shapes.ts';
import { suppliedDocumentsOf, supplyKeyOf } from '../../../core/board/supply.ts';
import { JOIN_RETRY_US, SyncPlan } from '../../../core/board/sync-plan.ts';
import { DOCUMENTS } from '../../../core/documents/documents.ts';
import type { BodyFor, Kind } from '../../../core/kernel/payload.ts';
import type { Peer, Pure } from '../../../core/kernel/peers.ts';
import type { Shape } from '../../../core/kernel/shape.ts';
import { certificateOf, isDeparting } from '../../../core/membership/affiliation.ts';
import { isStarted } from '../../../core/membership/members.ts';
import { lostTermsOf } from '../../../core/trust/authority.ts';
import { READY } from '../../../core/node/node-state.ts';
import { KINDS } from '../../../core/node/protocol.ts';
import type { Certificate, Genesis, Seed } from '../../../core/schema/admission-documents.ts';
import { JOIN } from '../../../core/schema/kinds.ts';
import type { Attestation } from '../../../core/schema/manifest.ts';
import { activeFaults } from '../../base/active-faults.ts';
import { renumber } from '../../base/wire.ts';
import { drawKeyed } from '../../engine/seeds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { seatsKnownTo, type ValidatorSeat } from '../../../core/governance/known-seats.ts';

export function signerOf({ identities }: World, ids: Pure, peer: Peer): Signer {
  return { ids, peer, sign: (hash) => identities.mint(identities.peerOf(ids.idOf(peer)), hash) };
}

export function cardOf({ spec, node }: Machine, hasLeft = false): Parameters<Board['updateCard']>[0] {
  const { types: roles, region } = node.given.manifest;
  return {
    name: spec.name.slice(spec.cluster.length + 1),
    roles,
    region,
    address: `https://${spec.name}`,
    models: [],
    hasLeft,
  };
}

/** A simulated node's copy of the board. It uses the node's clock, decision log and peer numbers. */
export class Replica implements BoardContext {
  readonly machine: Machine;
  board: Board;
  plan = new SyncPlan();
  intake = new RevocationIntake();
  /** When the node's owner first wanted it to be a member, or null before that and after an order to leave. */
  wantedUs: number | null;
  /** True once the node has signed a card that says that it has left. */
  hasEverLeft = false;
  private readonly world: World;
  private writer = new ReportWriter();
  /** The board on disk. After a wipe or a restore, it is the initial one again. */
  stored: BoardContents;
  /** The board from which the node's documents were last derived. It is also on disk, unless the disk is full. */
  written = EMPTY_BOARD;
  /** The attestations that the node was last given. */
  attestations: readonly Attestation[];
  private readonly initial: BoardContents;
  private storedRevision = 0;
  private diskLosses = 0;
  /** The key of the documents that the node was last given, and their certificate. */
  private applied = '';
  private certificate: Certificate | null = null;
  private joinAtUs = -Infinity;
  private samples = 0;

  constructor(world: World, machine: Machine, founded: BoardContents) {
    this.world = world;
    this.machine = machine;
    const isFounder = machine.node.given.certificate !== null;
    this.attestations = machine.node.given.attestations;
    this.wantedUs = isFounder ? 0 : null;
    this.stored = this.initial = isFounder ? this.translate(boardShape, founded) : EMPTY_BOARD;
    this.board = new Board(machine.node.pure, this);
  }

  authority(): Genesis {
    return this.machine.node.config.genesis;
  }

  wallUs(): number {
    return this.world.stepper.clockOf(this.machine).wallUs;
  }

  seats(): readonly ValidatorSeat[] {
    return seatsKnownTo(this.machine.node, this.wallUs());
  }

  lostTerms(): ReturnType<typeof lostTermsOf> {
    return lostTermsOf(this.machine.node.config);
  }

  pick(count: number): number {
    return drawKeyed(this.world.roots.nodes, ~this.machine.key, this.samples++) % count;
  }

  get hasLeft(): boolean {
    return this.wantedUs === null;
  }

  get sponsors(): readonly Seed[] {
    return this.machine.node.given.seeds;
  }

  get isRunning(): boolean {
    return this.machine.node.phase === READY && this.machine.pauses === 0;
  }

  get isStored(): boolean {
    return this.board.revision === this.storedRevision;
  }

  get signer(): Signer {
    return signerOf(this.world, this.board.ids, this.machine.node.self);
  }

  /** Converts between the node's peer numbers and the world's, in either direction. */
  translate<T>(shape: Shape<T>, value: T): T {
    const mask = this.machine.node.self ^ this.machine.peer;
    return mask === 0 ? value : renumber(shape as Shape, value, (peer) => peer ^ mask);
  }

  /** Reads the board from disk, once the node has booted. */
  open(): void {
    const { node, diskLosses } = this.machine;
    if (diskLosses > this.diskLosses) this.stored = this.initial;
    this.diskLosses = diskLosses;
    this.board = new Board(node.pure, this).adopt(this.stored);
    this.storedRevision = this.board.revision;
    this.plan = new SyncPlan();
    this.intake = new RevocationIntake();
    this.writer = new ReportWriter();
    this.applied = '';
    this.apply();
  }

  tick(): void {
    if (!this.isRunning) return;
    const { world, machine } = this;
    this.apply();
    if (this.certificate !== null) this.join(this.certificate);
    for (const round of this.plan.start(this, machine.node, world.nowUs))
      world.boards!.calls.begin(this, round);
  }

  /** Gives the node its documents if they may have changed, and stores the board unless the disk is full. */
  apply(): void {
    const { board, machine, hasLeft } = this;
    const { node } = machine;
    if (this.applied !== supplyKeyOf(board, node, hasLeft)) {
      this.hasEverLeft ||= hasLeft;
      board.prune();
      board.updateCard(cardOf(machine, hasLeft), this.signer);
      this.applied = supplyKeyOf(board, node, hasLeft);
      const supplied = suppliedDocumentsOf(board, node.given);
      this.written = board.contents;
      this.certificate = supplied.certificate;
      this.attestations = supplied.overrides.attestations;
      this.order(DOCUMENTS, {
        ...supplied,
        certificate: certificateOf(node) === null ? null : supplied.certificate,
      });
    }
    if (this.isStored || activeFaults(machine, 'fullDisk').length > 0) return;
    this.stored = board.contents;
    this.storedRevision = board.revision;
  }

  join(certificate: Certificate): void {
    const { node } = this.machine;
    const { nowUs } = this.world;
    if (this.hasLeft || (isStarted(node) && !isDeparting(node))) return;
    const isJoining = (node.affiliation?.joining ?? null) !== null;
    if (!isJoining && (nowUs < this.joinAtUs || certificate.untilWallUs <= this.wallUs())) return;
    this.joinAtUs = nowUs + JOIN_RETRY_US;
    if (!isJoining) this.order(JOIN, { application: null, certificate, seeds: [] });
  }

  reportFor(partner: string): Report {
    const report = this.writer.write(this.board, this.machine.node, partner, this.signer);
    return this.world.boards!.signers.withRogueOffer(this, report);
  }

  /** Passes the decisions that a partner has returned to the node. */
  submitLostLog(decisions: string): void {
    const { board, machine } = this;
    const returned = { decisions, record: board.record! };
    for (const documents of readLostLog(returned, clusterArchiveOf(machine.node), board))
      this.order(GOVERNANCE_SUBMIT, { documents });
  }

  private order<K extends Kind>(kind: K, body: BodyFor<K>): void {
    this.world.operators.orderLocally(
      this.machine,
      kind,
      this.translate(KINDS[kind]!.body as Shape<BodyFor<K>>, body),
    );
  }
}
