/** A partner's side of a delivery of revocations: the limit on its callers, and the receipt (revocation-lists.ts). */
import type { Peer, Pure } from '../kernel/peers.ts';
import { list, optional, peer, record, text, type Of } from '../kernel/shape.ts';
import { SECOND_US } from '../kernel/time.ts';
import { certificateShape } from '../schema/admission-documents.ts';
import { MAX_CLUSTER_BRIDGES } from '../schema/border-documents.ts';
import { admissionHash } from '../trust/admission.ts';
import { isRemoved } from '../trust/genesis.ts';
import { countSigners } from '../trust/signatures.ts';
import type { Board } from './board.ts';
import { currentRecordOf } from './relations.ts';
import type { Receiver } from './reports.ts';
import { mergeRevocationList, partnerOf, standingKeyOf } from './revocation-lists.ts';
import {
  ClusterError,
  hashOf,
  MAX_PEERINGS,
  revocationListShape,
  type Partner,
  type RevocationList,
  type Signer,
} from './shapes.ts';
import { contactsOf } from './standing.ts';

/** Each caller may have this many lists verified in a window. */
const LISTS_PER_WINDOW = 3;
const WINDOW_US = 5 * SECOND_US;

/** `certificate` is the caller's admission. An operator has none. */
export const deliveryShape = record({ list: revocationListShape, certificate: optional(certificateShape) });
export type Delivery = Of<typeof deliveryShape>;

const receiptFields = {
  /** The genesis hash of the cluster that has sent the list. */
  from: text(64),
  /** The node that confirms it. */
  bridge: peer,
  /** The sender's bridges that still have access, and the hashes of the peerings that the sender has ended. */
  accepted: list(peer, MAX_CLUSTER_BRIDGES),
  ended: list(text(64), MAX_PEERINGS),
};
const receiptTermsShape = record(receiptFields);
export const receiptShape = record({ ...receiptFields, signature: text(256) });
/** A bridge's statement of what it has stored. It is signed, so that a node which relays a list cannot fake it. */
export type Receipt = Of<typeof receiptShape>;

/**
 * Limits the verification of lists. Each member and operator of a partner has its own allowance, so a stolen key cannot
 * crowd out the others. All other keys share one, which serves members whose operators are not known here yet.
 */
export class RevocationIntake {
  private windowEndUs = -Infinity;
  /** The lists verified in this window, by partner and caller. */
  private readonly counts = new Map<string, number>();
  /** The lists of this window that have changed nothing. Members send equal lists, so most need no verification. */
  private readonly known = new Set<string>();

  /** Returns the partner with the list merged, or null if nothing is new. Throws ClusterError. */
  verify(receiver: Receiver, delivery: Delivery, caller: Peer, monoUs: number): Partner | null {
    const { ids } = receiver;
    const held = partnerOf(receiver, delivery.list);
    if (monoUs >= this.windowEndUs) {
      this.windowEndUs = monoUs + WINDOW_US;
      this.counts.clear();
      this.known.clear();
    }
    const hash = hashOf('revocations', revocationListShape, delivery.list, ids);
    const key = `${hash} ${held.report.signature} ${standingKeyOf(held, ids)}`;
    if (this.known.has(key)) return null;
    const account = `${delivery.list.from} ${isMemberOrOperator(ids, held, delivery, caller) ? ids.idOf(caller) : ''}`;
    const count = this.counts.get(account) ?? 0;
    if (count >= LISTS_PER_WINDOW)
      throw new ClusterError('too many revocation lists; retry in a few seconds');
    this.counts.set(account, count + 1);
    const merged = mergeRevocationList(receiver, delivery.list);
    if (merged !== held) return merged;
    this.known.add(key);
    return null;
  }
}

function isMemberOrOperator(
  ids: Pure,
  { standing, report }: Partner,
  delivery: Delivery,
  caller: Peer,
): boolean {
  const term = standing ?? report.record.genesis;
  const { certificate } = delivery;
  if (term.operators.includes(caller)) return true;
  if (certificate?.subject !== caller || certificate.genesis !== delivery.list.from) return false;
  return countSigners(ids, term, admissionHash(ids, certificate), certificate.signatures) >= term.threshold;
}

export function signReceipt({ partners }: Board, from: string, { ids, peer: bridge, sign }: Signer): Receipt {
  const partner = partners.get(from)!;
  const terms = {
    from,
    bridge,
    accepted: currentRecordOf(partner).bridges.map((one) => one.peer),
    ended: partner.revocations.map(({ peering }) => peering),
  };
  return { ...terms, signature: sign(hashOf('receipt', receiptTermsShape, terms, ids)) };
}

/**
 * Returns true if one of the partner's bridges has signed the receipt, and accepts no bridge that this cluster has removed.
 * It may still accept one if its clock is behind, or if it follows another branch of the log.
 */
export function isConfirmed(board: Board, { to }: RevocationList, receipt: Receipt): boolean {
  const { ids, authority } = board;
  return (
    receipt.from === board.genesis &&
    contactsOf(board.partners.get(to)!).some((one) => one.peer === receipt.bridge) &&
    ids.verify(receipt.bridge, hashOf('receipt', receiptTermsShape, receipt, ids), receipt.signature) &&
    !receipt.accepted.some((bridge) => isRemoved(authority, bridge))
  );
}
