import { store } from '../base/device-calls.ts';
import { flag, integer, optional, record, type Of } from '../kernel/shape.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import { diskKey, featureDocument, featureName, recordOf } from '../schema/disk-records.ts';
import type { Node, Step } from './node.ts';

const RETRY_US = 5_000_000;

/** A feature's pending write. A null `document` deletes the key. */
export const writeShape = record({
  /** The write id returned to the feature. Each retry uses a new id internally. */
  n: integer,
  feature: featureName,
  key: diskKey,
  document: optional(featureDocument),
  hasFailed: flag,
});
type Write = Readonly<Of<typeof writeShape>>;

export function write(step: Step, feature: string, key: string, document: string | null): number {
  const { node } = step;
  const features = node.hooks.ownFeatures(node);
  features.writes ??= new Map();
  features.writesByKey ??= new Map();
  const { writes, writesByKey } = node.features;
  const before = writesByKey!.get(key);
  // This write supersedes a failed one for the same key.
  if (before !== undefined && writes!.get(before)!.hasFailed) writes!.delete(before);
  return ask(step, { n: node.nextN, feature, key, document, hasFailed: false });
}

function ask(step: Step, asked: Write): number {
  const { feature, key, document } = asked;
  const record = document === null ? null : recordOf({ feature: { feature, document } });
  const n = store(step, 'features', [{ key, record }]);
  step.node.features.writes!.set(n, asked);
  step.node.features.writesByKey!.set(key, n);
  return n;
}

/** Finishes a write, or returns null if no feature started it. A failed write is retried unless it is superseded. */
export function endWrite(node: Node, now: Now, asked: number, isKept: boolean): Write | null {
  const features = node.hooks.ownFeatures(node);
  const { writes, writesByKey } = features;
  const ended = writes?.get(asked);
  if (ended === undefined) return null;
  writes!.delete(asked);
  if (writesByKey!.get(ended.key) === asked) {
    if (isKept) writesByKey!.delete(ended.key);
    else {
      writes!.set(asked, { ...ended, hasFailed: true });
      features.writeAgainUs ??= now.monoUs + RETRY_US;
    }
  }
  if (writes!.size === 0) features.writes = features.writesByKey = null;
  features.nextUs = null;
  return ended;
}

export function nextWriteUs({ features }: Node): number {
  return features.writeAgainUs ?? NEVER_US;
}

export function retryWrites(step: Step): void {
  const { node, now } = step;
  if (now.monoUs < nextWriteUs(node)) return;
  const features = node.hooks.ownFeatures(node);
  features.writeAgainUs = features.nextUs = null;
  const refused = [...(node.features.writes ?? [])].filter(([, { hasFailed }]) => hasFailed);
  for (const [asked, one] of refused.sort(([left], [right]) => left - right)) {
    node.features.writes!.delete(asked);
    ask(step, { ...one, hasFailed: false });
  }
}
