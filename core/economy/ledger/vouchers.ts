/**
 * Vouchers let a gateway open an account without holding an operator's key.
 *
 * A voucher names one gateway, so redeeming it once needs no consensus. That gateway signs a subscription that contains
 * the voucher, and reveals it only once it is on disk. A crash therefore leaves the voucher either unused or spent.
 */
import type { Node } from '../../feature/node.ts';
import { aggregateMap } from '../../kernel/growing-map.ts';
import type { Peer, Pure } from '../../kernel/peers.ts';
import { peer, record, type Of } from '../../kernel/shape.ts';
import { NEVER_US } from '../../kernel/time.ts';
import { kindOf } from '../../schema/kinds.ts';
import { genesisHash } from '../../trust/genesis.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { reasonShape } from '../../wording/reason-shape.ts';
import { isOperator, recordsOf, subscriptionOf } from './accounts.ts';
import { redemptionShape, type LedgerDocument, type Subscription, type Voucher } from './documents.ts';
import { nameOf } from './names.ts';
import { ledgerOf, MAX_WAITING, putDocument, type LedgerStep } from './state.ts';

/** The client repeats this request for as long as the reply is `voucher-pending`. The reply '' confirms the account. */
export const REDEEM = kindOf('REQUEST', 15);
export const REDEEMED = kindOf('ANNOUNCE', 14);

declare module '../../kernel/payload.ts' {
  interface Bodies {
    [REDEEM]: Redeem;
    [REDEEMED]: Redeemed;
  }
}

export const redeemShape = record({ subscriber: peer, redemption: redemptionShape });
export type Redeem = Readonly<Of<typeof redeemShape>>;
export const redeemedShape = record({ fault: reasonShape(256) });
export type Redeemed = Readonly<Of<typeof redeemedShape>>;

const PENDING = because('voucher-pending');

/** Returns true if one of these operators signed the subscription's voucher, and its subscriber and gateway redeemed it. */
export function isRedeemed(pure: Pure, operators: readonly Peer[], subscription: Subscription): boolean {
  const { genesis, subscriber, fromWallUs, untilWallUs, prepaidTokens, signatures } = subscription;
  const { voucher, acceptance } = subscription.redemption!;
  const name = nameOf(pure, 'voucher', voucher);
  return (
    voucher.genesis === genesis &&
    voucher.prepaidTokens === prepaidTokens &&
    fromWallUs < voucher.untilWallUs &&
    untilWallUs === NEVER_US &&
    operators.includes(voucher.operator) &&
    pure.verify(voucher.operator, name, voucher.signature) &&
    pure.verify(subscriber, name, acceptance) &&
    signatures.length === 1 &&
    signatures[0].operator === voucher.gateway &&
    pure.verify(voucher.gateway, nameOf(pure, 'subscription', subscription), signatures[0].signature)
  );
}

/** Returns true if the ledger has an account from the document's voucher. A faulty gateway thus cannot reuse a voucher. */
export function reusesVoucher(node: Node, document: LedgerDocument): boolean {
  if (document.kind !== 'subscription' || !document.redemption) return false;
  return findAccount(node, document.redemption.voucher) !== undefined;
}

function addWithdrawal(nonces: Set<string>, document: LedgerDocument): void {
  if (document.kind === 'withdrawal') nonces.add(document.nonce);
}

function isWithdrawn({ features: { ledger } }: Node, { nonce }: Voucher): boolean {
  return ledger !== null && aggregateMap(ledger.documents, () => new Set<string>(), addWithdrawal).has(nonce);
}

function findAccount({ features, pure }: Node, voucher: Voucher): Subscription | undefined {
  const ledger = features.ledger;
  if (ledger === null) return undefined;
  const accounts = aggregateMap(
    ledger.documents,
    () => new Map<string, Subscription>(),
    (index, document) => {
      if (document.kind === 'subscription' && document.redemption)
        index.set(nameOf(pure, 'voucher', document.redemption.voucher), document);
    },
    findAccount,
  );
  return accounts.get(nameOf(pure, 'voucher', voucher));
}

