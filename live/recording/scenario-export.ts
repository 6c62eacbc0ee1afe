/** Writes a survey as a commented scenario. The text contains no ids, and every assumption is marked. */
import { PARAMETERS, type ParameterName } from '../../core/schema/parameters.ts';
import { TRUST_LEVELS } from '../../core/trust/attestation.ts';
import { writeDuration, writeShare, writeSize } from '../../formats/write-quantities.ts';
import { coordinatesOf } from './coordinates.ts';
import { ExportLayout, toName, type PlacedNode } from './export-layout.ts';
import {
  clamp,
  comment,
  indent,
  list,
  longList,
  quote,
  section,
  writeBills,
  writeModel,
  writeParameter,
  writeTime,
} from './export-text.ts';
import { predictUs, sumOf, type ServiceTime } from './statistics.ts';
import type { Survey } from './survey.ts';
import { MIN_ANSWERS, type Server } from './traffic-log.ts';
import type { WhatIf } from './what-if.ts';

/** The median of a simulated round trip, as a share of the 95th percentile that a scenario gives. */
const MEDIAN_SHARE = 0.93;
/** The run lasts for about this many requests, within a minimum and a maximum duration. */
const REQUESTS = 2_000;
const MIN_MINUTES = 3;
const MAX_MINUTES = 15;
const ASSUMED_SLOTS = 4;
const ASSUMED_MODEL_BYTES = 1e6;
const ASSUMED_TIME: ServiceTime = { fixedUs: 0, contextTokenUs: 1_000, generatedTokenUs: 50_000 };
const USERS_NOTE =
  'From users to gateways. Their own network is assumed to add nothing. The value is estimated: it is the time per request that neither the round trips above nor the models explain.';

export function exportScenario(survey: WhatIf, file: string, now: Date): string {
  return new ScenarioExport(survey).write(file, now);
}

class ScenarioExport {
  private readonly survey: WhatIf;
  private readonly layout: ExportLayout;
  private readonly models: readonly string[];
  private readonly demands: Survey['demands'];
  private readonly minutes: number;

  constructor(survey: WhatIf) {
    this.survey = survey;
    this.layout = new ExportLayout(survey);
    const isGateway = (id: string): boolean =>
      survey.members.some((one) => one.id === id && one.types.includes('gateway'));
    this.demands = survey.demands.filter(({ gateway, asks }) => isGateway(gateway) && asks.length > 0);
    const models = [
      ...this.layout.nodes.flatMap((node) => node.models),
      ...this.demands.map(({ model }) => model),
    ];
    this.models = [...new Set(models)].sort();
    const perMinute = sumOf(this.demands.map(({ meanGapUs }) => 60e6 / Math.max(1, meanGapUs)));
    const wanted = perMinute === 0 ? 0 : 3 * Math.ceil(REQUESTS / perMinute / 3);
    this.minutes = clamp(wanted, MIN_MINUTES, MAX_MINUTES);
  }

  write(file: string, now: Date): string {
    // Users stop one deadline before the end of the run.
    const extraMinutes =
      Math.ceil(Math.max(1, ...this.demands.map((one) => this.deadlineUsOf(one) / 60e6))) - 1;
    const { name } = this.layout.clusters.get(this.survey.cluster)!;
    const sections = [
      comment(
        `The cluster ${name} and its peers, exported on ${now.toISOString().slice(0, 16).replace('T', ' at ')} UTC. Values are measured or read from the nodes, unless a comment says "assumed" or "estimated". The file contains aggregates only.`,
        'Not exported: pods, agents, billing, governance, and the requests that peered clusters send to this one.',
        'Bandwidths are not measured, and default to 1Gb/s. For each node on a slower line, remove the "# " before its `bandwidth`, and enter its upload rate.',
      ),
      [
        `scenario: ${name}-export`,
        `duration: ${this.minutes + extraMinutes}min`,
        'start: settled',
        ...(this.survey.hasBoards === true ? ['boards: true'] : []),
      ],
      this.faults(file),
      this.clusters(),
      this.peerings(),
      section(
        'models',
        this.models.flatMap((model) => this.model(model)),
      ),
      this.users(),
      section(
        'demands',
        this.demands.flatMap((_, i) => this.demand(i)),
      ),
      writeBills(this.survey),
      this.regions(),
      this.roundTrips(),
      section(
        'parameters',
        // The survey lists only approved models, and the scenario has no votes that could approve them again.
        Object.entries(this.survey.parameters)
          .filter(([key]) => key !== 'modelApproval')
          .map(([key, value]) => writeParameter(key as ParameterName, value)),
      ),
    ];
    return `${sections.flatMap((lines) => (lines.length === 0 ? [] : [lines.join('\n')])).join('\n\n')}\n`;
  }

