import type { StepDone } from '../../agents/node.ts';
import { hashDocument } from '../../kernel/document-codec.ts';
import { createDocumentNamer } from '../../kernel/document-names.ts';
import type { Peer, Pure } from '../../kernel/peers.ts';
import { integer, peer, record, text, type Shape } from '../../kernel/shape.ts';
import { podId } from '../../schema/pod-terms.ts';
import type { RequestSpec } from '../../schema/request-spec.ts';
import {
  paymentTermsShape,
  spendingTermsShape,
  subscriptionTermsShape,
  tariffTermsShape,
  usageTermsShape,
  voucherTermsShape,
  ENTRY_TERMS,
  type LedgerDocument,
} from './documents.ts';
import { batchTermsShape, remittanceTermsShape, statementTermsShape } from './settlement-documents.ts';
import { findEarlierName } from '../../../migrations/records/ledger.ts';

/** Returns a document's name: the hash that is signed. */
export const nameOf = createDocumentNamer({
  tariff: tariffTermsShape,
  subscription: subscriptionTermsShape,
  payment: paymentTermsShape,
  spending: spendingTermsShape,
  voucher: voucherTermsShape,
  use: usageTermsShape,
  crossings: batchTermsShape,
  statement: statementTermsShape,
  remittance: remittanceTermsShape,
});

/** The prefix separates these hashes from those of any other document, and of any earlier version. */
const nameOfTerms = createDocumentNamer<Record<string, Shape>>(
  Object.fromEntries(Object.entries(ENTRY_TERMS).map(([kind, terms]) => [`entry ${kind}`, record(terms)])),
);

export function nameOfDocument(pure: Pure, document: LedgerDocument): string {
  switch (document.kind) {
    case 'tariff':
    case 'subscription':
    case 'payment':
    case 'spending':
      return nameOf(pure, document.kind, document);
    default:
      return findEarlierName(pure, document) ?? nameOfTerms(pure, `entry ${document.kind}`, document);
  }
}

const requestShape = record({
  sort: text(16),
  subscriber: peer,
  originBoot: integer,
  n: integer,
  model: text(128),
  prompt: text(128),
  maxTokens: integer,
  notAfterWallUs: integer,
});

const podDayShape = record({ sort: text(16), pod: podId, day: integer });

/** Returns the usage record id for one day of a pod. All hosts compute the same id, so the day is billed once. */
export function nameOfPodDay(pure: Pure, pod: string, day: number): string {
  return hashDocument(pure, podDayShape, { sort: 'pod', pod, day });
}

const stepShape = record({
  sort: text(16),
  subscriber: peer,
  originBoot: integer,
  n: integer,
  step: integer,
  beginByWallUs: integer,
});

/** Returns the usage record id for an agent step, so a step that is reported twice is billed once. */
export function nameOfStep(pure: Pure, { owner, ownerBoot, n, step, beginByWallUs }: StepDone): string {
  const names = { sort: 'step', subscriber: owner, originBoot: ownerBoot, n, step, beginByWallUs };
  return hashDocument(pure, stepShape, names);
}

const streamShape = record({ sort: text(16), request: text(128), gateway: peer });

/** Returns the usage record id for a started stream. A retry at another gateway gets a new id (R5.3-5). */
export function nameOfStream(pure: Pure, request: string, gateway: Peer): string {
  return hashDocument(pure, streamShape, { sort: 'stream', request, gateway });
}

/** Returns the usage record id for a request. A retry through any gateway gets the same id (R2-7). */
export function nameOfRequest(
  pure: Pure,
  request: {
    readonly origin: Peer;
    readonly originBoot: number;
    readonly n: number;
    readonly want: RequestSpec;
  },
): string {
  const { origin, originBoot, n, want } = request;
  const { model, prompt, maxTokens, notAfterWallUs } = want;
  return hashDocument(pure, requestShape, {
    sort: 'request',
    subscriber: origin,
    originBoot,
    n,
    model,
    prompt: prompt.hash,
    maxTokens,
    notAfterWallUs,
  });
}
