/** Published closed-loop benchmarks, and their division into servers for fitting and for testing. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { groupBy } from '../../sim/base/group-by.ts';
import { simulateLatencyUs, type Measurement } from '../../sim/scenario/estimate/calibration.ts';
import { findGpu } from '../../sim/scenario/estimate/gpus.ts';
import { kvCapacityOf, type Server } from '../../sim/scenario/estimate/memory.ts';
import { ModelConfig } from '../../sim/scenario/estimate/model-config.ts';
import { readShape } from '../../sim/scenario/estimate/model-shape.ts';
import type { Precision } from '../../sim/scenario/estimate/precision.ts';
import { estimateTimings, type Constants, type Factors } from '../../sim/scenario/estimate/roofline.ts';
import { readTable, type Row } from './table.ts';

export interface PublishedServer {
  readonly label: string;
  readonly server: Server;
  readonly isHeldOut: boolean;
  readonly rows: readonly Measurement[];
}

export const DATA_FILES = [
  'serving-benchmarks/closed-loop.csv',
  'sizing/experts-closed-loop.csv',
  'sizing/consumer-closed-loop.csv',
];
/** No constant was fitted to any other model, or to Llama in FP4. */
const FITTED_MODELS = ['Llama-3.1-8B', 'Llama-3.1-70B', 'DeepSeek-R1', 'gpt-oss-120b'];

const LLAMA = {
  model_type: 'llama',
  num_key_value_heads: 8,
  vocab_size: 128_256,
  max_position_embeddings: 131_072,
};
export const LLAMA_CONFIGS: Readonly<Record<string, object>> = {
  'Llama-3.1-8B': {
    ...LLAMA,
    num_hidden_layers: 32,
    hidden_size: 4_096,
    intermediate_size: 14_336,
    num_attention_heads: 32,
  },
  'Llama-3.1-70B': {
    ...LLAMA,
    num_hidden_layers: 80,
    hidden_size: 8_192,
    intermediate_size: 28_672,
    num_attention_heads: 64,
  },
};

export function llamaServer(model: string, gpuText: string, gpus: number, bits = 16): Server {
  const [gpuName, gpu] = findGpu(gpuText)!;
  const shape = readShape(new ModelConfig(LLAMA_CONFIGS[model]));
  return { shape, gpuName, gpu, gpus, precision: bits === 8 ? 'fp8' : 'bf16', kvBits: bits };
}

export function readServers(folder: string): PublishedServer[] {
  return DATA_FILES.flatMap((name) => {
    const table = readTable(join(folder, name));
    const families = [...new Set(table.filter(canBeFitted).map(familyOf))].sort();
    return groupBy(table, labelOf).map((same) => {
      const [first] = same;
      // A chessboard, whose rows are the sorted families and whose columns are 1, 2, 4 and 8 GPUs.
      const square = families.indexOf(familyOf(first)) + Math.log2(Number(first['gpus']));
      return {
        label: labelOf(first),
        server: serverOf(first, folder),
        isHeldOut: !canBeFitted(first) || square % 2 === 1,
        rows: same.map(measurementOf),
      };
    });
  });
}

/** Returns each row's predicted latency divided by its measured one. */
export function predictRatios(
  { server, rows }: PublishedServer,
  factors?: Factors,
  constants?: Constants,
): number[] {
  const timings = estimateTimings(server, factors, constants);
  return rows.map((row) => simulateLatencyUs(timings, kvCapacityOf(server), row) / row.latencyUs);
}

function canBeFitted(row: Row): boolean {
  const isLlamaInFp4 = row['model'] in LLAMA_CONFIGS && precisionOf(row) === 'fp4';
  return FITTED_MODELS.includes(row['model']) && !isLlamaInFp4;
}

function familyOf({ model, gpu, engine }: Row): string {
  return `${model} ${gpu} ${engine}`;
}

function labelOf(row: Row): string {
  const experts = Number(row['expert_parallel']) > 1 ? ` ep${row['expert_parallel']}` : '';
  return `${familyOf(row)} ${precisionOf(row)} tp${row['gpus']}${experts}`;
}

function precisionOf(row: Row): Precision {
  if ('weight_bits' in row) return row['weight_bits'] === '8' ? 'fp8' : 'bf16';
  return row['precision'].replace(/^(nv|mx)/, '') as Precision;
}

function serverOf(row: Row, folder: string): Server {
  const { model } = row;
  const config =
    LLAMA_CONFIGS[model] ?? JSON.parse(readFileSync(join(folder, `sizing/configs/${model}.json`), 'utf8'));
  const [gpuName, gpu] = findGpu(row['gpu'])!;
  const server: Server = {
    shape: readShape(new ModelConfig(config)),
    gpuName,
    gpu,
    gpus: Number(row['gpus']),
    precision: precisionOf(row),
    kvBits: kvBitsOf(row),
  };
  // DeepSeek-R1 in FP8 ran on four B200s, which needs more than the default share of their memory.
  return kvCapacityOf(server) > 0 ? server : { ...server, memoryShare: 0.95 };
}

/** The logs of the consumer cards show a 16-bit cache. For the other servers, its precision is an assumption. */
function kvBitsOf(row: Row): number {
  const isGptOssOnHopper = row['model'].startsWith('gpt-oss') && row['gpu'].startsWith('h');
  return row['gpu'] === 'rtx5090' || precisionOf(row) === 'bf16' || isGptOssOnHopper ? 16 : 8;
}

function measurementOf(row: Row): Measurement {
  const outputTokens = Number(row['output_tokens']);
  const latencyMs = row['latency_ms'] ?? Number(row['ttft_ms']) + (outputTokens - 1) * Number(row['tpot_ms']);
  return {
    promptTokens: Number(row['prompt_tokens']),
    outputTokens,
    concurrency: Number(row['concurrency']),
    latencyUs: 1_000 * Number(latencyMs),
  };
}
