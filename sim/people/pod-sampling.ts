import type { ResolvedPods } from '../scenario/pods/resolved-pods.ts';
import { drawKeyed } from '../engine/seeds.ts';

/** Words of chance of an act are told apart by these; those below are of `pod-owners.ts`. */
const DEVICE = 4;
const AGAIN = 5;
const MEANWHILE = 6;

interface Group {
  readonly pods: ResolvedPods;
  readonly root: number;
}

/** Chance by the seed, the person and the number of what that person does, and by nothing that the federation does. */
function isDrawn({ root }: Group, person: number, what: number, n: number, ppm = 0): boolean {
  return (drawKeyed(root, person, what, n) * 1_000_000) / 4294967296 < ppm;
}

export function usesSecondDevice(group: Group, person: number, n: number): boolean {
  return isDrawn(group, person, DEVICE, n, group.pods.secondDevicePpm);
}

/** Whether an owner who has written something writes at once again. */
export function isWrittenAgain(group: Group, person: number, n: number): boolean {
  return isDrawn(group, person, AGAIN, n, group.pods.againPpm);
}

/** Whether an owner writes at the moment at which somebody else reads. */
export function isWrittenMeanwhile(group: Group, person: number, n: number): boolean {
  return isDrawn(group, person, MEANWHILE, n, group.pods.meanwhilePpm);
}
