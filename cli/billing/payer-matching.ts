/** Finds the account that a row of a bank statement pays for. */
import { append } from '../../core/kernel/lists.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { keyOf, spellingsOf, type NamedAccounts } from './account-names.ts';
import type { BankPayment } from './bank-statement.ts';

export interface Match {
  readonly candidates: readonly Peer[];
  /** True if there is one candidate, and the row has its id or its whole name. */
  readonly isCertain: boolean;
}

const MAX_NAME_WORDS = 6;

export function createMatcher({ ids, names }: NamedAccounts): (row: BankPayment) => Match {
  const [byId, byName, byWord] = [0, 1, 2].map(() => new Map<string, Peer[]>());
  const spellings = new Map([...names].map(([peer, name]) => [peer, spellingsOf(name)]));
  for (const [peer, all] of spellings) {
    append(byId, ids.idOf(peer).slice(0, 8), peer);
    append(byId, ids.idOf(peer), peer);
    for (const words of all) if (words.length > 0) append(byName, keyOf(words), peer);
    for (const word of new Set(all.flat())) append(byWord, word, peer);
  }
  const lookUp = (index: Map<string, Peer[]>, keys: readonly string[]): Peer[] => [
    ...new Set(keys.flatMap((key) => index.get(key) ?? [])),
  ];
  return (row) => {
    const payer = spellingsOf(row.payer);
    const text = spellingsOf(row.text);
    const identified = lookUp(byId, [...payer[0], ...text[0]]);
    if (identified.length > 0) return { candidates: identified, isCertain: identified.length === 1 };
    const named = lookUp(byName, [...payer.map(keyOf), ...text.flatMap(phrasesOf)]);
    // The payer "Ann" may be the account "Ann" or the account "Ann Lee".
    const namesakes = payer[0].length === 1 ? lookUp(byWord, payer.flat()) : [];
    const candidates = [...new Set([...named, ...namesakes])];
    if (named.length > 0) return { candidates, isCertain: candidates.length === 1 };
    const similar = lookUp(byWord, payer.flat()).filter((peer) =>
      spellings.get(peer)!.some((name) => payer.some((words) => covers(words, name) || covers(name, words))),
    );
    return { candidates: similar.length > 0 ? similar : lookUp(byName, text.flat()), isCertain: false };
  };
}

/** Returns the keys of all runs of two or more words. A single word, such as May, is too likely to match by chance. */
function phrasesOf(words: readonly string[]): string[] {
  return words.flatMap((_, from) =>
    words.slice(from + 1, from + MAX_NAME_WORDS).map((_word, i) => keyOf(words.slice(from, from + i + 2))),
  );
}

/** Returns true if each word of `part` is a word of `whole`, or the initial of one. */
function covers(whole: readonly string[], part: readonly string[]): boolean {
  return part.every((word) => whole.some((other) => other === word || other[0] === word));
}
