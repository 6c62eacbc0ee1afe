/** Invitation links. The voucher is in the URL fragment, which browsers send to no server. */
import { voucherShape, type Voucher } from '../../core/economy/ledger/documents.ts';
import { nameOf } from '../../core/economy/ledger/names.ts';
import { decodeDocument, DocumentEncoder } from '../../core/kernel/document-codec.ts';
import type { Ids } from '../../core/kernel/peers.ts';
import { because } from '../../core/wording/reason.ts';
import { unwrapLine } from '../base/gateway-invitation.ts';
import { LiveIds, signHash, type Identity } from '../base/identity.ts';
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
export async function redeemVoucher(
  identity: Identity,
  gatewayUrl: string,
  link: string,
): Promise<{ cluster: string; subscriber: string; prepaidTokens: number }> {
  const [, token = ''] = /(?:^|[#=])((?:[\w-]{4})+(?:[\w-]{2,3})?)[.,)]?$/.exec(unwrapLine(link)) ?? [];
  const ids = new LiveIds([]);
  const voucher = decodeDocument(Buffer.from(token, 'base64url'), voucherShape, ids);
  if (voucher === null) throw GatewayRefused.definitely('VOUCHER_INVALID', because('voucher-damaged'));
  const acceptance = signHash(identity, nameOf(ids, 'voucher', voucher));
  const answer = await new GatewayCalls(identity, [gatewayUrl]).ask({
    method: 'POST',
    path: '/v1/vouchers',
    headers: { 'content-type': 'application/json' },
    body: Buffer.from(JSON.stringify({ voucher: token, subscriber: identity.id, acceptance })),
    patienceMs: PATIENCE_MS,
  });
  return JSON.parse(Buffer.from(answer).toString('utf8'));
}
