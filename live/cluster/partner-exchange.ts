/** A bridge's exchange of reports with the bridges of other clusters, and its intake of their revocation lists. */
import type { Shape } from '../../core/kernel/shape.ts';
import { genesisShape } from '../../core/schema/admission-documents.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import { LiveIds } from '../base/identity.ts';
import { fromJson } from '../base/json-shape.ts';
import type { LiveNode } from '../node/live-node.ts';
import type { Contact } from '../net/peer-tls.ts';
import { callPeer } from './peer-calls.ts';
import {
  deliveryShape,
  receiptShape,
  RevocationIntake,
  signReceipt,
} from '../../core/board/revocation-intake.ts';
import { revocationListIn } from '../../core/board/revocation-lists.ts';
import { mergeReport, type Receiver } from '../../core/board/reports.ts';
import {
  ClusterError,
  jsonOf,
  partnerShape,
  reportShape,
  revocationListShape,
  draftsShape,
  type Draft,
} from '../../core/board/shapes.ts';
import type { LiveConsole } from '../node/console.ts';
import { findLostLog, readLostLog } from '../../core/board/lost-decisions.ts';
import { GOVERNANCE_SUBMIT } from '../../core/governance/governance.ts';
import { documentJson, readDocument } from '../../core/governance/log/exported-log.ts';
import { clusterRecordShape } from '../../core/schema/border-documents.ts';
import { clusterArchiveOf } from '../../core/governance/state.ts';
import { isListedBridge } from '../../core/board/supply.ts';
import { signerOf, type LiveBoard, wallUs } from './live-board.ts';
import { ReportWriter } from '../../core/board/report-writer.ts';
import { councilCharterOf, draftHash } from '../../core/board/drafts.ts';
import { relationsOf } from '../../core/board/relations.ts';

/** Partners cannot add council drafts beyond this number, so they cannot fill the board. */
const MAX_COUNCIL_DRAFTS = 16;

export class PartnerExchange {
  private readonly live: LiveNode;
  private readonly board: LiveBoard;
  private readonly console: LiveConsole;
  private readonly writer = new ReportWriter();
  private readonly intake = new RevocationIntake();

  constructor(live: LiveNode, board: LiveBoard, console: LiveConsole) {
    this.console = console;
    this.live = live;
    this.board = board;
  }

  /** Throws ClusterError unless this node is a bridge. */
  checkBridge(): void {
    if (!isListedBridge(this.board, this.live.driver.node.self))
      throw new ClusterError(
        `${this.live.config.name} is not a bridge in the cluster's record; use a node with the bridge role, after \`watershed cluster sign\` has added it`,
      );
  }

  /** Sends this cluster's report to another cluster's bridge, and merges the report in the reply. */
  async exchange(genesis: string, contact: Contact, secret?: string): Promise<void> {
    const body = { report: this.reportFor(genesis), councils: this.councilsFor(genesis), secret };
    const answer = await callPeer(this.live.identity, contact, 'report', body);
    const { lostLog } = answer;
    if (typeof lostLog === 'string') await this.submitLostLog(lostLog);
    if (lostLog !== undefined && answer['report'] === undefined)
      throw new ClusterError(
        `${contact.address} refuses the report, because it has seen decisions that this cluster lacks; if \`watershed decisions\` shows a conflict, settle it`,
      );
    this.receive(answer['report'], (sender) => {
      if (sender !== genesis)
        throw new ClusterError(`${contact.address} does not belong to the expected cluster`);
    });
    this.receiveCouncils(genesis, answer['councils']);
  }

  private async submitLostLog(decisions: string): Promise<void> {
    const { board, live } = this;
    const ids = new LiveIds([]);
    const record = fromJson(
      clusterRecordShape,
      jsonOf(clusterRecordShape, board.record!, board.ids),
      ids,
      'record',
    );
    const own = clusterArchiveOf(live.driver.node);
    for (const batch of readLostLog({ decisions, record }, own, { ids, wallUs: wallUs() })) {
      const documents = batch.map((one) =>
        readDocument(documentJson(one, ids), board.ids.forStrangers, 'log'),
      );
      await this.console.order(GOVERNANCE_SUBMIT, { documents });
    }
  }

