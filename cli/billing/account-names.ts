/** The names of accounts, which come from invitations and from `ledger name`. */
import { MAX_INVITEE_BYTES } from '../../core/economy/ledger/documents.ts';
import type { Ids, Peer } from '../../core/kernel/peers.ts';
import { idOfKeyText } from '../../live/base/key-text.ts';
import { isSameText } from '../../live/client/name-matching.ts';
import { escapeControls } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';

export interface NamedAccounts {
  readonly ids: Ids;
  /** Every account, with '' if it has no name. */
  readonly names: ReadonlyMap<Peer, string>;
}

const TITLES = /^(mr|mrs|ms|miss|dr|prof|herr|frau|mme|mlle|monsieur|madame|dhr|hr|mw|mevr)$/;
const LETTERS: Readonly<Record<string, string>> = {
  ß: 'ss',
  æ: 'ae',
  œ: 'oe',
  ø: 'o',
  ł: 'l',
  đ: 'd',
  ı: 'i',
};
const DIGRAPHS: Readonly<Record<string, string>> = { ä: 'ae', ö: 'oe', ü: 'ue', ø: 'oe', å: 'aa' };

/** Returns an account's short id, followed by its name if it has one. */
export function labelOf(
  { ids, names }: Pick<NamedAccounts, 'ids'> & Partial<NamedAccounts>,
  peer: Peer,
): string {
  const name = names?.get(peer);
  return ids.idOf(peer).slice(0, 8) + (name ? ` (${escapeControls(name)})` : '');
}

/** Splits a text into words without case, accents or titles. Banks write Müller as MULLER or MUELLER, so it returns both. */
export function spellingsOf(text: string): string[][] {
  const lower = text.normalize('NFKC').toLowerCase();
  return [...new Set([lower, lower.replace(/./gu, (one) => DIGRAPHS[one] ?? one)])].map((spelling) =>
    spelling
      .normalize('NFD')
      .replace(/[\u0300-\u036f'’]/g, '')
      .replace(/./gu, (one) => LETTERS[one] ?? one)
      .split(/[^\p{L}\p{M}\p{N}]+/u)
      .filter((word) => word !== '' && !TITLES.test(word)),
  );
}

/** Returns a key that ignores the order of a name's words. */
export function keyOf(words: readonly string[]): string {
  return words.toSorted().join(' ');
}

/** Returns the items with exactly this name, or else those whose name differs only in case, accents or word order. */
export function filterByName<T>(items: readonly T[], name: string, nameOf: (item: T) => string): T[] {
  const keys = spellingsOf(name).map(keyOf).filter(Boolean);
  const exact = items.filter((one) => name !== '' && isSameText(nameOf(one), name));
  return exact.length > 0
    ? exact
    : items.filter((one) => spellingsOf(nameOf(one)).some((words) => keys.includes(keyOf(words))));
}

export function isIdOf({ ids }: NamedAccounts, word: string, account: Peer): boolean {
  return word.length >= 4 && ids.idOf(account).startsWith(word.toLowerCase());
}

/** Finds an account by name, id prefix or public key. With `isNew`, also accepts a key that has no account. Throws UsageError. */
export function findSubscriber(accounts: NamedAccounts, typed: string, isNew = false): Peer {
  const word = idOfKeyText(typed) ?? typed;
  const { ids, names } = accounts;
  const all = [...names.keys()];
  const byId = all.filter((one) => isIdOf(accounts, word, one));
  const found = [...new Set([...byId, ...filterByName(all, word, (one) => names.get(one)!)])];
  if (found.length === 1) return found[0];
  if (isNew && /^[0-9a-f]{64}$/.test(word)) return ids.peerOf(word);
  if (found.length > 1)
    throw new UsageError(
      `${word}: several accounts match, so give an id: ${found.map((one) => labelOf(accounts, one)).join(', ')}`,
    );
  throw new UsageError(
    isNew
      ? `${word}: expected a user id of 64 hexadecimal digits, as printed by watershed pod key, or an account's name, or the whole line from watershed cluster key`
      : `${word}: no account has this id or name; watershed ledger accounts lists them`,
  );
}

export function checkName(name: string): void {
  if (Buffer.byteLength(name) > MAX_INVITEE_BYTES)
    throw new UsageError(`the name is too long; use at most ${MAX_INVITEE_BYTES} bytes`);
}
