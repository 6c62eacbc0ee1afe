import type { Envelope } from '../kernel/envelope.ts';
import { AGENT_USE, COMPUTE_USE } from './consent-documents.ts';
import { ANNOUNCE, DISCOVER, REPLICATE, REQUEST, RESPONSE } from './message-types.ts';
import * as pods from './pod-records.ts';

/** Pod messages use operations 16 to 23 of each type. */
export const LEASE = DISCOVER * 32 + 16;
/** A compute node asks whether the consent for a running job still holds. */
export const POD_CHECK = DISCOVER * 32 + 17;
export const POD_CHECKED = ANNOUNCE * 32 + 17;
export const POD_WRITE = REQUEST * 32 + 16;
export const POD_READ = REQUEST * 32 + 17;
export const POD_DELETE = REQUEST * 32 + 18;
export const POD_RULE = REQUEST * 32 + 19;
/** An operator releases a pod host's quarantine or confirms its clock. */
export const POD_OVERRIDE = REQUEST * 32 + 20;
export const POD_OVERRIDDEN = ANNOUNCE * 32 + 18;
export const POD_CONSENT = REQUEST * 32 + 22;
/** Operation 23 of each type concerns pod keys. */
export const POD_KEY = REQUEST * 32 + 23;
export const LEASED = RESPONSE * 32 + 16;
export const POD_WRITTEN = RESPONSE * 32 + 17;
export const POD_FOUND = RESPONSE * 32 + 18;
export const POD_DELETED = RESPONSE * 32 + 19;
export const POD_RULED = RESPONSE * 32 + 20;
export const POD_CONSENTED = RESPONSE * 32 + 22;
export const POD_KEY_GIVEN = RESPONSE * 32 + 23;
export const POD_COPY = REPLICATE * 32 + 16;
export const POD_OFFER = REPLICATE * 32 + 17;
export const POD_KEPT = REPLICATE * 32 + 18;
export const POD_LAW = REPLICATE * 32 + 19;
export const POD_LAW_KEPT = REPLICATE * 32 + 20;
export const POD_KEY_COPY = REPLICATE * 32 + 23;

/** The requests that users send through a gateway (POD_REQUESTS), and the messages among members (HOST_TO_HOST_KINDS). */
export const POD_REQUESTS: readonly number[] = [POD_WRITE, POD_READ, POD_DELETE, POD_RULE, POD_CONSENT];
export const HOST_TO_HOST_KINDS: readonly number[] = [
  ...[
    LEASE,
    LEASED,
    POD_CHECK,
    POD_CHECKED,
    POD_COPY,
    POD_OFFER,
    POD_KEPT,
    POD_LAW,
    POD_LAW_KEPT,
    POD_KEY,
    POD_KEY_GIVEN,
    POD_KEY_COPY,
  ],
];

/** Returns true for a compute node's read of model input, in which the compute node supplies the region and agreement key. */
export function isReadForModel({ kind, body }: Pick<Envelope, 'kind' | 'body'>): boolean {
  if (kind !== POD_READ) return false;
  const { use } = body as pods.PodRead;
  return use === AGENT_USE || use === COMPUTE_USE;
}
