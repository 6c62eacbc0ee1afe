import fc from 'fast-check';
import { DEFAULT_PARAMETERS } from '../../core/schema/parameters.ts';
import { NOTE_DEAD, type Noted } from '../../core/schema/kinds.ts';
import { schedulesOver } from '../../sim/generators/independent.ts';
import { underSchedule, type FaultKind, type Storm } from '../../sim/generators/fault-schedule.ts';
import { FIND_UNMET } from '../../sim/checks/unmet.ts';
import { Simulation } from '../../sim/run/simulate.ts';
import type { ResolvedFault } from '../../sim/scenario/faults/resolved-faults.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import type { World } from '../../sim/world/world.ts';
import { tinyNode, tinyScenario } from '../sim/support/tiny-scenario.ts';
import { testSeed } from '../support/seeds.ts';

const SECOND_US = 1_000_000;
const FROM_US = 15 * SECOND_US;
const UNTIL_US = 75 * SECOND_US;
/**
 * Time allowed for convergence after the last fault: two anti-entropy rounds (R5.2-2), the longest suspicion timeout
 * in a small cluster (4 × 6 s), and the probe that starts the suspicion.
 */
const AGREES_WITHIN_US = 2 * DEFAULT_PARAMETERS.syncUs + 30 * SECOND_US;

const LINK_FAULTS: readonly FaultKind[] = ['cut', 'hold', 'loss', 'duplicate', 'delay', 'slow', 'reorder'];
const NODE_FAULTS: readonly FaultKind[] = [
  'crash',
  'restart',
  'pause',
  'slowNode',
  'clock',
  'stalledDisk',
  'fullDisk',
];
/** Faults that can erase a node's stored incarnation, which it must then learn from its peers. */
const AMNESIA: readonly FaultKind[] = ['wipe', 'bitRot', 'tornWrite', 'lostWrite'];
const NAMED = new Set<string>(AMNESIA);

/** Returns one cluster without a workload. If its size is even, gossip carries one newcomer at a time. */
function roomOf(members: number): ResolvedScenario {
  const base = tinyScenario();
  return {
    ...base,
    name: `room-of-${members}`,
    durationUs: UNTIL_US + AGREES_WITHIN_US,
    clusters: [base.clusters[0]],
    nodes: Array.from({ length: members }, (_, i) =>
      tinyNode(`france/member-${i + 1}`, 'france', 'eu/fr', i < 2 ? ['index', 'gateway'] : ['gateway']),
    ),
    parameters: { ...base.parameters, maxNewcomers: members % 2 === 0 ? 1 : base.parameters.maxNewcomers },
    peerings: [],
    workloads: [],
    faults: [],
    swarm: {
      kinds: [...LINK_FAULTS, ...NODE_FAULTS, ...AMNESIA],
      most: 6,
      fromUs: FROM_US,
      untilUs: UNTIL_US,
      malice: 0,
    },
    expectations: { okAtLeastPpm: 0, sometimes: [], never: [] },
  };
}

/** Totals with which tests check that the faults had an effect. */
export interface MembershipReport {
  runs: number;
  affected: number;
  deaths: number;
  restarts: number;
}

function createReport(): MembershipReport {
  return { runs: 0, affected: 0, deaths: 0, restarts: 0 };
}

/** Checks that each member's own incarnation never decreases, even across restarts. */
class Rising {
  deaths = 0;
  private readonly highest = new Map<string, number>();
  private readonly forgetful: ReadonlySet<string>;

  constructor({ faults }: Storm) {
    this.forgetful = new Set(faults.filter(({ kind }) => NAMED.has(kind)).flatMap((fault) => nodesOf(fault)));
  }

  onNoted(_: World, { body }: { readonly body: unknown }): void {
    if ((body as Noted).note === NOTE_DEAD) this.deaths++;
  }

  look({ machines, nowUs }: World): void {
    for (const { spec, node } of machines) {
      const incarnation = node.membership?.table.incarnationAt(0);
      if (incarnation === undefined || this.forgetful.has(spec.name)) continue;
      const highest = this.highest.get(spec.name) ?? 0;
      if (incarnation < highest)
        throw new Error(`${spec.name} has incarnation ${incarnation} at ${nowUs} µs, down from ${highest}`);
      this.highest.set(spec.name, incarnation);
    }
  }
}

