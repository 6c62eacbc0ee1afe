/** The messages of pod clients and pod hosts. `inference/messages.ts` has the two that compute nodes also handle. */
import { CHECK_US, type Message } from '../base/message.ts';
import { reply } from '../base/send.ts';
import { Envelope } from '../kernel/envelope.ts';
import { hasMemberType, memberStateOf } from '../membership/members.ts';
import * as kinds from '../schema/kinds.ts';
import { CONTROL, REPLICATION, REQUESTS } from '../schema/message-classes.ts';
import * as bodies from '../schema/pod-records.ts';
import { onPodKey, onPodKeyCopy } from './access/keys.ts';
import { checkRunningUse } from './access/reads.ts';
import type { PodHost } from './base/state.ts';
import { onPodClientLeased } from './client/client.ts';
import {
  asOperation,
  atClientOrHost,
  atHost,
  fromPeerHost,
  onClientReply,
  unlessStalled,
  whenServing,
} from './handlers.ts';
import { advanceMajority, onPodMetadata } from './host.ts';
import { onPodOverride, watchClock } from './metadata/absence.ts';
import { acceptReport, addKnownHosts, isPeerHost, onLease, onLeased } from './metadata/lease.ts';
import type { Step } from './node.ts';
import { onConfirmation } from './operations/confirmations.ts';
import { onPodConsent } from './operations/consent.ts';
import { onReplicaAck } from './operations/progress.ts';
import { onPodRead } from './operations/reading.ts';
import { onPodDelete, onPodPolicy } from './operations/requests.ts';
import { onPodWrite } from './operations/writes.ts';
import { askInventory } from './replication/inventory.ts';
import { onPodCopy, onPodOffer } from './replication/receiving.ts';
import { onPodKept } from './replication/replication.ts';
import { onSurplusAck } from './replication/surplus.ts';
import { because } from '../wording/reason.ts';

/** The cost of checking one signed policy. */
const POLICY_US = CHECK_US + 100;
/** Quarantine allows deletions and policy changes: they reveal no data, and an owner may need them at any time. */
const EVEN_IN_QUARANTINE = { isAllowedInQuarantine: true };

