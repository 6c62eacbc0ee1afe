/** Compares the estimated weights and KV cache of a server with vLLM's logs. */
import { parseArgs } from 'node:util';
import { quantile } from '../core/kernel/quantile.ts';
import { kvCapacityOf, weightBytesOf } from '../sim/scenario/estimate/memory.ts';
import { readMemoryLogs, type MemoryLog } from './estimate/memory-logs.ts';
import type { BenchmarkResults } from './main.ts';

const GIB = 2 ** 30;
/** vLLM's default `max_num_seqs` on an H100. */
const BATCH = 1_024;

/** Returns the means that `RESERVE` holds. */
export function fitReserve(logs: readonly MemoryLog[]) {
  const single = logs.filter(({ server }) => server.gpus === 1);
  const split = logs.filter(({ server }) => server.gpus > 1);
  const perLogit = logs.map((log) => (log.activationsGib * GIB) / (BATCH * log.server.shape.vocabulary));
  return {
    bytesPerLogit: meanOf(perLogit),
    otherGib: meanOf(single.map(({ otherGib }) => otherGib)),
    otherWithNvlinkGib: meanOf(split.map(({ otherGib }) => otherGib)),
  };
}

/** Returns signed errors in percent. */
export function compareMemory({ server, weightsGib, cacheTokens }: MemoryLog) {
  const errorOf = (estimated: number, logged: number): number =>
    Math.round(1_000 * (estimated / logged - 1)) / 10;
  return {
    weights: errorOf(weightBytesOf(server) / server.gpus / GIB, weightsGib),
    cacheTokens: errorOf(kvCapacityOf(server), cacheTokens),
  };
}

/** Returns the median and the worst absolute error, in percent. */
export function summarizeMemory(logs: readonly MemoryLog[], part: 'weights' | 'cacheTokens') {
  const errors = logs.map((log) => Math.abs(compareMemory(log)[part]));
  return { servers: logs.length, median: quantile(errors, 0.5), worst: Math.max(...errors) };
}

export function measure(args: string[]): BenchmarkResults {
  const { positionals } = parseArgs({ args, allowPositionals: true });
  if (positionals.length !== 1) throw new Error('give the folder that has sizing/');
  const logs = readMemoryLogs(positionals[0]);
  const fitted = logs.filter(({ isHeldOut }) => !isHeldOut);
  const heldOut = logs.filter(({ isHeldOut }) => isHeldOut);
  return {
    benchmark: 'memory',
    'fitted reserve': fitReserve(fitted),
    'fitted servers, weights, error in %': summarizeMemory(fitted, 'weights'),
    'fitted servers, cache, error in %': summarizeMemory(fitted, 'cacheTokens'),
    'held-out servers, weights, error in %': summarizeMemory(heldOut, 'weights'),
    'held-out servers, cache, error in %': summarizeMemory(heldOut, 'cacheTokens'),
    ...Object.fromEntries(logs.map((log) => [`${log.label}, error in %`, compareMemory(log)])),
  };
}

function meanOf(values: readonly number[]): number {
  return Number((values.reduce((sum, value) => sum + value, 0) / values.length).toPrecision(3));
}
