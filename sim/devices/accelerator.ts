import { bytesPerTokenOf } from '../base/token-bytes.ts';
import { Digest, hexWord } from '../../core/kernel/digest.ts';
import {
  INFERRED,
  MODEL_LOADED,
  MODEL_UNLOADED,
  type Infer,
  type Inferred,
} from '../../core/schema/kinds.ts';
import type { LoadModel, ModelLoaded } from '../../core/schema/model-bodies.ts';
import { FAILURE_INVALID } from '../../core/schema/infer-failures.ts';
import type { Ref } from '../../core/kernel/shape.ts';
import { activeFaults } from '../base/active-faults.ts';
import type { ArmedFault } from '../faults/fault-handler.ts';
import type { Machine } from '../world/machine.ts';
import { drawKeyed } from '../engine/seeds.ts';
import type { World } from '../world/world.ts';
import type { DeviceAnswer } from './device-answer.ts';
import { because, type Reason } from '../../core/wording/reason.ts';
import { contextLimitOf } from './context-limit.ts';
import { ratesOf } from './model-rates.ts';

/** A prompt whose hash starts with this is too long for every model. */
export const OVERLONG_PROMPT_PREFIX = 'overlong';

/** A simulated prompt's hash ends with this mark and the length of its answer. To the core, a hash is opaque. */
export const LENGTH_MARK = '>';

/** Returns the length of a complete answer. A prompt without a length, such as an agent's, runs to its limit. */
export function outputTokensOf({ prompt, maxTokens }: Pick<Infer, 'prompt' | 'maxTokens'>): number {
  const at = prompt.hash.lastIndexOf(LENGTH_MARK);
  return at < 0 ? maxTokens : Math.min(parseInt(prompt.hash.slice(at + 1)), maxTokens || Infinity);
}

const FAILURE_US = 1_000;

/** Derives the simulated answer's hash from its inputs, so that invariants can verify its provenance. */
function hashOfAnswer(promptHash: string, model: string, contexts: readonly Ref[] = []): string {
  const digest = new Digest().text(promptHash).text(model);
  for (const { hash } of contexts) digest.text(hash);
  // With 32 bits, answers would collide in a long run, and look as if they had left their regions.
  const high = digest.high >>> 0;
  const low = digest.low >>> 0;
  return `a-${(high >>> 1).toString(36).padStart(6, '0')}${low.toString(36).padStart(7, '0')}`;
}

/** Returns true if `answer` is the correct output of the model for this prompt. */
export function isDerived(answer: Ref, prompt: Ref, model: string): boolean {
  return answer.hash === hashOfAnswer(prompt.hash, model);
}

/**
 * Simulates inference. It takes a fixed overhead plus a time per token, independent of other jobs. A shared CPU or an
 * accelerator profile replaces that time, and keeps the rest of the result.
 */
export function infer(world: World, machine: Machine, n: number, body: Infer): DeviceAnswer {
  const { model, prompt, contexts, contextTokens } = body;
  const limit = contextLimitOf(machine.spec, model);
  // As on a live node, the prompt must leave room for one token, and the answer ends when the context is full.
  const roomTokens = limit.tokens - contextTokens;
  const generatedTokens = Math.min(outputTokensOf(body), roomTokens);
  const error = failureOf(machine, n);
  if (error !== '') return answer(failed(error), FAILURE_US);
  if (roomTokens < 1) world.serving.contextLimitHits.onPromptRefused(machine.spec, limit);
  if (roomTokens < 1 || prompt.hash.startsWith(OVERLONG_PROMPT_PREFIX))
    return answer({ ...failed(because('prompt-too-long')), failure: FAILURE_INVALID }, FAILURE_US);
  const rates = ratesOf(world.scenario, model);
  const version = world.library?.find(body.version);
  if (
    version !== undefined &&
    drawKeyed(machine.key, machine.startCount, n, version.version) * 1_000_000 < version.failsPpm * 4294967296
  )
    return answer(failed(because('no-output')), FAILURE_US);
  const secondsPpm = contextTokens / rates.readTokensPerSecond + generatedTokens / rates.writeTokensPerSecond;
  const slowPpm = version?.slowPpm ?? 1_000_000;
  const neededUs = (rates.requestUs ?? 0) + secondsPpm * 1e6;
  const computedUs = Math.ceil((neededUs * slowPpm) / speedOf(machine));
  const isWrong = activeFaults(machine, 'wrongAccelerator').some((fault) => strikes(fault, machine, n));
  const hash = isWrong
    ? `wrong-${hexWord(drawKeyed(machine.key, machine.startCount, n))}`
    : hashOfAnswer(prompt.hash, model, contexts);
  return answer(
    {
      answer: { hash, sizeBytes: generatedTokens * bytesPerTokenOf({ prompt, contextTokens }), keyId: 0 },
      generatedTokens,
      provider: 'simulated',
      computedUs,
      error: '',
    },
    computedUs,
  );
}

