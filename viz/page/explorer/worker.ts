/** The explorer's worker. It simulates one run at a time, and abandons it when the page asks for another. */
import { AggregateSimulation } from '../../../sim/aggregate/simulation.ts';
import { ScenarioError } from '../../../sim/scenario/scenario-error.ts';
import { describeRun, Explorable } from '../../explorer/explorable.ts';
import type { ExploredRun, Plan } from '../../explorer/plan.ts';
import { filesOf } from '../playground/draft-files.ts';
import type { Draft } from '../playground/messages.ts';
import type { ExplorerStart, Job, Reply } from './messages.ts';

/** The interval at which a run checks for a newer job. */
const TURN_MS = 3;

let edited: Explorable;
let baseline: Explorable;
let latestId = 0;

/** Lets waiting messages in. A timer would add at least 4 ms. */
function yieldTurn({ port1, port2 }: MessageChannel): Promise<unknown> {
  return new Promise((resolve) => {
    port1.onmessage = resolve;
    port2.postMessage(null);
  });
}

function start({ draft, original, plan }: ExplorerStart): Plan {
  const open = (one: Draft): Explorable => new Explorable(one.name, one.text, filesOf(one));
  edited = open(draft);
  baseline = original === undefined ? edited : open(original);
  return plan ?? edited.plan();
}

/** Returns null if a newer job has arrived. */
async function run({ id, positions, seed }: Job): Promise<ExploredRun | null> {
  const scenario = { ...(positions === null ? baseline.scenario : edited.resolve(positions)), seed };
  const simulation = new AggregateSimulation(scenario);
  const channel = new MessageChannel();
  let turnMs = performance.now();
  while (!simulation.isDone && id === latestId) {
    simulation.step();
    if (performance.now() - turnMs < TURN_MS) continue;
    await yieldTurn(channel);
    turnMs = performance.now();
  }
  channel.port1.close();
  return id === latestId ? describeRun(scenario, simulation.result()) : null;
}

function describeError(error: unknown): string {
  if (!(error instanceof ScenarioError)) return (error as Error).message;
  const [{ found, expected, hint }] = error.problems;
  return `${found}${expected === '' ? '' : `; expected ${expected}`}. ${hint}`.trim();
}

async function answer(request: ExplorerStart | Job): Promise<void> {
  const id = (latestId = 'id' in request ? request.id : 0);
  try {
    const result = 'id' in request ? await run(request) : start(request);
    if (result !== null) postMessage({ id, result } satisfies Reply<typeof result>);
  } catch (error) {
    postMessage({ id, error: describeError(error) } satisfies Reply<never>);
  }
}

addEventListener('message', ({ data }: MessageEvent<ExplorerStart | Job>) => void answer(data));
