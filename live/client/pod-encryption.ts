/** Encrypts an existing plaintext pod (R6.1-4). Hosts never encrypt or decrypt, so the owner rewrites the contents. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { PodPolicy } from '../../core/schema/pod-terms.ts';
import type { Vector } from '../../core/schema/pod-version.ts';
import { spoolStream } from '../base/file-source.ts';
import { GatewayRefused, versionsWithPrefix, type PodOwner } from './pod-owner.ts';
import type { TransferOptions } from './pod-responses.ts';

/** Time for a few repair rounds, after which former hosts have dropped their replicas. */
const STRAY_MS = 25_000;
const LOOK_MS = 1_000;

/** Waits for plaintext replicas to be erased, before a legal hold can pin them. Returns the hosts that still have one. */
export async function awaitEncrypted(owner: PodOwner, number: number): Promise<string[]> {
  for (const endMs = performance.now() + STRAY_MS; ; await sleep(LOOK_MS)) {
    const open = (await owner.where(number)).filter(({ isOpen }) => isOpen).map(({ host }) => host);
    if (open.length === 0 || performance.now() > endMs) return open;
  }
}

/**
 * Supersedes the plaintext with an encrypted version, and returns its vector. The caller then sets the policy. The write
 * supersedes only what was read, so a stale read loses nothing.
 */
export async function encryptContents(
  owner: PodOwner,
  policy: PodPolicy,
  { onStale, ...transfer }: TransferOptions & { readonly onStale?: () => void } = {},
): Promise<Vector> {
  const found = await owner.open(policy.terms.number);
  if (found.mayBeStale) onStale?.();
  const versions = versionsWithPrefix(found, '');
  if (versions.length > 1)
    throw GatewayRefused.definitely(
      'CONCURRENT_VERSIONS',
      `it has ${versions.length} concurrent versions: write a new version that replaces them, then turn on encryption`,
    );
  const [version] = versions;
  if (version === undefined) return found.vector;
  const source = await spoolStream(version.download(transfer), Infinity);
  const options = { ...transfer, context: found.vector, file: version.file ?? {} };
  return (await owner.upload(policy, source, options).finally(() => source.close())).vector;
}
