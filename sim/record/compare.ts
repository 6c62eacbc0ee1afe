import { Digest } from '../../core/kernel/digest.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { nameOfKind } from '../../core/node/protocol.ts';
import { diffNodes } from '../../core/node/node-state.ts';
import type { Checkpoint } from '../world/checkpoint.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { WINDOW_US } from '../world/events.ts';
import { World, type Watcher } from '../world/world.ts';

/** The result of `compareRuns`. */
export interface Comparison {
  readonly isEqual: boolean;
  /** The two digests at the end of the run, or at the end of the window in which the runs diverged. */
  readonly digests: readonly [string, string];
  /** Number of events that the first run had processed by then. */
  readonly events: number;
  /** Description of the first divergence, or null if the runs are equal. */
  readonly parting: string | null;
  /** Number of events replayed to locate the divergence. */
  readonly replayed: number;
}

/** Creates a world. Tests inject a nondeterministic one. */
type MakeWorld = (scenario: ResolvedScenario, watcher: Watcher | null) => World;
type Pair<T> = readonly [T, T];

/** Checkpoint limit per run. Each checkpoint costs as much as a few thousand events. */
const MAX_CHECKPOINTS = 16;

/**
 * Checks determinism by running a scenario twice. If the digests differ, it replays both runs from the last equal
 * checkpoint to find the first differing event.
 */
export function compareRuns(
  scenario: ResolvedScenario,
  makeWorld: MakeWorld = (from, watcher) => new World(from, watcher),
): Comparison {
  const { durationUs } = scenario;
  const make = (watcher: Watcher | null): World => {
    const world = makeWorld(scenario, watcher);
    world.start();
    return world;
  };
  const worlds: Pair<World> = [make(null), make(null)];
  const betweenUs = Math.ceil(durationUs / WINDOW_US / MAX_CHECKPOINTS) * WINDOW_US;
  let kept: Pair<Checkpoint> | null = null;
  let equalUs = 0;
  while (equalUs < durationUs) {
    const untilUs = Math.min(equalUs + WINDOW_US, durationUs);
    if (!runBoth(worlds, untilUs)) break;
    equalUs = untilUs;
    if (equalUs % betweenUs === 0) kept = [worlds[0].checkpoint(), worlds[1].checkpoint()];
  }
  const digests = [worlds[0].digest(), worlds[1].digest()] as const;
  const { events } = worlds[0];
  if (digests[0] === digests[1]) return { isEqual: true, digests, events, parting: null, replayed: 0 };
  const finder = new DivergenceFinder(equalUs, Math.min(equalUs + WINDOW_US, durationUs));
  const found = finder.find((log, i) => (kept === null ? make(log) : World.restore(kept[i], log)));
  return { isEqual: false, digests, events, ...found };
}

/** Advances both worlds and returns true if their digests are equal. */
function runBoth([left, right]: Pair<World>, untilUs: number): boolean {
  left.run(untilUs);
  right.run(untilUs);
  return left.digest() === right.digest();
}

/** Steps two worlds through the diverging window until their inputs or states differ. */
class DivergenceFinder {
  private readonly fromUs: number;
  private readonly untilUs: number;

  constructor(fromUs: number, untilUs: number) {
    this.fromUs = fromUs;
    this.untilUs = untilUs;
  }

  find(makeWorld: (log: InputLog, i: 0 | 1) => World): { parting: string; replayed: number } {
    const logs = [new InputLog(this.fromUs), new InputLog(this.fromUs)] as const;
    const worlds = [makeWorld(logs[0], 0), makeWorld(logs[1], 1)] as const;
    const before = worlds[0].events;
    let parting: string | null = null;
    for (let atUs = worlds[0].nowUs; parting === null && atUs < this.untilUs;) {
      // With an external source of randomness, even the previously equal part may differ on replay.
      atUs = Math.min(atUs < this.fromUs ? this.fromUs : atUs + STEP_US, this.untilUs);
      const isEqual = runBoth(worlds, atUs);
      parting = firstDifference(logs) ?? (isEqual ? null : stateDifference(worlds));
      for (const log of logs) log.inputs.length = 0;
    }
    return {
      parting:
        parting ?? 'the replay did not diverge, so the cause is randomness from outside the simulation',
      replayed: worlds[0].events - before,
    };
  }
}

const STEP_US = 100_000;

function firstDifference([left, right]: Pair<InputLog>): string | null {
  const count = Math.max(left.inputs.length, right.inputs.length);
  for (let i = 0; i < count; i++) {
    const one = left.inputs[i];
    const other = right.inputs[i];
    if (one?.what !== other?.what)
      return `${describeInput(one)}\n  in the other run: ${describeInput(other)}`;
  }
  return null;
}

function describeInput(input: Input | undefined): string {
  return input === undefined ? 'nothing' : `event ${input.event}, ${input.what}`;
}

const MAX_DIFFERENCES = 3;

function stateDifference([left, right]: Pair<World>): string {
  const differences = left.machines.flatMap((machine, i) =>
    diffNodes(machine.node, right.machines[i].node).map((line) => `${machine.spec.name}, ${line}`),
  );
  const lines = differences.slice(0, MAX_DIFFERENCES).map((line) => `\n  ${line}`);
  return `node state diverged before ${left.nowUs} µs, although all inputs were equal${lines.join('')}`;
}

/** A handled envelope. Event numbers are reported but not compared, because unrelated events shift them. */
interface Input {
  readonly event: number;
  readonly what: string;
}

class InputLog implements Watcher {
  readonly inputs: Input[] = [];
  private readonly fromUs: number;

  constructor(fromUs: number) {
    this.fromUs = fromUs;
  }

  onHandled(world: World, envelope: Envelope, event: number): void {
    if (world.nowUs < this.fromUs) return;
    const { kind, from, to, n, attempt, body } = envelope;
    const nameOf = (peer: number): string => (peer < 0 ? `device ${-peer}` : world.identities.names[peer]);
    const content = new Digest().text(JSON.stringify(body)).hex();
    const what =
      `${world.nowUs} µs: ${nameOfKind(kind)} from ${nameOf(from)} to ${nameOf(to)}, ` +
      `request ${n}, attempt ${attempt}, body ${content}`;
    this.inputs.push({ event, what });
  }
}
