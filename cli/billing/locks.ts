/** `watershed ledger lock`, `unlock`, `keys` and `revoke`. */
import { measuresInForce, measuresOf } from '../../core/economy/ledger/standing.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { ApiKeyClient, type ListedKey } from '../../live/client/api-keys.ts';
import { rethrowAsCallFailed } from '../../live/client/caller.ts';
import type { ClusterOptions } from '../connection/cluster-client.ts';
import { escapeControls, printLine } from '../terminal/lines.ts';
import { findSubscriber, labelOf } from './account-names.ts';
import { findKey, printKeys } from './keys.ts';
import { printKnownEntry, withLedger, type Session } from './ledger-entry.ts';
import { checkReason, draftLiftings, draftMeasure, ENFORCERS, enterEverywhere } from './measure-delivery.ts';
import type { YesOption } from '../terminal/confirm.ts';
import { confirmAct } from './acts.ts';
import { checkLockTarget, noteFormerAccount } from './former-accounts.ts';

export interface ReasonOptions extends ClusterOptions, YesOption {
  readonly reason?: string;
}

export function lockAccount(who: string, options: ReasonOptions): Promise<number> {
  const { reason } = options;
  checkReason(reason);
  return withLedger(options, async (session) => {
    const { ledger, log } = session;
    const account = findSubscriber(session, who);
    checkLockTarget(session, who, account);
    const known = measuresInForce(ledger.records!, account, 'lock').at(-1);
    const isRepeated = known !== undefined && known.reason === reason;
    const lock = isRepeated
      ? ledger.documents.get(known.name)!
      : draftMeasure(session, account, { kind: 'lock' }, reason);
    const powers = log.authority.operators.includes(account)
      ? ' The key keeps its powers as an operator.'
      : '';
    return enterEverywhere(
      session,
      ENFORCERS,
      [lock],
      `${labelOf(session, account)} is locked, and its API keys are revoked.${powers}`,
    );
  });
}

export function unlockAccount(who: string, options: ReasonOptions): Promise<number> {
  checkReason(options.reason);
  return withLedger(options, async (session) => {
    const account = findSubscriber(session, who);
    noteFormerAccount(session, who, account);
    const label = labelOf(session, account);
    const locks = measuresOf(session.ledger.records!, account, 'lock');
    if (locks.length === 0) return printLine(`${label} is not locked, so nothing has changed.`);
    const liftings = draftLiftings(session, locks, options.reason);
    return enterEverywhere(
      session,
      ENFORCERS,
      liftings,
      `${label} is unlocked. Its earlier API keys stay revoked.`,
    );
  });
}

async function readKeys(session: Session, account: Peer): Promise<ListedKey[]> {
  const client = new ApiKeyClient(session.caller.identity, session.gatewayUrls);
  return client.list(session.ids.idOf(account)).catch(rethrowAsCallFailed);
}

export function listAccountKeys(
  who: string,
  options: ClusterOptions & { readonly json?: boolean },
): Promise<number> {
  return withLedger(options, async (session) => {
    const account = findSubscriber(session, who);
    printKeys(
      await readKeys(session, account),
      options.json === true,
      `${labelOf(session, account)} has no API keys.`,
    );
  });
}

export function revokeAccountKey(who: string, word: string, options: ReasonOptions): Promise<number> {
  checkReason(options.reason);
  return withLedger(options, async (session) => {
    const { ledger } = session;
    const account = findSubscriber(session, who);
    const keys = await readKeys(session, account);
    const { id, grant } = findKey(
      keys,
      word,
      'the account has no API key with this id or name; see watershed ledger keys',
    );
    const known = measuresOf(ledger.records!, account, 'revocation').find(({ key }) => key === id);
    const revocation =
      ledger.documents.get(known?.name ?? '') ??
      draftMeasure(session, account, { kind: 'revocation', key: id }, options.reason);
    if (known === undefined)
      await confirmAct(session, revocation, options, `You are about to revoke "${grant.label}":`);
    else printKnownEntry(session, known.name);
    return enterEverywhere(
      session,
      ['gateway'],
      [revocation],
      `Revoked the API key "${escapeControls(grant.label)}" of ${labelOf(session, account)}.`,
    );
  });
}
