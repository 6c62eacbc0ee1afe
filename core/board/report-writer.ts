/** Writes the reports that a bridge sends to the bridges of other clusters. */
import type { Node } from '../feature/node.ts';
import { CLUSTER } from '../governance/documents/documents.ts';
import { openDocumentsOf, type Archive } from '../governance/log/archive.ts';
import { memoryOf } from '../models/registry.ts';
import { doesExport, sideOf } from '../peering/peering.ts';
import type { KnownModel } from '../schema/config.ts';
import { MAX_MODELS } from '../schema/manifest.ts';
import { isRemoved } from '../trust/genesis.ts';
import type { Board } from './board.ts';
import { relationsOf } from './relations.ts';
import { writeLog } from './reported-log.ts';
import { hashOf, reportTermsShape, type Report, type ReportTerms, type Signer } from './shapes.ts';
import { memberCardsOf, nodeNamesOf } from './supply.ts';

/** An unchanged report is signed again after this time, in case a bridge with a faster clock has superseded it. */
const REISSUE_US = 3_600_000_000;

export function signReport(terms: ReportTerms, { ids, sign }: Signer): Report {
  return { ...terms, signature: sign(hashOf('report', reportTermsShape, terms, ids)) };
}

export class ReportWriter {
  /** The latest report for each partner. It is signed again when its contents change. */
  private readonly issued = new Map<string, { readonly contents: string; readonly report: Report }>();

  write(board: Board, node: Node, partner: string, signer: Signer): Report {
    const undated = termsFor(board, node, partner);
    const archive = archiveOf(node);
    const log = archive === null ? '' : `${archive.chain.head} ${countResolutions(archive)}`;
    // A removal can begin or end without a new entry in the log.
    const removed = undated.record.bridges.filter(({ peer }) => isRemoved(board.authority, peer)).length;
    const contents = `${hashOf('report', reportTermsShape, undated, board.ids)} ${log} ${removed}`;
    const last = this.issued.get(partner);
    if (last?.contents === contents && last.report.issuedWallUs >= board.wallUs - REISSUE_US)
      return last.report;
    const issuedWallUs = Math.max(board.wallUs, (last?.report.issuedWallUs ?? 0) + 1);
    const decisions = archive === null ? '' : writeLog(node.pure, node.given.genesis, archive);
    const report = signReport({ ...undated, decisions, issuedWallUs }, signer);
    this.issued.set(partner, { contents, report });
    return report;
  }
}

function termsFor(board: Board, node: Node, genesis: string): ReportTerms {
  const relation = relationsOf(board).find((one) => one.genesis === genesis);
  const side = relation !== undefined && relation.isPeered ? sideOf(relation.peering!, board.genesis) : null;
  const names = nodeNamesOf(board);
  const visible = memberCardsOf(board).filter(({ roles }) =>
    roles.some((role) => role === 'bridge' || role === 'compute'),
  );
  return {
    to: genesis,
    bridge: node.self,
    record: board.record!,
    decisions: '',
    offers: relation?.ownOffers ?? [],
    revocations: relation?.ownRevocations ?? [],
    models: modelsOf(board, node)
      .filter(({ name }) => side !== null && doesExport(side, name))
      .slice(0, MAX_MODELS),
    names: side === null ? [] : visible.map((card) => ({ node: card.node, name: names.get(card.node)! })),
    issuedWallUs: 0,
  };
}

/**
 * Returns the models that the bridge offers now, and those that members have pinned. A partner's gateways refuse any other
 * name as unknown, so a pinned model stays listed while its compute node is down or the bridge is starting.
 */
function modelsOf(board: Board, node: Node): KnownModel[] {
  const withheld = node.config.decided?.withheldModels ?? [];
  const pinned = memberCardsOf(board).flatMap(({ models }) => models.map(({ name }) => name));
  return [...new Set([...(node.bridge?.sessions.ownModels ?? []), ...pinned])]
    .filter((name) => !withheld.includes(name))
    .sort((left, right) => (left < right ? -1 : 1))
    .map((name) => ({ name, requiredMemoryBytes: memoryOf(node, name) ?? 0 }));
}

/** Returns the decision log for a partner, but only if it has changed the operators, ever removed a node or settled a fork. */
function archiveOf({ config, given, features }: Node): Archive | null {
  const archive = features.governance?.scopes.get(CLUSTER)?.archive;
  if (archive === undefined) return null;
  const hasRemoved = (config.decided?.removals.size ?? 0) > 0;
  return config.genesis !== given.genesis || hasRemoved || countResolutions(archive) > 0 ? archive : null;
}

export function countResolutions(archive: Archive): number {
  return openDocumentsOf(archive, 'resolution').length;
}