  private deadlineUsOf({ deadlineUs }: Survey['demands'][number]): number {
    return clamp(deadlineUs, 1, this.survey.parameters.maxDeadlineUs ?? PARAMETERS.maxDeadlineUs.default);
  }

  /** Writes the missing paths, and an outage that is commented out. */
  private faults(file: string): string[] {
    const { survey, minutes } = this;
    const own = this.nodesOf(survey.cluster);
    const work = ({ id }: PlacedNode): number =>
      sumOf(this.serversWhere((server) => server.id === id).map(({ count }) => count));
    const { site } = own.toSorted((left, right) => work(right) - work(left))[0]!;
    const names = own.filter((node) => node.site === site).map((node) => this.selectorOf(node));
    const cuts = (survey.missingPaths ?? [])
      .map((ids) => own.filter(({ id }) => ids.includes(id)).map((node) => this.selectorOf(node)))
      .filter(({ length }) => length === 2)
      .map((pair) => `- { at: 0s, cut: { between: ${list(pair)} } } # cannot reach each other`);
    const lines = cuts.length === 0 ? 'the next two lines' : 'the line with the crash';
    return [
      ...section('faults', cuts),
      ...comment(`What if the site ${site} goes down? Remove the "# " from ${lines}, and run:`),
      `#     watershed run ${file.replace(/\p{Cc}|\p{Zl}|\p{Zp}/gu, '?')}`,
      ...(cuts.length === 0 ? ['# faults:'] : []),
      `#   - { at: ${minutes / 3}min, for: ${minutes / 3}min, crash: ${list(names)} }`,
    ];
  }

  private clusters(): string[] {
    const lines = [...this.layout.clusters].flatMap(([cluster, { name, region }]) => [
      `${name}:`,
      ...(cluster === this.survey.cluster
        ? []
        : indent(
            comment(
              'A peered cluster. It discloses only its bridges, its exports and the nodes that answered.',
            ),
          )),
      `  region: ${quote(this.layout.pathOf(region))}`,
      ...indent(
        section(
          'nodes',
          this.nodesOf(cluster).flatMap((node) => this.node(node)),
        ),
      ),
    ]);
    return section('clusters', lines);
  }

  private nodesOf(cluster: string): PlacedNode[] {
    const { removed = [], withdrawn = [] } = this.survey;
    const nodes = this.layout.nodesOf(cluster).filter(({ id }) => !removed.includes(id));
    const lost = new Set(withdrawn.filter((one) => one.cluster === cluster).map(({ model }) => model));
    return nodes.map((node) => ({ ...node, models: node.models.filter((model) => !lost.has(model)) }));
  }

  private node(node: PlacedNode): string[] {
    const member = this.survey.members.find(({ id }) => id === node.id);
    const isKnown = member !== undefined && member.source !== 'none';
    const assumed = isKnown ? '' : ' # assumed';
    const neededBytes = sumOf(node.models.map((model) => this.bytesOf(model) ?? ASSUMED_MODEL_BYTES));
    const lines = [
      `types: ${list(node.types)}${member === undefined && node.types.includes('index') ? ' # index is assumed' : ''}`,
      `region: ${quote(node.site)}${member?.source === 'none' ? assumed : ''}`,
      `trust: ${TRUST_LEVELS[member?.trust ?? 4]}${assumed}`,
      '# bandwidth: 10Mb/s',
    ];
    if (node.types.includes('compute')) {
      lines.push(
        `models: ${list(node.models.map(writeModel))}${member?.source === 'none' ? assumed : ''}`,
        `gpuMemory: ${writeSize(Math.max(1, neededBytes, member?.memoryBytes ?? 0))}${assumed}`,
        `slots: ${clamp(member?.slots ?? ASSUMED_SLOTS, 1, 4_096)}${assumed}`,
        typeof member?.queue === 'number'
          ? `queue: ${clamp(member.queue, 0, 4_096)}`
          : '# queue: the default',
        ...this.speed(node),
      );
    }
    if (node.types.includes('pod-host'))
      lines.push(`podStorage: ${writeSize(Math.max(1_000, member?.podBytes ?? 0))}${assumed}`);
    if (node.types.includes('gateway'))
      lines.push('costs: { request: 2ms } # assumed: HTTP and authentication');
    const note = member?.source === 'none' ? ' # did not respond, so only its roles are known' : '';
    return [`${node.name}:${note}`, ...indent(lines)];
  }

