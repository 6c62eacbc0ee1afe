import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { setFlagsFromString } from 'node:v8';
import { loadScenarioText } from '../sim/run/load.ts';
import { World } from '../sim/world/world.ts';
import { wholeNumber } from './arguments.ts';
import { pholdRate } from './heartbeats.ts';
import { SECOND_US } from './lan-cluster.ts';
import type { BenchmarkResults } from './main.ts';
import { cpuSecondsOf, rounded } from './cpu-time.ts';

const REGIONS = {
  france: 'eu/fr',
  germany: 'eu/de',
  'us-east': 'americas/us-east',
  'us-west': 'americas/us-west',
  brazil: 'americas/brazil',
  japan: 'asia-pac/japan',
  korea: 'asia-pac/korea',
  australia: 'asia-pac/australia',
};
const CLUSTERS = Object.keys(REGIONS).length;
/** Number of gateways, index nodes and bridges per cluster. All other nodes are compute nodes. */
const SERVANTS = 7;

const OPTIONS = {
  nodes: { type: 'string', default: '2000' },
  /** Simulated duration to measure after the gossip queues have drained. */
  seconds: { type: 'string', default: '10' },
} as const;

/** Limit on the simulated time for membership to converge. */
const MOST_JOINING_S = 600;

/** Returns the YAML of eight clusters in eight regions that run the membership protocol. */
function writeFederation(nodes: number): string {
  const helpers = Math.floor(nodes / CLUSTERS) - SERVANTS;
  const clusters = Object.entries(REGIONS).map(
    ([name, region]) =>
      `  ${name}: { region: ${region}, nodes: { gateway: 2, index: 3, bridge: 2, helper: ${helpers} } }`,
  );
  return [
    `scenario: federation-${nodes}`,
    'duration: 1h',
    'include: [regions.yaml, models.yaml, machines.yaml]',
    'clusters:',
    ...clusters,
    'peerings: full-mesh',
  ].join('\n');
}

/**
 * Measures the CPU time until membership converges in eight clusters after a cold start, and the event rate once
 * gossip has stopped. Compares both phases with PHOLD on the same scheduler, with equally many pending events.
 */
export function measure(args: string[]): BenchmarkResults {
  const { values } = parseArgs({ args, options: OPTIONS });
  const nodes = wholeNumber('--nodes', values.nodes, CLUSTERS * (SERVANTS + 1), 40_000);
  const seconds = wholeNumber('--seconds', values.seconds, 1, 3_600);
  // Use the same V8 flag as the command line (cli/start.ts).
  setFlagsFromString('--no-allocation-site-pretenuring');
  const path = fileURLToPath(new URL('../scenarios/federation.yaml', import.meta.url));
  const world = new World(loadScenarioText(writeFederation(nodes), path));
  const members = world.machines.length / CLUSTERS;
  let atS = 0;
  const runUntil = (isDone: () => boolean): number => {
    let spentS = 0;
    while (!isDone() && atS < MOST_JOINING_S) spentS += cpuSecondsOf(() => world.run(++atS * SECOND_US));
    return spentS;
  };
  const startingS = cpuSecondsOf(() => world.start());
  const joiningS =
    startingS +
    runUntil(() => world.machines.every(({ node }) => node.membership?.table.liveCount === members));
  const joinedAfterS = atS;
  const joiningEvents = world.events;
  const tellingS = runUntil(() => world.machines.every(({ node }) => node.membership?.queue.size === 0));
  const quietAfterS = atS;
  const quietEvents = world.events;
  const quietS = cpuSecondsOf(() => world.run((quietAfterS + seconds) * SECOND_US));
  const pholdEventsPerSecond = pholdRate(world.pending);
  const ratioOf = (events: number, spentS: number): number =>
    Math.round((1_000 * events) / spentS / pholdEventsPerSecond) / 1_000;
  return {
    benchmark: 'federation',
    nodes: world.machines.length,
    joinedAfterS,
    joiningCpuS: rounded(joiningS, 1),
    quietAfterS,
    tellingCpuS: rounded(tellingS, 1),
    simulatedSecondsPerSecond: rounded(seconds / quietS, 1),
    pholdEventsPerSecond: Math.round(pholdEventsPerSecond),
    ratioJoining: ratioOf(joiningEvents, joiningS),
    ratioQuiet: ratioOf(world.events - quietEvents, quietS),
    mostMb: Math.round(process.resourceUsage().maxRSS / 1_024),
    digest: world.digest(),
  };
}
