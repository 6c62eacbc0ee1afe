/** The `watershed key` subcommands, which manage API keys. */
import { MAX_KEY_LIFETIME_US } from '../../core/economy/api-keys/api-keys.ts';
import {
  MAX_LABEL_BYTES,
  MAX_REQUESTS_PER_MINUTE,
  type Grant,
} from '../../core/economy/api-keys/documents.ts';
import { KEY_LEASE_US } from '../../core/economy/api-keys/key-status.ts';
import { TRUST_LEVELS } from '../../core/trust/attestation.ts';
import { ApiKeyClient, SHORT_ID, type KeyLimits, type ListedKey } from '../../live/client/api-keys.ts';
import { GatewayRefused } from '../../live/client/gateway-calls.ts';
import { formatTime } from '../../live/client/times.ts';
import { readPlacementTerms } from '../../live/http/base/ask-request.ts';
import { parseDuration } from '../../formats/units.ts';
import { gatewaysAt, identityFor } from '../connection/owner.ts';
import { alignColumns, COLUMNS, escapeControls, printError, printLine } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { formatNumber } from '../../formats/quantity-text.ts';
import { printJson } from '../terminal/json.ts';
import { fetchSettings, formatSettings } from './key-settings.ts';

const NO_SUCH_KEY = 'you have no API key with this id or name; see watershed key list';

interface KeyOptions {
  readonly federation?: string;
  readonly owner: string;
  readonly json?: boolean;
}

interface CreateOptions extends KeyOptions {
  readonly region?: readonly string[];
  readonly minTrust: string;
  readonly quota?: number;
  readonly rate: number;
  readonly expires: string;
}

function clientOf({ owner, federation }: KeyOptions): ApiKeyClient {
  return new ApiKeyClient(identityFor('keys', owner), gatewaysAt(federation));
}

export async function createKey(name: string, options: CreateOptions): Promise<number> {
  const limits = readLimits(name, options);
  const client = clientOf(options);
  const { id, token, grant } = await client.create(limits);
  const shortId = id.slice(0, SHORT_ID);
  // Only the token goes to standard output, so that a script can capture it.
  if (!options.json) console.log(token);
  printError(`Created API key ${shortId}. Copy it now: it cannot be shown again.`);
  const quota =
    grant.quotaTokens === null ? 'no quota' : `a quota of ${formatNumber(grant.quotaTokens)} tokens`;
  printError(`It has ${quota}, and is limited to ${describeLimits(grant)}.`);
  // The key exists and cannot be shown again, so the command succeeds even without its settings.
  const settings = await fetchSettings(client, id, options.owner).catch((error: Error) => {
    printError(`Cannot show the settings for applications: ${error.message}`);
    return null;
  });
  if (options.json)
    printJson({ ...keyToJson({ id, status: 'active', spentTokens: 0, grant }), key: token, settings });
  else if (settings !== null) console.error(`\n${formatSettings(settings)}\n`);
  printError(`To print the key's settings later: watershed key settings ${shortId}`);
  return 0;
}

export async function showKeySettings(word: string, options: KeyOptions): Promise<number> {
  const client = clientOf(options);
  const { id, status } = findKey(await client.list(), word, NO_SUCH_KEY);
  if (hasEnded(status))
    throw new UsageError(`this API key is ${status}; create another with watershed key create NAME`);
  const settings = await fetchSettings(client, id, options.owner);
  if (options.json) printJson(settings);
  else console.log(formatSettings(settings));
  return 0;
}

function hasEnded(status: ListedKey['status']): boolean {
  return status === 'revoked' || status === 'expired';
}

function readLimits(name: string, { region, minTrust, quota, rate, expires }: CreateOptions): KeyLimits {
  const label = name.normalize();
  if (label.trim() === '' || Buffer.byteLength(label) > MAX_LABEL_BYTES || /\p{Cc}/u.test(label))
    throw new UsageError(
      `the name of a key must have 1 to ${MAX_LABEL_BYTES} bytes and no control characters`,
    );
  const regions = region?.flatMap((list) => list.split(',').map((one) => one.trim())) ?? null;
  const terms = readPlacementTerms(/^\d$/.test(minTrust) ? Number(minTrust) : minTrust, regions ?? ['any']);
  if (typeof terms === 'string')
    throw new UsageError(terms.replace(/^regions/, '--region').replace(/^minTrust/, '--min-trust'));
  const lifetimeUs = parseDuration(expires);
  if (lifetimeUs === null || lifetimeUs < 1_000_000 || lifetimeUs > MAX_KEY_LIFETIME_US)
    throw new UsageError(`--expires ${expires}: expected a duration from 1s to 366d, e.g. 12h or 30d`);
  if (rate > MAX_REQUESTS_PER_MINUTE)
    throw new UsageError(`--rate ${rate}: the limit is ${MAX_REQUESTS_PER_MINUTE} requests a minute`);
  if (quota === 0)
    throw new UsageError('--quota 0 would allow nothing; omit --quota for a key without a quota');
  return {
    label,
    regions,
    minTrust: terms.minTrust,
    quotaTokens: quota ?? null,
    requestsPerMinute: rate,
    lifetimeUs,
  };
}

