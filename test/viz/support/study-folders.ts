/** Small studies for the tests of the study page and its figures, made by the built command. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import Papa from 'papaparse';

export const MAIN = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));
export const MARKUP = '</title></script><!--<b id="injected">&amp; "ü"';

export const CO_OP = `
scenario: co-op
about: ${JSON.stringify(MARKUP)}
fidelity: aggregate
duration: 1y
include: [regions.yaml, llm-demand.yaml]
economy: { fixed: 3EUR, lifeline: 10, prepaid: 0, blocks: [{ price: 0.004EUR }] }
parameters: { lifelineRequests: 0 }
models: { chat: { memory: 16GB, reads: 8000, writes: 60 } }
templates:
  door: { types: [gateway, index], trust: verified }
  gpu: { types: [compute], gpuMemory: 24GB, models: [chat], trust: verified, slots: 2, queue: 4 }
clusters:
  france: { region: eu/fr, operators: { count: 9 }, nodes: { door: 1, gpu: 1 } }
  germany: { region: eu/de, operators: { count: 9 }, nodes: { door: 1, gpu: 1 } }
users: [{ in: [eu], people: 50, rate: 10000/d, demand: azure-conversation-2023, asks: [{ model: chat }] }]
governance: { proposals: [{ name: raise, at: 3mo, every: 6mo, prices: 105%, appeal: 0 }] }
faults: [{ at: 4.3mo, for: 10d, crash: [france/gpu-1] }]
`;

/** Each node answers two requests per second, and the users send three. */
export const FLEET = `
scenario: fleet
duration: 60s
include: [regions.yaml]
objective: { latency: 2s }
models: { chat: { memory: 16GB, reads: 1000000, writes: 100 } }
demands: { short: { contextTokens: 10, generatedTokens: 100 } }
clusters:
  town:
    region: eu/fr
    nodes:
      door: { types: [gateway, index] }
      gpu: { types: [compute], gpuMemory: 24GB, models: [chat], slots: 2, count: 1 }
users: [{ in: town, people: 20, rate: 3/s, deadline: 10s, demand: short, asks: [{ model: chat }] }]
`;

export function watershed(cwd: string, ...words: string[]): { status: number | null; output: string } {
  const { status, stdout, stderr } = spawnSync(process.execPath, [MAIN, ...words], { cwd, encoding: 'utf8' });
  return { status, output: `${stdout}${stderr}`.replace(/\s+/g, ' ') };
}

export function parseCsv(text: string): Record<string, string>[] {
  return Papa.parse<Record<string, string>>(text, { header: true, skipEmptyLines: true }).data;
}

export function readCsv(path: string): Record<string, string>[] {
  return parseCsv(readFileSync(path, 'utf8'));
}
