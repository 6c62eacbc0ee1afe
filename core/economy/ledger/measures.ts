/**
 * Measures are operators' ledger entries about one account: locks, blocks, revocations of API keys, refunds, and the two
 * documents of an erasure (R2-14, R6.2-5). An ordinary reversal lifts a measure, so no clock decides which came last.
 *
 * Like a memo, a measure is encoded as a reversal that cancels nothing, with its terms in place of the entry's hash.
 * Earlier releases therefore store it, replicate it and collect its signatures, and enforce it once they are upgraded.
 */
import type { Peer } from '../../kernel/peers.ts';
import { ENTRY_KINDS, type Reversal } from './documents.ts';

export type Action =
  | { readonly kind: 'lock' }
  | { readonly kind: 'block'; readonly pod: number }
  | { readonly kind: 'revocation'; readonly key: string }
  | {
      readonly kind: 'refund';
      /** The number of the account's earlier refunds, so that two drafts cannot both spend the same credit. */
      readonly serial: number;
      readonly micros: number;
      /** For a transfer, the id of the account that gets the credit. Null if the money is paid out. */
      readonly to: string | null;
    }
  | {
      readonly kind: 'notice';
      /** The hash of the block, or of the subscription that ended the account. */
      readonly ground: string;
      /** The number of a blocked pod, or null for all pods of a closed account. */
      readonly pod: number | null;
    }
  | {
      readonly kind: 'order';
      readonly notice: string;
      readonly pod: number | null;
      readonly overridesHold: boolean;
      readonly overridesLock: boolean;
    };

/** A measure in a ledger. */
export type Measure<Kind extends Action['kind'] = Action['kind']> = Extract<Action, { kind: Kind }> & {
  readonly name: string;
  readonly account: Peer;
  readonly signed: Reversal;
  /** The date of the measure's reversal, or null while it is in force. */
  readonly liftedWallUs: number | null;
};

/** Every kind of measure, and whether it needs the signing threshold instead of one operator. */
export const NEEDS_THRESHOLD: Readonly<Record<Action['kind'], boolean>> = {
  lock: false,
  block: false,
  revocation: false,
  refund: true,
  notice: true,
  order: true,
};

/** A reversal's `sort` tells every release how many signatures it needs. */
function sortOf({ kind }: Action): number {
  return ENTRY_KINDS.indexOf(NEEDS_THRESHOLD[kind] ? 'spending' : 'subscription');
}

function encode(action: Action): string {
  switch (action.kind) {
    case 'lock':
      return 'lock account';
    case 'block':
      return `block ${action.pod}`;
    case 'revocation':
      return `revocation ${action.key}`;
    case 'refund':
      return `refund ${action.serial} ${action.micros} ${action.to ?? 'cash'}`;
    case 'notice':
      return `notice ${action.ground} ${action.pod ?? 'all'}`;
    case 'order':
      return `order ${action.notice} ${action.pod ?? 'all'} ${action.overridesHold} ${action.overridesLock}`;
  }
}

function decode(entry: string): Action | null {
  const [kind, first = '', second = '', third = '', fourth] = entry.split(' ');
  const pod = second === 'all' ? null : countIn(second);
  switch (kind) {
    case 'lock':
      return { kind };
    case 'block':
      return { kind, pod: countIn(first) };
    case 'revocation':
      return { kind, key: first };
    case 'refund':
      return { kind, serial: countIn(first), micros: countIn(second), to: ID.test(third) ? third : null };
    case 'notice':
      return { kind, ground: first, pod };
    case 'order':
      return { kind, notice: first, pod, overridesHold: third === 'true', overridesLock: fourth === 'true' };
    default:
      return null;
  }
}

const ID = /^[0-9a-f]{64}$/;

function countIn(word: string): number {
  return /^\d+$/.test(word) && Number.isSafeInteger(Number(word)) ? Number(word) : 0;
}

export function measureTerms(
  account: Peer,
  action: Action,
  wallUs: number,
  reason: string,
): Omit<Reversal, 'genesis' | 'signatures'> {
  return { entry: encode(action), sort: sortOf(action), subscriber: account, wallUs, reason };
}

/** Returns null unless the reversal is the exact encoding of a measure, and asks for that measure's signatures. */
export function readMeasure(reversal: Reversal | null): Action | null {
  if (!reversal || reversal.subscriber === null) return null;
  const action = decode(reversal.entry);
  return action !== null && encode(action) === reversal.entry && sortOf(action) === reversal.sort
    ? action
    : null;
}

/** A revocation is permanent, and an order is stopped only by voiding its notice. */
export function isReversible({ kind }: Action): boolean {
  return kind !== 'revocation' && kind !== 'order';
}
