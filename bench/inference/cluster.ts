/** The cluster that the inference benchmarks measure: a gateway, an index node and a compute node, each in its own process. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Provider } from '../../live/devices/accelerator.ts';
import type { ModelLocation } from '../../live/models/archive.ts';
import { fetchHubModel } from '../../live/models/hub-model.ts';
import { isHubSource } from '../../live/models/hub-settings.ts';
import { openLocalModel } from '../../live/models/local-model.ts';
import { startFederation, type Federation, type FederationOptions } from '../../live/pilot/federation.ts';
import { loadScenarioText } from '../../sim/run/load.ts';
import { Endpoint } from './endpoint.ts';

export interface Settings {
  readonly provider: Provider;
  readonly threads: number;
  readonly rounds: number;
  /** A folder, or `hf:OWNER/NAME`. */
  readonly embeddingModel: string;
  readonly languageModel: string;
  /** The folder in which the programs that we compare with are installed. */
  readonly peers: string;
  /** A built checkout of Watershed to compare with. */
  readonly baseline?: string | undefined;
  /** The language model as a GGUF file, for llama-server. */
  readonly gguf?: string | undefined;
  readonly llamaOptions: string;
  /** An Azure trace, and the number of its requests to send. */
  readonly trace?: string | undefined;
  readonly requests: number;
  /** A Python that has onnxruntime-genai. */
  readonly python?: string | undefined;
  /** The table of times to write, and the batch sizes and prompt lengths to measure for it. */
  readonly timings: {
    readonly file: string;
    readonly batches: readonly number[];
    readonly prompts: readonly number[];
  };
}

export const MODEL = 'bench/model';
/** V8 needs a few thousand requests to optimise the nodes' code. */
export const WARM_UP_REQUESTS = 3_000;

const SCENARIO = `
scenario: inference-benchmark
duration: 1h
include: [regions.yaml]
models:
  ${MODEL}: { memory: 1MB, reads: 1000, writes: 100 }
templates:
  gateway: { types: [gateway], trust: verified }
  index: { types: [index], trust: verified }
  compute: { types: [compute], gpuMemory: 2GB, trust: verified, slots: 16 }
clusters:
  france: { region: eu/fr, nodes: { gateway: 1, index: 1, compute: { models: [${MODEL}] } } }
`;

/** Starts the cluster, passes its OpenAI endpoint to `use`, and stops it again. */
export async function withCluster<T>(
  options: Omit<FederationOptions, 'folder'>,
  use: (endpoint: Endpoint, federation: Federation, folder: string) => Promise<T>,
  release = { loadScenarioText, startFederation },
): Promise<T> {
  const scenario = release.loadScenarioText(
    SCENARIO,
    fileURLToPath(new URL('../../scenarios/bench.yaml', import.meta.url)),
  );
  const folder = mkdtempSync(join(tmpdir(), 'watershed-bench-'));
  try {
    const federation = await release.startFederation(scenario, { ...options, folder });
    const endpoint = new Endpoint(
      `${federation.gatewayUrls[0]}/openai/v1`,
      federation.nodes.map(({ pid }) => pid),
    );
    try {
      return await use(endpoint, federation, folder);
    } finally {
      endpoint.close();
      await federation.stop();
    }
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Returns the model's folder and graph, after downloading a hub model if it is not in the cache. */
export async function findModel(source: string): Promise<Required<ModelLocation>> {
  if (!isHubSource(source)) {
    const { folder, graph } = await openLocalModel(source);
    return { path: folder, graph };
  }
  const { path, graph } = await fetchHubModel(source, {
    confirm: ({ bytes }) => console.error(`downloading ${source} (${Math.ceil(bytes / 1e6)} MB)`),
  });
  return { path, graph: graph! };
}
