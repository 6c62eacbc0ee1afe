import { OPEN, SEAL } from '../../schema/kinds.ts';
import type { Step } from '../node.ts';
import type { Ref } from '../../kernel/shape.ts';
import { ciphertextBindingHash } from '../../schema/pod-documents.ts';
import { callKeysDevice } from '../access/keys.ts';
import type { PodFound, PodKeyGiven, PodRead, PodWrite } from '../../schema/pod-records.ts';
import type { Version } from '../../schema/pod-version.ts';

/**
 * Encryption at the gateway (R6.1-4). Writes are encrypted before they reach a pod host, and reads are decrypted after
 * they leave it. Compute nodes decrypt model input in the same way. Neither stores a key: each key arrives wrapped for
 * the node's KEYS device.
 */

export function needsEncryption({ policy, content }: PodWrite): boolean {
  return policy.terms.policy.encryptionRequired && content.keyId === 0;
}

/** The pod and request that a ciphertext is bound to. */
interface RequestOfPod {
  readonly pod: string;
  readonly origin: number;
  readonly originBoot: number;
  readonly n: number;
}

/** Starts encrypting content with the key from a host. Returns the KEYS request id. */
export function requestEncrypt(
  step: Step,
  { pod, origin, originBoot, n }: RequestOfPod,
  { content, chunk, file }: PodWrite,
  { key }: PodKeyGiven,
): number {
  const { pure } = step.node;
  const bound = chunk
    ? ciphertextBindingHash(pure, pod, origin, chunk.boot, chunk.n, { index: chunk.index, isLast: false })
    : ciphertextBindingHash(pure, pod, origin, originBoot, n, { index: file?.chunks ?? 0, isLast: true });
  const { keyId, wrapped } = key;
  return callKeysDevice(step, SEAL, { pod, keyId, wrapped, content, bound });
}

/** Returns the next version to decrypt, or null if all are done. */
export function nextVersion({ copy }: PodFound, opened: readonly Ref[]): Version | null {
  const version = copy.versions[opened.length] as Version | undefined;
  return version ?? null;
}

/** Starts decrypting a version. Returns the KEYS request id, or 0 if the key is missing. */
export function requestDecrypt(
  step: Step,
  pod: string,
  { options }: PodRead,
  { keys }: PodFound,
  { content, writer, writerBoot, n }: Version,
): number {
  const { keyId } = content;
  const key = keys.find((one) => one.keyId === keyId);
  if (key === undefined) return 0;
  const bound = ciphertextBindingHash(
    step.node.pure,
    pod,
    writer,
    writerBoot,
    n,
    options?.chunk ?? undefined,
  );
  return callKeysDevice(step, OPEN, { pod, keyId, wrapped: key.wrapped, content, bound });
}

export function withPlaintext(found: PodFound, opened: readonly Ref[]): PodFound {
  const versions = found.copy.versions.map((version, i) => ({ ...version, content: opened[i] }));
  return { ...found, copy: { ...found.copy, versions }, keys: [], strayWrites: null };
}
