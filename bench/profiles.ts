/** Fits accelerator profiles without some batch sizes, simulates those batches, and compares them with the measurements. */
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { OK } from '../core/schema/outcomes.ts';
import { loadScenarioText } from '../sim/run/load.ts';
import { numberColumn } from '../formats/csv/csv-numbers.ts';
import { readCsv, requireColumn } from '../formats/csv/csv.ts';
import { readTimingTable } from '../sim/scenario/data/timing-table.ts';
import { fitProfile, formatProfile } from '../sim/scenario/models/fit-profile.ts';
import { median } from '../core/kernel/quantile.ts';
import type { Timings } from '../sim/scenario/base/profile-schema.ts';
import { World } from '../sim/world/world.ts';
import type { BenchmarkResults } from './main.ts';

/** The table varies the batch size only with these lengths. */
const PROMPT_TOKENS = 512;
const ANSWER_TOKENS = 128;
const BATCHES = [1, 2, 4, 8, 16, 32, 64];

/** Each design lists the groups of batch sizes that it holds out together. */
const DESIGNS = {
  'one size held out': BATCHES.map((batch) => [batch]),
  'fitted on 1, 8 and 64': [[2, 4, 16, 32]],
  'fitted on 1 to 16': [[32, 64]],
};

/** The median latency, the time until the whole batch has its first token, and the time per token after that. */
export interface BatchLatencies {
  readonly latencyUs: number;
  readonly firstTokenUs: number;
  readonly perTokenUs: number;
}

/** Sends `batch` streamed requests within a millisecond through a gateway to one compute node. */
export function simulateBatch(timings: Timings, batch: number): BatchLatencies {
  const text = `${formatProfile('fitted', '', timings)}
scenario: batch
duration: 80s
regions: { here: { label: Here, latitude: 0, longitude: 0 } }
models: { llm: { memory: 1GB, reads: 1, writes: 1 } }
demands:
  equal:
    gaps: [100%, 100%]
    contextTokens: [${PROMPT_TOKENS}, ${PROMPT_TOKENS}]
    generatedTokens: [${ANSWER_TOKENS}, ${ANSWER_TOKENS}]
clusters:
  lab:
    region: here
    nodes:
      front: { types: [gateway, index] }
      gpu: { types: [compute], gpuMemory: 2GB, models: [llm], profile: fitted, slots: 64 }
users:
  - { in: lab, people: 64, rate: 100000/s, from: 10s, until: ${10_000_005 + 10 * batch}us, deadline: 60s, streamed: 100%, demand: equal, asks: [{ model: llm }] }
`;
  const world = new World(loadScenarioText(text, 'batch.yaml'));
  world.start();
  world.run(world.scenario.durationUs);
  const { requests } = world.users;
  const served = requests.filter(({ code }) => code === OK).length;
  if (served !== batch || requests.length !== batch)
    throw new Error(`a batch of ${batch} had ${requests.length} requests, of which ${served} were served`);
  const prefilledUs = Math.max(...requests.map(({ firstTokenUs }) => firstTokenUs!));
  const last = requests.find(({ firstTokenUs }) => firstTokenUs === prefilledUs)!;
  return {
    latencyUs: median(requests.map(({ askedUs, endedUs }) => endedUs - askedUs)),
    firstTokenUs: prefilledUs - last.askedUs,
    perTokenUs: (last.endedUs - prefilledUs) / (ANSWER_TOKENS - 1),
  };
}

interface Server {
  readonly filter: { readonly model: string; readonly hardware: string; readonly tensorParallel: number };
  readonly measuredAt: (batch: number) => BatchLatencies;
}

/** Returns the table's servers, except the power-capped H100, whose rows are the H100's with prefill times scaled by 1.3. */
function serversOf(csv: string): Server[] {
  const table = readCsv(csv);
  const numbers = (name: string): number[] => numberColumn(table, requireColumn(table, [name]));
  const texts = (name: string): string[] =>
    table.rows.map(({ cells }) => cells[requireColumn(table, [name])]);
  const [models, hardware] = ['model', 'hardware'].map(texts);
  const [parallel, batches, prompts, answers] = [
    'tensor_parallel',
    'batch_size',
    'prompt_size',
    'token_size',
  ].map(numbers);
  const times = ['e2e_time', 'prompt_time', 'token_time'].map(numbers);
  const keys = models.map((model, i) => `${model} ${hardware[i]} ${parallel[i]}`);
  return [...new Set(keys)]
    .filter((key) => !key.includes('-pcap'))
    .map((key) => {
      const first = keys.indexOf(key);
      const measuredAt = (batch: number): BatchLatencies => {
        const isCase = (_: number, i: number): boolean =>
          keys[i] === key &&
          batches[i] === batch &&
          prompts[i] === PROMPT_TOKENS &&
          answers[i] === ANSWER_TOKENS;
        const [latencyUs, firstTokenUs, perTokenUs] = times.map((ms) => 1_000 * median(ms.filter(isCase)));
        return { latencyUs, firstTokenUs, perTokenUs };
      };
      return {
        filter: { model: models[first], hardware: hardware[first], tensorParallel: parallel[first] },
        measuredAt,
      };
    });
}

interface Case {
  readonly label: string;
  readonly measured: BatchLatencies;
  readonly simulated: BatchLatencies;
}

/** Simulates every server at the batch sizes that each group holds out of the fit. No measurement is excluded. */
export function holdOut(csv: string, groups: readonly (readonly number[])[]): Case[] {
  return serversOf(csv).flatMap(({ filter, measuredAt }) => {
    const { rows, labels } = readTimingTable(csv, filter);
    return groups.flatMap((held) => {
      const fit = fitProfile(rows.filter(({ batch }) => !held.includes(batch)));
      return held.map((batch) => ({
        label: `${labels.join(' ')}, batch ${batch}`,
        measured: measuredAt(batch),
        simulated: simulateBatch(fit, batch),
      }));
    });
  });
}

export function errorOf({ measured, simulated }: Case, time: keyof BatchLatencies): number {
  return Math.abs(simulated[time] / measured[time] - 1);
}

export function measure(args: string[]): BenchmarkResults {
  const { positionals } = parseArgs({ args, allowPositionals: true });
  if (positionals.length !== 1) throw new Error("give the path of Splitwise's data/perf_model.csv");
  const csv = readFileSync(positionals[0], 'utf8');
  const percent = (share: number): number => Number((100 * share).toFixed(1));
  const describe = ({ label, measured, simulated }: Case): string =>
    `${label}: ${(simulated.latencyUs / 1e6).toFixed(1)} s, measured ${(measured.latencyUs / 1e6).toFixed(1)} s`;
  const figures: BenchmarkResults = { benchmark: 'profiles' };
  for (const [design, groups] of Object.entries(DESIGNS)) {
    const cases = holdOut(csv, groups).sort((a, b) => errorOf(b, 'latencyUs') - errorOf(a, 'latencyUs'));
    const medianOf = (time: keyof BatchLatencies): number =>
      percent(median(cases.map((one) => errorOf(one, time))));
    figures[`${design}, median error, %`] = {
      cases: cases.length,
      latency: medianOf('latencyUs'),
      firstToken: medianOf('firstTokenUs'),
      perToken: medianOf('perTokenUs'),
    };
    figures[`${design}, worst`] = cases.slice(0, 5).map(describe);
    figures[`${design}, eight A100s`] = cases
      .filter(({ label }) => label.startsWith('llama2-70b a100-80gb tp8'))
      .map(describe);
  }
  return figures;
}
