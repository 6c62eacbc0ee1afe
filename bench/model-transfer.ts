/**
 * Peak memory of publishing a model at one node and pulling it to another, for a small and a large model. Each size gets a fresh
 * federation. Linux only, because the nodes' peaks are read from /proc.
 */
import { execFile } from 'node:child_process';
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs, promisify } from 'node:util';
import { listModelsAt } from '../live/client/publisher.ts';
import { FEATURE_COUNT, INPUT_NAME } from '../live/devices/embedding-model.ts';
import { concat, encodeBytes, encodeInt, encodeString } from '../live/models/onnx-writer.ts';
import { startFederation } from '../live/pilot/federation.ts';
import { loadScenarioText } from '../sim/run/load.ts';
import type { BenchmarkResults } from './main.ts';

const MIB = 2 ** 20;
const WIDTH = 64;
const WATERSHED = fileURLToPath(new URL('../cli/watershed.js', import.meta.url));
const PRINT_PEAK = `data:text/javascript,process.on('exit', () => console.log('peak', process.resourceUsage().maxRSS))`;
const SCENARIO = `
scenario: model-transfer
duration: 1min
include: [regions.yaml, models-pilot.yaml]
clusters:
  home:
    region: eu/fr
    nodes:
      front: { types: [gateway, index], trust: verified }
      gpu: { types: [compute], gpuMemory: 500GB, modelDisk: 500GB, models: [watershed/hashed-ngrams-v1], trust: verified, count: 2 }
`;

interface Transfer {
  readonly sizeMiB: number;
  readonly peakMiB: Readonly<Record<'publisher' | 'receiver' | 'puller', number>>;
  readonly publishSeconds: number;
  readonly pullSeconds: number;
}

export async function measure(args: string[]): Promise<BenchmarkResults> {
  const options = {
    small: { type: 'string', default: '320' },
    large: { type: 'string', default: '2560' },
  } as const;
  const { values } = parseArgs({ args, options });
  const small = await transfer(Number(values.small));
  const large = await transfer(Number(values.large));
  const roles = ['publisher', 'receiver', 'puller'] as const;
  const ratios = roles.map((role) => [role, Number((large.peakMiB[role] / small.peakMiB[role]).toFixed(2))]);
  return { small, large, sizeRatio: large.sizeMiB / small.sizeMiB, peakRatio: Object.fromEntries(ratios) };
}

async function transfer(sizeMiB: number): Promise<Transfer> {
  const root = mkdtempSync(join(tmpdir(), 'watershed-transfer-'));
  try {
    const model = writeLookupModel(join(root, 'model'), sizeMiB);
    const folder = join(root, 'live');
    const federation = await startFederation(loadScenarioText(SCENARIO, join(root, 'scenario.yaml')), {
      folder,
    });
    try {
      const [receiver, puller] = federation.nodes.filter(({ types }) => types.includes('compute'));
      const publish = await runModel(
        'publish',
        model,
        '--name',
        'my/big',
        '--federation',
        folder,
        '--node',
        receiver!.name,
      );
      const pull = await runModel('pull', 'my/big', '--federation', folder, '--node', puller!.name);
      await waitUntilLoaded(puller!.url);
      const peakMiB = {
        publisher: publish.peakMiB,
        receiver: peakOf(receiver!.pid),
        puller: peakOf(puller!.pid),
      };
      return { sizeMiB, peakMiB, publishSeconds: publish.seconds, pullSeconds: pull.seconds };
    } finally {
      await federation.stop();
    }
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

async function runModel(...words: string[]): Promise<{ peakMiB: number; seconds: number }> {
  const startMs = performance.now();
  const { stdout } = await promisify(execFile)(process.execPath, [
    '--import',
    PRINT_PEAK,
    WATERSHED,
    'model',
    ...words,
  ]);
  const peaks = [...stdout.matchAll(/^peak (\d+)$/gm)].map(([, kib]) => Number(kib));
  return {
    peakMiB: Math.round(Math.max(...peaks) / 1_024),
    seconds: Math.round((performance.now() - startMs) / 1_000),
  };
}

/** Loading unpacks the version, which belongs in the measurement. */
async function waitUntilLoaded(url: string): Promise<void> {
  for (let second = 0; second < 600; second++) {
    if ((await listModelsAt(url))[0]?.runs?.isLoaded === true) return;
    await sleep(1_000);
  }
  throw new Error('the node did not load the model within 10 minutes');
}

function peakOf(pid: number): number {
  return Math.round(Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]) / 1_024);
}

/** Writes a model that looks up one row of a large external table. The runtime maps the table and reads only that row. */
function writeLookupModel(folder: string, sizeMiB: number): string {
  mkdirSync(folder);
  const file = openSync(join(folder, 'model.onnx_data'), 'w');
  const block = Float32Array.from({ length: MIB / 4 }, (_, i) => Math.sin(i));
  for (let i = 0; i < sizeMiB; i++) {
    // Equal chunks would be stored and sent only once.
    block[0] = i;
    writeFileSync(file, block);
  }
  closeSync(file);
  const message = (field: number, ...parts: Uint8Array[]): Uint8Array => encodeBytes(field, concat(parts));
  const intAttribute = (name: string, value: number): Uint8Array =>
    message(5, encodeString(1, name), encodeInt(3, value), encodeInt(20, 2));
  const matrix = (field: number, name: string, columns: number): Uint8Array => {
    const shape = message(2, message(1, encodeString(2, 'N')), message(1, encodeInt(1, columns)));
    return message(field, encodeString(1, name), message(2, message(1, encodeInt(1, 1), shape)));
  };
  const node = (
    operator: string,
    inputs: string[],
    output: string,
    ...attributes: Uint8Array[]
  ): Uint8Array =>
    message(
      1,
      ...inputs.map((name) => encodeString(1, name)),
      encodeString(2, output),
      encodeString(4, operator),
      ...attributes,
    );
  const table = message(
    5,
    encodeInt(1, (sizeMiB * MIB) / 4 / WIDTH),
    encodeInt(1, WIDTH),
    encodeInt(2, 1),
    encodeString(8, 'table'),
    message(13, encodeString(1, 'location'), encodeString(2, 'model.onnx_data')),
    encodeInt(14, 1),
  );
  const graph = message(
    7,
    node('ArgMax', [INPUT_NAME], 'row', intAttribute('axis', 1), intAttribute('keepdims', 0)),
    node('Gather', ['table', 'row'], 'embedding'),
    encodeString(2, 'lookup'),
    table,
    matrix(11, INPUT_NAME, FEATURE_COUNT),
    matrix(12, 'embedding', WIDTH),
  );
  const path = join(folder, 'model.onnx');
  writeFileSync(path, concat([encodeInt(1, 8), graph, message(8, encodeString(1, ''), encodeInt(2, 17))]));
  return path;
}
