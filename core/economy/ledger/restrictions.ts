/** Enforces locks, blocks and closures on users' requests (R2-14, R6.2-5). Each node acts on its own copy of the ledger. */
import { decideUse } from '../../consent/authorisation.ts';
import type { Node } from '../../feature/node.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import type { Peer } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import { podError, type PodError } from '../../pods/base/errors.ts';
import { EMPTY_CONSENT_LOG } from '../../schema/consent-documents.ts';
import { POD_READ, POD_RULE } from '../../schema/kinds.ts';
import { CONSENT_REQUIRED, NO_ELIGIBLE_NODE, NOT_ADMITTED } from '../../schema/outcomes.ts';
import { podIdOf } from '../../schema/pod-documents.ts';
import type { PodRead } from '../../schema/pod-records.ts';
import type { PolicyTerms } from '../../schema/pod-terms.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { isOperator, recordsOf } from './accounts.ts';
import { findEnding, measuresInForce } from './standing.ts';

/** Returns the refusal for a locked account, with the operator's reason, or null. */
export function findLockError(node: Node, account: Peer): Reason | null {
  const lock = measuresInForce(recordsOf(node), account, 'lock').at(-1);
  return lock === undefined ? null : because('account-locked', lock.reason);
}

/** An operator in office needs no account, so closing its account restricts nothing. */
export function isClosed(node: Node, account: Peer, wallUs: number): boolean {
  return findEnding(recordsOf(node), account, wallUs) !== null && !isOperator(node, account);
}

/**
 * Returns true if a reader may not use a pod despite the owner's consent. Owners sign grants offline and date them
 * themselves, so a closure must suspend the old grants in order to stop new ones.
 */
export function isSharingSuspended(node: Node, now: Now, owner: Peer, number: number, reader: Peer): boolean {
  if (findLockError(node, owner) !== null || findLockError(node, reader) !== null) return true;
  if (reader === owner) return false;
  const isBlocked = measuresInForce(recordsOf(node), owner, 'block').some(({ pod }) => pod === number);
  return isBlocked || isClosed(node, owner, now.wallUs);
}

/** Returns why a gateway or a pod host refuses a user's request because of the state of an account, or null. */
export function findRestriction(
  node: Node,
  now: Now,
  { kind, from, origin, body }: Envelope,
): PodError | null {
  const isAtGateway = from === origin && node.gateway !== null;
  const lock = isAtGateway ? findLockError(node, origin) : null;
  if (lock !== null) return podError(NOT_ADMITTED, lock);
  if (kind === POD_READ && isAtGateway && usesSuspendedGrant(node, now, body, origin))
    return podError(CONSENT_REQUIRED, because('second-consent-check', because('sharing-suspended')));
  if (kind !== POD_RULE || !isClosed(node, origin, now.wallUs)) return null;
  // Other policy changes stay possible, because a deletion may first need a legal hold to be lifted.
  const { terms } = body.policy;
  const isRefused = terms.policy.retention.legalHold || (!isAtGateway && isNewPod(node, terms));
  return isRefused ? podError(NO_ELIGIBLE_NODE, because('closed-account')) : null;
}

function isNewPod({ pods, pure }: Node, { owner, number }: PolicyTerms): boolean {
  return pods !== null && !pods.entries.has(podIdOf(pure, owner, number));
}

/** Only a reader with a valid grant may learn of the suspension. Pod hosts refuse the others. */
function usesSuspendedGrant(node: Node, now: Now, read: PodRead, reader: Peer): boolean {
  const { owner, number, use, plan, permission } = read;
  if (!isSharingSuspended(node, now, owner, number, reader)) return false;
  const { pure, config } = node;
  const today = { wallUs: now.wallUs, emergencyUs: config.parameters.emergencyUs };
  const asked = {
    pod: podIdOf(pure, owner, number),
    owner,
    reader,
    use,
    plan,
    region: config.manifest.region,
  };
  return decideUse(pure, today, asked, permission, EMPTY_CONSENT_LOG).failedLock === 0;
}
