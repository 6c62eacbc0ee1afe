/** The one routine by which a command adds an operator's signature to a waiting document (core/board/waiting.ts). */
import { endorseDraft, joinDrafts } from '../../core/board/drafts.ts';
import type { Draft } from '../../core/board/shapes.ts';
import {
  countMissing,
  findWaitingError,
  fromDraft,
  maySign,
  type ClusterState,
  type WaitingDocument,
} from '../../core/board/waiting.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { explain, type Reason } from '../../core/wording/reason.ts';
import { signHash, type Identity } from '../base/identity.ts';
import { formatAmount } from './amount-text.ts';
import { CallFailed } from './caller.ts';
import type { DecisionLog } from './decision-log.ts';
import { currencyOf } from './ledger-client.ts';

/** Returns the state that a decision log shows, which lacks the ledger. */
export function clusterStateOf(log: DecisionLog): ClusterState {
  const { ids, genesis, wallUs, archive, adoptedTariffs } = log;
  return { pure: ids, founding: genesis, wallUs, archive, tariffs: adoptedTariffs, ledger: null };
}

export interface Cosigning<Result> {
  readonly state: ClusterState;
  /** Null for a command that only passes on the signatures of others. */
  readonly signer: Peer | null;
  /** Asks the operator, and throws to stop the command. It is skipped if the command would change nothing. */
  confirm?(): Promise<void>;
  /** Signs the document, and stores or submits it. */
  deliver(): Promise<Result>;
}

/** Checks a document, has the operator confirm it, and delivers the signature. Throws CallFailed if the check fails. */
export async function cosign<Result>(waiting: WaitingDocument, steps: Cosigning<Result>): Promise<Result> {
  const { state, signer } = steps;
  const error = findWaitingError(state, waiting);
  if (error !== null)
    throw new CallFailed(`this ${waiting.kind} cannot take effect, because ${explainAmounts(error, state)}`);
  if (signer !== null && !maySign(waiting, signer))
    throw new CallFailed(`this key is not among those that sign this ${waiting.kind}; check --key`);
  const isNew = signer !== null && !waiting.signers.includes(signer);
  if (isNew || countMissing(waiting) === 0) await steps.confirm?.();
  return steps.deliver();
}

/** What a command has for signing a ledger entry or a charter. */
export interface DraftSigning {
  readonly log: DecisionLog;
  readonly state: ClusterState;
  readonly key: Identity | null;
  /** As in `Cosigning`. `missing` counts the signatures that the draft will lack afterwards. */
  confirm?(missing: number): Promise<void>;
  /** Stores the draft on a board or in a file. Returns it with all signatures there, or null if a node has completed it. */
  store(draft: Draft): Promise<Draft | null>;
  /** Puts a complete draft into effect. Without it, a complete draft is stored. */
  submit?(draft: Draft): Promise<void>;
}

export interface DraftOutcome {
  readonly draft: Draft;
  readonly missing: number;
  readonly isInForce: boolean;
  /** True if the draft already had this operator's signature. */
  readonly hadSigned: boolean;
}

/** Signs a draft by `cosign`. Signatures that it already has are verified, so it may come from any source. */
export function cosignDraft(unverified: Draft, signing: DraftSigning): Promise<DraftOutcome> {
  const { log, state, key } = signing;
  const { ids, authority } = log;
  const signer = key && ids.peerOf(key.id);
  const waiting = fromDraft(ids, authority, joinDrafts(ids, authority, unverified));
  const own =
    key && endorseDraft(unverified.terms, { ids, peer: signer!, sign: (hash) => signHash(key, hash) });
  const signed = joinDrafts(ids, authority, unverified, own ?? unverified);
  const missingOf = (draft: Draft): number => countMissing(fromDraft(ids, authority, draft));
  const hadSigned = signer !== null && waiting.signers.includes(signer);

  async function deliver(): Promise<DraftOutcome> {
    const isSubmitted = (draft: Draft): boolean => signing.submit !== undefined && missingOf(draft) === 0;
    const stored = isSubmitted(signed) ? signed : await signing.store(signed);
    if (stored === null) return { draft: signed, missing: 0, isInForce: true, hadSigned };
    // Another operator may have signed meanwhile.
    const draft = joinDrafts(ids, authority, signed, stored);
    if (isSubmitted(draft)) await signing.submit!(draft);
    return { draft, missing: missingOf(draft), isInForce: isSubmitted(draft), hadSigned };
  }

  return cosign(waiting, {
    state,
    signer,
    confirm: async () => signing.confirm?.(missingOf(signed)),
    deliver,
  });
}

/** Explains a reason with its amounts in currency units instead of millionths. */
export function explainAmounts(reason: Reason, state: Pick<ClusterState, 'tariffs'>): string {
  if (typeof reason === 'string') return reason;
  const { code, args } = reason;
  if (code === 'micros') return formatAmount(Number(args[0]), currencyOf(state));
  return explain({
    code,
    args: args.map((arg) => (typeof arg === 'number' ? arg : explainAmounts(arg, state))),
  });
}