  /** Returns the partner's own log, if its refused report lacks decisions that this cluster has seen. */
  findLostLog(json: unknown): string | null {
    const ids = new LiveIds([]);
    const report = fromJson(reportShape, json, ids, 'report');
    return findLostLog(this.copyFor(genesisHash(ids, report.record.genesis), ids), report);
  }

  /** Returns the council drafts for a partner, as JSON. They travel beside the signed report. */
  councilsFor(genesis: string): unknown {
    const { drafts, ids } = this.board;
    return jsonOf(
      draftsShape,
      this.sharedWith(genesis, () => [...drafts.values()]),
      ids,
    );
  }

  receiveCouncils(genesis: string, json: unknown): void {
    const { board } = this;
    const read = (): Draft[] => fromJson(draftsShape, json ?? [], board.ids.forStrangers, 'councils');
    for (const draft of this.sharedWith(genesis, read)) {
      const count = [...board.drafts.values()].filter(({ terms }) => terms.charter?.council).length;
      if (count < MAX_COUNCIL_DRAFTS || board.drafts.has(draftHash(draft.terms, board.ids)))
        board.mergeDraft(draft);
    }
  }

  /** Selects the council drafts that give a partner a seat. Without a peering in force, it does not read them. */
  private sharedWith(genesis: string, read: () => Draft[]): Draft[] {
    const relation = relationsOf(this.board).find((one) => one.genesis === genesis && one.isPeered);
    return relation === undefined
      ? []
      : read().filter(({ terms }) => councilCharterOf(terms, relation.name) !== null);
  }

  /** Merges a report from outside the cluster, and returns its cluster's genesis hash. `check` may refuse that cluster. */
  receive(json: unknown, check: (genesis: string) => void): string {
    const { board } = this;
    const ids = new LiveIds([]);
    const report = fromJson(reportShape, json, ids, 'report');
    const sender = genesisHash(ids, report.record.genesis);
    check(sender);
    const receiver = this.copyFor(sender, ids);
    if (mergeReport(receiver, report) !== receiver.partners.get(sender))
      board.mergeReport(fromJson(reportShape, json, board.ids.forStrangers, 'report'));
    return sender;
  }

  /** Merges a revocation list that the key `caller` has delivered, and returns the signed receipt as JSON. */
  receiveRevocations(json: unknown, caller: string): unknown {
    const { board } = this;
    const ids = new LiveIds([]);
    const delivery = fromJson(deliveryShape, json, ids, 'the body');
    const { from } = delivery.list;
    const merged = this.intake.verify(
      this.copyFor(from, ids),
      delivery,
      ids.peerOf(caller),
      performance.now() * 1_000,
    );
    if (merged !== null) {
      const verified = jsonOf(revocationListShape, revocationListIn(merged, ids), ids);
      board.mergeRevocationList(fromJson(revocationListShape, verified, board.ids.forStrangers, 'list'));
    }
    return jsonOf(receiptShape, signReceipt(board, from, signerOf(this.live.identity, board.ids)), board.ids);
  }

  /** Copies a partner's entry to another table of ids. Documents are first verified there, so that invalid ones cannot fill the node's table. */
  private copyFor(genesis: string, ids: LiveIds): Receiver {
    const { board } = this;
    const copy = <T>(shape: Shape<T>, value: T): T =>
      fromJson(shape, jsonOf(shape, value, board.ids), ids, 'copy');
    const held = board.partners.get(genesis);
    return {
      ids,
      genesis: board.genesis,
      authority: copy(genesisShape, board.authority),
      partners: new Map(held === undefined ? [] : [[genesis, copy(partnerShape, held)]]),
      wallUs: wallUs(),
    };
  }

  /** Returns the signed report as JSON. */
  reportFor(genesis: string): unknown {
    this.checkBridge();
    const { ids, identity } = this.live;
    const report = this.writer.write(this.board, this.live.driver.node, genesis, signerOf(identity, ids));
    return jsonOf(reportShape, report, ids);
  }
}
