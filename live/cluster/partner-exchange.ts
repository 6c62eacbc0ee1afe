/** A bridge's exchange of reports with the bridges of other clusters. */
import type { Shape } from '../../core/kernel/shape.ts';
import { memoryOf } from '../../core/models/registry.ts';
import { doesExport, sideOf } from '../../core/peering/peering.ts';
import { genesisShape } from '../../core/schema/admission-documents.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import { LiveIds, signHash } from '../base/identity.ts';
import { fromJson } from '../base/json-shape.ts';
import { describeDecisions } from '../http/decisions-http.ts';
import type { LiveNode } from '../node/live-node.ts';
import type { Contact } from '../net/peer-tls.ts';
import { callPeer } from './peer-calls.ts';
import { relationsOf } from '../../core/board/relations.ts';
import { mergeReport } from '../../core/board/reports.ts';
import {
  ClusterError,
  hashOf,
  jsonOf,
  partnerShape,
  reportShape,
  reportTermsShape,
  type Report,
  type ReportTerms,
} from '../../core/board/shapes.ts';
import { memberCardsOf, nodeNamesOf } from '../../core/board/supply.ts';
import { type LiveBoard, wallUs } from './live-board.ts';

/** An unchanged report is signed again after this time, in case a bridge with a faster clock has superseded it. */
const REISSUE_US = 3_600_000_000;

export class PartnerExchange {
  private readonly live: LiveNode;
  private readonly board: LiveBoard;
  /** The latest report for each partner. It is signed again when its contents change. */
  private readonly issued = new Map<string, { readonly contents: string; readonly report: Report }>();

  constructor(live: LiveNode, board: LiveBoard) {
    this.live = live;
    this.board = board;
  }

  /** True if the cluster's signed record lists this node. */
  get isBridge(): boolean {
    return this.board.record?.bridges.some(({ peer }) => peer === this.live.driver.node.self) === true;
  }

  /** Throws ClusterError unless this node is a bridge. */
  checkBridge(): void {
    if (!this.isBridge)
      throw new ClusterError(
        `${this.live.config.name} is not a bridge in the cluster's record; use a node with the bridge role, after \`watershed cluster sign\` has added it`,
      );
  }

  /** Sends this cluster's report to another cluster's bridge, and merges the report in the reply. */
  async exchange(genesis: string, contact: Contact, secret?: string): Promise<void> {
    const body = { report: this.reportFor(genesis), secret };
    const answer = await callPeer(this.live.identity, contact, 'report', body);
    this.receive(answer['report'], (sender) => {
      if (sender !== genesis)
        throw new ClusterError(`${contact.address} does not belong to the expected cluster`);
    });
  }

  /**
   * Merges a report from outside the cluster, and returns its cluster's genesis hash. `check` may refuse that cluster.
   * The report is first verified with a table of ids of its own, so that invalid reports cannot fill the node's table.
   */
  receive(json: unknown, check: (genesis: string) => void): string {
    const { board } = this;
    const ids = new LiveIds([]);
    const copy = <T>(shape: Shape<T>, value: T): T =>
      fromJson(shape, jsonOf(shape, value, board.ids), ids, 'copy');
    const report = fromJson(reportShape, json, ids, 'report');
    const sender = genesisHash(ids, report.record.genesis);
    check(sender);
    const known = board.partners.get(sender);
    const held = known === undefined ? undefined : copy(partnerShape, known);
    const partners = new Map(held === undefined ? [] : [[sender, held]]);
    const authority = copy(genesisShape, board.authority);
    if (mergeReport({ ids, genesis: board.genesis, authority, partners, wallUs: wallUs() }, report) !== held)
      board.mergeReport(fromJson(reportShape, json, board.ids.forStrangers, 'report'));
    return sender;
  }

  /** Returns the signed report as JSON. */
  reportFor(genesis: string): unknown {
    this.checkBridge();
    const { ids, identity } = this.live;
    const undated = this.termsFor(genesis);
    const contents = hashOf('report', reportTermsShape, undated, ids);
    let last = this.issued.get(genesis);
    if (last?.contents !== contents || last.report.issuedWallUs < wallUs() - REISSUE_US) {
      const terms = { ...undated, issuedWallUs: Math.max(wallUs(), (last?.report.issuedWallUs ?? 0) + 1) };
      const signature = signHash(identity, hashOf('report', reportTermsShape, terms, ids));
      this.issued.set(genesis, (last = { contents, report: { ...terms, signature } }));
    }
    return jsonOf(reportShape, last.report, ids);
  }

  private termsFor(genesis: string): ReportTerms {
    const { board } = this;
    const { node } = this.live.driver;
    const relation = relationsOf(board).find((one) => one.genesis === genesis);
    const side =
      relation !== undefined && relation.isPeered ? sideOf(relation.peering!, board.genesis) : null;
    const names = nodeNamesOf(board);
    const visible = memberCardsOf(board).filter(({ roles }) =>
      roles.some((role) => role === 'bridge' || role === 'compute'),
    );
    return {
      to: genesis,
      bridge: node.self,
      record: board.record!,
      decisions: this.decisions(),
      offers: relation?.ownOffers ?? [],
      revocations: relation?.ownRevocations ?? [],
      models: (node.bridge?.sessions.ownModels ?? [])
        .filter((name) => side !== null && doesExport(side, name))
        .map((name) => ({ name, requiredMemoryBytes: memoryOf(node, name) ?? 0 })),
      names: side === null ? [] : visible.map((card) => ({ node: card.node, name: names.get(card.node)! })),
      issuedWallUs: 0,
    };
  }

  /** Returns the decision log for a partner, but only if it has changed the operators or removed a node. */
  private decisions(): string {
    const { config, given } = this.live.driver.node;
    if (config.genesis === given.genesis) return '';
    const { format, genesis, documents } = describeDecisions(this.live);
    const decided = documents.filter((one) => 'charter' in (one as object) || 'decision' in (one as object));
    return JSON.stringify({ format, genesis, names: {}, documents: decided });
  }
}
