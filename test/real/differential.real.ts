import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { ERROR_CODES } from '../../core/schema/outcomes.ts';
import { startFederation } from '../../live/pilot/federation.ts';
import { readUpstreamsFile } from '../../live/upstream/config.ts';
import { loadScenario } from '../../sim/run/load.ts';
import { simulate } from '../../sim/run/simulate.ts';
import type { UserRequest } from '../../sim/people/users/user-request.ts';
import type { ResolvedModel, ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { makeFolder, removeFolder } from '../live/support/pilot.ts';
import { delta, events, ScriptedServer, usage, type Script } from '../live/upstream/scripted-server.ts';
import { itLong } from '../support/long.ts';

const FILE = fileURLToPath(new URL('./differential/overload.yaml', import.meta.url));
const TOLERANCE_POINTS = 5;
/** Overloaded nodes refuse what would time out, so the first case has some answers that are too long for the deadline. */
const CASES = [
  { define: itLong, load: 0.5, maxTokens: 150, generatedTokens: [5, 7, 9, 11, 13, 15, 17, 19, 21, 23, 150] },
  { define: it, load: 1.25, maxTokens: 0 },
  { define: itLong, load: 2, maxTokens: 1_000_000 },
];

const sleepUntil = (ms: number) => sleep(Math.max(0, ms - performance.now()));

/** An upstream that takes exactly the time that the scenario's model needs. A prompt starts with its own and its answer's length. */
function timedModel({ readTokensPerSecond, writeTokensPerSecond }: ResolvedModel): Script {
  return async (response, { body }) => {
    const [promptTokens, outputTokens] = body.messages[0].content.split(' ').map(Number);
    const readMs = performance.now() + (1_000 * promptTokens) / readTokensPerSecond;
    for (let token = 1; token <= outputTokens; token++) {
      await sleepUntil(readMs + (1_000 * token) / writeTokensPerSecond);
      if (response.destroyed) return;
      response.write(events(delta({ content: 'word ' })));
    }
    response.end(events(delta({}, 'stop'), usage(promptTokens, outputTokens), '[DONE]'));
  };
}

/** Sends a simulated user's request to a live gateway, and returns the answer or refusal. */
async function ask(url: string, { want, outputTokens, index }: UserRequest): Promise<{ code?: string }> {
  const response = await fetch(`${url}/v1/ask`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({
      model: want.model,
      text: `${want.contextTokens} ${outputTokens} tokens in request ${index}`.padEnd(
        want.prompt.sizeBytes,
        '.',
      ),
      maxTokens: want.maxTokens || undefined,
      deadlineMs: want.timeLeftUs / 1_000,
      stream: want.isStreamed === true,
    }),
  });
  return JSON.parse((await response.text()).trimEnd().split('\n').at(-1)!);
}

/** Sends the requests to live nodes at their simulated times, injects the scenario's crash, and returns the outcomes. */
async function runLive(scenario: ResolvedScenario, requests: readonly UserRequest[]): Promise<string[]> {
  const folder = makeFolder();
  const [model] = scenario.models;
  const server = await ScriptedServer.start(timedModel(model));
  let federation;
  try {
    writeFileSync(join(folder, 'upstreams.json'), JSON.stringify([{ model: model.name, url: server.url }]));
    const upstreams = readUpstreamsFile(join(folder, 'upstreams.json'));
    federation = await startFederation(scenario, { folder: join(folder, 'live'), upstreams });
    const [url] = federation.gatewayUrls;
    // As in the simulation, the nodes have until the first request to find each other.
    const startMs = performance.now();
    const outcomes = Promise.all(
      requests.map(async (request) => {
        await sleepUntil(startMs + request.askedUs / 1_000);
        return (await ask(url, request)).code ?? 'OK';
      }),
    );
    const crash = scenario.faults.find((fault) => fault.kind === 'crash')!;
    await sleepUntil(startMs + crash.atUs / 1_000);
    await federation.kill(crash.nodes[0]);
    return await outcomes;
  } finally {
    await federation?.stop();
    await server.stop();
    removeFolder(folder);
  }
}

const percentOf = (outcome: string, all: readonly string[]) =>
  (100 * all.filter((one) => one === outcome).length) / all.length;

describe('the simulator and live nodes, with deadlines, streams and a crash', function () {
  this.timeout(180_000);

  for (const { define, load, ...answers } of CASES)
    define(
      `agree on each outcome's share within ${TOLERANCE_POINTS} points at ${load} times capacity, with maxTokens ${answers.maxTokens || 'absent'}`,
      async () => {
        const atCapacity = loadScenario(FILE);
        const workloads = atCapacity.workloads.map((one) => ({
          ...one,
          ...answers,
          meanGapUs: Math.round(one.meanGapUs / load),
        }));
        const scenario = { ...atCapacity, workloads };
        const { requests } = simulate(scenario).world.users;
        const simulated = requests.map(({ code }) => ERROR_CODES[code]);
        const live = await runLive(scenario, requests);

        const rows = [...new Set([...simulated, ...live])].map((outcome) => ({
          outcome,
          inSimulation: percentOf(outcome, simulated),
          onNodes: percentOf(outcome, live),
        }));
        console.log(`      load ${load}, ${requests.length} requests, % simulated / live`);
        for (const { outcome, inSimulation, onNodes } of rows)
          console.log(`        ${outcome}: ${inSimulation.toFixed(1)} / ${onNodes.toFixed(1)}`);
        for (const { outcome, inSimulation, onNodes } of rows)
          expect(onNodes, outcome).to.be.closeTo(inSimulation, TOLERANCE_POINTS);
        expect(live).to.include.members(['OK', load > 1 ? 'OVERLOADED' : 'DEADLINE_EXCEEDED']);
        if (load < 1) expect(percentOf('OK', live)).to.be.above(90);
      },
    );
});
