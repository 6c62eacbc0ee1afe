/** Lists the dates at which a cluster's signed documents expire. A document is due for renewal from half its lifetime. */
import type { Board } from './board.ts';
import { relationsOf } from './relations.ts';
import { wallUs } from './shapes.ts';
import { nodeNamesOf } from './supply.ts';

export interface DocumentExpiry {
  readonly kind: 'admission' | 'attestation' | 'peering';
  /** The name of the node, or of the peered cluster. */
  readonly subject: string;
  readonly untilMs: number;
  readonly isDue: boolean;
}

interface Validity {
  readonly fromWallUs: number;
  readonly untilWallUs: number;
}

export function isDue({ fromWallUs, untilWallUs }: Validity): boolean {
  return wallUs() >= (fromWallUs + untilWallUs) / 2;
}

/** Includes every member's documents, because operators renew them all in one batch. */
export function expiriesOn(board: Board): DocumentExpiry[] {
  const names = nodeNamesOf(board);
  const entry = (kind: DocumentExpiry['kind'], subject: string, validity: Validity): DocumentExpiry => ({
    kind,
    subject,
    untilMs: validity.untilWallUs / 1_000,
    isDue: isDue(validity),
  });
  return [
    ...board.members.flatMap(({ grant: { subject, certificate, attestations } }) => [
      entry('admission', names.get(subject)!, certificate),
      ...attestations.slice(0, 1).map((one) => entry('attestation', names.get(subject)!, one)),
    ]),
    ...relationsOf(board).flatMap(({ name, peering, revocation }) =>
      peering === null || revocation !== null ? [] : [entry('peering', name, peering)],
    ),
  ];
}
