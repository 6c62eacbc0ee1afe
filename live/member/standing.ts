/** Tells a member what operators can do, and shows their measures against this account (R2-14, R6.2-5). */
import { readStanding, type AccountStanding } from '../client/account-standing.ts';
import { pathOf } from '../client/file-paths.ts';
import { GatewayRefused } from '../client/gateway-calls.ts';
import { card, element, list, loaded, note, paged, paragraph, stack, type Child } from './elements.ts';
import type { Session } from './session.ts';
import { formatDate } from './wording.ts';

const AFTER_THEFT =
  'If your key was stolen, this account must stay locked, because the thief has the same key. Ask for a new invitation, and sign out before you open it. Your operator can then move your name and credit to the new account, but not your files.';

export const HOW_TO_REJOIN = 'ask your operator for a new invitation link, and open it in this browser';

/** Returns true if `readStanding` failed because the key has no account here, not even a closed or locked one. */
function isUnknownKey(error: unknown): boolean {
  return error instanceof GatewayRefused && error.code === 'NOT_ADMITTED';
}

/** Returns true if the key has an open, closed or locked account. Rejects if the gateway cannot tell. */
export async function hasAccount(session: Session): Promise<boolean> {
  try {
    await readStanding(session.client.calls);
    return true;
  } catch (error) {
    if (isUnknownKey(error)) return false;
    throw error;
  }
}

export function describeOperators(): HTMLElement {
  return stack(
    paragraph('One operator can:'),
    list([
      'see your name, usage, payments and API key list, and the number, sizes and dates of your files',
      'lock or close your account, and revoke your API keys',
      'block the sharing of a file',
    ]),
    paragraph('With the number of signatures that your community requires, operators can:'),
    list([
      'refund your credit, or move it to another account',
      'erase a blocked file, or the files of a closed account, at least 30 days after a notice on this page',
    ]),
    paragraph(
      'None of this lets them read a file. However, the computers that they run handle your messages and files, and serve this page, so you must trust them.',
    ),
  );
}

export function describeTheft(): HTMLElement {
  return stack(
    paragraph(
      'Ask your operator at once to lock your account. Download your data in the meantime, because the lock also stops you.',
    ),
    paragraph(AFTER_THEFT),
  );
}

/** Returns a box that fills with the measures in force. A long chat scrolls it away, so a notice also appears in `navigation`. */
export function showStanding(session: Session, navigation: HTMLElement | null): HTMLElement {
  const box = Object.assign(stack(), { className: 'stack standing' });
  const show = (standing: AccountStanding | null): void => {
    if (standing === null) return;
    box.append(...listMeasures(session, standing).filter((one) => one !== false));
    if (standing.notices.length > 0)
      navigation?.append(
        element('a', { href: '#account', className: 'notice' }, 'Operators plan to erase files of yours'),
      );
  };
  readStanding(session.client.calls).then(show, (error: unknown) =>
    box.append(
      isUnknownKey(error) ? showMissingAccount() : note('Notices from your operators could not be loaded.'),
    ),
  );
  return box;
}

function showMissingAccount(): HTMLElement {
  return card(
    'Your account was not found',
    paragraph('This can happen after the service is restored from a backup.'),
    paragraph(
      `To join again, ${HOW_TO_REJOIN}. Stay signed in, because your payments belong to the key that is stored here.`,
    ),
  );
}

/** Returns the reason why a file cannot be shared, or null. */
export function findSharingBan(standing: AccountStanding | null, number: number): string | null {
  const block = standing?.blocks.find((one) => one.number === number);
  if (block !== undefined) return `An operator has blocked the sharing of this file. Reason: ${block.reason}`;
  return standing?.isClosed === true ? 'A closed account cannot share files.' : null;
}

function listMeasures(session: Session, { isClosed, locks, blocks, notices }: AccountStanding): Child[] {
  const isLocked = locks.length > 0;
  const showNotice = (notice: AccountStanding['notices'][number]): HTMLElement =>
    stack(
      notice.number === null ? element('h3', {}, 'All your files') : nameFile(session, notice.number),
      showReason(notice),
      paragraph(
        notice.isOrdered
          ? `Operators have ordered the erasure. It can take effect from ${formatDate(notice.earliestWallUs)}.`
          : `Operators may order the erasure from ${formatDate(notice.earliestWallUs)}.`,
      ),
    );
  return [
    isLocked &&
      card(
        'Your account is locked',
        ...locks.map(showReason),
        paragraph(
          'You cannot chat or use your files, and your API keys are revoked. The lock erases nothing. Contact your operator.',
        ),
        note(AFTER_THEFT),
      ),
    isClosed &&
      !isLocked &&
      card(
        'Your account is closed',
        paragraph(
          'You can still see your bills, and download or delete your files. You cannot chat, upload or share.',
        ),
      ),
    notices.length > 0 &&
      card(
        'Notice of erasure',
        paged(notices, showNotice),
        paragraph(
          isLocked
            ? 'The lock prevents downloads. Contact your operator before that date.'
            : 'To keep a copy, use “Download all my data” under Account. To object, contact your operator.',
        ),
      ),
    blocks.length > 0 &&
      card(
        'Sharing is blocked',
        paged(blocks, (block) => stack(nameFile(session, block.number), showReason(block))),
        !isLocked && paragraph('Others cannot read a blocked file. You can still download or delete it.'),
      ),
  ];
}

function showReason({ reason, wallUs }: AccountStanding['locks'][number]): HTMLElement {
  return element('p', {}, `Reason given on ${formatDate(wallUs)}: `, element('bdi', {}, reason));
}

/** Operators know a file only by its number. */
function nameFile({ owner, records }: Session, number: number): HTMLElement {
  return loaded(async () => {
    const found = await owner.look(number).catch(() => undefined);
    const name =
      pathOf(found?.versions[0]?.file ?? {}) ?? records.pods.find((pod) => pod.number === number)?.name;
    return element('h3', {}, name === undefined ? `File ${number}` : `${name} (file ${number})`);
  });
}
