/** The Account tab: the member's id, the recovery file, API keys and signing out. */
import { MAX_LABEL_BYTES } from '../../core/economy/api-keys/documents.ts';
import { COMMUNITY } from '../../core/trust/attestation.ts';
import { ApiKeyClient, type ListedKey } from '../client/api-keys.ts';
import { openAiUrl } from '../client/application-settings.ts';
import { showAppSettings } from './app-settings.ts';
import { Conversations } from './conversations.ts';
import {
  action,
  card,
  copyable,
  element,
  field,
  fold,
  loaded,
  note,
  paragraph,
  screen,
  select,
  selectDays,
  stack,
} from './elements.ts';
import { showOwnData } from './own-data.ts';
import { DAY_US, eraseFiles, type Session } from './session.ts';
import { describeOperators, describeTheft } from './standing.ts';
import { saveRecoveryFile } from './welcome.ts';
import { formatDate } from './wording.ts';
import { counted } from '../../formats/quantity-text.ts';

const STATUSES: Readonly<Record<ListedKey['status'], string>> = {
  active: 'Active',
  revoked: 'Revoked',
  expired: 'Expired',
  'used-up': 'Limit reached',
  'no-account': 'Account ended',
  unverified: 'Temporarily unavailable',
  unknown: 'Unknown',
};

/** A download or deletion continues while the member visits another tab. */
let ownData: HTMLElement | undefined;

export function showAccount(session: Session): HTMLElement {
  const { identity } = session;
  const client = new ApiKeyClient(identity, [location.origin]);
  const keys = loaded(async (reload) =>
    stack(...(await client.list()).map((key) => showKey(client, key, reload))),
  );
  return screen(
    'Account',
    card(
      'Recovery file',
      paragraph('It signs you in on another device. It does not contain your chats.'),
      loaded(describeStorage),
      action('Save recovery file', saveRecoveryFile),
      fold('If your file or device is stolen', describeTheft),
    ),
    card(
      'API keys',
      paragraph('An API key lets another app get answers on your bill. It cannot read your files.'),
      fold('New API key', () => keyForm(client, keys.reload)),
      keys,
    ),
    card(
      'Sharing',
      copyable('Your member ID', identity.id),
      note('Others need this ID to share a file with you. It is not secret.'),
    ),
    (ownData ??= showOwnData(session)),
    card('What operators can do', describeOperators()),
    action('Sign out', () => signOut(identity.id), 'danger'),
  );
}

async function describeStorage(): Promise<HTMLElement> {
  return note(
    (await navigator.storage?.persisted())
      ? 'This browser has agreed to keep your key and chats until you clear its data.'
      : 'This browser may erase your key and chats, e.g. when space is short or, in Safari, after a week without a visit. Keep your recovery file.',
  );
}

async function signOut(account: string): Promise<void> {
  if (
    !confirm(
      'Sign out, and erase your key, chats and receipts from this browser? You can only sign in again with your recovery file.\n\nThe recovery file also holds your key, and stays in this device’s downloads. On a shared computer, take a copy with you, then delete the file and empty the bin.',
    )
  )
    return;
  eraseFiles();
  await new Conversations(account).eraseAll();
  location.reload();
}

function keyForm(client: ApiKeyClient, onCreated: () => void): HTMLElement {
  const name = element('input', { required: true });
  const days = selectDays();
  const quota = select([
    ...[1e5, 1e6, 1e7].map((tokens) => [tokens, counted(tokens, 'token')] as const),
    [0, 'No limit'],
  ]);
  const created = stack();
  const create = async (): Promise<void> => {
    const label = name.value
      .normalize()
      .replace(/\p{Cc}/gu, ' ')
      .trim();
    if (label === '' || Buffer.byteLength(label) > MAX_LABEL_BYTES)
      throw new Error('Give the key a short name, such as “laptop”.');
    const { id, token } = await client.create({
      label,
      regions: null,
      minTrust: COMMUNITY,
      requestsPerMinute: 60,
      quotaTokens: Number(quota.value) || null,
      lifetimeUs: Number(days.value) * DAY_US,
    });
    created.replaceChildren(
      paragraph('Copy the key now. It cannot be shown again.', 'good'),
      copyable('Your new key', token),
      copyable('Address for the app (OpenAI base URL)', openAiUrl(location.origin)),
      loaded(() => showAppSettings(client, id)),
    );
    created.scrollIntoView({ block: 'nearest' });
    name.value = '';
    onCreated();
  };
  const fields = [field('Name of the app', name), field('Valid for', days), field('Usage limit', quota)];
  return stack(action('Create key', create, 'primary', ...fields), created);
}

function showKey(
  client: ApiKeyClient,
  { id, grant, status, spentTokens }: ListedKey,
  reload: () => void,
): HTMLElement {
  const isOver = status === 'revoked' || status === 'expired';
  const revoke = async (): Promise<void> => {
    if (!confirm(`Revoke “${grant.label}”? Apps that use it will stop working.`)) return;
    await client.revoke(grant);
    reload();
  };
  const expiry = isOver ? '' : ` Expires on ${formatDate(grant.untilWallUs)}.`;
  return stack(
    element(
      'div',
      {},
      element('h3', {}, grant.label),
      note(`${STATUSES[status]}. ${counted(spentTokens, 'token')} used.${expiry}`),
    ),
    !isOver && fold(`Settings for ${grant.label}`, () => showAppSettings(client, id)),
    !isOver && action(`Revoke ${grant.label}`, revoke, 'danger'),
  );
}