function nodesOf(fault: ResolvedFault): readonly string[] {
  return 'nodes' in fault ? fault.nodes : [];
}

/** Runs one fault schedule. Throws if the members do not converge in time or an incarnation decreases. */
function weather(members: number, seed: number, schedule: Storm, report: MembershipReport): number {
  const rising = new Rising(schedule);
  const onNoted = rising.onNoted.bind(rising);
  const scenario = underSchedule({ ...roomOf(members), seed }, schedule);
  const simulation = new Simulation(scenario, { watchers: [{ onNoted }] });
  const { world } = simulation;
  while (!simulation.isDone) {
    simulation.advance();
    rising.look(world);
  }
  const owed = FIND_UNMET['membership-agrees'](world, world.machines);
  if (owed.length > 0)
    throw new Error(`${AGREES_WITHIN_US / SECOND_US} s after the last fault: ${owed.join(', ')}`);
  const { reasons } = simulation.verdict();
  if (reasons.length > 0) throw new Error(reasons.join('\n'));
  report.runs++;
  report.deaths += rising.deaths;
  report.restarts += world.machines.reduce((sum, { startCount }) => sum + startCount - 1, 0);
  if (world.faults.counts.some(({ affected }) => affected > 0)) report.affected++;
  return rising.deaths;
}

/** Checks convergence and monotonic incarnations under random fault schedules. */
export function fuzzMembership(seed: number, runs: number): MembershipReport {
  const report = createReport();
  const cases = fc
    .integer({ min: 3, max: 9 })
    .chain((members) =>
      fc.tuple(fc.constant(members), fc.nat(), schedulesOver(roomOf(members), undefined, [])),
    );
  const property = fc.property(cases, ([members, run, schedule]) => {
    weather(members, run, schedule, report);
  });
  fc.assert(property, { seed: testSeed(seed), numRuns: runs });
  return report;
}

const flapping = fc.record({
  members: fc.integer({ min: 5, max: 9 }),
  run: fc.nat(),
  pair: fc.tuple(fc.nat(8), fc.nat(8)),
  bothWays: fc.boolean(),
  onUs: fc.array(fc.integer({ min: 100_000, max: 8 * SECOND_US }), { minLength: 2, maxLength: 3 }),
  offUs: fc.array(fc.integer({ min: 100_000, max: 8 * SECOND_US }), { minLength: 2, maxLength: 3 }),
});

/** Checks that no member is declared dead while a single link flaps. */
export function fuzzFlappingLinks(seed: number, runs: number): MembershipReport {
  const report = createReport();
  const property = fc.property(flapping, ({ members, run, pair: [left, right], bothWays, onUs, offUs }) => {
    const from = left % members;
    const to = (from + 1 + (right % (members - 1))) % members;
    const deaths = weather(members, run, flap([from], [to], bothWays, onUs, offUs), report);
    if (deaths > 0) throw new Error(`${deaths} members were declared dead although none was isolated`);
  });
  fc.assert(property, { seed: testSeed(seed), numRuns: runs });
  return report;
}

/** Flaps all links of one member. It may be declared dead meanwhile, but must be alive everywhere afterwards. */
export function fuzzFlappingMember(seed: number, runs: number): MembershipReport {
  const report = createReport();
  const property = fc.property(flapping, ({ members, run, pair: [left], bothWays, onUs, offUs }) => {
    const one = left % members;
    const others = Array.from({ length: members }, (_, i) => i).filter((i) => i !== one);
    weather(members, run, flap([one], others, bothWays, onUs, offUs), report);
  });
  fc.assert(property, { seed: testSeed(seed), numRuns: runs });
  return report;
}

function flap(
  from: readonly number[],
  to: readonly number[],
  bothWays: boolean,
  onUs: readonly number[],
  offUs: readonly number[],
): Storm {
  const namesOf = (places: readonly number[]): string[] => places.map((i) => `france/member-${i + 1}`);
  const rising = (table: readonly number[]): number[] => [...table].sort((left, right) => left - right);
  const turns = { flap: { onUs: rising(onUs), offUs: rising(offUs) } };
  const ends = { from: namesOf(from), to: namesOf(to), bothWays };
  return { faults: [{ kind: 'cut', atUs: FROM_US, untilUs: UNTIL_US, ...turns, ...ends }], malice: [] };
}
