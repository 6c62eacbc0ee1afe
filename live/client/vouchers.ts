/** Invitation links. The voucher is in the URL fragment, which browsers send to no server. */
import { tariffShape, voucherShape, type Tariff, type Voucher } from '../../core/economy/ledger/documents.ts';
import { nameOf } from '../../core/economy/ledger/names.ts';
import { decodeDocument, DocumentEncoder } from '../../core/kernel/document-codec.ts';
import type { Ids } from '../../core/kernel/peers.ts';
import { because } from '../../core/wording/reason.ts';
import { unwrapLine } from '../base/gateway-invitation.ts';
import { LiveIds, signHash, type Identity } from '../base/identity.ts';
import { fromJson } from '../base/json-shape.ts';
import { GatewayCalls, GatewayRefused } from './gateway-calls.ts';

const PATIENCE_MS = 20_000;

export function formatInvitationLink(origin: string, voucher: Voucher, ids: Ids): string {
  const bytes = new DocumentEncoder(ids).document(voucherShape, voucher);
  return `${origin}/member/#voucher=${Buffer.from(bytes).toString('base64url')}`;
}

/**
 * Opens an account for a key, or rejects with GatewayRefused. Repeating the call with the same key is safe.
 * @param link an invitation link, its fragment, or the voucher in it
 */
export function redeemVoucher(
  identity: Identity,
  gatewayUrl: string,
  link: string,
): Promise<{ cluster: string; subscriber: string; prepaidTokens: number }> {
  return postVoucher(identity, gatewayUrl, link, true);
}

/** What an account would cost, as stated by the gateway at `wallUs`. */
export interface VoucherTerms<T = Tariff> {
  readonly prepaidTokens: number;
  readonly wallUs: number;
  readonly tariffs: readonly { readonly tariff: T; readonly fromWallUs: number }[];
}

/** Reads a voucher's terms without spending it. Rejects with GatewayRefused if this key could not redeem it. */
export async function readVoucherTerms(
  identity: Identity,
  gatewayUrl: string,
  link: string,
): Promise<VoucherTerms> {
  const terms = await postVoucher<VoucherTerms<unknown>>(identity, gatewayUrl, link, false);
  const read = (json: unknown): Tariff => fromJson(tariffShape, json, new LiveIds([]), 'tariff') as Tariff;
  return { ...terms, tariffs: terms.tariffs.map((one) => ({ ...one, tariff: read(one.tariff) })) };
}

async function postVoucher<T>(
  identity: Identity,
  gatewayUrl: string,
  link: string,
  isAccepted: boolean,
): Promise<T> {
  const [, token = ''] = /(?:^|[#=])((?:[\w-]{4})+(?:[\w-]{2,3})?)[.,)]?$/.exec(unwrapLine(link)) ?? [];
  const ids = new LiveIds([]);
  const voucher = decodeDocument(Buffer.from(token, 'base64url'), voucherShape, ids);
  if (voucher === null) throw GatewayRefused.definitely('VOUCHER_INVALID', because('voucher-damaged'));
  const acceptance = isAccepted ? signHash(identity, nameOf(ids, 'voucher', voucher)) : '';
  const answer = await new GatewayCalls(identity, [gatewayUrl]).ask({
    method: 'POST',
    path: '/v1/vouchers',
    headers: { 'content-type': 'application/json' },
    body: Buffer.from(JSON.stringify({ voucher: token, subscriber: identity.id, acceptance })),
    patienceMs: PATIENCE_MS,
  });
  return JSON.parse(Buffer.from(answer).toString('utf8'));
}
