import type { Peer } from '../../core/kernel/peers.ts';
import type {
  Pattern,
  Permission,
  Proposal,
  Proposed,
  Withdrawal,
  Word,
} from '../../core/schema/consent-documents.ts';
import type { OwnedPod } from './owned-pod.ts';

/** What an owner has said to one round of a proposal, and when; Infinity: not. */
export interface SaidOfRound {
  readonly proposal: Proposal;
  understood: Word | null;
  decided: Word | null;
  understoodUs: number;
  authorisedUs: number;
  /** What the owner has refused afterwards, whoever had authorised it, and when the owner was told that this is in force. */
  veto: Word | null;
  vetoedUs: number;
}

/**
 * How an owner is going to take the first round of a proposal: drawn. A later round is authorised. The last three are allowed
 * beforehand: once and for all, or as far as somebody else says so, always or in an emergency.
 */
export type Fate = Answer | 'standing' | 'delegated' | 'emergency';
type Answer = 'execute' | 'clarify' | 'reject' | 'modify' | 'defer';

/** One request between somebody who wants to use a pod and its owner, as it truly is (R6.2-4). */
export interface ConsentFlow {
  readonly index: number;
  readonly pod: OwnedPod;
  readonly proposer: Peer;
  /** What the proposer asks for; each round may change it. */
  readonly wanted: Pick<Proposed, 'number' | 'use' | 'plan' | 'purpose' | 'untilWallUs' | 'uses'>;
  readonly fate: Fate;
  /** Who says in the owner's place what is left to be said; the owner, where nobody does. */
  readonly delegate: Peer;
  /** What the owner has allowed beforehand. */
  pattern: Pattern | null;
  /** So long after it was authorised the owner withdraws it; Infinity: never. */
  readonly withdrawsAfterUs: number;
  /** So long after it was authorised, or allowed beforehand, the owner refuses the proposal; Infinity: never. */
  readonly vetoesAfterUs: number;
  /** What is authorised holds for so long; Infinity: as long as was asked for. */
  readonly lastsUs: number;
  readonly begunUs: number;
  readonly rounds: SaidOfRound[];
  /** As the proposer knows it. */
  state: 'open' | 'permitted' | 'refused';
  permission: Permission | null;
  /** When the owner first asked for what was authorised to be withdrawn, and was told that it is in force. */
  withdrawAskedUs: number;
  withdrawnUs: number;
  /** The hashes by which the owner has named it then. */
  withdrawn: readonly string[];
  /** With what the owner has taken back all that was authorised of the pod, this with it; null: it is withdrawn by itself. */
  withdrawnWith: Withdrawal | null;
}