export const POD_MESSAGES: readonly Message<Step>[] = [
  {
    kind: kinds.POD_WRITE,
    operation: 'pod-write',
    direction: 'user → gateway → pod host',
    section: 'R6.1-6',
    body: bodies.podWriteBody,
    class: REQUESTS,
    costUs: CHECK_US + POLICY_US,
    sentBy: 'users',
    isPersonal: true,
    on: asOperation(onPodWrite),
    tester: { allowsRequest: ({ policy }: bodies.PodWrite, user) => policy.terms.owner === user },
  },
  {
    kind: kinds.POD_WRITTEN,
    operation: 'pod-written',
    direction: 'pod host → gateway → user',
    section: 'R6.1-6',
    body: bodies.podWrittenBody,
    class: REQUESTS,
    costUs: CHECK_US + 15,
    sentBy: 'anybody',
    on: atClientOrHost(onClientReply),
  },
  {
    kind: kinds.POD_READ,
    operation: 'pod-read',
    direction: 'user → gateway → pod host',
    section: 'R6.2-1',
    body: bodies.podReadBody,
    class: REQUESTS,
    costUs: CHECK_US + 30,
    sentBy: 'users',
    isPersonal: true,
    on: asOperation(onPodRead),
    tester: { allowsRequest: ({ owner }: bodies.PodRead, user) => owner === user },
  },
  {
    kind: kinds.POD_DELETE,
    operation: 'pod-delete',
    direction: 'user → gateway → pod host',
    section: 'R6.2-2',
    body: bodies.podDeleteBody,
    class: REQUESTS,
    costUs: CHECK_US + POLICY_US,
    sentBy: 'users',
    isPersonal: true,
    on: asOperation(onPodDelete, EVEN_IN_QUARANTINE),
    tester: {
      allowsRequest: ({ deletion, knownHosts }: bodies.PodDelete, user) =>
        deletion.owner === user && knownHosts.length === 0,
    },
  },
  {
    kind: kinds.POD_DELETED,
    operation: 'pod-deleted',
    direction: 'pod host → gateway → user',
    section: 'R6.2-2',
    body: bodies.podDeletedBody,
    class: REQUESTS,
    costUs: CHECK_US + 20,
    sentBy: 'anybody',
    on: atClientOrHost(onClientReply),
  },
  {
    kind: kinds.POD_RULE,
    operation: 'pod-policy',
    direction: 'user → gateway → pod host',
    section: 'R6.1-6',
    body: bodies.podPolicyBody,
    class: REQUESTS,
    costUs: CHECK_US + POLICY_US,
    sentBy: 'users',
    isPersonal: true,
    on: asOperation(onPodPolicy, EVEN_IN_QUARANTINE),
  },
  {
    kind: kinds.POD_RULED,
    operation: 'pod-policy',
    direction: 'pod host → gateway → user',
    section: 'R6.1-6',
    body: bodies.podRuledBody,
    class: REQUESTS,
    costUs: CHECK_US + 15,
    sentBy: 'anybody',
    on: atClientOrHost(onClientReply),
  },
  {
    kind: kinds.POD_CONSENT,
    operation: 'pod-consent',
    direction: 'user → gateway → pod host',
    section: 'R6.2-4',
    body: bodies.podConsentBody,
    class: REQUESTS,
    costUs: CHECK_US + 3 * POLICY_US,
    sentBy: 'users',
    isPersonal: true,
    on: asOperation(onPodConsent),
  },
  {
    kind: kinds.POD_CONSENTED,
    operation: 'pod-consent',
    direction: 'pod host → gateway → user',
    section: 'R6.2-4',
    body: bodies.podConsentedBody,
    class: REQUESTS,
    costUs: CHECK_US + 20,
    sentBy: 'anybody',
    on: atClientOrHost(onClientReply),
  },
  {
    kind: kinds.POD_KEY,
    operation: 'pod-key',
    direction: 'gateway → pod host',
    section: 'R6.1-4',
    body: bodies.podKeyBody,
    class: REQUESTS,
    costUs: CHECK_US + 3 * POLICY_US,
    sentBy: 'members',
    isPersonal: true,
    on: atHost(whenServing(unlessStalled(onPodKey))),
  },
  {
    kind: kinds.POD_KEY_GIVEN,
    operation: 'pod-key',
    direction: 'pod host → gateway',
    section: 'R6.1-4',
    body: bodies.podKeyGivenBody,
    class: REQUESTS,
    costUs: CHECK_US + 15,
    sentBy: 'members',
    on: atClientOrHost(onClientReply),
  },
  {
    kind: kinds.POD_CHECK,
    operation: 'pod-check',
    direction: 'compute → pod host',
    section: 'R6.2-4',
    body: bodies.podCheckBody,
    class: CONTROL,
    costUs: CHECK_US + 30,
    sentBy: 'members',
    on: onConsentCheck,
  },
  {
    kind: kinds.POD_OVERRIDE,
    operation: 'pod-override',
    direction: 'operator → own node',
    section: 'R6.2-2',
    body: bodies.podOverrideBody,
    class: CONTROL,
    costUs: CHECK_US + 5,
    sentBy: 'operators',
    denial: because('override-operator-only'),
    on: atHost(onPodOverride),
  },
  {
    kind: kinds.POD_OVERRIDDEN,
    operation: 'pod-override',
    direction: 'pod host → operator',
    section: 'R6.2-2',
    body: bodies.podOverrideBody,
    class: CONTROL,
    costUs: CHECK_US + 5,
  },
  {
    kind: kinds.LEASE,
    operation: 'lease',
    direction: 'pod host or gateway → pod host',
    section: 'R6.1-3',
    body: bodies.leaseBody,
    class: CONTROL,
    costUs: CHECK_US + 15,
    sentBy: 'members',
    on: atHost(onLeaseRequest),
  },
  {
    kind: kinds.LEASED,
    operation: 'lease',
    direction: 'pod host → caller',
    section: 'R6.1-3',
    body: bodies.leasedBody,
    class: CONTROL,
    costUs: CHECK_US + 4 * POLICY_US,
    sentBy: 'members',
    on: atClientOrHost(onClientLeased, fromPeerHost(onHostLeased)),
  },
  {
    kind: kinds.POD_COPY,
    operation: 'pod',
    direction: 'pod host → pod host',
    section: 'R6.1-6',
    body: bodies.podCopyBody,
    class: REPLICATION,
    costUs: CHECK_US + POLICY_US,
    sentBy: 'members',
    on: atHost(fromPeerHost(onPodCopy)),
  },
  {
    kind: kinds.POD_OFFER,
    operation: 'pod-offer',
    direction: 'pod host → pod host',
    section: 'R6.1-6',
    body: bodies.podOfferBody,
    class: REPLICATION,
    costUs: CHECK_US + 10,
    sentBy: 'members',
    on: atHost(fromPeerHost(onPodOffer)),
  },
  {
    kind: kinds.POD_KEPT,
    operation: 'pod-kept',
    direction: 'pod host → pod host',
    section: 'R6.1-6',
    body: bodies.podKeptBody,
    class: REPLICATION,
    costUs: CHECK_US + 15,
    sentBy: 'members',
    on: atHost(fromPeerHost(onReplicaStored)),
  },
  {
    kind: kinds.POD_KEY_COPY,
    operation: 'pod-key',
    direction: 'pod host → pod host',
    section: 'R6.1-4',
    body: bodies.podKeyCopyBody,
    class: REPLICATION,
    costUs: CHECK_US + POLICY_US,
    sentBy: 'members',
    on: atHost(fromPeerHost(onPodKeyCopy)),
  },
  {
    kind: kinds.POD_METADATA,
    operation: 'pod-law',
    direction: 'pod host → pod host',
    section: 'R6.1-3',
    body: bodies.podMetadataBody,
    class: CONTROL,
    costUs: CHECK_US + POLICY_US,
    sentBy: 'members',
    on: atHost(fromPeerHost(onPodMetadata)),
  },
  {
    kind: kinds.POD_METADATA_STORED,
    operation: 'pod-law-kept',
    direction: 'pod host → pod host',
    section: 'R6.1-3',
    body: bodies.podMetadataAckBody,
    class: CONTROL,
    costUs: CHECK_US + 15,
    sentBy: 'members',
    on: atHost(fromPeerHost(onMetadataStored)),
  },
];

