import { NEVER_US, type Now } from '../kernel/time.ts';
import type { Peer } from '../kernel/peers.ts';
import { DISK_FINE } from '../schema/disk-conditions.ts';
import type { DiskRecord } from '../schema/disk-records.ts';
import type { Envelope, Outbox } from '../kernel/envelope.ts';
import { Step, type Feature } from '../feature/feature.ts';
import { endWrite, nextWriteUs, retryWrites } from '../feature/feature-writes.ts';
import { readDocument } from '../kernel/document-codec.ts';
import { NO_FEATURES, ownFeatures } from './feature-states.ts';
import { FEATURES } from './features.ts';
import type { Answer } from '../schema/request-bodies.ts';
import type { StepDone } from '../agents/node.ts';
import type { AnsweredRequest, CrossClusterAnswer, Ranking } from '../requests/node.ts';
import type { Priority } from '../schema/priority.ts';
import type { Node } from './node-state.ts';
import { countRefusal, REFUSAL_UNADMITTED } from '../base/refusals.ts';
import { mayCommand } from '../membership/affiliation.ts';
import type { Reason } from '../wording/reason.ts';

/** The feature that handles each message kind. */

const HANDLERS = new Map(
  FEATURES.flatMap((feature) =>
    (feature.messages ?? []).map((message) => [message.kind, { feature, message }]),
  ),
);

/** Precomputes the features that implement a hot-path hook. Most features implement none. */
const having = (hook: keyof Feature): Feature[] => FEATURES.filter((feature) => feature[hook] !== undefined);
const WAKING = having('nextWakeUs');
const RANKING = having('rank');
const HOLDING = having('holdsAnswer');
const ANSWERED = having('onAnswer');

/** Resets all features and the effective configuration, before the disk is read. */
export function forgetFeatures(node: Node): void {
  node.config = node.given;
  node.features = NO_FEATURES;
}

export function restoreFeature(
  node: Node,
  now: Now,
  out: Outbox,
  key: string,
  { feature: saved }: DiskRecord,
): void {
  const feature = FEATURES.find(({ name }) => name === saved?.feature);
  if (feature?.disk === undefined) return;
  // Skip a record that another release wrote in a different format.
  const value = readDocument(node.pure, feature.disk, saved!.document);
  if (value !== null)
    feature.onRestored?.(new Step(feature, node, now, out), key.slice(feature.name.length + 1), value);
}

export function startFeatures(node: Node, now: Now, out: Outbox): void {
  for (const feature of FEATURES) feature.onReady?.(new Step(feature, node, now, out));
}

export function wakeFeatures(node: Node, now: Now, out: Outbox): void {
  // Fast path: in a large federation, most nodes wake every second with no feature work due.
  if (now.monoUs < nextFeaturesUs(node)) return;
  retryWrites(node, now, out);
  for (const feature of WAKING)
    if (now.monoUs >= nextFeatureUs(feature, node)) feature.onWake?.(new Step(feature, node, now, out));
}

/** Returns the earliest feature timer. The result is cached, because every step needs it. */
export function nextFeaturesUs(node: Node): number {
  const { features } = node;
  if (features === NO_FEATURES) return NEVER_US;
  if (features.nextUs !== null) return features.nextUs;
  let nextUs = nextWriteUs(node);
  for (const feature of WAKING) nextUs = Math.min(nextUs, nextFeatureUs(feature, node));
  ownFeatures(node).nextUs = nextUs;
  return nextUs;
}

function nextFeatureUs({ name, nextWakeUs }: Feature, { features }: Node): number {
  return nextWakeUs === undefined || features[name] === null ? NEVER_US : nextWakeUs(features[name]);
}

/** Dispatches an envelope to a feature. Returns false if no feature handles its kind. */
export function receiveForFeature(node: Node, now: Now, out: Outbox, envelope: Envelope): boolean {
  const handler = HANDLERS.get(envelope.kind);
  if (handler === undefined) return false;
  const { feature, message } = handler;
  if (message.on === undefined) return false;
  if (message.saidBy === 'operators' && !mayCommand(node, envelope.from))
    countRefusal(node, REFUSAL_UNADMITTED);
  else message.on(new Step(feature, node, now, out), envelope.body, envelope);
  return true;
}

export function onFeatureStored(node: Node, now: Now, out: Outbox, n: number, condition: number): void {
  const isKept = condition === DISK_FINE;
  const write = endWrite(node, now, n, isKept);
  if (write === null) return;
  const feature = FEATURES.find(({ name }) => name === write.feature)!;
  feature.onKept?.(new Step(feature, node, now, out), write.n, isKept);
}

export function onFeatureSigned(node: Node, now: Now, out: Outbox, n: number, signature: string): boolean {
  const features = ownFeatures(node);
  const name = features.asked!.get(n);
  features.asked!.delete(n);
  if (features.asked!.size === 0) features.asked = null;
  const feature = FEATURES.find((one) => one.name === name)!;
  feature.onSigned?.(new Step(feature, node, now, out), n, signature);
  return true;
}

export function onUnknownOperators(node: Node, now: Now, out: Outbox, sponsor: Peer): void {
  for (const feature of FEATURES) feature.onUnknownOperators?.(new Step(feature, node, now, out), sponsor);
}

export function onLeaving(node: Node, now: Now, out: Outbox): void {
  for (const feature of FEATURES) feature.onLeaving?.(new Step(feature, node, now, out));
}

export function rank(node: Node, now: Now, out: Outbox, request: AnsweredRequest): Ranking | null {
  for (const feature of RANKING) {
    const ranked = feature.rank?.(new Step(feature, node, now, out), request) ?? null;
    if (ranked !== null) return ranked;
  }
  return null;
}

export function holdsAnswer(
  node: Node,
  now: Now,
  out: Outbox,
  request: AnsweredRequest,
  answer: Answer,
): boolean {
  return HOLDING.some((feature) => feature.holdsAnswer?.(new Step(feature, node, now, out), request, answer));
}

export function onAnswer(node: Node, now: Now, out: Outbox, request: AnsweredRequest, answer: Answer): void {
  for (const feature of ANSWERED) feature.onAnswer?.(new Step(feature, node, now, out), request, answer);
}

export function onStepDone(node: Node, now: Now, out: Outbox, done: StepDone): void {
  for (const feature of FEATURES) feature.onStepDone?.(new Step(feature, node, now, out), done);
}

export function onCrossed(
  node: Node,
  now: Now,
  out: Outbox,
  request: AnsweredRequest,
  answer: Answer,
  crossed: CrossClusterAnswer,
): void {
  for (const feature of FEATURES)
    feature.onCrossed?.(new Step(feature, node, now, out), request, answer, crossed);
}

export function findExportFault(
  node: Node,
  now: Now,
  out: Outbox,
  cluster: string,
  priority: Priority | null,
): Reason | null {
  for (const feature of FEATURES) {
    const fault = feature.findExportFault?.(new Step(feature, node, now, out), cluster, priority) ?? null;
    if (fault !== null) return fault;
  }
  return null;
}
