import { Step, type Feature } from '../../feature/feature.ts';
import { integer, record, type Of } from '../../kernel/shape.ts';
import { HOUR_US } from '../../kernel/time.ts';
import { bytesOf, entriesInOrder, type PodEntry } from '../../pods/state.ts';
import { podId } from '../../schema/pod-terms.ts';
import { subscriptionOf, tariffAt } from '../ledger/accounts.ts';
import { dayOf, startOfDay } from '../billing/calendar.ts';
import type { Ledger } from '../ledger/state.ts';
import { countUse, usage } from './metering.ts';
import { nameOfPodDay } from '../ledger/names.ts';

/** Pods that are counted in one step, and the time until the next. */
const AT_ONCE = 64;
const PAUSE_US = 100_000;
const MIB = 1_048_576;

const storageShape = record({
  /** The day that is counted when it is over. */
  day: integer,
  /** The pod of which that was done last; '': of none. */
  after: podId,
  /** By the steady clock. */
  nextUs: integer,
});
type Storage = Of<typeof storageShape>;
type StorageStep = Step<Storage>;

/**
 * R2-7: where pods cost something, what lies there at the end of a day counts for all of it. Each host that has a copy says so, since any may
 * be down then; whoever says it, it is one use.
 */
export const storage: Feature<Storage> = {
  name: 'storage',
  state: storageShape,
  onReady: startCounting,
  nextWakeUs: ({ nextUs }) => nextUs,
  onWake: countPods,
};

/** A tariff may have become known that has a price for pods. */
export function startCounting(step: StorageStep): void {
  const { features, pods } = step.node;
  if (pods === null || step.state !== null) return;
  const documents = (features['ledger'] as Ledger | null)?.documents.values() ?? [];
  if ([...documents].every(({ tariff }) => (tariff?.storageMicros ?? null) === null)) return;
  waitForNight(step);
}

function waitForNight(step: StorageStep): void {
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
  // The clock may have been set. Of days that are over for long nobody knows how they ended.
  const isOver = dayOf(parameters, now.wallUs) === day + 1;
  const isPriced = (tariffAt(node, wallUs)?.storageMicros ?? null) !== null;
  const entries = isOver && isPriced ? entriesInOrder(node.pods!, after, AT_ONCE) : [];
  for (const entry of entries) countPod(step, entry, day, wallUs);
  if (entries.length < AT_ONCE) waitForNight(step);
  else step.state = { day, after: entries.at(-1)!.pod, nextUs: now.monoUs + PAUSE_US };
}

function countPod(
  { node, now, out }: StorageStep,
  { pod, law, copy }: PodEntry,
  day: number,
  wallUs: number,
): void {
  const bytes = bytesOf(copy);
  const subscriber = law.policy?.terms.owner;
  if (subscriber === undefined || law.deletion !== null || bytes === 0) return;
  if (subscriptionOf(node, subscriber, wallUs) === null) return;
  const hours = startOfDay(node.config.parameters, 1) / HOUR_US;
  countUse(new Step(usage, node, now, out), {
    id: nameOfPodDay(node.pure, pod, day),
    subscriber,
    wallUs,
    contextTokens: 0,
    generatedTokens: 0,
    mibHours: Math.ceil((bytes / MIB) * hours),
  });
}
