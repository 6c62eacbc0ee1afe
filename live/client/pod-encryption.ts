/** How an owner has sealed what lies open in a pod (R6.1-4): hosts open and seal nothing, so it is written anew. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { PodPolicy } from '../../core/schema/pod-terms.ts';
import type { Vector } from '../../core/schema/pod-version.ts';
import { GatewayRefused, type PodOwner } from './pod-owner.ts';

/** A host that holds a pod no more has let go of it by then, after some rounds of repair. */
const STRAY_MS = 25_000;
const LOOK_MS = 1_000;

/**
 * Waits for the open copies of a pod that was just sealed to go: a legal hold would keep them where they are, even in a region that is
 * forbidden by now. Resolves to the hosts that still have one.
 */
export async function awaitSealed(owner: PodOwner, number: number): Promise<string[]> {
  for (const endMs = performance.now() + STRAY_MS; ; await sleep(LOOK_MS)) {
    const open = (await owner.where(number)).filter(({ isOpen }) => isOpen).map(({ host }) => host);
    if (open.length === 0 || performance.now() > endMs) return open;
  }
}

/**
 * Writes what a pod holds once more, under a policy that asks for encryption: the open contents give way to that. Returns the context of
 * what is written next. The policy itself is set afterwards.
 */
export async function sealContents(owner: PodOwner, policy: PodPolicy): Promise<Vector> {
  const { versions, vector } = await owner.read(policy.terms.number);
  const hashes = new Set(versions.map(({ content }) => content.hash));
  if (hashes.size > 1)
    throw GatewayRefused.definitely(
      'CONCURRENT_VERSIONS',
      `it has ${hashes.size} versions that were written without knowledge of each other: write what is to follow them, and then have it sealed`,
    );
  const [version] = versions;
  return version === undefined ? vector : (await owner.write(policy, version.bytes, vector)).vector;
}
