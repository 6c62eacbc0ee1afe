import type { ResolvedPods } from '../../scenario/pods/resolved-pods.ts';
import { drawKeyed } from '../../engine/seeds.ts';

/** Salts for random sampling. `pod-owners.ts` uses the lower numbers. */
const DEVICE = 4;
const AGAIN = 5;
const MEANWHILE = 6;
const ABANDONED = 7;
const ABANDONED_AT = 8;

interface Group {
  readonly pods: ResolvedPods;
  readonly root: number;
}

/** Samples an event with probability `ppm`, keyed only by the seed, the person and the request number. */
function isDrawn({ root }: Group, person: number, what: number, n: number, ppm = 0): boolean {
  return (drawKeyed(root, person, what, n) * 1_000_000) / 4294967296 < ppm;
}

export function usesSecondDevice(group: Group, person: number, n: number): boolean {
  return isDrawn(group, person, DEVICE, n, group.pods.secondDevicePpm);
}

export function isWrittenAgain(group: Group, person: number, n: number): boolean {
  return isDrawn(group, person, AGAIN, n, group.pods.againPpm);
}

export function hasConcurrentWrite(group: Group, person: number, n: number): boolean {
  return isDrawn(group, person, MEANWHILE, n, group.pods.meanwhilePpm);
}

/** Returns the number of chunks after which an upload is abandoned, from 1 to `chunks`, or Infinity. */
export function drawAbandonment(group: Group, person: number, n: number, chunks: number): number {
  if (!isDrawn(group, person, ABANDONED, n, group.pods.abandonedPpm)) return Infinity;
  return 1 + (drawKeyed(group.root, person, ABANDONED_AT, n) % chunks);
}