  /** A node's speed is relative to the node that computed the most answers of its main model. */
  private speed({ id }: PlacedNode): string[] {
    const [own] = this.serversWhere((server) => server.id === id);
    if (own === undefined) return ['speed: 100% # assumed: no answers were seen'];
    const [reference] = this.serversWhere((server) => server.model === own.model);
    const percent =
      (100 * predictUs(reference!.time, own.typical)) / Math.max(1, predictUs(own.time, own.typical));
    return reference!.id === id ? [] : [`speed: ${clamp(percent, 1, 10_000)}%`];
  }

  private peerings(): string[] {
    const { clusters } = this.layout;
    const own = clusters.get(this.survey.cluster)!.name;
    const lines = this.survey.partners.flatMap(({ cluster, exports, maxInFlight }) => {
      const other = clusters.get(cluster)?.name;
      if (other === undefined || this.survey.suspended?.includes(cluster)) return [];
      const given = exports.includes('*')
        ? 'all'
        : list(exports.filter((model) => this.models.includes(model)).map(writeModel));
      return [
        `- between: [${own}, ${other}]`,
        `  exports: { ${own}: ${given}, ${other}: all }`,
        ...(maxInFlight === 0 ? [] : [`  inFlight: ${clamp(maxInFlight, 1, 1_000_000)}`]),
      ];
    });
    return section('peerings', lines);
  }

  private model(model: string): string[] {
    const [reference] = this.serversWhere((server) => server.model === model);
    const { fixedUs, contextTokenUs, generatedTokenUs } = reference?.time ?? ASSUMED_TIME;
    const bytes = this.bytesOf(model);
    const basis =
      reference === undefined
        ? 'speed assumed: too few answers were seen'
        : `speed fitted to ${reference.count} answers`;
    return [
      `${writeModel(model)}: # ${basis}`,
      ...indent([
        `memory: ${writeSize(bytes ?? ASSUMED_MODEL_BYTES)}${bytes === undefined ? ' # assumed' : ''}`,
        `perRequest: ${writeTime(fixedUs)}`,
        `reads: ${clamp(1e6 / contextTokenUs, 1, 1e9)}`,
        `writes: ${clamp(1e6 / generatedTokenUs, 1, 1e9)}`,
      ]),
    ];
  }

  private users(): string[] {
    if (this.demands.length === 0)
      return comment(
        `There are no users, because no gateway has answered ${MIN_ANSWERS} requests for one model since it started, or in the last 24 hours.`,
      );
    const lines = this.demands.flatMap((demand, i) => {
      const gateway = this.layout.nodes.find(({ id }) => id === demand.gateway)!;
      const perHour = clamp(3_600e6 / demand.meanGapUs, 1, 3_600 * 100_000);
      const streamedPpm = Math.round(100 * demand.streamedShare) * 10_000;
      const asks = demand.asks.map(({ minTrust, regions, count }) => {
        const paths = list(regions.map((region) => quote(this.layout.pathOf(region))));
        return `- { model: ${writeModel(demand.model)}, weight: ${clamp(count, 1, 1e6)}, minTrust: ${TRUST_LEVELS[minTrust]}, regions: ${paths} }`;
      });
      return [
        `# Live: ${demand.answered} of ${demand.count} answered. Latency at the gateway: median ${writeTime(demand.medianUs)}, 95th percentile ${writeTime(demand.p95Us)}.`,
        `- in: ${this.layout.clusters.get(gateway.cluster)!.name}`,
        ...indent([
          ...(this.survey.removed?.includes(gateway.id) ? [] : [`gateway: ${this.selectorOf(gateway)}`]),
          `people: ${clamp(demand.people, 1, 1e6)}`,
          `rate: ${perHour >= 6_000 ? `${Math.round(perHour / 60)}/min` : `${perHour}/h`}`,
          `demand: ${this.demandName(i)}`,
          `deadline: ${writeDuration(this.deadlineUsOf(demand))}`,
          ...(streamedPpm === 0 ? [] : [`streamed: ${writeShare(streamedPpm)}`]),
          ...section('asks', asks),
        ]),
      ];
    });
    return section('users', lines);
  }

