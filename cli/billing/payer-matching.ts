/** Finds the account that a row of a bank statement pays for. */
import { append } from '../../core/kernel/lists.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { nameKey } from '../../formats/csv/csv.ts';
import { keyOf, spellingsOf, type NamedAccounts } from './account-names.ts';
import { NO_ACCOUNT, type PayerRule } from './bank-rules.ts';
import type { BankRow } from './bank-statement.ts';

export interface Match {
  readonly candidates: readonly Peer[];
  /** The evidence for the candidates. A `rule` without candidates means that the payer is not a member. */
  readonly basis: 'id' | 'name' | 'rule' | 'assigned' | 'outdated rule' | 'similar' | 'text';
}

const MAX_NAME_WORDS = 6;

export function isCertain({ candidates, basis }: Match): boolean {
  return candidates.length === 1 && ['id', 'name', 'rule', 'assigned'].includes(basis);
}

export class PayerMatcher {
  private readonly accounts: NamedAccounts;
  private readonly rules: ReadonlyMap<string, PayerRule>;
  private readonly spellings = new Map<Peer, string[][]>();
  private readonly byId = new Map<string, Peer[]>();
  private readonly byName = new Map<string, Peer[]>();
  private readonly byWord = new Map<string, Peer[]>();

  constructor(accounts: NamedAccounts, rules: readonly PayerRule[] = []) {
    this.accounts = accounts;
    this.rules = new Map(rules.map((rule) => [nameKey(rule.payer), rule]));
    for (const [peer, name] of accounts.names) {
      const all = spellingsOf(name);
      this.spellings.set(peer, all);
      append(this.byId, this.shortIdOf(peer), peer);
      append(this.byId, accounts.ids.idOf(peer), peer);
      for (const words of all) if (words.length > 0) append(this.byName, keyOf(words), peer);
      for (const word of new Set(all.flat())) append(this.byWord, word, peer);
    }
  }

  match(row: Pick<BankRow, 'payer' | 'text'>): Match {
    const text = spellingsOf(row.text);
    const identified = lookUp(this.byId, [...spellingsOf(row.payer)[0], ...text[0]]);
    if (identified.length > 0) return { candidates: identified, basis: 'id' };
    const { candidates, basis } = this.matchPayer(row.payer);
    if (candidates.length === 0 && basis !== 'similar') return { candidates, basis };
    // A name in the text proves nothing, but the payer may be paying for that member.
    const named = lookUp(this.byName, text.flatMap(phrasesOf));
    if (basis === 'similar' && named.length > 0) return { candidates: named, basis: 'text' };
    if (candidates.length === 0) return { candidates: lookUp(this.byName, text.flat()), basis: 'text' };
    const ruledOut = lookUp(this.byId, this.rules.get(nameKey(row.payer))?.despite ?? []);
    const others = named.filter((peer) => !candidates.includes(peer) && !ruledOut.includes(peer));
    return { candidates: [...candidates, ...others], basis };
  }

  /** Returns the accounts that an outgoing row may concern. A returned debit can have the bank as its payee. */
  findPayees(row: BankRow): readonly Peer[] {
    const { candidates } = this.match(row);
    return candidates.length > 0 ? candidates : this.match({ payer: '', text: row.text }).candidates;
  }

  /** Returns the accounts whose id or name is anywhere in a row, including the columns that are not read. */
  findMentioned({ payer, text, cells }: BankRow): Peer[] {
    const all = [payer, text, cells.join(' ')].flatMap(spellingsOf);
    return [
      ...lookUp(this.byId, all.flat()),
      ...lookUp(this.byName, [...all.flat(), ...all.flatMap(phrasesOf)]),
    ];
  }

  /** Returns all accounts with this account's name. */
  findNamesakes(account: Peer): Peer[] {
    return lookUp(this.byName, this.spellings.get(account)!.map(keyOf));
  }

  /** Returns the rule that credits a payer's rows to an account, or to none. */
  draftRule(payer: string, account: Peer | null): PayerRule {
    const others = this.findSimilar(spellingsOf(payer)).filter((peer) => peer !== account);
    return {
      payer: payer.replace(/\s+/g, ' '),
      account: account === null ? NO_ACCOUNT : this.shortIdOf(account),
      despite: others.map((peer) => this.shortIdOf(peer)),
    };
  }

  private matchPayer(name: string): Match {
    const payer = spellingsOf(name);
    const rule = this.rules.get(nameKey(name));
    if (rule !== undefined) {
      const own = lookUp(this.byId, [rule.account]);
      const considered = lookUp(this.byId, [rule.account, ...(rule.despite ?? [])]);
      const newcomers = this.findSimilar(payer).filter((peer) => !considered.includes(peer));
      const isValid = newcomers.length === 0 && (own.length > 0 || rule.account === NO_ACCOUNT);
      return { candidates: [...own, ...newcomers], basis: isValid ? 'rule' : 'outdated rule' };
    }
    const equal = lookUp(this.byName, payer.map(keyOf));
    if (equal.every((peer) => hasOtherTitle(name, this.accounts.names.get(peer)!)))
      return { candidates: this.findSimilar(payer), basis: 'similar' };
    // The payer "Ann" may be the account "Ann" or the account "Ann Lee".
    const namesakes = payer[0].length === 1 ? lookUp(this.byWord, payer.flat()) : [];
    return { candidates: [...new Set([...equal, ...namesakes])], basis: 'name' };
  }

  private findSimilar(payer: readonly string[][]): Peer[] {
    return lookUp(this.byWord, payer.flat()).filter((peer) =>
      this.spellings
        .get(peer)!
        .some((name) => payer.some((words) => covers(words, name) || covers(name, words))),
    );
  }

  private shortIdOf(peer: Peer): string {
    return this.accounts.ids.idOf(peer).slice(0, 8);
  }
}

function lookUp(index: ReadonlyMap<string, Peer[]>, keys: readonly string[]): Peer[] {
  return [...new Set(keys.flatMap((key) => index.get(key) ?? []))];
}

/** Returns true for names such as Mr J Smith and Mrs J Smith. */
function hasOtherTitle(one: string, other: string): boolean {
  const titles = [one, other].map((name) =>
    name
      .toLowerCase()
      .split(/\P{L}+/u)
      .filter((word) => spellingsOf(word)[0].length === 0)
      .join(''),
  );
  return !titles.includes('') && titles[0] !== titles[1];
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
