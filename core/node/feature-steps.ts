import { NEVER_US } from '../kernel/time.ts';
import type { Peer } from '../kernel/peers.ts';
import { DISK_FINE } from '../schema/disk-conditions.ts';
import type { DiskRecord } from '../schema/disk-records.ts';
import { Step as FeatureStep, type RegisteredFeature } from '../feature/feature.ts';
import { endWrite, nextWriteUs, retryWrites } from '../feature/feature-writes.ts';
import { readDocument } from '../kernel/document-codec.ts';
import { NO_FEATURES, ownFeatures } from './feature-states.ts';
import { FEATURES } from './features.ts';
import type { Answer } from '../schema/request-bodies.ts';
import type { StepDone } from '../agents/node.ts';
import type { AnsweredRequest, CrossClusterAnswer, ExportError, Ranking } from '../requests/node.ts';
import type { Priority } from '../schema/priority.ts';
import type { Node, Step } from './node-state.ts';
import type { Declaration, Handler } from '../base/message.ts';

/** The features' messages, with handlers that take the node's step. */
export const FEATURE_MESSAGES: readonly Declaration<Step>[] = FEATURES.flatMap((feature) =>
  ((feature.messages ?? []) as readonly Declaration<FeatureStep<unknown>>[]).map(
    ({ on, tester, ...message }) => {
      const bind =
        (handle: Handler<FeatureStep<unknown>>): Handler<Step> =>
        (step, body, envelope) =>
          handle(new FeatureStep(feature, step), body, envelope);
      const { on: onTester, ...allowed } = tester ?? {};
      return {
        ...message,
        ...(on && { on: bind(on) }),
        ...(tester && { tester: onTester ? { on: bind(onTester) } : allowed }),
      };
    },
  ),
);

/** Precomputes the features that implement a hot-path hook. Most features implement none. */
const having = (hook: keyof RegisteredFeature): RegisteredFeature[] =>
  FEATURES.filter((feature) => feature[hook] !== undefined);
const WAKING = having('nextWakeUs');
const RANKING = having('rank');
const HOLDING = having('holdsAnswer');
const ANSWERED = having('onAnswer');

/** Resets all features and the effective configuration, before the disk is read. */
export function forgetFeatures(node: Node): void {
  node.config = node.given;
  node.features = NO_FEATURES;
}

export function restoreFeature(step: Step, key: string, { feature: saved }: DiskRecord): void {
  const feature = FEATURES.find(({ name }) => name === saved?.feature);
  if (feature?.disk === undefined) return;
  // Skip a record that another release wrote in a different format.
  const value = readDocument(step.node.pure, feature.disk, saved!.document);
  if (value !== null)
    feature.onRestored?.(new FeatureStep(feature, step), key.slice(feature.name.length + 1), value);
}

export function noteCorruptFeatures(step: Step, keys: readonly string[]): void {
  for (const feature of FEATURES)
    if (keys.some((key) => key.startsWith(`${feature.name}/`)))
      feature.onCorrupt?.(new FeatureStep(feature, step));
}

export function startFeatures(step: Step): void {
  for (const feature of FEATURES) feature.onReady?.(new FeatureStep(feature, step));
}

export function wakeFeatures(step: Step): void {
  const { node, now } = step;
  // Fast path: in a large federation, most nodes wake every second with no feature work due.
  if (now.monoUs < nextFeaturesUs(node)) return;
  retryWrites(step);
  for (const feature of WAKING)
    if (now.monoUs >= nextFeatureUs(feature, node)) feature.onWake?.(new FeatureStep(feature, step));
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

function nextFeatureUs({ name, nextWakeUs }: RegisteredFeature, { features }: Node): number {
  return nextWakeUs === undefined || features[name] === null ? NEVER_US : nextWakeUs(features[name]);
}

export function onFeatureStored(step: Step, n: number, condition: number): void {
  const isKept = condition === DISK_FINE;
  const write = endWrite(step.node, step.now, n, isKept);
  if (write === null) return;
  const feature = FEATURES.find(({ name }) => name === write.feature)!;
  feature.onKept?.(new FeatureStep(feature, step), write.n, isKept);
}

export function onFeatureSigned(step: Step, n: number, signature: string): boolean {
  const features = ownFeatures(step.node);
  const name = features.asked!.get(n);
  features.asked!.delete(n);
  if (features.asked!.size === 0) features.asked = null;
  const feature = FEATURES.find((one) => one.name === name)!;
  feature.onSigned?.(new FeatureStep(feature, step), n, signature);
  return true;
}

export function onUnknownOperators(step: Step, sponsor: Peer): void {
  for (const feature of FEATURES) feature.onUnknownOperators?.(new FeatureStep(feature, step), sponsor);
}

export function onCertificateRejected(step: Step, sender: Peer): void {
  for (const feature of FEATURES) feature.onCertificateRejected?.(new FeatureStep(feature, step), sender);
}

export function onGatewaysChanged(step: Step): void {
  for (const feature of FEATURES) feature.onGatewaysChanged?.(new FeatureStep(feature, step));
}

export function onPeeringsSupplied(step: Step): void {
  for (const feature of FEATURES) feature.onPeeringsSupplied?.(new FeatureStep(feature, step));
}

export function onLeaving(step: Step): void {
  for (const feature of FEATURES) feature.onLeaving?.(new FeatureStep(feature, step));
}

export function onStopping(step: Step): void {
  for (const feature of FEATURES) feature.onStopping?.(new FeatureStep(feature, step));
}

export function rank(step: Step, request: AnsweredRequest): Ranking | null {
  for (const feature of RANKING) {
    const ranked = feature.rank?.(new FeatureStep(feature, step), request) ?? null;
    if (ranked !== null) return ranked;
  }
  return null;
}

export function holdsAnswer(step: Step, request: AnsweredRequest, answer: Answer): boolean {
  return HOLDING.some((feature) => feature.holdsAnswer?.(new FeatureStep(feature, step), request, answer));
}

export function onAnswer(step: Step, request: AnsweredRequest, answer: Answer): void {
  for (const feature of ANSWERED) feature.onAnswer?.(new FeatureStep(feature, step), request, answer);
}

export function onStepDone(step: Step, done: StepDone): void {
  for (const feature of FEATURES) feature.onStepDone?.(new FeatureStep(feature, step), done);
}

export function holdsCrossing(
  step: Step,
  request: AnsweredRequest,
  answer: Answer,
  crossed: CrossClusterAnswer,
): boolean {
  return FEATURES.some((feature) =>
    feature.holdsCrossing?.(new FeatureStep(feature, step), request, answer, crossed),
  );
}

export function findExportError(step: Step, cluster: string, priority: Priority | null): ExportError | null {
  for (const feature of FEATURES) {
    const error = feature.findExportError?.(new FeatureStep(feature, step), cluster, priority) ?? null;
    if (error !== null) return error;
  }
  return null;
}
