/** `watershed ledger invite`: signs a voucher, and prints the link that redeems it. */
import { randomBytes } from 'node:crypto';
import { nameOf } from '../../core/economy/ledger/names.ts';
import { HOUR_US, SECOND_US } from '../../core/kernel/time.ts';
import { VERIFIED } from '../../core/trust/attestation.ts';
import { readCount } from '../../formats/numbers.ts';
import { parseDuration } from '../../formats/units.ts';
import { signHash } from '../../live/base/identity.ts';
import { CallFailed, callSigned, fetchFrom, type Caller, outcomeOf } from '../../live/client/caller.ts';
import { MAX_TOKENS } from '../../live/client/tariff-text.ts';
import { formatTime } from '../../live/client/times.ts';
import { readTrustReport } from '../../live/client/trust-view.ts';
import { describeFirstFees, formatInvitationLink } from '../../live/client/vouchers.ts';
import type { VoucherGateway } from '../../live/http/economy/vouchers-http.ts';
import { PREPAID_TOKENS } from '../../sim/scenario/economy/resolve-economy.ts';
import type { ClusterOptions } from '../connection/cluster-client.ts';
import { escapeControls, printError } from '../terminal/lines.ts';
import { commandToSetLevel, printStepsWithoutTariff } from '../terminal/next-steps.ts';
import { UsageError } from '../terminal/usage.ts';
import { checkName, filterByName, labelOf } from './account-names.ts';
import { invitationId, recordInvitation } from './invitations.ts';
import { withLedger } from './ledger-entry.ts';
import { counted } from '../../formats/quantity-text.ts';

const MAX_LIFETIME_US = 90 * 24 * HOUR_US;
const WAIT_MS = 10_000;

interface InviteOptions extends ClusterOptions {
  readonly expires: string;
  readonly prepaid?: string;
  readonly url?: string;
}

/** Prints only the link to stdout, so that scripts can capture it. */
export function inviteMember(name: string | undefined, options: InviteOptions): Promise<number> {
  const invitee = name ?? '';
  checkName(invitee);
  const lastsUs = parseDuration(options.expires);
  if (lastsUs === null || lastsUs < SECOND_US || lastsUs > MAX_LIFETIME_US)
    throw new UsageError(`--expires ${options.expires}: expected a duration from 1s to 90d, e.g. 7d`);
  const prepaidTokens =
    options.prepaid === undefined ? PREPAID_TOKENS : readCount(options.prepaid, 0, MAX_TOKENS);
  const publicOrigin = options.url === undefined ? undefined : readOrigin(options.url);
  return withLedger(options, async (session) => {
    const { caller, ids, names, ledger, treasurer } = session;
    const [gatewayUrl] = session.gatewayUrls;
    const gateway = await readGateway(gatewayUrl, caller);
    const origin = publicOrigin ?? gateway.address?.replace(/^watershed-gateway:.*@/, 'https://');
    if (origin === undefined)
      throw new UsageError(
        `the address of ${escapeControls(gateway.name)} is unknown; give it as --url or --gateway`,
      );
    const wallUs = gateway.wallMs * 1_000;
    const terms = {
      genesis: ledger.genesis,
      operator: treasurer.operator,
      gateway: ids.peerOf(gateway.id),
      epoch: gateway.epoch,
      nonce: randomBytes(12).toString('base64url'),
      invitee,
      untilWallUs: wallUs + lastsUs,
      prepaidTokens,
    };
    const signature = signHash(caller.identity, nameOf(ids, 'voucher', terms));
    await recordInvitation(session, terms);
    console.log(formatInvitationLink(escapeControls(origin), { ...terms, signature }, ids));
    printError(
      `This link opens one account at ${escapeControls(gateway.name)}, with ${counted(prepaidTokens, 'prepaid token')} a month. Anyone who has the link can use it until ${formatTime(terms.untilWallUs, wallUs)}, so send it privately.`,
    );
    const fees = describeFirstFees(ledger);
    if (fees !== null) printError(fees);
    printError(`To withdraw it: watershed ledger withdraw ${invitationId(terms)}`);
    if (ledger.tariffs.length === 0) printStepsWithoutTariff();
    for (const peer of filterByName([...names.keys()], invitee, (one) => names.get(one)!))
      printError(
        `warning: the account ${labelOf(session, peer)} has this name already; to reopen an account, use watershed ledger subscribe`,
      );
    if (gateway.address === null) return;
    await warnIfNoneVerified(gatewayUrl, caller, gateway);
    if (publicOrigin === undefined && typeof gateway.addressWarning === 'string')
      printError(`warning: ${escapeControls(gateway.addressWarning)}`);
    if (publicOrigin === undefined && origin !== gateway.address)
      printError(
        "warning: browsers do not trust this gateway's self-signed certificate; set users.certificateFile, or use a proxy",
      );
    const page = await fetchFrom(gatewayUrl, '/member/', {}, WAIT_MS);
    if (!page.ok)
      printError(
        'warning: the link works only once the member page is on; set users.memberPage in node.yaml, or run `watershed live` with --member-page',
      );
  });
}

/** Stays silent unless the gateway, as an index node, lists every level. The link is valid even if this check fails. */
async function warnIfNoneVerified(url: string, { identity }: Caller, gateway: VoucherGateway): Promise<void> {
  const report = await readTrustReport(url, identity).catch(() => null);
  const levels = report?.nodes.map(({ listed }) => listed?.level) ?? [];
  if (levels.length === 0 || levels.some((level) => level === undefined || level === VERIFIED)) return;
  printError("warning: no node is verified. To trust this one with members' chats and files:");
  printError(`  ${commandToSetLevel(gateway.name, 'verified')}`);
}

function readOrigin(text: string): string {
  if (/^https?:\/\/[^/?#@]+(\/|\/member\/?)?$/i.test(text) && URL.canParse(text)) return new URL(text).origin;
  throw new UsageError(`--url ${text}: expected an address without a path, e.g. https://ai.example.org`);
}

async function readGateway(url: string, { identity }: Caller): Promise<VoucherGateway> {
  const response = await callSigned(url, identity, '/v1/vouchers', undefined, WAIT_MS);
  const gateway = (await response.json().catch(() => ({}))) as VoucherGateway & {
    code?: string;
    detail?: string;
  };
  if (!response.ok)
    throw new CallFailed(
      `${url}: ${gateway.detail ?? `status ${response.status}`}`,
      outcomeOf(gateway.code, 'GET'),
    );
  return gateway;
}