function describeLimits({ regions, minTrust, requestsPerMinute, untilWallUs }: Grant): string {
  const rate = `${formatNumber(requestsPerMinute)} requests a minute`;
  const until = formatTime(untilWallUs - (untilWallUs % 1_000_000));
  return escapeControls(`${regions.join(' and ')}, ${TRUST_LEVELS[minTrust]} trust, ${rate}, until ${until}`);
}

export async function listKeys(options: KeyOptions): Promise<number> {
  const keys = await clientOf(options).list();
  printKeys(keys, options.json === true, 'You have no API keys. Create one with: watershed key create NAME');
  return 0;
}

export function printKeys(keys: readonly ListedKey[], asJson: boolean, ifNone: string): void {
  if (asJson) console.log(JSON.stringify(keys.map(keyToJson), null, 2));
  else if (keys.length === 0) printLine(ifNone);
  else
    for (const { id, status, spentTokens, grant } of keys) {
      const quota = grant.quotaTokens === null ? '' : ` of ${formatNumber(grant.quotaTokens)}`;
      const used = `${formatNumber(spentTokens)}${quota} tokens`;
      printLine(
        alignColumns([[id.slice(0, SHORT_ID), status, used, escapeControls(grant.label)]], COLUMNS)[0],
      );
      printLine(`  ${describeLimits(grant)}`);
    }
}

function keyToJson({ id, status, spentTokens, grant }: ListedKey): object {
  const { label: name, regions, quotaTokens, requestsPerMinute } = grant;
  const [created, expires] = [grant.issuedWallUs, grant.untilWallUs].map((us) =>
    new Date(us / 1_000).toISOString(),
  );
  const minTrust = TRUST_LEVELS[grant.minTrust];
  return {
    id,
    name,
    status,
    regions,
    minTrust,
    spentTokens,
    quotaTokens,
    requestsPerMinute,
    created,
    expires,
  };
}

export async function revokeKey(word: string, options: KeyOptions): Promise<number> {
  const client = clientOf(options);
  const { id, grant } = findKey(await client.list(), word, NO_SUCH_KEY);
  await client.revoke(grant).catch(explain('some gateways may still accept the key; run this command again'));
  const seconds = KEY_LEASE_US / 1_000_000;
  printLine(`Revoked API key ${id.slice(0, SHORT_ID)} (${escapeControls(grant.label)}).`);
  printLine(`No gateway will accept the key after ${seconds} seconds, even in a network partition.`);
  return 0;
}

/** Errors do not repeat `word`, because it may be a whole token. */
export function findKey(keys: readonly ListedKey[], word: string, ifNone: string): ListedKey {
  const prefix = /^(?:wsk_)?([0-9a-f]{4,64})(?:_\w*)?$/.exec(word.trim().toLowerCase())?.[1];
  const matches = keys.filter(
    ({ id, grant }) => grant.label === word.normalize() || (prefix !== undefined && id.startsWith(prefix)),
  );
  // A key's name can be reused after the key is revoked or expires.
  const open = matches.filter(({ status }) => !hasEnded(status));
  const found = open.length > 0 ? open : matches.slice(-1);
  if (found.length === 1) return found[0]!;
  if (found.length === 0) throw new UsageError(ifNone);
  const ids = found.map(({ id }) => id.slice(0, SHORT_ID)).join(', ');
  throw new UsageError(`several keys match; give one of their ids: ${ids}`);
}

/** Returns a handler that appends `remedy` to errors that leave the outcome of a call unknown. */
function explain(remedy: string): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof GatewayRefused) || error.definite) throw error;
    throw new GatewayRefused({ ...error, detail: `${error.message}, so ${remedy}` });
  };
}
