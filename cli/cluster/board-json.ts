/** The items that wait for signatures, as `cluster sign --json` prints them. */
import { batchTermsShape, draftTermsShape, fingerprintOf, jsonOf } from '../../core/board/shapes.ts';
import { countNeeded } from '../../core/board/drafts.ts';
import { countMissing } from '../../core/board/waiting.ts';
import { PEER } from '../../core/trust/attestation.ts';
import { findBatchWarnings } from './batch-warnings.ts';
import type { BoardView, DraftItem } from './board-access.ts';
import { admissionChoicesOf, type Choices } from './selection.ts';
import { describeLogItem, listLogItems, type LogItem } from './log-documents.ts';
import { describeEntry } from './item-text.ts';

export function pendingToJson(view: BoardView, choices: Choices): object {
  const { ids, authority, genesis } = view.board;
  const batches = view.agenda
    .list(admissionChoicesOf(choices, PEER))
    .map(({ code, kind, terms, signers }) => ({
      fingerprint: code,
      kind,
      signers: signers.map((one) => ids.idOf(one)),
      needed: authority.threshold,
      warnings: findBatchWarnings(view.agenda, terms),
      terms: jsonOf(batchTermsShape, terms, ids),
    }));
  const drafts = view.drafts
    .filter(({ fault: error }) => error === '')
    .map((draft) => draftToJson(view, draft));
  return {
    cluster: authority.cluster,
    fingerprint: fingerprintOf(genesis),
    pending: [...batches, ...drafts, ...listLogItems(view.log).map((item) => logItemToJson(view, item))],
    deadlines: view.deadlines,
  };
}

function draftToJson(view: BoardView, draft: DraftItem): object {
  const { ids, authority } = view.board;
  const { code, terms, signers } = draft;
  return {
    fingerprint: code,
    kind: terms.charter === null ? 'entry' : 'charter',
    signers: signers.map((one) => ids.idOf(one)),
    needed: countNeeded(terms, authority),
    warnings: [],
    description: terms.charter === null ? describeEntry(view, draft) : undefined,
    terms: jsonOf(draftTermsShape, terms, ids),
  };
}

function logItemToJson({ log }: BoardView, item: LogItem): object {
  const { code, kind, hash, signers } = item;
  return {
    fingerprint: code,
    kind,
    signers: signers.map((one) => log.ids.idOf(one)),
    needed: signers.length + countMissing(item),
    warnings: [],
    description: describeLogItem(log, item),
    terms: { entry: hash },
  };
}
