/** `/v1/vouchers`: an operator reads what a voucher for this gateway must state, and an invited person redeems one. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Express, RequestHandler } from 'express';
import { tariffsOf } from '../../../core/economy/ledger/accounts.ts';
import {
  tariffShape,
  voucherShape,
  type Voucher,
  type Redemption,
} from '../../../core/economy/ledger/documents.ts';
import { nameOf } from '../../../core/economy/ledger/names.ts';
import { checkVoucher, REDEEM, REDEEMED } from '../../../core/economy/ledger/vouchers.ts';
import { decodeDocument } from '../../../core/kernel/document-codec.ts';
import { NOBODY } from '../../../core/kernel/peers.ts';
import { peer, record, text } from '../../../core/kernel/shape.ts';
import { READY } from '../../../core/node/node-state.ts';
import { NOT_READY, UNKNOWN_OUTCOME } from '../../../core/schema/outcomes.ts';
import { because, codeOf, type Reason } from '../../../core/wording/reason.ts';
import { LiveIds } from '../../base/identity.ts';
import { fromJson, toJson } from '../../base/json-shape.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { sendRequestError } from '../access/authenticator.ts';
import type { GatewayUser } from '../inference/gateway-user.ts';
import { sendError, sendRefused } from '../base/http-replies.ts';
import { requestIdOfKey } from '../base/idempotency-keys.ts';
import { userPortOf } from '../access/user-listener.ts';
import { awaitCatchUp } from './billing-gap.ts';

const WAIT_MS = 5_000;
const POLL_MS = 50;
const bodyShape = record({ voucher: text(1_024), subscriber: peer, acceptance: text(256) });
const ERRORS: Readonly<Record<string, readonly [status: number, code: string]>> = {
  'voucher-used': [409, 'VOUCHER_USED'],
  'voucher-expired': [410, 'VOUCHER_EXPIRED'],
  'voucher-withdrawn': [410, 'VOUCHER_WITHDRAWN'],
  'account-closed': [409, 'ACCOUNT_CLOSED'],
  'has-account': [409, 'HAS_ACCOUNT'],
  'ledger-full': [507, 'LEDGER_FULL'],
};

export interface VoucherGateway {
  readonly id: string;
  readonly name: string;
  readonly epoch: number;
  readonly wallMs: number;
  /** The user port's URL, or its gateway invitation if its certificate is self-signed. Null for a relayed request. */
  readonly address: string | null;
  /** Set if the certificate is not valid for `address`. */
  readonly addressWarning: string | null;
}

export function routeVouchers(
  app: Express,
  live: LiveNode,
  user: GatewayUser,
  readBody: RequestHandler,
): void {
  const whenReady: RequestHandler = (_request, response, next) => {
    if (live.driver.node.phase === READY) next();
    else sendRefused(live, response, NOT_READY, null, { detail: 'the gateway is starting; retry later' });
  };

  app.get('/v1/vouchers', whenReady, (request, response) => {
    response.json({
      id: live.identity.id,
      name: live.config.name,
      epoch: live.driver.node.epoch,
      wallMs: Date.now(),
      address: userPortOf(request)?.invitation ?? null,
      addressWarning: userPortOf(request)?.addressWarning ?? null,
    } satisfies VoucherGateway);
  });

  app.post('/v1/vouchers', readBody, whenReady, async (request, response) => {
    const refuse = (detail: Reason): void => {
      const [status, code] = ERRORS[codeOf(detail) ?? ''] ?? [400, 'VOUCHER_INVALID'];
      if (codeOf(detail) !== 'voucher-pending') return sendError(response, status, code, detail);
      sendRefused(
        live,
        response,
        UNKNOWN_OUTCOME,
        { code: UNKNOWN_OUTCOME, detail, retryAfterUs: 0, rejected: [] },
        {},
      );
    };
    // A gateway that has just returned may not have heard of a withdrawal yet.
    await awaitCatchUp(live);
    try {
      // Anybody can call this route, so no id enters the node's bounded table until the voucher is known to be usable.
      const scratch = new LiveIds([]);
      const known = { ...live.ids.forStrangers, peerOf: (id: string) => live.ids.find(id) ?? NOBODY };
      const { voucher: token, subscriber, acceptance } = fromJson(bodyShape, request.body, scratch, 'body');
      const voucher = decodeDocument(Buffer.from(token, 'base64url'), voucherShape, known);
      if (voucher === null) return refuse(because('voucher-damaged'));
      const { node } = live.driver;
      const id = scratch.idOf(subscriber);
      const obstacle = checkVoucher(node, Date.now() * 1_000, voucher, known.peerOf(id));
      if (obstacle) return refuse(obstacle);
      if (acceptance === '') return void response.json(termsOf(live, voucher));
      if (!scratch.verify(subscriber, nameOf(node.pure, 'voucher', voucher), acceptance))
        return refuse(because('voucher-unaccepted'));
      const error = await submit(user, live.ids.peerOf(id), { voucher, acceptance });
      if (error !== '') return refuse(error);
      response.json({
        cluster: node.config.genesis.cluster,
        subscriber: id,
        prepaidTokens: voucher.prepaidTokens,
      });
    } catch (error) {
      sendRequestError(live, response, null, error);
    }
  });
}

function termsOf({ driver, ids }: LiveNode, { prepaidTokens }: Voucher): object {
  const tariffs = tariffsOf(driver.node).map(({ tariff, fromWallUs }) => ({
    tariff: toJson(tariffShape, tariff, (signer) => ids.idOf(signer)),
    fromWallUs,
  }));
  const { billingDayUs, billingMonthUs } = driver.node.config.parameters;
  return { prepaidTokens, wallUs: Date.now() * 1_000, billing: { billingDayUs, billingMonthUs }, tariffs };
}

/** Repeats the request until the account is on disk, the voucher is refused, or the time is up. */
async function submit(user: GatewayUser, subscriber: number, redemption: Redemption): Promise<Reason> {
  for (const endMs = performance.now() + WAIT_MS; performance.now() < endMs; await sleep(POLL_MS)) {
    const id = { owner: subscriber, ...requestIdOfKey('', null) };
    const reply = await user.owner.calls.ask(id, REDEEM, { subscriber, redemption }, WAIT_MS);
    if (reply?.kind !== REDEEMED) break;
    const { fault: error } = reply.body;
    if (codeOf(error) !== 'voucher-pending') return error;
  }
  return because('voucher-pending');
}