/** Assumed costs: weights load at 2 GB/s and unload in 10 ms. */
const LOAD_BYTES_PER_US = 2_000;
const UNLOAD_US = 10_000;

export function loadModel(machine: Machine, { chunks, id }: LoadModel): DeviceAnswer {
  const { disk } = machine;
  const isUnread = disk.hasRotten && [...disk.rotten].some((key) => key.startsWith(`model/held/${id}/`));
  const [exhausted] = activeFaults(machine, 'outOfMemory');
  if (isUnread || exhausted !== undefined) {
    if (!isUnread) exhausted.affected++;
    const error = isUnread ? because('chunk-unreadable') : because('out-of-memory');
    return { kind: MODEL_LOADED, body: { id, error, isUnread } satisfies ModelLoaded, delayUs: FAILURE_US };
  }
  let bytes = 0;
  for (const { sizeBytes } of chunks) bytes += sizeBytes;
  const body: ModelLoaded = { id, error: '', isUnread: false };
  return { kind: MODEL_LOADED, body, delayUs: Math.max(1, Math.ceil(bytes / LOAD_BYTES_PER_US)) };
}

export function unloadModel(id: string): DeviceAnswer {
  return { kind: MODEL_UNLOADED, body: { id }, delayUs: UNLOAD_US };
}

function failed(error: Reason): Inferred {
  return { answer: null, generatedTokens: 0, provider: 'simulated', computedUs: 0, error };
}

function answer(body: Inferred, delayUs: number): DeviceAnswer {
  return { kind: INFERRED, body, delayUs };
}

/** Returns true if a failing accelerator loses job `n`. The fault also hits the streams that began before it. */
export function losesJob(machine: Machine, n: number): boolean {
  return activeFaults(machine, 'failingAccelerator').some((fault) => strikes(fault, machine, n));
}

function failureOf(machine: Machine, n: number): Reason {
  const [exhausted] = activeFaults(machine, 'outOfMemory');
  if (exhausted !== undefined) {
    exhausted.affected++;
    return because('out-of-memory');
  }
  return losesJob(machine, n) ? because('device-lost') : '';
}

/** Samples whether a probabilistic fault hits this job, and counts it if so. */
function strikes(
  armed: ArmedFault & { readonly fault: { readonly ppm: number } },
  machine: Machine,
  n: number,
): boolean {
  const word = drawKeyed(armed.key, machine.key, machine.startCount, n);
  if (word * 1_000_000 >= armed.fault.ppm * 4294967296) return false;
  armed.affected++;
  return true;
}

/** Returns the accelerator's speed in ppm. If `isAffecting`, the faults that slow it down count one more effect. */
export function speedOf(machine: Machine, isAffecting = true): number {
  let { speedPpm } = machine;
  for (const slow of activeFaults(machine, 'slowAccelerator')) {
    if (isAffecting) slow.affected++;
    speedPpm = Math.max(1, Math.floor((speedPpm * slow.fault.toPpm) / 1_000_000));
  }
  return speedPpm;
}
