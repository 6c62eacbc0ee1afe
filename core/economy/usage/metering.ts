import type { Peer } from '../../kernel/peers.ts';
import { mark } from '../../kernel/marks.ts';
import type { Feature } from '../../feature/feature.ts';
import type { StepDone } from '../../agents/node.ts';
import type { AnsweredRequest } from '../../requests/node.ts';
import { kindOf } from '../../schema/kinds.ts';
import { REPLICATION, REQUESTS } from '../../schema/message-classes.ts';
import type { Answer } from '../../schema/request-bodies.ts';
import { useShape, type UsageRecord } from '../ledger/documents.ts';
import { subscriptionOf, tariffAt } from '../ledger/accounts.ts';
import { nameOf, nameOfStep } from '../ledger/names.ts';
import {
  addToBatch,
  BATCH,
  batchOrderShape,
  isBatchAwaited,
  onBatchOrder,
  type BatchOrder,
} from './batches.ts';
import { handOverUses, usageHoldings } from './handover.ts';
import { idOfUse, rankRequest } from './quotas.ts';
import { tokensOf } from '../ledger/records.ts';
import {
  usesPushShape,
  usesSyncShape,
  onUsesSync,
  onUsesAck,
  isOnDisk,
  usesAckShape,
  replicateUses,
  nextReplicationUs,
  noteHolder,
  onReceivedStored,
  queueForKeepers,
  receiveUses,
  startRounds,
  USES_PUSH,
  USES_SYNC,
  USES_ACK,
  type UsesPush,
  type UsesSync,
  type UsesAck,
} from './replication.ts';
import {
  findUse,
  dropUse,
  insertUse,
  usageOf,
  usageShape,
  noteStored,
  restoreAccounts,
  type Pending,
  type Usage,
  type UsageStep,
} from './state.ts';
import { findRepeatedCharge } from './retries.ts';
import { pageFrom, USES_QUERY, USES_PAGE, usesQueryShape, usesPageShape, type UsesQuery } from './queries.ts';

/** The signed usage record that a subscriber receives with each answer. Anyone can verify it (R2-7). */
export const RECEIPT = kindOf('RESPONSE', 29);

declare module '../../kernel/payload.ts' {
  interface Bodies {
    [RECEIPT]: UsageRecord;
  }
}

declare module '../../feature/node.ts' {
  interface FeatureStates {
    usage: Usage;
  }
}

/** The usage feature. Under a tariff, a gateway holds each answer until its usage record is on a disk (R2-7). */
export const usage: Feature<Usage, UsageRecord> = {
  name: 'usage',
  state: usageShape,
  disk: useShape,
  messages: [
    {
      kind: RECEIPT,
      operation: 'receipt',
      direction: 'gateway → user',
      section: 'R2-7',
      body: useShape,
      class: REQUESTS,
      costUs: 5,
    },
    {
      kind: BATCH,
      operation: 'batch',
      direction: 'HTTP server → gateway',
      section: 'R2-7',
      body: batchOrderShape,
      class: REQUESTS,
      costUs: 10,
      sentBy: 'NETWORK',
      on: (step, order: BatchOrder, envelope) => {
        const pending = onBatchOrder(step, order, envelope);
        if (pending !== null) sign(step, pending.use, pending);
      },
    },
    {
      kind: USES_PUSH,
      operation: 'uses',
      direction: 'member → gateway',
      section: 'R2-10',
      body: usesPushShape,
      class: REPLICATION,
      costUs: 600,
      sentBy: 'members',
      on: (step, brought: UsesPush, { from }) => {
        for (const use of receiveUses(step, brought, from)) {
          const repeated = findRepeatedCharge(step, use);
          if (repeated !== undefined) signCancellation(step, repeated);
        }
      },
    },
    {
      kind: USES_ACK,
      operation: 'uses-held',
      direction: 'gateway → member',
      section: 'R2-10',
      body: usesAckShape,
      class: REPLICATION,
      costUs: 40,
      sentBy: 'members',
      on: (step, held: UsesAck, { from }) => {
        onUsesAck(step, held, from);
        for (const { id } of held.uses) releaseHeldAnswer(step, id, from);
      },
    },
    {
      kind: USES_SYNC,
      operation: 'uses-held',
      direction: 'gateway → gateway',
      section: 'R2-10',
      body: usesSyncShape,
      class: REPLICATION,
      costUs: 100,
      sentBy: 'members',
      on: (step, compared: UsesSync, { from }) => onUsesSync(step, compared, from),
    },
    {
      kind: USES_QUERY,
      operation: 'uses',
      direction: 'user or operator → gateway',
      section: 'R2-7',
      body: usesQueryShape,
      class: REPLICATION,
      costUs: 100,
      sentBy: 'anybody',
      on: (step, asked: UsesQuery, envelope) =>
        step.reply(envelope, USES_PAGE, pageFrom(step, asked, envelope)),
    },
    {
      kind: USES_PAGE,
      operation: 'uses',
      direction: 'gateway → user or operator',
      section: 'R2-7',
      body: usesPageShape,
      class: REPLICATION,
      costUs: 10,
    },
  ],
  onReady(step) {
    restoreAccounts(step);
    if (step.state !== null) startRounds(step);
  },
  nextWakeUs: nextReplicationUs,
  onWake: replicateUses,
  onLeaving: handOverUses,
  holdings: usageHoldings,
  rank: rankRequest,
  holdsAnswer(step, request, answer) {
    const { origin, acceptedWallUs = step.now.wallUs } = request;
    if (!isCounted(step, origin) && !isCounted(step, origin, acceptedWallUs)) return false;
    const use = useOf(step, request, answer, acceptedWallUs);
    if (addToBatch(step, request, use)) return false;
    sign(step, use, { use, originBoot: request.originBoot, n: request.n, isNew: true });
    return true;
  },
  onStepDone: countStep,
  onSigned(step, n, signature) {
    const { signing, pending } = usageOf(step);
    const signed = signing.get(n);
    if (signed === undefined) return;
    signing.delete(n);
    const use = { ...signed.use, signature };
    const isNew = findUse(step, use) === undefined;
    if (signed.pending !== null) pending.set(use.id, { ...signed.pending, use, isNew });
    store(step, use);
    if (signed.pending === null) queueForKeepers(step, use, [], { inUs: 0 });
  },
  onKept(step, n, isKept) {
    const { node } = step;
    if (isKept) noteStored(usageOf(step), n);
    const { writes, pending } = usageOf(step);
    const write = writes.get(n);
    if (write === undefined) return;
    const { use, from } = write;
    if (!isKept) {
      // The write will be retried. Meanwhile, the answer can be released once another gateway has stored the record.
      if (pending.has(use.id)) queueForKeepers(step, use, [], { inUs: 0 });
    } else if (from === node.self) {
      writes.delete(n);
      noteHolder(step, use.id, tokensOf(use), node.self);
      releaseHeldAnswer(step, use.id, node.self);
    } else onReceivedStored(step, n);
  },
};

