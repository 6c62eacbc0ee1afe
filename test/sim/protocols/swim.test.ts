import { expect } from 'chai';
import { NOTE_DEAD, NOTE_SUSPECTED, PING } from '../../../core/schema/kinds.ts';
import { DEFAULT_PARAMETERS } from '../../../core/schema/parameters.ts';
import type { ResolvedFault } from '../../../sim/scenario/resolved.ts';
import { World } from '../../../sim/world/world.ts';
import { tinyNode, tinyScenario } from '../support/tiny-scenario.ts';

const S = 1_000_000;
const MEMBERS = 20;
const CRASHES = 60;
/** Each cycle has 13 s with one member down and 12 s with all members up. */
const EVERY_US = 25 * S;
const DOWN_US = 13 * S;

/** Seconds from a crash until the node is first probed, suspected and declared dead. */
interface Noticed {
  pinged: number;
  suspected: number;
  dead: number;
}

/** Crashes members one at a time, each at a different offset within the probe period. */
function crashMany(): Noticed[] {
  const base = tinyScenario();
  const nodes = Array.from({ length: MEMBERS }, (_, i) =>
    tinyNode(`france/member-${i}`, 'france', 'eu/fr', i === 0 ? ['index'] : ['gateway']),
  );
  const faults = Array.from({ length: CRASHES }, (_, i): ResolvedFault => {
    const atUs = i * EVERY_US + Math.floor((i * S) / CRASHES);
    return { kind: 'crash', nodes: [nodes[1 + (i % (MEMBERS - 1))].name], atUs, untilUs: atUs + DOWN_US };
  });
  const all = faults.map((): Noticed => ({ pinged: Infinity, suspected: Infinity, dead: Infinity }));
  const notice = (world: World, about: number, what: keyof Noticed): void => {
    const i = Math.floor(world.nowUs / EVERY_US);
    const fault = faults[i] as Extract<ResolvedFault, { kind: 'crash' }> | undefined;
    if (fault === undefined || world.nowUs < fault.atUs || world.nowUs >= fault.untilUs!) return;
    if (world.machines[about]?.spec.name === fault.nodes[0])
      all[i][what] = Math.min(all[i][what], (world.nowUs - fault.atUs) / S);
  };
  const scenario = tinyScenario({
    start: 'settled',
    durationUs: CRASHES * EVERY_US,
    workloads: [],
    peerings: [],
    nodes,
    faults,
    clusters: [base.clusters[0]],
  });
  const world = new World(scenario, {
    onSent: (world, { kind, to, attempt }) => {
      if (kind === PING && attempt === 0) notice(world, to, 'pinged');
    },
    onNoted: (world, { body }) => {
      const { note, chosen } = body;
      if (note === NOTE_SUSPECTED) notice(world, chosen, 'suspected');
      if (note === NOTE_DEAD) notice(world, chosen, 'dead');
    },
  });
  world.start();
  world.run(scenario.durationUs);
  return all;
}

describe('failure detection matches the published analyses', () => {
  const { probeUs, suspicionMult } = DEFAULT_PARAMETERS;
  let noticed: Noticed[] = [];
  before(() => {
    noticed = crashMany();
  });
  const meanOf = (of: (one: Noticed) => number): number =>
    noticed.reduce((sum, one) => sum + of(one), 0) / noticed.length;

  it('SWIM: a crashed member is first probed after e / (e − 1) = 1.58 periods on average', () => {
    expect(probeUs).to.equal(S);
    // The mean of 60 samples from this geometric distribution has a standard error of 0.12.
    expect(meanOf(({ pinged }) => Math.ceil(pinged))).to.be.closeTo(Math.E / (Math.E - 1), 0.35);
  });

  it('Lifeguard: a suspicion with enough confirmations lasts about α · log10 n periods', () => {
    const leastS = (suspicionMult * Math.log10(MEMBERS) * probeUs) / S;
    expect(Math.min(...noticed.map(({ dead, suspected }) => dead - suspected))).to.be.closeTo(leastS, 0.3);
    expect(meanOf(({ dead, suspected }) => dead - suspected)).to.be.within(leastS - 0.1, leastS + 1);
  });
});
