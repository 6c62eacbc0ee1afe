/**
 * Generates coordinated proposals (agendas) for regions and councils. Their decisions need nearly every cluster to
 * cooperate for several ballots in a row, which rarely happens with random proposals and dishonest operators.
 */
import { METHODS } from '../../../core/governance/voting/seats.ts';
import { MAX_CHANGES } from '../../../core/governance/documents/documents.ts';
import type { ChangeName } from '../../../core/governance/documents/changes.ts';
import { MS_US, SECOND_US } from '../../../core/kernel/time.ts';
import { DEFAULT_APPEAL } from '../../scenario/governance/resolve-proposals.ts';
import { FOLLOWING } from '../../scenario/governance/resolve-scope.ts';
import type {
  ResolvedAssembly,
  ResolvedChange,
  ResolvedGovernance,
} from '../../scenario/governance/resolved-governance.ts';
import type { ResolvedModel, ResolvedScenario } from '../../scenario/resolved.ts';
import { trackFrom } from '../../../formats/track-fields.ts';
import { randomStream } from '../base/random-streams.ts';
import type { GovernanceByScope } from './governance.ts';
import { CAPABILITY_NAMES, speakersOf, trackFor, type Dice, trialRegionsOf } from './proposals.ts';

/** A proposal: its time in seconds after the start of the agenda, its author, and its changes. */
export type AgendaItem = readonly [afterS: number, by: number, changes: readonly ResolvedChange[]];

const BALLOT_US = 3 * SECOND_US;
/** The time that clusters need to decide to join their region and council. */
const JOINED_US = 5 * SECOND_US;

/** A model for the council to review, because built-in models have no versions. It is too large for any node. */
const REVIEWED: ResolvedModel = {
  name: 'under-review',
  requiredMemoryBytes: 1e15,
  readTokensPerSecond: 1_000,
  writeTokensPerSecond: 100,
  moves: {
    chunkBytes: 100_000,
    licence: '',
    purpose: '',
    regions: [],
    keptIn: [],
    versions: [1, 2].map(() => ({ sizeBytes: 100_000, slowPpm: 1_000_000, failsPpm: 0 })),
  },
};

/** In a third of the seeds of a scenario with regions or a council, replaces all proposals with an agenda. */
export function drawAgendas(scenario: ResolvedScenario): {
  readonly deciding?: GovernanceByScope;
  readonly reviewedModel?: ResolvedModel;
} {
  const { clusters, assemblies = [], models, seed, durationUs } = scenario;
  const draw = randomStream(seed, 'agendas');
  if (assemblies.length === 0 || draw(2) > 0) return {};
  const deciding: Record<string, ResolvedGovernance> = {};
  for (const { name, governance } of clusters)
    if (governance !== undefined)
      deciding[name] = withAgenda(
        governance,
        governance.fromUs,
        [...drawForCluster(scenario, draw), ...drawForSeat(assemblies, name, governance, draw)],
        durationUs,
      );
  const startUs = Math.max(0, ...Object.values(deciding).map(({ fromUs }) => fromUs)) + JOINED_US;
  for (const assembly of assemblies) {
    const items = assembly.scope.startsWith('council')
      ? drawForCouncil(scenario, assembly, draw)
      : drawForRegion(assembly, draw);
    deciding[assembly.name] = withAgenda(assembly, startUs, items, durationUs);
  }
  if (models.some(({ name }) => name === REVIEWED.name)) return { deciding };
  const regions = [...new Set(clusters.map(({ region }) => region))];
  return { deciding, reviewedModel: { ...REVIEWED, moves: { ...REVIEWED.moves!, regions } } };
}

/** Gives a voting body honest operators, short ballots and these proposals. Other proposals go, except setup and tariffs. */
export function withAgenda(
  governance: ResolvedGovernance,
  fromUs: number,
  items: readonly AgendaItem[],
  durationUs: number,
): ResolvedGovernance {
  const tracks = governance.tracks.map((track) => trackFrom(track, { ballot: BALLOT_US }));
  const kept = governance.proposals.flatMap((one) => {
    if (one.name === FOLLOWING) return [{ ...one, atUs: fromUs }];
    return one.changes.some(({ what }) => what === 'tariff') ? [one] : [];
  });
  const added = items.flatMap(([afterS, by, changes], i) => {
    const track = trackFor(tracks, changes[0].what)?.name;
    const atUs = fromUs + afterS * SECOND_US + (i + 1) * MS_US;
    const opinions = { appeal: DEFAULT_APPEAL, position: [0, 0] as const, wantedBy: [], unwantedBy: [] };
    return track === undefined || atUs >= durationUs
      ? []
      : [{ atUs, by, name: `agenda-${i + 1}`, track, changes, ...opinions }];
  });
  const proposals = [...kept, ...added].sort((left, right) => left.atUs - right.atUs);
  const habits = { lookUs: SECOND_US, replaceUs: 2 * BALLOT_US, tiresPpm: 0, people: [] };
  return { ...governance, ...habits, fromUs, tracks, proposals };
}

