import type { Envelope } from '../kernel/envelope.ts';
import { AGENT_USE, COMPUTE_USE } from './consent-documents.ts';
import { CONTROL, REPLICATION, REQUESTS } from './message-classes.ts';
import { ANNOUNCE, DISCOVER, REPLICATE, REQUEST, RESPONSE, type KindRow } from './message-types.ts';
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

export function isPodKind(kind: number): boolean {
  // RESPONSE 21 is a piece of a stream.
  return kind <= POD_KEY_COPY && kind % 32 >= 16 && kind % 32 <= 23 && kind !== RESPONSE * 32 + 21;
}

export function podRows(checkUs: number): readonly KindRow[] {
  const policyUs = checkUs + 100;
  return [
    [LEASE, 'lease', 'pod host or gateway → pod host', pods.leaseBody, CONTROL, checkUs + 15, 'R6.1-3'],
    [LEASED, 'lease', 'pod host → caller', pods.leasedBody, CONTROL, checkUs + 4 * policyUs, 'R6.1-3'],
    [POD_CHECK, 'pod-check', 'compute → pod host', pods.podCheckBody, CONTROL, checkUs + 30, 'R6.2-4'],
    [POD_CHECKED, 'pod-check', 'pod host → compute', pods.podCheckedBody, CONTROL, checkUs + 5, 'R6.2-4'],
    [
      POD_WRITE,
      'pod-write',
      'user → gateway → pod host',
      pods.podWriteBody,
      REQUESTS,
      checkUs + policyUs,
      'R6.1-6',
    ],
    [POD_READ, 'pod-read', 'user → gateway → pod host', pods.podReadBody, REQUESTS, checkUs + 30, 'R6.2-1'],
    [
      POD_DELETE,
      'pod-delete',
      'user → gateway → pod host',
      pods.podDeleteBody,
      REQUESTS,
      checkUs + policyUs,
      'R6.2-2',
    ],
    [
      POD_RULE,
      'pod-policy',
      'user → gateway → pod host',
      pods.podPolicyBody,
      REQUESTS,
      checkUs + policyUs,
      'R6.1-6',
    ],
    [
      POD_WRITTEN,
      'pod-written',
      'pod host → gateway → user',
      pods.podWrittenBody,
      REQUESTS,
      checkUs + 15,
      'R6.1-6',
    ],
    [POD_FOUND, 'pod', 'pod host → gateway → user', pods.podFoundBody, REQUESTS, checkUs + 20, 'R6.2-1'],
    [
      POD_DELETED,
      'pod-deleted',
      'pod host → gateway → user',
      pods.podDeletedBody,
      REQUESTS,
      checkUs + 20,
      'R6.2-2',
    ],
    [
      POD_RULED,
      'pod-policy',
      'pod host → gateway → user',
      pods.podRuledBody,
      REQUESTS,
      checkUs + 15,
      'R6.1-6',
    ],
    [
      POD_CONSENT,
      'pod-consent',
      'user → gateway → pod host',
      pods.podConsentBody,
      REQUESTS,
      checkUs + 3 * policyUs,
      'R6.2-4',
    ],
    [
      POD_CONSENTED,
      'pod-consent',
      'pod host → gateway → user',
      pods.podConsentedBody,
      REQUESTS,
      checkUs + 20,
      'R6.2-4',
    ],
    [
      POD_OVERRIDE,
      'pod-override',
      'operator → own node',
      pods.podOverrideBody,
      CONTROL,
      checkUs + 5,
      'R6.2-2',
    ],
    [
      POD_OVERRIDDEN,
      'pod-override',
      'pod host → operator',
      pods.podOverrideBody,
      CONTROL,
      checkUs + 5,
      'R6.2-2',
    ],
    [POD_KEY, 'pod-key', 'gateway → pod host', pods.podKeyBody, REQUESTS, checkUs + 3 * policyUs, 'R6.1-4'],
    [POD_KEY_GIVEN, 'pod-key', 'pod host → gateway', pods.podKeyGivenBody, REQUESTS, checkUs + 15, 'R6.1-4'],
    [
      POD_KEY_COPY,
      'pod-key',
      'pod host → pod host',
      pods.podKeyCopyBody,
      REPLICATION,
      checkUs + policyUs,
      'R6.1-4',
    ],
    [POD_COPY, 'pod', 'pod host → pod host', pods.podCopyBody, REPLICATION, checkUs + policyUs, 'R6.1-6'],
    [POD_OFFER, 'pod-offer', 'pod host → pod host', pods.podOfferBody, REPLICATION, checkUs + 10, 'R6.1-6'],
    [POD_KEPT, 'pod-kept', 'pod host → pod host', pods.podKeptBody, REPLICATION, checkUs + 15, 'R6.1-6'],
    [POD_LAW, 'pod-law', 'pod host → pod host', pods.podMetadataBody, CONTROL, checkUs + policyUs, 'R6.1-3'],
    [
      POD_LAW_KEPT,
      'pod-law-kept',
      'pod host → pod host',
      pods.podMetadataAckBody,
      CONTROL,
      checkUs + 15,
      'R6.1-3',
    ],
  ];
}
