import type { Peer } from '../../../core/kernel/peers.ts';
import type {
  Pattern,
  Permission,
  Proposal,
  Proposed,
  Withdrawal,
  ConsentReply,
} from '../../../core/schema/consent-documents.ts';
import type { OwnedPod } from '../pods/owned-pod.ts';

/** The owner's responses to one round of a consent proposal. A time is Infinity until the event occurs. */
export interface ConsentRound {
  readonly proposal: Proposal;
  understood: ConsentReply | null;
  decided: ConsentReply | null;
  understoodUs: number;
  authorisedUs: number;
  /** The owner's later veto, and when the owner learned that it was in force. */
  veto: ConsentReply | null;
  vetoedUs: number;
}

/**
 * The owner's sampled response to the first round. Later rounds are always authorised. `standing`, `delegated` and
 * `emergency` mean that the owner has authorised the use in advance.
 */
export type Fate = Answer | 'standing' | 'delegated' | 'emergency';
type Answer = 'execute' | 'clarify' | 'reject' | 'modify' | 'defer';

/** The ground truth about one consent negotiation between a proposer and a pod's owner (R6.2-4). */
export interface ConsentFlow {
  readonly index: number;
  readonly pod: OwnedPod;
  readonly proposer: Peer;
  readonly wanted: Pick<Proposed, 'number' | 'use' | 'plan' | 'purpose' | 'untilWallUs' | 'uses'>;
  readonly fate: Fate;
  /** The person who responds on the owner's behalf, or the owner if there is no delegate. */
  readonly delegate: Peer;
  /** The owner's advance authorisation, if any. */
  pattern: Pattern | null;
  /** Delay between authorisation and withdrawal. Infinity means never. */
  readonly withdrawsAfterUs: number;
  /** Delay between authorisation and the owner's veto. Infinity means never. */
  readonly vetoesAfterUs: number;
  /** Lifetime of the authorisation. Infinity means as long as requested. */
  readonly lastsUs: number;
  /** When the proposer began, or began again after a timeout. */
  begunUs: number;
  readonly rounds: ConsentRound[];
  state: 'open' | 'permitted' | 'refused';
  permission: Permission | null;
  /** When the owner first requested the withdrawal, and when it was confirmed. */
  withdrawAskedUs: number;
  withdrawnUs: number;
  /** The hashes that the withdrawal names. */
  withdrawn: readonly string[];
  /** The blanket withdrawal that covered this consent, or null if there was none. */
  withdrawnWith: Withdrawal | null;
}
