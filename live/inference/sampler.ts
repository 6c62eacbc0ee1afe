/** Chooses the next token. The steps follow transformers: repetition penalty, temperature, top-k, then top-p. */
import seedrandom from 'seedrandom';
import type { Config } from '../models/json-config.ts';
import { findCount } from './model-folder.ts';
import { InvalidRequest, type Sampling } from './task.ts';

export interface SamplerSettings {
  readonly temperature: number;
  readonly topP: number;
  readonly topK: number;
  readonly repetitionPenalty: number;
  readonly seed: number | undefined;
}

/** Combines a request's settings with the defaults in generation_config.json. */
export function resolveSampling(sampling: Sampling, defaults: Config): SamplerSettings {
  const { temperature, topP, seed, logprobs = 0 } = sampling;
  if (!Number.isInteger(logprobs) || logprobs < 0 || logprobs > 20)
    throw new InvalidRequest('invalid_value', 'top_logprobs must be an integer from 0 to 20');
  if (temperature !== undefined && !(temperature >= 0 && temperature < Infinity))
    throw new InvalidRequest('invalid_value', 'temperature must be 0 or more');
  if (topP !== undefined && !(topP >= 0 && topP <= 1))
    throw new InvalidRequest('invalid_value', 'top_p must be between 0 and 1');
  const setting = (key: string): number => {
    const value = defaults[key];
    return typeof value === 'number' && value > 0 ? value : 1;
  };
  const samples = (defaults['do_sample'] === true && defaults['temperature'] !== 0) || topP !== undefined;
  return {
    temperature: temperature ?? (samples ? setting('temperature') : 0),
    topP: topP ?? setting('top_p'),
    topK: findCount(defaults, 'top_k') ?? Infinity,
    repetitionPenalty: setting('repetition_penalty'),
    seed,
  };
}

export class Sampler {
  readonly #settings: SamplerSettings;
  readonly #random: () => number;
  /** The tokens of the prompt and of the output, if the model has a repetition penalty. */
  readonly #seen: Set<number> | null;

  constructor(settings: SamplerSettings, prompt: Iterable<number>) {
    this.#settings = settings;
    this.#random = settings.seed === undefined ? Math.random : seedrandom(String(settings.seed));
    this.#seen = settings.repetitionPenalty === 1 ? null : new Set(prompt);
  }

  /** Overwrites `logits`. */
  next(logits: Float32Array): number {
    const { temperature, repetitionPenalty } = this.#settings;
    for (const id of this.#seen ?? [])
      logits[id] *= logits[id] < 0 ? repetitionPenalty : 1 / repetitionPenalty;
    const best = argmax(logits);
    const id = temperature === 0 ? best : this.#sample(logits, best);
    this.#seen?.add(id);
    return id;
  }

  #sample(weights: Float32Array, best: number): number {
    const { temperature, topP, topK } = this.#settings;
    const highest = weights[best];
    let total = 0;
    for (let id = 0; id < weights.length; id++) {
      weights[id] = Math.exp((weights[id] - highest) / temperature);
      total += weights[id];
    }
    if (topP >= 1 && topK >= weights.length) {
      let rest = this.#random() * total;
      for (let id = 0; id < weights.length; id++) if ((rest -= weights[id]) < 0) return id;
      return best;
    }
    const hasTopK = topK < weights.length;
    const ids = hasTopK
      ? listHeaviest(weights, topK, Infinity)
      : listHeaviest(weights, Infinity, topP * total);
    if (hasTopK) total = ids.reduce((sum, id) => sum + weights[id], 0);
    let mass = 0;
    let count = 0;
    do mass += weights[ids[count++]];
    while (count < ids.length && mass < topP * total);
    let rest = this.#random() * mass;
    for (let i = 0; i < count; i++) if ((rest -= weights[ids[i]]) < 0) return ids[i];
    return best;
  }
}

function argmax(logits: Float32Array): number {
  let best = 0;
  let highest = -Infinity;
  for (let id = 0; id < logits.length; id++) {
    if (logits[id] <= highest) continue;
    best = id;
    highest = logits[id];
    if (Number.isNaN(highest)) break;
  }
  if (!Number.isFinite(highest)) throw new Error('the model produced logits that are not finite numbers');
  return best;
}

/** Returns the top `count` tokens, or enough to reach `mass`, without a full sort. The largest weight must be 1. */
function listHeaviest(weights: Float32Array, count: number, mass: number): number[] {
  const ids: number[] = [];
  let sum = 0;
  for (let upper = Infinity, lower = 1 / 64; upper > 1e-45; upper = lower, lower /= 16) {
    for (let id = 0; id < weights.length; id++) {
      if (weights[id] < lower || weights[id] >= upper) continue;
      ids.push(id);
      sum += weights[id];
    }
    if (ids.length >= count || sum >= mass) break;
  }
  return ids.sort((a, b) => weights[b] - weights[a] || a - b).slice(0, count);
}