export function changeOf(what: ChangeName, name: string, value: number | null = null): ResolvedChange[] {
  return [{ what, name, value }];
}

/** A cluster declares itself ready for a protocol change, and may contradict the council on retries and exports. */
function drawForCluster({ models }: ResolvedScenario, draw: Dice): AgendaItem[] {
  const own: AgendaItem[] = [
    [draw(20), 1, changeOf('parameter', 'retries', 1 + draw(3))],
    ...models.slice(0, 1).map(({ name }): AgendaItem => [draw(20), 1, changeOf('export', name, 1)]),
    [10 + draw(20), 1, changeOf('model', `${REVIEWED.name}@${1 + draw(1)}`, draw(1))],
    [25 + draw(20), 1, changeOf('ready', CAPABILITY_NAMES[0], 0)],
  ];
  return [[1 + draw(10), 1, changeOf('ready', CAPABILITY_NAMES[0], 1)], ...own.filter(() => draw(2) === 0)];
}

/** A cluster joins an appointed council. It may then appoint other seat holders, refuse an eviction, leave and return. */
function drawForSeat(
  assemblies: readonly ResolvedAssembly[],
  cluster: string,
  { tellers: validators }: ResolvedGovernance,
  draw: Dice,
): AgendaItem[] {
  const assembly = assemblies.find(({ council }) => council !== undefined);
  if (assembly === undefined) return [];
  const { clusters } = assembly.council!;
  const join = (value: number): ResolvedChange[] => changeOf('join', assembly.scope, value);
  const appoint = (): ResolvedChange[] => [{ ...join(1)[0], operator: 1 + draw(validators.length - 1) }];
  const optional: AgendaItem[] = [
    [10 + draw(30), 1, appoint()],
    [
      20 + draw(30),
      1,
      changeOf(
        'peering',
        clusters.findLast((name) => name !== cluster)!,
        1,
      ),
    ],
    [25 + draw(30), 1, join(0)],
    [40 + draw(30), 1, appoint()],
  ];
  const chosen = optional.filter(() => draw(1) === 0);
  return clusters.includes(cluster) ? chosen : [[0, 1, join(1)], ...chosen];
}

/** A region changes its election method, and then elects its seats twice. */
function drawForRegion({ members }: ResolvedAssembly, draw: Dice): AgendaItem[] {
  const candidates = (): ResolvedChange[] =>
    members
      .slice(0, MAX_CHANGES)
      .map((_, i): ResolvedChange => ({ what: 'stand', name: '', value: null, operator: i + 1 }))
      .filter(({ operator }) => operator === 1 || draw(5) > 0);
  const method = changeOf('election', 'method', draw(METHODS.length - 1));
  const perController = draw(1) === 0 ? [] : changeOf('election', 'seatsOfController', 1 + draw(1));
  // New seats would interrupt the council's own agenda, so the elections come late.
  return [
    [0, 1, [...method, ...perController]],
    [20 + draw(5), 1, candidates()],
    [40 + draw(20), 1, candidates()],
  ];
}

/** A council changes the protocol, limits a parameter, stops an export and releases model versions. */
function drawForCouncil(
  scenario: ResolvedScenario,
  { scope, members, council }: ResolvedAssembly,
  draw: Dice,
): AgendaItem[] {
  const [protocol] = CAPABILITY_NAMES;
  const anybody = (): number => 1 + draw((council?.clusters ?? members).length - 1);
  const regions = trialRegionsOf(scenario, scope);
  const release = (version: number): ResolvedChange[] =>
    changeOf('release', `${regions[draw(regions.length - 1)]} ${REVIEWED.name}@${version}`, 1);
  const optional: AgendaItem[] = [
    [draw(6), anybody(), changeOf('limit', `retries.${draw(1) === 0 ? 'most' : 'least'}`, 1 + draw(2))],
    ...scenario.models
      .slice(0, 1)
      .map(({ name }): AgendaItem => [draw(6), anybody(), changeOf('export', name, 0)]),
    [draw(6), anybody(), release(1)],
    [8 + draw(6), anybody(), release(1 + draw(1))],
    [8 + draw(10), anybody(), changeOf('model', `${REVIEWED.name}@1`, 0)],
    [25 + draw(20), anybody(), changeOf('protocol', protocol, draw(1))],
  ];
  if (council !== undefined)
    optional.push([35 + draw(20), anybody(), changeOf('peering', council.clusters.at(-1)!, 0)]);
  return [
    [0, 1, speakersOf(scenario).slice(0, MAX_CHANGES)],
    [0, anybody(), changeOf('protocol', protocol, 1)],
    [12, 1, changeOf('implementation', `${protocol} program-1`, 1)],
    [12, 2, changeOf('implementation', `${protocol} program-2`, 1)],
    ...optional.filter(() => draw(3) > 0),
  ];
}
