/** `watershed ledger invitations` and `ledger withdraw`. */
import { type Voucher, entriesOf } from '../../core/economy/ledger/documents.ts';
import type { Ids } from '../../core/kernel/peers.ts';
import { Caller, CallFailed, readCard } from '../../live/client/caller.ts';
import { readLedger, type LedgerReport } from '../../live/client/ledger-client.ts';
import { formatTime } from '../../live/client/times.ts';
import { Treasurer } from '../../live/client/treasurer.ts';
import { readInvitationLink } from '../../live/client/vouchers.ts';
import type { ClusterOptions } from '../connection/cluster-client.ts';
import { alignColumns, COLUMNS, escapeControls, printError, printLine } from '../terminal/lines.ts';
import { UsageError, EXIT_TEMPORARY_FAILURE } from '../terminal/usage.ts';
import { filterByName } from './account-names.ts';
import { withLedger, type Session } from './ledger-entry.ts';

type Terms = Pick<Voucher, 'nonce' | 'invitee' | 'untilWallUs' | 'gateway'>;

interface Invitation extends Terms {
  readonly state: 'unused' | 'used' | 'withdrawn' | 'expired';
  /** The id of the account that it opened. */
  readonly account: string | null;
}

export function invitationId({ nonce }: Terms): string {
  return Buffer.from(nonce, 'base64url').toString('hex').slice(0, 8);
}

/** Lists an invitation in the ledger. The memo omits the voucher's signature, so it cannot be turned into a link. */
export function recordInvitation({ treasurer, ids, log }: Session, terms: Terms): Promise<void> {
  const { nonce, untilWallUs, invitee } = terms;
  const memo = { nonce, untilWallUs, invitee, gateway: ids.idOf(terms.gateway), wallUs: log.wallUs };
  return treasurer.bring(treasurer.signMemo({ kind: 'invitation', ...memo }));
}

/** Returns the invitations by nonce. One without a memo is known only once it is used. */
function invitationsOf(ledger: LedgerReport, ids: Ids): Map<string, Invitation> {
  const withdrawn = new Set(entriesOf(ledger.memos, 'withdrawal').map(({ nonce }) => nonce));
  const all = new Map<string, Invitation>();
  for (const { nonce, invitee, untilWallUs, gateway } of entriesOf(ledger.memos, 'invitation')) {
    if (!/^[0-9a-f]{64}$/.test(gateway)) continue;
    const state = withdrawn.has(nonce) ? 'withdrawn' : untilWallUs <= ledger.wallUs ? 'expired' : 'unused';
    all.set(nonce, { nonce, invitee, untilWallUs, gateway: ids.peerOf(gateway), state, account: null });
  }
  for (const subscription of entriesOf(ledger.documents.values(), 'subscription')) {
    const voucher = subscription.redemption?.voucher;
    if (voucher)
      all.set(voucher.nonce, { ...voucher, state: 'used', account: ids.idOf(subscription.subscriber) });
  }
  return all;
}

export function listInvitations(options: ClusterOptions & { readonly json?: boolean }): Promise<number> {
  return withLedger(options, async (session) => {
    const all = [...invitationsOf(session.ledger, session.ids).values()];
    if (options.json === true) {
      const invitations = all.map((one) => ({
        id: invitationId(one),
        name: one.invitee,
        state: one.state,
        expires: new Date(one.untilWallUs / 1_000),
        account: one.account,
      }));
      return console.log(JSON.stringify({ invitations }, null, 1));
    }
    if (all.length === 0)
      return printLine('There are no invitations. To make one: watershed ledger invite NAME');
    const rows = all.map((one) => [
      escapeControls(one.invitee) || '-',
      invitationId(one),
      one.state,
      one.account?.slice(0, 8) ?? formatTime(one.untilWallUs, 0),
    ]);
    for (const line of alignColumns([['Name', 'id', 'state', 'account or expiry'], ...rows], COLUMNS))
      printLine(line);
  });
}

export function withdrawInvitation(word: string, options: ClusterOptions): Promise<number> {
  return withLedger(options, async (session) => {
    const { ledger, ids, treasurer, caller, gatewayUrls } = session;
    const known = invitationsOf(ledger, ids);
    const terms = findInvitation(session, [...known.values()], word);
    const label = `Invitation ${invitationId(terms)}${terms.invitee && ` for ${escapeControls(terms.invitee)}`}`;
    checkUnused(known.get(terms.nonce));
    if (!known.has(terms.nonce)) await recordInvitation(session, terms);
    // With a fixed date, a repeated command adds no second memo.
    const memo = treasurer.signMemo({ kind: 'withdrawal', nonce: terms.nonce, wallUs: terms.untilWallUs });
    await treasurer.bring(memo);
    // Only the voucher's own gateway can redeem it, so that gateway must confirm.
    const cards = await Promise.all(
      gatewayUrls.map((url) => readCard(url, caller.identity).catch(() => null)),
    );
    const url = gatewayUrls.find((_, i) => cards[i]?.id === ids.idOf(terms.gateway));
    const own = url === undefined ? null : await Caller.open(url, caller.identity, ids);
    if (own === null) {
      printError(
        `${label} may still work, because its gateway does not answer. The withdrawal is recorded; repeat this command later to confirm it.`,
      );
      return EXIT_TEMPORARY_FAILURE;
    }
    await new Treasurer(own, session.log, ledger.genesis).bring(memo);
    checkUnused(invitationsOf(await readLedger([url!], caller.identity, ids), ids).get(terms.nonce));
    printLine(`${label} is withdrawn. Its link no longer works.`);
    return 0;
  });
}

function checkUnused(invitation: Invitation | undefined): void {
  if (invitation?.account)
    throw new CallFailed(
      `this invitation has been used; to close its account: watershed ledger subscribe ${invitation.account.slice(0, 8)} --end`,
    );
}

function findInvitation({ ids, ledger }: Session, all: readonly Invitation[], word: string): Terms {
  if (word.includes('voucher=')) {
    const { voucher } = readInvitationLink(word, ids);
    if (voucher?.genesis === ledger.genesis) return voucher;
    throw new UsageError('this link is incomplete, or belongs to another cluster');
  }
  const named = new Set(filterByName(all, word, ({ invitee }) => invitee));
  const found = all.filter((one) => named.has(one) || invitationId(one) === word.toLowerCase());
  const unused = found.filter(({ state }) => state === 'unused');
  if (found.length === 1 || unused.length === 1) return unused[0] ?? found[0];
  const cause =
    found.length === 0 ? 'no invitation has this id or name' : 'several invitations match, so give an id';
  throw new UsageError(`${word}: ${cause}; watershed ledger invitations lists them`);
}