function onConsentCheck(step: Step, body: bodies.PodCheck, envelope: Envelope): boolean {
  const { node, now } = step;
  const { from, origin } = envelope;
  if (node.pods === null) return false;
  watchClock(step, node.pods);
  if (from !== origin || !hasMemberType(node, from, 'compute')) return false;
  const checked = checkRunningUse(node, node.pods, now, body, origin);
  if (checked !== null)
    reply(step, envelope, kinds.POD_CHECKED, { askedUs: body.askedUs, refusal: checked.refusal });
  return true;
}

function onLeaseRequest(step: Step, pods: PodHost, envelope: Envelope<typeof kinds.LEASE>): boolean {
  if (memberStateOf(step.node, envelope.from) === null) return false;
  // Refuse a metadata request from an unknown host, so that it retries. An empty reply would look complete.
  if (envelope.body.wantsMetadata && !isPeerHost(step.node, envelope.from)) return false;
  // A reply without the public key would say that this host stores no keys, and a handover would not wait for it.
  const isStarting = pods.agreement === '' && step.node.config.manifest.podStorage!.encryption;
  if (!isStarting) onLease(step, pods, envelope);
  return true;
}

function onClientLeased({ node, now }: Step, envelope: Envelope<typeof kinds.LEASED>): boolean {
  return node.podClient !== null && onPodClientLeased(node, node.podClient, now, envelope);
}

function onHostLeased(step: Step, pods: PodHost, envelope: Envelope<typeof kinds.LEASED>): void {
  onLeased(step, pods, envelope);
  advanceMajority(step, pods);
  const { isComplete, metadata: metadataList } = envelope.body;
  if (isComplete || metadataList.length === 0) askInventory(step, pods, envelope.from);
}

function onReplicaStored(step: Step, pods: PodHost, envelope: Envelope<typeof kinds.POD_KEPT>): void {
  const entry = onPodKept(step, pods, envelope);
  if (entry === null) return;
  const { keeping, isVerified } = envelope.body;
  if (keeping === bodies.KEPT) onSurplusAck(step, pods, entry, isVerified === true);
  onReplicaAck(step, pods, entry);
}

function onMetadataStored(
  step: Step,
  pods: PodHost,
  envelope: Envelope<typeof kinds.POD_METADATA_STORED>,
): void {
  const { pod, knownHosts, majority = null } = envelope.body;
  const entry = pods.entries.get(pod);
  if (entry === undefined) return;
  if (majority === null || !acceptReport(step.node, pods, envelope.from, majority)) return;
  addKnownHosts(step.node, pods, knownHosts);
  onConfirmation(step, pods, entry, envelope);
}
