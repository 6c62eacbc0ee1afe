/** `GET /v1/account/entries`: every ledger document about the caller, including reversed entries and operators' memos. */
import type { Express } from 'express';
import { ledgerDocumentShape, type LedgerDocument } from '../../../core/economy/ledger/documents.ts';
import { subscriberOf } from '../../../core/economy/ledger/records.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { toJson } from '../../base/json-shape.ts';
import type { LiveNode } from '../../node/live-node.ts';
import type { Authenticator } from '../access/authenticator.ts';
import { awaitCatchUp, describeGap } from './billing-gap.ts';
import { shownDocumentsOf } from './cleared-names.ts';

export function routeOwnEntries(app: Express, live: LiveNode, authenticator: Authenticator): void {
  app.get('/v1/account/entries', async (request, response) => {
    const call = authenticator.admitPerson(request, response);
    if (call === null) return;
    await awaitCatchUp(live);
    const entries = findEntries(live, call.person).map(([hash, document]) => {
      const json = toJson(ledgerDocumentShape, shownTo(call.person, document), (peer) =>
        live.ids.idOf(peer),
      ) as object;
      return { hash, ...Object.fromEntries(Object.entries(json).filter(([, value]) => value !== null)) };
    });
    response.json({ entries, incomplete: describeGap(live)?.message });
  });
}

/** The limit of a transfer would tell its recipient the sender's balance. */
function shownTo(person: Peer, document: LedgerDocument): LedgerDocument {
  return document.kind === 'refund' && document.subscriber !== person
    ? { ...document, limit: null }
    : document;
}

function findEntries({ driver, ids }: LiveNode, person: Peer): [hash: string, LedgerDocument][] {
  const all = [...shownDocumentsOf(driver.node)];
  const subjects = new Set([ids.idOf(person)]);
  for (const [hash, document] of all) {
    if (subscriberOf(document) !== person) continue;
    subjects.add(hash);
    if (document.kind === 'subscription' && document.redemption)
      subjects.add(document.redemption.voucher.nonce);
  }
  return all.filter(([hash, document]) => subjects.has(hash) || subjects.has(referenceOf(document)));
}

/** Returns the account id, hash or invitation nonce to which a document refers, besides its subscriber. */
function referenceOf(document: LedgerDocument): string {
  switch (document.kind) {
    case 'name':
    case 'replacement':
      return document.account;
    case 'invitation':
    case 'withdrawal':
      return document.nonce;
    case 'assignment':
      return document.payment;
    case 'refund':
      return document.to ?? '';
    case 'reversal':
      return document.entry;
    default:
      return '';
  }
}
