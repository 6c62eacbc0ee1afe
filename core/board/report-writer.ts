/** Writes the reports that a bridge sends to the bridges of other clusters. */
import type { Node } from '../feature/node.ts';
import { CLUSTER } from '../governance/documents/documents.ts';
import { documentsIn, type Archive } from '../governance/log/archive.ts';
import { documentJson } from '../governance/log/exported-log.ts';
import { memoryOf } from '../models/registry.ts';
import { doesExport, sideOf } from '../peering/peering.ts';
import { genesisShape } from '../schema/admission-documents.ts';
import type { Board } from './board.ts';
import { relationsOf } from './relations.ts';
import { hashOf, jsonOf, reportTermsShape, type Report, type ReportTerms, type Signer } from './shapes.ts';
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
    const contents = `${hashOf('report', reportTermsShape, undated, board.ids)} ${archive?.chain.head}`;
    const last = this.issued.get(partner);
    if (last?.contents === contents && last.report.issuedWallUs >= board.wallUs - REISSUE_US)
      return last.report;
    const issuedWallUs = Math.max(board.wallUs, (last?.report.issuedWallUs ?? 0) + 1);
    const decisions = archive === null ? '' : writeDecisions(node, archive);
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
    models: (node.bridge?.sessions.ownModels ?? [])
      .filter((name) => side !== null && doesExport(side, name))
      .map((name) => ({ name, requiredMemoryBytes: memoryOf(node, name) ?? 0 })),
    names: side === null ? [] : visible.map((card) => ({ node: card.node, name: names.get(card.node)! })),
    issuedWallUs: 0,
  };
}

/** Returns the decision log for a partner, but only if it has changed the operators or removed a node. */
function archiveOf({ config, given, features }: Node): Archive | null {
  return config.genesis === given.genesis ? null : features.governance!.scopes.get(CLUSTER)!.archive;
}

function writeDecisions({ given, pure }: Node, archive: Archive): string {
  const documents = documentsIn(archive, 0, 1 + archive.decisions.length).map((one) =>
    documentJson(one, pure),
  );
  return JSON.stringify({
    format: 1,
    genesis: jsonOf(genesisShape, given.genesis, pure),
    names: {},
    documents,
  });
}
