import { Step, type Feature } from '../../feature/feature.ts';
import { integer, record, type Of } from '../../kernel/shape.ts';
import { HOUR_US } from '../../kernel/time.ts';
import { bytesOf, entriesInOrder, type PodEntry } from '../../pods/base/state.ts';
import { podId } from '../../schema/pod-terms.ts';
import { subscriptionOf, tariffAt } from '../ledger/accounts.ts';
import { dayOf, startOfDay } from '../billing/calendar.ts';
import { recordUsage, usage } from './metering.ts';
import { nameOfPodDay } from '../ledger/names.ts';
import { entriesOf } from '../ledger/documents.ts';

/** Pods metered per step. PAUSE_US is the delay between steps. */
const BATCH_SIZE = 64;
const PAUSE_US = 100_000;
const MIB = 1_048_576;

const storageShape = record({
  /** The day to meter once it ends. */
  day: integer,
  /** The last pod metered, or ''. */
  after: podId,
  /** Monotonic time. */
  nextUs: integer,
});
type Storage = Of<typeof storageShape>;
type StorageStep = Step<Storage>;

declare module '../../feature/node.ts' {
  interface FeatureStates {
    storage: Storage;
  }
}

/** Bills each pod's end-of-day size for the whole day (R2-7). All replica hosts report it under one id, billed once. */
export const storage: Feature<Storage> = {
  name: 'storage',
  state: storageShape,
  onReady: startCounting,
  nextWakeUs: ({ nextUs }) => nextUs,
  onWake: countPods,
};

/** Starts daily metering if any known tariff has a storage price. */
export function startCounting(step: StorageStep): void {
  const { features, pods } = step.node;
  if (pods === null || step.state !== null) return;
  const documents = features.ledger?.documents.values() ?? [];
  if (entriesOf(documents, 'tariff').every(({ storageMicros }) => (storageMicros ?? null) === null)) return;
  waitForDayEnd(step);
}

function waitForDayEnd(step: StorageStep): void {
  const { node, now } = step;
  const { parameters } = node.config;
  const day = dayOf(parameters, now.wallUs);
  step.state = { day, after: '', nextUs: now.monoUs + startOfDay(parameters, day + 1) - now.wallUs };
}

function countPods(step: StorageStep): void {
  const { node, now, state } = step;
  const { parameters } = node.config;
  const { day, after } = state!;
  const wallUs = startOfDay(parameters, day + 1) - 1;
  // The clock may have jumped. Meter only the day that just ended, because earlier sizes are unknown.
  const isOver = dayOf(parameters, now.wallUs) === day + 1;
  const isPriced = (tariffAt(node, wallUs)?.storageMicros ?? null) !== null;
  const entries = isOver && isPriced ? entriesInOrder(node.pods!, after, BATCH_SIZE) : [];
  for (const entry of entries) countPod(step, entry, day, wallUs);
  if (entries.length < BATCH_SIZE) waitForDayEnd(step);
  else step.state = { day, after: entries.at(-1)!.pod, nextUs: now.monoUs + PAUSE_US };
}

function countPod(step: StorageStep, { pod, metadata, copy }: PodEntry, day: number, wallUs: number): void {
  const { node } = step;
  const bytes = bytesOf(copy);
  const subscriber = metadata.policy?.terms.owner;
  if (subscriber === undefined || metadata.deletion !== null || bytes === 0) return;
  if (subscriptionOf(node, subscriber, wallUs) === null) return;
  const hours = startOfDay(node.config.parameters, 1) / HOUR_US;
  recordUsage(new Step(usage, step), {
    id: nameOfPodDay(node.pure, pod, day),
    subscriber,
    wallUs,
    contextTokens: 0,
    generatedTokens: 0,
    mibHours: Math.ceil((bytes / MIB) * hours),
  });
}