/** Signs, stores and replicates a usage record that has no waiting answer, e.g. for storage. */
export function recordUsage(
  step: UsageStep,
  use: Omit<UsageRecord, 'cluster' | 'gateway' | 'signature'>,
): void {
  const { self, config } = step.node;
  sign(step, { ...use, cluster: config.genesis.cluster, gateway: self, signature: '' }, null);
}

/** Usage is recorded only under a tariff and for subscribers, so anonymous users cannot fill the disk. */
function isCounted({ node, now }: UsageStep, subscriber: Peer, wallUs = now.wallUs): boolean {
  return tariffAt(node, wallUs) !== null && subscriptionOf(node, subscriber, wallUs) !== null;
}

/** Bills an agent step to its owner like an ordinary request. */
function countStep(step: UsageStep, done: StepDone): void {
  const { owner: subscriber, beginByWallUs, contextTokens, generatedTokens } = done;
  // Never date a step in the future, when another tariff may apply (R2-8).
  const wallUs = Math.min(beginByWallUs, step.now.wallUs);
  const id = nameOfStep(step.node.pure, done);
  if (!isCounted(step, subscriber) || findUse(step, { subscriber, id }) !== undefined) return;
  recordUsage(step, { id, subscriber, wallUs, contextTokens, generatedTokens, mibHours: null });
}

function useOf(step: UsageStep, request: AnsweredRequest, answer: Answer, wallUs: number): UsageRecord {
  const { node } = step;
  const { contextTokens, generatedTokens, cluster } = answer;
  return {
    id: idOfUse(step, request),
    subscriber: request.origin,
    wallUs,
    contextTokens,
    generatedTokens,
    cluster,
    gateway: node.self,
    signature: '',
    mibHours: null,
  };
}

function sign(step: UsageStep, use: UsageRecord, pending: Pending | null): void {
  usageOf(step).signing.set(step.sign(nameOf(step.node.pure, 'use', use)), { use, pending });
}

function store(step: UsageStep, use: UsageRecord): void {
  const { self } = step.node;
  startRounds(step);
  if (insertUse(step, use, self)) return;
  // This gateway has already answered the same request.
  if (mark('answer-repeated', isOnDisk(step, use))) releaseHeldAnswer(step, use.id, self);
}

/** Releases the held answer and sends the receipt, now that `holder` has the usage record on disk. */
function releaseHeldAnswer(step: UsageStep, id: string, holder: Peer): void {
  const usage = usageOf(step);
  const found = usage.pending.get(id);
  if (found === undefined) return;
  usage.pending.delete(id);
  const { use, originBoot, n, isNew } = found;
  const { subscriber } = use;
  const request = { origin: subscriber, originBoot, n };
  if (step.release(request) || isBatchAwaited(step, request)) {
    const asked = { from: subscriber, origin: subscriber, originBoot, n, attempt: 0 };
    step.reply(asked, RECEIPT, use);
    queueForKeepers(step, use, [holder], { isResent: !isNew });
  } else if (isNew) cancelUse(step, use);
}

/** Cancels the charge for an unsent answer. If the usage record may have been replicated, a zero-token one replaces it. */
function cancelUse(step: UsageStep, use: UsageRecord): void {
  if (usageOf(step).fresh.has(use.id)) signCancellation(step, use);
  else dropUse(step, use);
}

/** Replaces a usage record by one without tokens, which wins every merge. */
function signCancellation(step: UsageStep, use: UsageRecord): void {
  sign(step, { ...use, contextTokens: 0, generatedTokens: 0, gateway: step.node.self, signature: '' }, null);
}