  private demand(i: number): string[] {
    const { gapsUs, contextTokens, generatedTokens } = this.demands[i]!;
    const meanGapUs = sumOf(gapsUs) / gapsUs.length;
    const gaps = gapsUs.map((us) => `${meanGapUs === 0 ? 100 : Math.round((100 * us) / meanGapUs)}%`);
    const tokens = (table: readonly number[]): string[] => table.map((count) => String(clamp(count, 0, 1e7)));
    return section(this.demandName(i), [
      ...longList('gaps', gaps),
      ...longList('contextTokens', tokens(contextTokens)),
      ...longList('generatedTokens', tokens(generatedTokens)),
    ]);
  }

  private regions(): string[] {
    const lines = [...this.homes, ...this.layout.sites].map((path) => {
      const { latitude, longitude } = coordinatesOf(path.slice(this.layout.root.length).replace(/^\//, ''));
      return `${quote(path)}: { label: ${quote(path)}, latitude: ${latitude}, longitude: ${longitude} }`;
    });
    return [
      ...comment('Each site is a region of its own. The coordinates are assumed, and only affect the map.'),
      ...section('regions', lines),
    ];
  }

  private roundTrips(): string[] {
    const { sites } = this.layout;
    const measured = sites.flatMap((from, i) =>
      section(
        quote(from),
        sites.slice(i).flatMap((to) => {
          const trip = this.layout.between(from, to);
          if (trip === null) return [];
          const basis = {
            measured: '',
            estimated: ' # estimated from the latency of answers',
            assumed: ' # assumed',
          }[trip.basis];
          return `${quote(to)}: ${writeTime(clamp(trip.us / MEDIAN_SHARE, 10, 120e6))}${basis}`;
        }),
      ),
    );
    const near = this.homes.flatMap((from, i) => [
      `${quote(from)}:`,
      ...indent(
        [...this.homes.slice(i + 1), ...sites].map(
          (to) => `${quote(to)}: ${writeTime(this.layout.overheadUs / MEDIAN_SHARE)}`,
        ),
      ),
    ]);
    return [
      ...comment('95th percentiles. The medians are measured, and the spread is assumed.'),
      ...section('roundTrips', [...measured, ...comment(USERS_NOTE), ...near]),
    ];
  }

  /** The regions of the clusters, which is where the simulator puts their users. */
  private get homes(): string[] {
    return [...new Set([...this.layout.clusters.values()].map(({ region }) => this.layout.pathOf(region)))];
  }

  /** Returns the matching servers of all demands, those with the most answers first. */
  private serversWhere(
    isWanted: (server: Server & { model: string }) => boolean,
  ): (Server & { model: string })[] {
    const all = this.survey.demands.flatMap(({ model, servers }) =>
      servers.map((server) => ({ ...server, model })),
    );
    return all.filter(isWanted).sort((left, right) => right.count - left.count);
  }

  private bytesOf(model: string): number | undefined {
    return this.survey.modelBytes.find(([name, bytes]) => name === model && bytes > 0)?.[1];
  }

  private selectorOf({ cluster, name }: PlacedNode): string {
    return `${this.layout.clusters.get(cluster)!.name}/${name}`;
  }

  private demandName(i: number): string {
    return `${toName(this.demands[i]!.model.split('/').at(-1)!)}-${i + 1}`;
  }
}
