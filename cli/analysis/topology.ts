import { writeFileSync } from 'node:fs';
import { connectedRegions, findWeakPoints, type WeakPoint } from '../../sim/base/routes.ts';
import { readWhole } from '../../sim/scenario/data/data-content.ts';
import { DataError } from '../../formats/csv/data-error.ts';
import { readDataFile } from '../../sim/scenario/data/read-data-file.ts';
import { readTopology } from '../../sim/scenario/data/read-topology.ts';
import { mergeParallel } from '../../sim/scenario/data/resolve-topology.ts';
import type { ResolvedTopology } from '../../sim/scenario/data/resolved-data.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { graphmlOfTopology } from '../../sim/tables/graphml.ts';
import { printError, printLine } from '../terminal/lines.ts';
import { loadForCli, USAGE } from '../terminal/load-scenario.ts';
import { counted } from '../../formats/quantity-text.ts';

export interface TopologyOptions {
  readonly json?: boolean;
  readonly out?: string;
}

interface Subject {
  readonly topology: ResolvedTopology;
  /** The name of each entry of `siteOfRegion`. */
  readonly places: readonly string[];
  /** Absent for a GraphML file, in which every site counts as a region. */
  readonly scenario?: ResolvedScenario;
}

const MOST_NAMED = 6;

/** `watershed topology`: lists the links and sites whose loss would partition a scenario or a GraphML file. */
export function reportTopology(file: string, { json = false, out }: TopologyOptions): number {
  const subject = /\.(graphml|xml)$/i.test(file) ? loadGraph(file) : loadFromScenario(file);
  if (subject === null) return USAGE;
  const { topology, places, scenario } = subject;
  if (out !== undefined && scenario === undefined) {
    printError('--out needs a scenario, which says how to read the latencies');
    return USAGE;
  }
  if (out !== undefined && !writeGraph(out, topology)) return USAGE;
  const weak = findWeakPoints(topology);
  if (json) {
    const named = (points: readonly WeakPoint[]): object[] =>
      points.map(({ sites, parts }) => ({ sites, parts: parts.map((part) => part.map((i) => places[i])) }));
    const links = topology.links.map(({ between, oneWayP95Us }) => ({
      between: between.map((i) => topology.sites[i].name),
      oneWayP95Us,
    }));
    const latencies =
      scenario === undefined ? {} : { regions: places, oneWayP95Us: scenario.network.oneWayP95Us };
    console.log(
      JSON.stringify(
        {
          sites: topology.sites,
          links,
          ...latencies,
          weakLinks: named(weak.links),
          weakSites: named(weak.sites),
        },
        null,
        2,
      ),
    );
    return 0;
  }
  const transit = topology.sites.length - new Set(topology.siteOfRegion).size;
  printLine(
    `${counted(topology.sites.length, 'site')}${transit === 0 ? '' : ` (${transit} for transit only)`}, ${counted(topology.links.length, 'link')}`,
  );
  const parts = connectedRegions(topology, []).length;
  if (parts > 1) printLine(`The graph already has ${parts} unconnected parts.`);
  if (scenario !== undefined) printLatencies(scenario);
  const whole = scenario === undefined ? 'network' : 'federation';
  for (const [kind, points] of [
    ['link', weak.links],
    ['site', weak.sites],
  ] as const) {
    console.log();
    printLine(
      points.length === 0
        ? `The loss of a single ${kind} cannot partition the ${whole}.`
        : `The loss of any of these ${kind}s would partition the ${whole}:`,
    );
    for (const point of points)
      printLine(`  ${point.sites.join(' ↔ ')}: cuts off ${describe(point, places)}`);
  }
  if (out !== undefined) console.log(`\nwritten ${out}`);
  return 0;
}

function describe({ parts }: WeakPoint, places: readonly string[]): string {
  const names = parts
    .slice(1)
    .flat()
    .map((i) => places[i]);
  const rest = names.length - MOST_NAMED;
  return names.slice(0, MOST_NAMED).join(', ') + (rest > 0 ? ` and ${rest} more` : '');
}

/** Prints a line per pair of regions, or only the slowest pairs if there are many. */
function printLatencies({ regions, network }: ResolvedScenario): void {
  const pairs = regions.flatMap((from, i) =>
    regions
      .slice(0, i)
      .map((to, j) => ({ name: `${to.path} ↔ ${from.path}`, us: network.oneWayP95Us[i][j] })),
  );
  const shown = pairs.sort((a, b) => b.us - a.us).slice(0, 10);
  if (shown.length === 0) return;
  console.log(
    `\nOne-way latency${shown.length < pairs.length ? ` of the ${shown.length} slowest pairs` : ''}:`,
  );
  for (const { name, us } of shown) console.log(`${(us / 1000).toFixed(1).padStart(8)} ms  ${name}`);
}

function loadFromScenario(file: string): Subject | null {
  const scenario = loadForCli(file);
  if (scenario === null) return null;
  if (scenario.topology !== undefined)
    return { topology: scenario.topology, places: scenario.regions.map(({ path }) => path), scenario };
  printError(`${file} has no topology; add "topology: { file: NAME.graphml }" to it, or name a GraphML file`);
  return null;
}

function loadGraph(file: string): Subject | null {
  try {
    // Weak points do not depend on latency, so a link may lack one.
    const { sites, links } = readTopology(readWhole(readDataFile('./scenario', file, true)), {
      defaultLatency: 0,
    });
    return {
      topology: { sites, links: mergeParallel(links), siteOfRegion: [...sites.keys()] },
      places: sites.map(({ name }) => name),
    };
  } catch (error) {
    if (!(error instanceof DataError)) throw error;
    printError(`${file}: ${error.message}`);
    return null;
  }
}

function writeGraph(path: string, topology: ResolvedTopology): boolean {
  try {
    writeFileSync(path, graphmlOfTopology(topology), { flag: 'wx' });
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    printError(
      `${path} ${code === 'EEXIST' ? 'already exists' : `cannot be written (${code})`}; choose another path for --out`,
    );
    return false;
  }
}
