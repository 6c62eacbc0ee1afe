import { store } from '../base/device-calls.ts';
import type { Outbox } from '../kernel/envelope.ts';
import { flag, integer, optional, record, type Of } from '../kernel/shape.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import { diskKey, featureDocument, featureName, recordOf } from '../schema/disk-records.ts';
import type { Node } from './node.ts';

/** Until a disk that has refused something is asked again. */
const AGAIN_US = 5_000_000;

/** What a feature has asked the disk to keep under a key, or to keep no more (null), until that is done. */
export const writeShape = record({
  /** The number that the feature knows it by; later tries have others. */
  n: integer,
  feature: featureName,
  key: diskKey,
  document: optional(featureDocument),
  hasFailed: flag,
});
type Write = Readonly<Of<typeof writeShape>>;

/** Returns the number under which the disk is asked. */
export function write(
  node: Node,
  out: Outbox,
  feature: string,
  key: string,
  document: string | null,
): number {
  const features = node.hooks.ownFeatures(node);
  features.writes ??= new Map();
  features.writesByKey ??= new Map();
  const { writes, writesByKey } = node.features;
  const before = writesByKey!.get(key);
  // What the disk has refused under this key is out of date.
  if (before !== undefined && writes!.get(before)!.hasFailed) writes!.delete(before);
  return ask(node, out, { n: node.nextN, feature, key, document, hasFailed: false });
}

function ask(node: Node, out: Outbox, asked: Write): number {
  const { feature, key, document } = asked;
  const record = document === null ? null : recordOf({ feature: { feature, document } });
  const n = store(node, out, 'features', [{ key, record }]);
  node.features.writes!.set(n, asked);
  node.features.writesByKey!.set(key, n);
  return n;
}

/** The disk has answered. What it has refused is asked again, unless something newer is to stand there. Null: no feature has asked it. */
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
      features.writeAgainUs ??= now.monoUs + AGAIN_US;
    }
  }
  if (writes!.size === 0) features.writes = features.writesByKey = null;
  features.nextUs = null;
  return ended;
}

export function nextWriteUs({ features }: Node): number {
  return features.writeAgainUs ?? NEVER_US;
}

/** Asks the disk again for all that it has refused. */
export function writeAgain(node: Node, now: Now, out: Outbox): void {
  if (now.monoUs < nextWriteUs(node)) return;
  const features = node.hooks.ownFeatures(node);
  features.writeAgainUs = features.nextUs = null;
  const refused = [...(node.features.writes ?? [])].filter(([, { hasFailed }]) => hasFailed);
  for (const [asked, one] of refused.sort(([left], [right]) => left - right)) {
    node.features.writes!.delete(asked);
    ask(node, out, { ...one, hasFailed: false });
  }
}
