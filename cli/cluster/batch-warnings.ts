/** Describes the service that a cluster would lose by signing a batch. */
import { relationsOf } from '../../core/board/relations.ts';
import type { RenewalAgenda } from '../../core/board/renewal.ts';
import type { BatchTerms } from '../../core/board/shapes.ts';

export function findBatchWarnings(agenda: RenewalAgenda, terms: BatchTerms): string[] {
  const { board } = agenda;
  const warnings: string[] = [];
  const gap = agenda.findAuditGap(terms);
  if (gap !== null) {
    const names = gap.unaudited.map(({ name }) => name).join(', ');
    const writes = gap.stopsWrites ? ' No verified pod host remains, so all pod writes will fail.' : '';
    warnings.push(
      `the cluster requires audits, so ${names} will count as community after this renewal.${writes} To avoid that, have an auditor run \`watershed trust audit NODE\`, or pass \`watershed propose TITLE --require-audits off\`.`,
    );
  }
  const partners = relationsOf(board).flatMap(({ isPeered, name }) => (isPeered ? name : []));
  if (terms.record?.bridges.length === 0 && board.record?.bridges.length !== 0 && partners.length > 0)
    warnings.push(
      `this drops the last bridge, which cuts the cluster off from ${partners.join(', ')}. To stay connected, admit another bridge.`,
    );
  return warnings;
}
