/** Describes the service or income that a cluster would lose by signing a batch. */
import type { Board } from '../../core/board/board.ts';
import { relationsOf } from '../../core/board/relations.ts';
import type { RenewalAgenda } from '../../core/board/renewal.ts';
import type { BatchTerms } from '../../core/board/shapes.ts';
import type { PeeringTerms } from '../../core/schema/border-documents.ts';
import { formatAmount } from '../../live/client/amount-text.ts';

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
  return [...warnings, ...terms.peerings.flatMap((peering) => findPriceChanges(board, peering))];
}

/** New terms replace the earlier ones completely, so an offer without a price makes the service free. */
function findPriceChanges(board: Board, offer: PeeringTerms): string[] {
  const other = offer.left.genesis === board.genesis ? offer.right : offer.left;
  const current = relationsOf(board).find(
    ({ genesis, isPeered }) => isPeered && genesis === other.genesis,
  )?.peering;
  if (!current?.price) return [];
  const { currency } = current.price;
  return [offer.left, offer.right].flatMap(({ cluster, genesis, exports }) => {
    const oldMicros = priceOf(current, genesis);
    const newMicros = priceOf(offer, genesis);
    if (exports.length === 0 || oldMicros === 0) return [];
    const oldPrice = formatAmount(oldMicros, currency);
    if (!offer.price || newMicros === 0)
      return `these terms make ${cluster}'s models free of charge, instead of ${oldPrice} per 1,000 tokens. To keep a price, offer terms with --price.`;
    if (newMicros === oldMicros && offer.price.currency === currency) return [];
    return `these terms change ${cluster}'s price from ${oldPrice} to ${formatAmount(newMicros, offer.price.currency)} per 1,000 tokens.`;
  });
}

function priceOf({ left, price }: PeeringTerms, server: string): number {
  return (left.genesis === server ? price?.leftMicros : price?.rightMicros) ?? 0;
}
