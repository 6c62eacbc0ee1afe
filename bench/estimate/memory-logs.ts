/** The memory that vLLM logged when it started on H100s, and its division into servers for fitting and for testing. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { GPUS } from '../../sim/scenario/estimate/gpus.ts';
import type { Server } from '../../sim/scenario/estimate/memory.ts';
import { ModelConfig } from '../../sim/scenario/estimate/model-config.ts';
import { readShape } from '../../sim/scenario/estimate/model-shape.ts';
import type { Precision } from '../../sim/scenario/estimate/precision.ts';
import { LLAMA_CONFIGS } from './published.ts';
import { readTable } from './table.ts';

/** Sizes are per GPU. */
export interface MemoryLog {
  readonly label: string;
  readonly server: Server;
  /** The reserve was fitted to the Llama models only. */
  readonly isHeldOut: boolean;
  readonly weightsGib: number;
  readonly activationsGib: number;
  readonly otherGib: number;
  readonly cacheGib: number;
  readonly cacheTokens: number;
}

export const MEMORY_FILE = 'sizing/h100-memory.csv';

const QWEN = { model_type: 'qwen2', vocab_size: 152_064, max_position_embeddings: 32_768 };

/** The shapes of the models for which the data has no config.json. */
const CONFIGS: Readonly<Record<string, object>> = {
  'Llama-3.1-8B': LLAMA_CONFIGS['Llama-3.1-8B'],
  'Llama-3.3-70B': LLAMA_CONFIGS['Llama-3.1-70B'],
  'Qwen2.5-7B': {
    ...QWEN,
    num_hidden_layers: 28,
    hidden_size: 3_584,
    intermediate_size: 18_944,
    num_attention_heads: 28,
    num_key_value_heads: 4,
  },
  'Qwen2.5-72B': {
    ...QWEN,
    num_hidden_layers: 80,
    hidden_size: 8_192,
    intermediate_size: 29_568,
    num_attention_heads: 64,
    num_key_value_heads: 8,
  },
  'phi-4': {
    model_type: 'phi3',
    num_hidden_layers: 40,
    hidden_size: 5_120,
    intermediate_size: 17_920,
    num_attention_heads: 40,
    num_key_value_heads: 10,
    vocab_size: 100_352,
    max_position_embeddings: 16_384,
    tie_word_embeddings: false,
  },
  'gemma-3-4b': {
    model_type: 'gemma3',
    text_config: {
      model_type: 'gemma3_text',
      num_hidden_layers: 34,
      hidden_size: 2_560,
      intermediate_size: 10_240,
      sliding_window: 1_024,
    },
    vision_config: { num_hidden_layers: 27, hidden_size: 1_152, intermediate_size: 4_304 },
  },
};

const PRECISIONS: readonly (readonly [name: RegExp, precision: Precision])[] = [
  [/fp8/, 'fp8'],
  [/w8a8/, 'int8'],
  [/w4a16/, 'int4'],
  [/gpt-oss/, 'fp4'],
];

export function readMemoryLogs(folder: string): MemoryLog[] {
  return readTable(join(folder, MEMORY_FILE)).map((row) => {
    const [, model] = row['model'].split('/');
    return {
      label: `${model} tp${row['gpus']}`,
      server: {
        shape: readShape(new ModelConfig(readConfig(model, folder))),
        gpuName: 'h100',
        gpu: GPUS.h100,
        gpus: Number(row['gpus']),
        precision: PRECISIONS.find(([name]) => name.test(model))?.[1] ?? 'bf16',
        kvBits: 16,
        memoryShare: Number(row['memory_share']),
      },
      isHeldOut: !model.includes('Llama'),
      weightsGib: Number(row['weights_gib']),
      activationsGib: Number(row['activations_gib']),
      otherGib: Number(row['other_gib']),
      cacheGib: Number(row['cache_gib']),
      cacheTokens: Number(row['logged_cache_tokens']),
    };
  });
}

function readConfig(model: string, folder: string): unknown {
  const known = Object.keys(CONFIGS).find((name) => model.includes(name));
  if (known !== undefined) return CONFIGS[known];
  return JSON.parse(readFileSync(join(folder, `sizing/configs/${model}.json`), 'utf8'));
}
