/**
 * The member page. It signs requests in the browser with the clients in live/client/, for which platform/ replaces Node's
 * modules. This file chooses the screen: welcome.ts until the member has signed in, and then one file for each tab.
 */
import { readIdentity } from '../base/identity.ts';
import { showAccount } from './account.ts';
import { showBill } from './bill.ts';
import { showChat } from './chat.ts';
import { showCommunity } from './community.ts';
import { element, problem, screen } from './elements.ts';
import { showPods } from './pods.ts';
import { FOLDER, Session, STAGE } from './session.ts';
import { showStanding } from './standing.ts';
import { Tasks } from './tasks.ts';
import { isTransferring } from './transfers.ts';
import { showInvitation, showRecoveryStep, showSignIn } from './welcome.ts';

let session: Session | undefined;
/** The conversation continues while the member visits another tab. */
let chat: HTMLElement | undefined;
/** So do transfers and open choices. The rest of the Files tab is drawn afresh on each visit. */
const tasks = new Tasks();

const TABS: Readonly<Record<string, (session: Session) => HTMLElement>> = {
  Chat: (current) => (chat ??= showChat(current)),
  Files: (current) => showPods(current, tasks),
  Bill: showBill,
  Community: showCommunity,
  Account: showAccount,
};

function chooseScreen(): [content: HTMLElement, navigation?: HTMLElement, standing?: HTMLElement] {
  if (!isSecureContext)
    throw new Error('This page needs a secure address. Ask your operator for one that starts with https://.');
  const stage = localStorage.getItem(STAGE);
  const voucher = new URLSearchParams(location.hash.slice(1)).get('voucher');
  if (voucher !== null) return [showInvitation(voucher, stage !== null, proceed)];
  if (stage === null) return [showSignIn(proceed)];
  if (stage === 'joined') return [showRecoveryStep(proceed)];
  const names = Object.keys(TABS);
  const current = names.find((name) => location.hash === `#${name.toLowerCase()}`) ?? names[0];
  const links = names.map((name) =>
    element('a', { href: `#${name.toLowerCase()}`, ariaCurrent: name === current ? 'page' : null }, name),
  );
  // Without this permission, the browser may erase the key to make room. The Account tab shows the result.
  if (session === undefined) void navigator.storage?.persist().catch(() => false);
  session ??= new Session(readIdentity(FOLDER));
  void session.owner.resubmit();
  const navigation = element('nav', {}, ...links);
  return [TABS[current](session), navigation, showStanding(session, current === 'Chat' ? navigation : null)];
}

/** Removes any voucher from the address, and shows the next screen. */
function proceed(): void {
  history.replaceState(null, '', location.pathname);
  chat = undefined;
  render();
}

function render(): void {
  if (tasks.box.isConnected) tasks.dismissResults();
  try {
    const [content, navigation = '', standing = ''] = chooseScreen();
    document.body.replaceChildren(navigation, element('main', {}, standing, content));
  } catch (error) {
    const isBlocked = error instanceof DOMException && error.name === 'SecurityError';
    const reason = isBlocked ? 'Allow this site to store data in your browser, then reload.' : error;
    document.body.replaceChildren(element('main', {}, screen('The page cannot start', problem(reason))));
  }
  const heading = document.querySelector('h1')!;
  document.title = `${heading.textContent} · Watershed`;
  heading.focus();
  scrollTo(0, chat?.isConnected === true ? document.body.scrollHeight : 0);
}

addEventListener('hashchange', render);
addEventListener('beforeunload', (event) => {
  if (isTransferring() && localStorage.getItem(STAGE) !== null) event.preventDefault();
});
// Signing in or out applies to all tabs, and to pages that the Back button restores.
addEventListener('storage', ({ key }) => (key === STAGE || key === null) && location.reload());
addEventListener('pageshow', ({ persisted }) => persisted && location.reload());
render();