/** Returns null if the subscriber can redeem the voucher here, '' if it already has, and otherwise the obstacle. */
export function checkVoucher(node: Node, wallUs: number, voucher: Voucher, subscriber: Peer): Reason | null {
  const { pure, config } = node;
  const { operator, gateway, signature } = voucher;
  if (gateway !== node.self || voucher.genesis !== genesisHash(pure, config.genesis))
    return because('voucher-other-gateway');
  if (operator < 0 || !pure.verify(operator, nameOf(pure, 'voucher', voucher), signature))
    return because('voucher-damaged');
  const opened = findAccount(node, voucher);
  const hasAccount = subscriptionOf(node, subscriber, Math.max(wallUs, opened?.fromWallUs ?? 0)) !== null;
  if (opened !== undefined)
    return opened.subscriber === subscriber && hasAccount ? '' : because('voucher-used');
  const ledger = node.features.ledger;
  const pending = [...(ledger?.redeeming.values() ?? [])];
  const isRival = (one: Subscription): boolean =>
    one.subscriber === subscriber || one.redemption!.voucher.nonce === voucher.nonce;
  if (pending.length >= MAX_WAITING || pending.some(isRival)) return PENDING;
  if (isWithdrawn(node, voucher)) return because('voucher-withdrawn');
  if (wallUs >= voucher.untilWallUs) return because('voucher-expired');
  if (!isOperator(node, operator)) return because('voucher-signer');
  if (voucher.epoch !== node.epoch) return because('voucher-predates-data');
  if (hasAccount) return because('has-account');
  // A voucher names no key, so it must not undo an operator's decision about this one.
  if (recordsOf(node).subscriptions.has(subscriber)) return because('account-closed');
  const size = (ledger?.documents.size ?? 0) + pending.length;
  return size >= config.parameters.maxLedger ? because('ledger-full') : null;
}

export function redeem(step: LedgerStep, { subscriber, redemption }: Redeem): Reason {
  const { node, now } = step;
  const { voucher, acceptance } = redemption;
  const known = checkVoucher(node, now.wallUs, voucher, subscriber);
  if (known !== null) return known;
  if (subscriber < 0 || !node.pure.verify(subscriber, nameOf(node.pure, 'voucher', voucher), acceptance))
    return because('voucher-unaccepted');
  const { genesis, prepaidTokens } = voucher;
  const terms = { genesis, subscriber, fromWallUs: now.wallUs, untilWallUs: NEVER_US, prepaidTokens };
  const n = step.sign(nameOf(node.pure, 'subscription', terms));
  ledgerOf(step).redeeming.set(n, { ...terms, signatures: [], redemption });
  return PENDING;
}

export function storeRedemption(step: LedgerStep, n: number, signature: string): void {
  const { redeeming } = step.state!;
  const { pure, self } = step.node;
  const subscription = { ...redeeming.get(n)!, signatures: [{ operator: self, signature }] };
  redeeming.delete(n);
  if (isWithdrawn(step.node, subscription.redemption!.voucher)) return;
  redeeming.set(
    step.keep(nameOf(pure, 'subscription', subscription), documentOf(subscription)),
    subscription,
  );
}

/** Adds a subscription to the ledger if the write `n` has stored one. */
export function publishRedemption(step: LedgerStep, n: number): void {
  const { redeeming } = step.state!;
  const subscription = redeeming.get(n);
  if (subscription === undefined) return;
  redeeming.delete(n);
  putDocument(
    step,
    nameOf(step.node.pure, 'subscription', subscription),
    documentOf(subscription),
    true,
    true,
  );
}

function documentOf(subscription: Subscription): LedgerDocument {
  return { kind: 'subscription', ...subscription };
}
