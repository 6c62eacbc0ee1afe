/**
 * Version 1 of ledger entries, which releases up to 0.6.0 wrote. It had only tariffs, subscriptions, payments, spending and
 * reversals. Every other kind was a reversal that cancelled nothing, with its terms as words in place of the entry's hash.
 */
import type { EntryKind, LedgerDocument, LedgerEntry } from '../../core/economy/ledger/documents.ts';
import { createDocumentNamer } from '../../core/kernel/document-names.ts';
import type { Pure } from '../../core/kernel/peers.ts';
import {
  addedField,
  integer,
  list,
  optional,
  peer,
  record,
  text,
  upTo,
  type Of,
  type Shape,
} from '../../core/kernel/shape.ts';
import type { EarlierVersion } from '../../core/kernel/versions.ts';
import { MAX_OPERATORS, operatorSignatureShape } from '../../core/schema/admission-documents.ts';

/** The kinds that version 1 stored as what they are. A reversal's `sort` is an index into this list. */
const PLAIN_KINDS = ['tariff', 'subscription', 'payment', 'spending'] as const;
type PlainKind = (typeof PLAIN_KINDS)[number];

const reversalTerms = {
  genesis: text(128),
  entry: text(128),
  sort: upTo(PLAIN_KINDS.length - 1),
  subscriber: optional(peer),
  wallUs: integer,
  reason: text(128),
};
const reversalShape = record({ ...reversalTerms, signatures: list(operatorSignatureShape, MAX_OPERATORS) });
type OldReversal = Of<typeof reversalShape>;
type OldDocument = Record<PlainKind, object | null> & { reversal: OldReversal | null };
type DisguisedEntry = Exclude<LedgerDocument, { kind: PlainKind }>;

const nameOf = createDocumentNamer({ reversal: record(reversalTerms) });
const NO_DOCUMENT: OldDocument = {
  tariff: null,
  subscription: null,
  payment: null,
  spending: null,
  reversal: null,
};
const ID = /^[0-9a-f]{64}$/;

/** @param plain the shapes of the plain kinds, whose later fields take no bytes in old entries */
export function ledgerVersion1(plain: Record<PlainKind, Shape>): EarlierVersion<LedgerDocument, OldDocument> {
  return {
    shape: record({
      tariff: optional(plain.tariff),
      subscription: optional(plain.subscription),
      payment: optional(plain.payment),
      spending: optional(plain.spending),
      reversal: addedField(reversalShape),
    }),
    omitted: NO_DOCUMENT,
    upgrade(old) {
      const kinds = PLAIN_KINDS.filter((kind) => old[kind] !== null);
      if (old.reversal !== null) return kinds.length === 0 ? upgradeReversal(old.reversal) : null;
      return kinds.length === 1 ? ({ kind: kinds[0], ...old[kinds[0]] } as LedgerDocument) : null;
    },
    restore: (entry) =>
      isDisguised(entry)
        ? { ...NO_DOCUMENT, reversal: restoreReversal(entry) }
        : { ...NO_DOCUMENT, [entry.kind]: entry },
  };
}

/** A tombstone of version 1 holds its erasure order as a bare reversal. */
export const TOMBSTONE_VERSION_1: EarlierVersion<LedgerDocument, OldReversal> = {
  shape: reversalShape,
  upgrade: upgradeReversal,
  restore: (entry) => restoreReversal(entry as DisguisedEntry),
};

const restored = new WeakMap<LedgerDocument, OldReversal>();

/** Returns the hash under which an entry was signed, or null if that is the hash of its current terms. */
export function findEarlierName(pure: Pure, entry: LedgerDocument): string | null {
  if (entry.storedVersion !== 1 || !isDisguised(entry)) return null;
  if (!restored.has(entry)) restored.set(entry, restoreReversal(entry));
  return nameOf(pure, 'reversal', restored.get(entry)!);
}

/** Returns the kind that a reversal must name to cancel an entry. In version 1, that was the kind of the entry's disguise. */
export function reversibleAs(reversal: LedgerEntry<'reversal'>, entry: LedgerDocument): EntryKind {
  return reversal.storedVersion === 1 && isDisguised(entry) ? disguiseOf(entry) : entry.kind;
}

function isDisguised(entry: LedgerDocument): entry is DisguisedEntry {
  return !PLAIN_KINDS.some((kind) => kind === entry.kind);
}

