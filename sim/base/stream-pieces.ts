/** The interval between stream pieces. A replayed trace times only first and last tokens, so it needs few pieces. */
import { SECOND_US } from '../../core/kernel/time.ts';
import { DEFAULT_PARAMETERS, type Parameters } from '../../core/schema/parameters.ts';
import type { ResolvedScenario, ResolvedWorkload } from '../scenario/resolved.ts';
import { isTraced } from './trace-rows.ts';
import type { Warning } from './warnings.ts';

export const TRACE_PIECE_US = 5 * SECOND_US;

function isStreamed({ streaming }: ResolvedWorkload): boolean {
  return (streaming?.streamedPpm ?? 0) > 0;
}

/** Returns true if there are streams, and all come from traces. */
export function streamsOnlyTraces(workloads: readonly ResolvedWorkload[]): boolean {
  return workloads.some(isStreamed) && workloads.filter(isStreamed).every(isTraced);
}

/** Returns the parameter that undoes the default for traces. An interval that the scenario sets itself stays. */
export function undoTracePieces({ hasTracePieces }: ResolvedScenario): Partial<Parameters> {
  return hasTracePieces === true ? { pieceUs: DEFAULT_PARAMETERS.pieceUs } : {};
}

/** Returns the `pieceUs` field of a summary or report, if streams have fewer pieces than in a live chat. */
export function reportPieces({ parameters: { pieceUs }, workloads }: ResolvedScenario): { pieceUs?: number } {
  return pieceUs > DEFAULT_PARAMETERS.pieceUs && workloads.some(isStreamed) ? { pieceUs } : {};
}

/** Returns the sentence for a report that has `pieceUs`. */
export function describePieces({ pieceUs }: { readonly pieceUs?: number }): string[] {
  return pieceUs === undefined
    ? []
    : [
        `Streams sent a piece every ${pieceUs / SECOND_US} s after the first token. For the interval of a live chat, set parameters.piece to 100ms.`,
      ];
}

/** The effect of loss depends on the interval, because a lost first piece is noticed only when the second arrives. */
export function losesMessages({ faults, network }: Pick<ResolvedScenario, 'faults' | 'network'>): boolean {
  return network.lossPpm > 0 || faults.some(({ kind }) => kind === 'loss');
}

/** Under loss, pieces are coarse only if the scenario or fast mode chooses that. */
export function listPieceWarnings(scenario: ResolvedScenario): Warning[] {
  if (reportPieces(scenario).pieceUs === undefined || !losesMessages(scenario)) return [];
  const text =
    'with coarse stream pieces, message loss delays first tokens more; set parameters.piece to 100ms to study loss';
  return [{ type: 'note', kind: 'coarse-pieces', text }];
}
