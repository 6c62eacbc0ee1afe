import type { Envelope } from '../../core/kernel/envelope.ts';
import { INFERRED, TESTIMONY } from '../../core/schema/kinds.ts';
import { KINDS, nameOfKind } from '../../core/node/protocol.ts';
import type { TestimonyMessage } from '../../core/schema/standing-documents.ts';
import type { Decisions } from '../record/decisions.ts';
import type { Fact, Frame, RequestStory } from '../record/frame.ts';
import type { Reel } from '../record/recorder.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { Simulation } from '../explore/simulate.ts';
import type { Summary } from '../record/summary.ts';
import type { Fate, Watcher, World } from '../world/world.ts';

/** Length of the intervals over which load and traffic are aggregated. */
export const SPAN_US = 10_000_000;

/** Envelopes of one kind and fate between two clusters, in one interval. */
export interface Traffic {
  readonly fromUs: number;
  readonly from: string;
  readonly to: string;
  readonly kind: string;
  readonly fate: Fate | 'delivered';
  count: number;
  bytes: number;
}

const FATE_NUMBERS: Readonly<Record<Traffic['fate'], number>> = {
  delivered: 0,
  cut: 1,
  lost: 2,
  'queue full': 3,
  down: 4,
  'inbox full': 5,
  'other version': 6,
  forged: 7,
  withheld: 8,
};
const FATE_COUNT = Object.keys(FATE_NUMBERS).length;

export interface VouchRecord {
  readonly voucher: number;
  readonly subject: number;
  readonly version: number;
  readonly level: number;
  readonly fromWallUs: number;
  readonly untilWallUs: number;
}

/** Returns the value of the `run` column, which is the key of `runs.csv`. */
export function nameRun(
  { name, seed, durationUs }: ResolvedScenario,
  hash: string,
  untilUs = Infinity,
): string {
  const cut = untilUs < durationUs ? `-${untilUs / 1_000}ms` : '';
  return `${name}-${seed}-x${hash.slice(0, 8)}${cut}`;
}

/** Runs a scenario and collects all the data for its tables. */
export class RunRecord implements Reel, Watcher {
  readonly run: string;
  readonly hash: string;
  readonly world: World;
  readonly summary: Summary;
  readonly stories = new Map<string, RequestStory>();
  readonly facts: Fact[] = [];
  /** Set at the end of the run. */
  decided: Decisions = { proposals: [], rules: [] };
  /** The number of jobs on each node, sampled every second. */
  readonly loads: { readonly timeUs: number; readonly loads: readonly number[] }[] = [];
  /** Completed accelerator jobs. */
  readonly work: { readonly node: number; readonly untilUs: number; readonly tookUs: number }[] = [];
  readonly traffic = new Map<number, Traffic>();
  readonly words = new Map<string, VouchRecord>();

  /** Runs the scenario to its end, or until `untilUs`. `hash` is the scenario's hash. */
  constructor(scenario: ResolvedScenario, hash: string, untilUs?: number) {
    this.hash = hash;
    const isCut = untilUs !== undefined && untilUs < scenario.durationUs;
    this.run = nameRun(scenario, hash, untilUs);
    const simulation = new Simulation(scenario, {
      reel: this,
      watchers: [this],
      ...(isCut ? { untilUs } : {}),
    });
    while (!simulation.isDone) simulation.advance();
    simulation.close();
    this.world = simulation.world;
    this.summary = simulation.summary();
  }

  frame({ timeUs, loads }: Frame): void {
    this.loads.push({ timeUs, loads });
  }

  story(story: RequestStory): void {
    this.stories.set(story.id, story);
  }

  fact(fact: Fact): void {
    this.facts.push(fact);
  }

  decisions(told: Decisions): void {
    this.decided = told;
  }

  onHandled(world: World, envelope: Envelope): void {
    if (envelope.kind === INFERRED) {
      const { computedUs } = envelope.body as { readonly computedUs: number };
      this.work.push({ node: envelope.to, untilUs: world.nowUs, tookUs: computedUs });
    } else this.countTraffic(world, envelope, 'delivered');
  }

  onDropped(world: World, envelope: Envelope, fate: Fate): void {
    this.countTraffic(world, envelope, fate);
  }

  onSent(_: World, { kind, body }: Envelope): void {
    if (kind !== TESTIMONY) return;
    for (const vouch of (body as TestimonyMessage).testimony.vouches) {
      const key = `${vouch.voucher} ${vouch.subject} ${vouch.version}`;
      if (!this.words.has(key)) this.words.set(key, vouch);
    }
  }

  private countTraffic(world: World, envelope: Envelope, fate: Traffic['fate']): void {
    const [from, to] = [world.machines[envelope.from], world.machines[envelope.to]];
    // Count only envelopes between different nodes, after the warm-up.
    if (from === undefined || to === undefined || from === to || world.nowUs < 0) return;
    const fromUs = world.nowUs - (world.nowUs % SPAN_US);
    const { kind, sizeBytes } = envelope;
    const clusters = world.scenario.clusters.length;
    const link = ((fromUs / SPAN_US) * clusters + from.cluster) * clusters + to.cluster;
    // A numeric key avoids building a string for every envelope.
    const key = (link * KINDS.length + kind) * FATE_COUNT + FATE_NUMBERS[fate];
    let traffic = this.traffic.get(key);
    if (traffic === undefined) {
      const [left, right] = [from.spec.cluster, to.spec.cluster];
      traffic = { fromUs, from: left, to: right, kind: nameOfKind(kind), fate, count: 0, bytes: 0 };
      this.traffic.set(key, traffic);
    }
    traffic.count++;
    traffic.bytes += sizeBytes;
  }
}