/** The disguise selected the number of signatures: the threshold for spending, and one for a subscription. */
function disguiseOf(entry: DisguisedEntry): PlainKind {
  if (entry.kind === 'reversal') return entry.entryKind as PlainKind;
  return ['refund', 'notice', 'order'].includes(entry.kind) ? 'spending' : 'subscription';
}

/** Only the exact encoding of an entry had its effect. Anything else stays a reversal. */
function upgradeReversal(old: OldReversal): LedgerDocument {
  const found = old.subscriber === null ? readMemo(old) : readMeasure(old, old.subscriber);
  const again = found && restoreReversal(found);
  if (again?.entry === old.entry && again.sort === old.sort && again.reason === old.reason) return found!;
  const { sort, ...terms } = old;
  return { kind: 'reversal', ...terms, entryKind: PLAIN_KINDS[sort] };
}

function readMeasure(old: OldReversal, subscriber: number): DisguisedEntry | null {
  const { genesis, wallUs, reason, signatures } = old;
  const terms = { genesis, subscriber, wallUs, reason, signatures };
  const [kind, first = '', second = '', third = '', fourth] = old.entry.split(' ');
  const pod = second === 'all' ? null : countIn(second);
  switch (kind) {
    case 'lock':
      return { kind, ...terms };
    case 'block':
      return { kind, ...terms, pod: countIn(first) };
    case 'revocation':
      return { kind, ...terms, key: first };
    case 'refund':
      return {
        kind,
        ...terms,
        serial: countIn(first),
        micros: countIn(second),
        to: ID.test(third) ? third : null,
        limit: null,
      };
    case 'notice':
      return { kind, ...terms, ground: first, pod };
    case 'order':
      return {
        kind,
        ...terms,
        notice: first,
        pod,
        overridesHold: third === 'true',
        overridesLock: fourth === 'true',
      };
    default:
      return null;
  }
}

function readMemo({ genesis, entry, wallUs, reason, signatures }: OldReversal): DisguisedEntry | null {
  const terms = { genesis, wallUs, signatures };
  const [kind, first = '', second = '', third = ''] = entry.split(' ');
  switch (kind) {
    case 'name':
      return { kind, ...terms, account: first, name: reason };
    case 'invitation':
      return { kind, ...terms, nonce: first, untilWallUs: countIn(second), gateway: third, invitee: reason };
    case 'withdrawal':
      return { kind, ...terms, nonce: first };
    case 'assignment':
      return { kind, ...terms, payment: first };
    case 'replacement':
      return { kind, ...terms, account: first, replaced: reason };
    default:
      return null;
  }
}

function countIn(word: string): number {
  return /^\d+$/.test(word) && Number.isSafeInteger(Number(word)) ? Number(word) : 0;
}

function restoreReversal(entry: DisguisedEntry): OldReversal {
  const { genesis, wallUs, signatures } = entry;
  const subscriber = 'subscriber' in entry ? entry.subscriber : null;
  const sort = PLAIN_KINDS.indexOf(disguiseOf(entry));
  return { genesis, entry: wordsOf(entry), sort, subscriber, wallUs, reason: reasonOf(entry), signatures };
}

function reasonOf(entry: DisguisedEntry): string {
  if (entry.kind === 'name') return entry.name;
  if (entry.kind === 'invitation') return entry.invitee;
  if (entry.kind === 'replacement') return entry.replaced;
  return 'reason' in entry ? entry.reason : '';
}

function wordsOf(entry: DisguisedEntry): string {
  switch (entry.kind) {
    case 'reversal':
      return entry.entry;
    case 'lock':
      return 'lock account';
    case 'block':
      return `block ${entry.pod}`;
    case 'revocation':
      return `revocation ${entry.key}`;
    case 'refund':
      return `refund ${entry.serial} ${entry.micros} ${entry.to ?? 'cash'}`;
    case 'notice':
      return `notice ${entry.ground} ${entry.pod ?? 'all'}`;
    case 'order':
      return `order ${entry.notice} ${entry.pod ?? 'all'} ${entry.overridesHold} ${entry.overridesLock}`;
    case 'name':
    case 'replacement':
      return `${entry.kind} ${entry.account}`;
    case 'invitation':
      return `invitation ${entry.nonce} ${entry.untilWallUs} ${entry.gateway}`;
    case 'withdrawal':
      return `withdrawal ${entry.nonce}`;
    case 'assignment':
      return `assignment ${entry.payment}`;
  }
}
