/** Invitation links. The voucher is in the URL fragment, which browsers send to no server. */
import { monthOf, startOfMonth, type Billing } from '../../core/economy/billing/calendar.ts';
import { tariffShape, voucherShape, type Tariff, type Voucher } from '../../core/economy/ledger/documents.ts';
import { nameOf } from '../../core/economy/ledger/names.ts';
import { decodeDocument, DocumentEncoder } from '../../core/kernel/document-codec.ts';
import type { Ids } from '../../core/kernel/peers.ts';
import { because } from '../../core/wording/reason.ts';
import { unwrapLine } from '../base/gateway-invitation.ts';
import { LiveIds, signHash, type Identity } from '../base/identity.ts';
import { fromJson } from '../base/json-shape.ts';
import { formatAmount } from './amount-text.ts';
import { formatTime } from './times.ts';
import { GatewayCalls, GatewayRefused } from './gateway-calls.ts';

const PATIENCE_MS = 20_000;

export function formatInvitationLink(origin: string, voucher: Voucher, ids: Ids): string {
  const bytes = new DocumentEncoder(ids).document(voucherShape, voucher);
  return `${origin}/member/#voucher=${Buffer.from(bytes).toString('base64url')}`;
}

/** `voucher` is null if the link is damaged. */
export function readInvitationLink(link: string, ids: Ids): { token: string; voucher: Voucher | null } {
  const [, token = ''] = /(?:^|[#=])((?:[\w-]{4})+(?:[\w-]{2,3})?)[.,)]?$/.exec(unwrapLine(link)) ?? [];
  return { token, voucher: decodeDocument(Buffer.from(token, 'base64url'), voucherShape, ids) };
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
  readonly billing: Billing;
  readonly tariffs: readonly { readonly tariff: T; readonly fromWallUs: number }[];
}

/** States the first two monthly fees of an account that opens at `wallUs`. Returns null if both are zero. */
export function describeFirstFees(
  { tariffs, wallUs, billing }: Omit<VoucherTerms, 'prepaidTokens'>,
  formatDate = (atUs: number): string => formatTime(atUs, 0),
): string | null {
  if (tariffs.length === 0) return null;
  const firstUs = Math.max(wallUs, tariffs[0].fromWallUs);
  const fees = [firstUs, startOfMonth(billing, monthOf(billing, firstUs) + 1)].map((atUs) => ({
    ...tariffs.findLast(({ fromWallUs }) => fromWallUs <= atUs)!.tariff,
    when: atUs === wallUs ? 'at once' : `on ${formatDate(atUs)}`,
  }));
  if (fees.every(({ fixedMicros }) => fixedMicros === 0)) return null;
  const [first, second] = fees.map(
    ({ fixedMicros, currency, when }) => `${formatAmount(fixedMicros, currency)} ${when}`,
  );
  return `The monthly fee is charged in full, even for part of a month. Joining now costs ${first}, and the next fee is ${second}.`;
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
  const ids = new LiveIds([]);
  const { token, voucher } = readInvitationLink(link, ids);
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
