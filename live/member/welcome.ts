/** The screens for joining, saving the recovery file and signing in. Each calls `proceed` when it is done. */
import {
  ephemeralIdentity,
  hasIdentity,
  openIdentity,
  readIdentity,
  type Identity,
} from '../base/identity.ts';
import {
  formatRecoveryFile,
  readRecoveryFile,
  restoreAccount,
  type Recovery,
} from '../client/recovery-file.ts';
import { describeFirstFees, readVoucherTerms, redeemVoucher, type VoucherTerms } from '../client/vouchers.ts';
import { listPrices } from './community.ts';
import {
  action,
  card,
  download,
  fileAction,
  fold,
  loaded,
  note,
  paragraph,
  screen,
  stack,
  type Child,
} from './elements.ts';
import { eraseFiles, FOLDER, Session, STAGE } from './session.ts';
import { describeOperators, hasAccount, HOW_TO_REJOIN } from './standing.ts';
import { formatDate } from './wording.ts';
import { counted } from '../../formats/quantity-text.ts';

/** More than the largest recovery file, so that a video chosen by mistake is not read whole. */
const MAX_RECOVERY_BYTES = 8_000_000;
const REJOIN_TITLE = 'Join again';

export function showInvitation(voucher: string, isSignedIn: boolean, proceed: () => void): HTMLElement {
  if (isSignedIn) return showSignedInInvitation(voucher, proceed);
  const join = async (): Promise<void> => {
    // The key is stored first, so that a second click can finish the job if the response is lost.
    await redeemVoucher(openIdentity(FOLDER), location.origin, voucher);
    localStorage.setItem(STAGE, 'joined');
    proceed();
  };
  const load = async (): Promise<HTMLElement> => {
    const identity = hasIdentity(FOLDER) ? readIdentity(FOLDER) : ephemeralIdentity();
    const terms = await readVoucherTerms(identity, location.origin, voucher);
    return stack(
      paragraph(
        `You are invited to the community AI service at ${location.hostname}. You can chat, store files, and see where your data goes and what it costs.`,
      ),
      ...listTerms(terms),
      paragraph('You need no password or email address. This browser creates a private key for you.'),
      fold('What operators can do', describeOperators),
      action('Create my account', join, 'primary'),
      note('This link works once, so use it on your own device.'),
    );
  };
  const offerWithFile = (recovery: Recovery): void => {
    const offer = loaded(() => offerToRejoin(recovery.identity, voucher, () => signIn(recovery, proceed)));
    const origin = note(`Your recovery file was saved at ${recovery.gateway}/member/.`);
    view.replaceChildren(...screen(REJOIN_TITLE, origin, offer).children);
    view.querySelector('h1')!.focus();
  };
  const view = screen('Invitation', loaded(load), signInCard(proceed, offerWithFile));
  return view;
}

function showSignedInInvitation(voucher: string, proceed: () => void): HTMLElement {
  const load = async (): Promise<HTMLElement> => {
    const identity = readIdentity(FOLDER);
    const isMember = await hasAccount(new Session(identity));
    view.querySelector('h1')!.textContent = isMember ? 'You are already signed in' : REJOIN_TITLE;
    if (!isMember) return offerToRejoin(identity, voucher, proceed);
    return stack(
      paragraph('If this invitation is for someone else, they should open it in their own browser.'),
      action('Go to my account', proceed, 'primary'),
      note(
        'To replace your account, e.g. because its key was stolen, sign out under Account and open this link again. Your operator can then move your name and credit, but not your files.',
      ),
    );
  };
  const view = screen('Invitation', loaded(load));
  return view;
}

/** Offers to open an account for an existing key. After a restore, resubmitted payments count only for that key. */
async function offerToRejoin(
  identity: Identity,
  voucher: string,
  onJoined: () => void,
): Promise<HTMLElement> {
  const terms = await readVoucherTerms(identity, location.origin, voucher);
  const rejoin = async (): Promise<void> => {
    await redeemVoucher(identity, location.origin, voucher);
    onJoined();
  };
  return stack(
    paragraph(
      `Your key has no account at ${location.hostname}. This can happen after the service is restored from a backup.`,
    ),
    paragraph('Join with the same key, because your payments belong to it. Your recovery file stays valid.'),
    ...listTerms(terms),
    fold('What operators can do', describeOperators),
    action('Join with my existing key', rejoin, 'primary'),
    note(
      'If your key was stolen, or this invitation is for someone else, open the link in another browser to create a new key.',
    ),
  );
}

function listTerms(terms: VoucherTerms): Child[] {
  const { tariffs, wallUs, prepaidTokens } = terms;
  const fees = describeFirstFees(terms, formatDate);
  return [
    ...listPrices(tariffs, wallUs),
    fees !== null && paragraph(fees),
    tariffs.length > 0 &&
      prepaidTokens > 0 &&
      paragraph(`Your monthly fee includes ${counted(prepaidTokens, 'token')}.`),
  ];
}

export function showSignIn(proceed: () => void): HTMLElement {
  const refuse = ({ gateway }: Recovery): never => {
    throw new Error(
      `This account was not found here. The file was saved at ${gateway}/member/. To join here with the same key, ${HOW_TO_REJOIN}. Then choose this file again.`,
    );
  };
  return screen(
    'Welcome',
    paragraph('This is a community AI service. To join, ask the people who run it for an invitation link.'),
    signInCard(proceed, refuse),
  );
}

function signInCard(proceed: () => void, onNoAccount: (recovery: Recovery) => void): HTMLElement {
  const open = async (file: File): Promise<void> => {
    const bytes = new Uint8Array(await file.slice(0, MAX_RECOVERY_BYTES).arrayBuffer());
    const recovery = readRecoveryFile(bytes, file.name);
    // A locked member signs in to read the reason and any notice.
    if (await hasAccount(new Session(recovery.identity))) signIn(recovery, proceed);
    else onNoAccount(recovery);
  };
  return card(
    'Already a member?',
    fileAction('Sign in with my recovery file', open),
    note('The file stays on this device.'),
  );
}

function signIn(recovery: Recovery, proceed: () => void): void {
  // A refused invitation leaves an unused key behind.
  eraseFiles();
  restoreAccount(FOLDER, recovery);
  localStorage.setItem(STAGE, 'saved');
  proceed();
}

export function showRecoveryStep(proceed: () => void): HTMLElement {
  const finish = (): void => {
    localStorage.setItem(STAGE, 'saved');
    proceed();
  };
  const next = stack();
  const save = (): void =>
    next.replaceChildren(stack(saveRecoveryFile(), action('I have saved it', finish, 'primary')));
  return screen(
    'Save your recovery file',
    paragraph('Your account is open.', 'good'),
    paragraph(
      'The recovery file takes the place of a password. You need it on another device, or if this browser forgets you. Nobody can replace it for you.',
    ),
    paragraph('Keep a copy somewhere safe, and never share it. Anyone who has it can use your account.'),
    paragraph(
      'The file is not encrypted. On a shared computer, move it to your own device and delete it from the downloads. Signing out does not remove it.',
    ),
    action('Save recovery file', save, 'primary'),
    next,
  );
}

export function saveRecoveryFile(): Child {
  const name = `watershed-recovery-${readIdentity(FOLDER).id.slice(0, 8)}.json`;
  return download(name, formatRecoveryFile(FOLDER, location.origin));
}
