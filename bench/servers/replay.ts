/** Replays a real server's requests in the simulator, and compares the timings. */
import { parse } from 'yaml';
import { quantile } from '../../core/kernel/quantile.ts';
import { OK } from '../../core/schema/outcomes.ts';
import { loadScenarioText } from '../../sim/run/load.ts';
import { World } from '../../sim/world/world.ts';
import type { BenchmarkResults } from '../main.ts';

/** The times are in seconds, from any origin. */
export interface TimedRequest {
  readonly sentS: number;
  readonly firstTokenS: number;
  readonly endedS: number;
  readonly promptTokens: number;
  readonly outputTokens: number;
}

export interface Replay {
  readonly label: string;
  /** Both lists have the same requests, in order of arrival. */
  readonly measured: readonly TimedRequest[];
  readonly predicted: readonly TimedRequest[];
}

export const TIMINGS: Readonly<Record<string, (request: TimedRequest) => number>> = {
  'first token, s': ({ sentS, firstTokenS }) => firstTokenS - sentS,
  'per token, ms': ({ firstTokenS, endedS, outputTokens }) =>
    (1_000 * (endedS - firstTokenS)) / (outputTokens - 1),
  'latency, s': ({ sentS, endedS }) => endedS - sentS,
};

/**
 * Sends the requests, streamed, to one node that is its own gateway. It sees only their arrival times and lengths.
 *
 * @param library the text of an include file that defines `profile`
 */
export function replay(
  label: string,
  requests: readonly TimedRequest[],
  library: string,
  profile: string,
  slots: number,
): Replay {
  const measured = requests.toSorted((left, right) => left.sentS - right.sentS);
  const rows = measured.map(
    (one) => `${(one.sentS - measured[0].sentS).toFixed(6)},${one.promptTokens},${one.outputTokens}`,
  );
  const scenario = {
    scenario: 'replay',
    duration: `${Math.ceil(measured.at(-1)!.sentS - measured[0].sentS) + 660}s`,
    parameters: { maxDeadline: '10min' },
    regions: { here: { label: 'Here', latitude: 0, longitude: 0 } },
    models: { llm: { memory: '1GB', reads: 1, writes: 1 } },
    profiles: { [profile]: { ...parse(library).profiles[profile], model: 'llm' } },
    clusters: {
      lab: {
        region: 'here',
        nodes: {
          gpu: {
            types: ['gateway', 'index', 'compute'],
            trust: 'verified',
            gpuMemory: '2GB',
            models: ['llm'],
            profile,
            slots,
            queue: 1_000,
          },
        },
      },
    },
    traces: [
      {
        text: ['time,context_tokens,generated_tokens', ...rows].join('\n'),
        unit: 's',
        model: 'llm',
        // The measured server had one queue in order of arrival, as a node has for one person.
        people: 1,
        streamed: '100%',
        deadline: '10min',
      },
    ],
  };
  const world = new World(loadScenarioText(JSON.stringify(scenario), 'replay.yaml'));
  world.start();
  world.run(world.scenario.durationUs);
  const answered = world.users.requests.filter(({ code }) => code === OK);
  if (answered.length !== measured.length)
    throw new Error(`${label}: the simulation answered ${answered.length} of ${measured.length} requests`);
  const predicted = answered.map(({ askedUs, firstTokenUs, endedUs, answer }) => ({
    sentS: askedUs / 1e6,
    firstTokenS: firstTokenUs! / 1e6,
    endedS: endedUs / 1e6,
    promptTokens: answer!.contextTokens,
    outputTokens: answer!.generatedTokens,
  }));
  return { label, measured, predicted };
}

interface Comparison {
  readonly name: string;
  readonly measured: number;
  readonly predicted: number;
  /** -0.1 means that the prediction is 10% too low. */
  readonly error: number;
}

/** Compares the median and the 95th percentile of each timing. */
export function comparePercentiles(run: Replay): Comparison[] {
  return Object.entries(TIMINGS).flatMap(([name, timeOf]) =>
    [50, 95].map((percent) => {
      const [measured, predicted] = [run.measured, run.predicted].map((all) =>
        quantile(all.map(timeOf), percent / 100),
      );
      return { name: `p${percent} ${name}`, measured, predicted, error: predicted / measured - 1 };
    }),
  );
}

export function describeReplay(run: Replay): BenchmarkResults {
  const percent = (share: number): number => Number((100 * share).toFixed(1));
  const figures: BenchmarkResults = {};
  for (const { name, measured, predicted, error } of comparePercentiles(run)) {
    const [real, simulated] = [measured, predicted].map((time) => Number(time.toPrecision(3)));
    figures[`${run.label}, ${name}`] = { measured: real, predicted: simulated, 'error, %': percent(error) };
  }
  for (const [name, timeOf] of Object.entries(TIMINGS)) {
    const errors = run.measured.map((one, i) => Math.abs(timeOf(run.predicted[i]) / timeOf(one) - 1));
    const [median, p95, worst] = [0.5, 0.95, 1].map((share) => percent(quantile(errors, share)));
    figures[`${run.label}, error of each request's ${name.split(',')[0]}, %`] = { median, p95, worst };
  }
  return figures;
}
