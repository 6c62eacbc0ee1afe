/**
 * A waiting document is one that several operators must sign before it takes effect: a ledger entry, a charter, a
 * continuation of the decision log, or the settlement of a fork. Every command that signs one runs `findWaitingError`,
 * and so does a node before it stores a signature on its board.
 *
 * The signatures of entries and charters travel as drafts (drafts.ts), on the board or in files. Those of continuations
 * and settlements travel with the decision log, because nodes must count them while they disagree on the operators.
 */
import type { Spending, LedgerDocument } from '../economy/ledger/documents.ts';
import { nameOf as nameOfEntry } from '../economy/ledger/names.ts';
import { needsVote } from '../economy/ledger/records.ts';
import type { TariffInForce } from '../economy/ledger/tariffs.ts';
import {
  findCancelledTariff,
  findChangedBasis,
  findSpendingError,
  findTermsError,
  type LedgerState,
} from '../economy/ledger/validation.ts';
import type { Charter, Decision, Entry } from '../governance/documents/documents.ts';
import { nameOf } from '../governance/documents/hashes.ts';
import type { Archive } from '../governance/log/archive.ts';
import { findCharterError } from '../governance/log/chain.ts';
import { makeContinuation } from '../governance/log/continuation.ts';
import { rivalsOf } from '../governance/log/decisions.ts';
import type { Peer, Pure } from '../kernel/peers.ts';
import type { Genesis } from '../schema/admission-documents.ts';
import { genesisHash } from '../trust/genesis.ts';
import { because, codeOf, type Reason } from '../wording/reason.ts';
import { countNeeded, draftHash, isDraftFor, signersOf } from './drafts.ts';
import { DAY_US, type Draft } from './shapes.ts';

export type WaitingTerms =
  | { readonly kind: 'entry' | 'charter'; readonly draft: Draft }
  | { readonly kind: 'continuation'; readonly entry: Entry }
  /** `entry` is the hash of the decision to keep. */
  | { readonly kind: 'settlement'; readonly entry: string };

/** A number of signatures that must come from a set of operators. */
interface Quorum {
  readonly operators: readonly Peer[];
  readonly needed: number;
}

export type WaitingDocument = WaitingTerms & {
  readonly hash: string;
  /** The operators whose signatures have been verified. */
  readonly signers: readonly Peer[];
  /** The document is complete once every quorum has signed. */
  readonly quorums: readonly Quorum[];
};

export function fromDraft(pure: Pure, authority: Genesis, draft: Draft): WaitingDocument {
  const { terms, endorsements } = draft;
  return {
    kind: terms.charter === null ? 'entry' : 'charter',
    draft,
    hash: draftHash(terms, pure),
    signers: endorsements.map(({ operator }) => operator),
    quorums: [{ operators: signersOf(terms, authority), needed: countNeeded(terms, authority) }],
  };
}

export function fromContinuation(pure: Pure, { entry, votes }: Decision): WaitingDocument {
  const operators = entry.appointments.map(({ operator }) => operator);
  return {
    kind: 'continuation',
    entry,
    hash: nameOf(pure, 'entry', entry),
    signers: votes.map(({ operator }) => operator),
    quorums: [{ operators, needed: operators.length }],
  };
}

/** Returns the least number of operators who must still sign. */
export function countMissing({ signers, quorums }: WaitingDocument): number {
  const missing = quorums.map(
    ({ operators, needed }) => needed - operators.filter((one) => signers.includes(one)).length,
  );
  return Math.max(0, ...missing);
}

export function maySign({ quorums }: WaitingDocument, operator: Peer): boolean {
  return quorums.some(({ operators }) => operators.includes(operator));
}

/** What a node or a command knows about the cluster in which a document would take effect. */
export interface ClusterState {
  readonly pure: Pure;
  /** The genesis record without the later decisions. */
  readonly founding: Genesis;
  readonly wallUs: number;
  /** Null until the cluster has a charter. */
  readonly archive: Archive | null;
  readonly tariffs: readonly TariffInForce[];
  /** Null for a command that reaches no gateway. The node that gets its signature then checks the entry. */
  readonly ledger: LedgerState | null;
}

/** Returns the reason why a document could not take effect now, even with all its signatures, or null. */
export function findWaitingError(state: ClusterState, waiting: WaitingTerms): Reason | null {
  const { pure, founding, archive, ledger, wallUs } = state;
  if (waiting.kind === 'continuation')
    return archive !== null && continues(pure, archive, waiting.entry) ? null : because('log-has-changed');
  if (waiting.kind === 'settlement') {
    const rivals = archive === null ? [] : rivalsOf(archive);
    const isRival = rivals.some(({ entry }) => nameOf(pure, 'entry', entry) === waiting.entry);
    return isRival ? null : because('log-has-changed');
  }
  const { terms } = waiting.draft;
  if (!isDraftFor(terms, genesisHash(pure, founding), founding)) return because('batch-other-cluster');
  if (terms.charter !== null) return findCharterConflict(state, terms.charter);
  if (ledger === null) return null;
  return findEntryConflict(ledger, terms.entry!, terms.basis) ?? findTermsError(ledger, wallUs, terms.entry!);
}

function continues(pure: Pure, { chain }: Archive, entry: Entry): boolean {
  const next = makeContinuation(chain, entry.appointments, entry.continuedWallUs!);
  return next !== null && nameOf(pure, 'entry', next) === nameOf(pure, 'entry', entry);
}

function findCharterConflict(
  { pure, founding, archive, tariffs, wallUs }: ClusterState,
  charter: Charter,
): Reason | null {
  if (archive !== null && charter.council === null) return because('other-charter');
  const error = findCharterError(pure, founding, { ...charter, signatures: [] });
  if (codeOf(error) !== 'charter-signatures') return error;
  return charter.council === null ? findCancelledTariff(tariffs, charter.wallUs, wallUs) : null;
}

function findEntryConflict(ledger: LedgerState, entry: LedgerDocument, basis: string): Reason | null {
  const { pure, decided } = ledger;
  switch (entry.kind) {
    case 'tariff':
      return decided !== null && needsVote(entry, decided)
        ? because('tariff-needs-vote')
        : findChangedBasis(ledger.tariffs(), basis);
    case 'reversal':
      // Operators must be able to read the entry whose reversal they sign.
      return ledger.has(entry.entry) ? null : because('reverses-unknown', entry.entry.slice(0, 8));
    case 'spending': {
      const duplicate = ledger.records().spendings.find((one) => keyOf(one) === keyOf(entry));
      if (duplicate === undefined) return findSpendingError(entry);
      return because('repeats-entry', nameOfEntry(pure, 'spending', duplicate).slice(0, 8));
    }
    default:
      return null;
  }
}

/** Returns a key that is equal for two records of one expense. */
function keyOf({ purpose, micros, payee, subscriber, reference, wallUs }: Spending): string {
  return JSON.stringify([
    purpose,
    micros,
    payee,
    subscriber,
    reference,
    Math.floor(wallUs / DAY_US),
  ]).normalize();
}
