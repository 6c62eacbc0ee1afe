/** Variants of Llama 3.1 8B, for tests of estimated times. */
import { LLAMA_CONFIGS, llamaServer } from '../../../../bench/estimate/published.ts';
import type { Server } from '../../../../sim/scenario/estimate/memory.ts';
import { ModelConfig } from '../../../../sim/scenario/estimate/model-config.ts';
import { readShape } from '../../../../sim/scenario/estimate/model-shape.ts';
import type { Precision } from '../../../../sim/scenario/estimate/precision.ts';

export const EXPERTS = { model_type: 'mixtral', num_local_experts: 8, num_experts_per_tok: 2 };

/** @param changes keys of config.json that replace Llama's */
export function serverOn(gpu: string, precision: Precision = 'bf16', changes: object = {}): Server {
  const shape = readShape(new ModelConfig({ ...LLAMA_CONFIGS['Llama-3.1-8B'], ...changes }));
  return { ...llamaServer('Llama-3.1-8B', gpu, 1), precision, shape };
}
