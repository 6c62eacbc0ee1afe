import type { Chain } from '../../core/governance/log/chain.ts';
import { numberOfChange, type Change } from '../../core/governance/rules/changes.ts';
import { PASSED } from '../../core/governance/documents/documents.ts';
import type { Governance, Scopes } from '../../core/governance/state.ts';
import type { Track } from '../../core/governance/rules/tracks.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import { MAX_OPERATORS } from '../../core/schema/admission-documents.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { Machine } from '../world/machine.ts';
import type { Scope } from './scopes.ts';

/** What an entry has settled, and from when until when. */
export interface Effect {
  readonly what: number;
  readonly name: string;
  /** The id of the node or the operator that it is about, or ''. */
  readonly whom: string;
  readonly value: number | null;
  /** The entry that has settled it, and its place in the chain. */
  readonly entry: string;
  readonly height: number;
  readonly fromWallUs: number;
  untilWallUs: number;
  /** Of who is admitted: the node that counts for it, and when its probation is over. */
  readonly teller: string;
  readonly votesFromWallUs: number;
}

/** Who can admit nodes: ids of operators, and how many of them it takes; and since when that is so. */
interface Term {
  readonly operators: readonly string[];
  readonly threshold: number;
  readonly sinceWallUs: number;
}

/** All that a node holds of a chain, read by the world. */
interface Reading {
  readonly effects: readonly Effect[];
  /** Who can vote on the entry of a height, up to the next one. */
  readonly voters: readonly (readonly Voter[])[];
  /** How a kind of question is decided at a height; undefined: it is none. */
  trackFor(name: string, height: number): Track | undefined;
  termAt(wallUs: number): Term;
}

/** Somebody who can vote, and the node that counts for it, by their ids. */
export interface Voter {
  readonly whom: string;
  readonly teller: string;
  /** Of a council: the seat, as `eu.2`; else ''. */
  readonly place: string;
}

/** What the cluster of a node has decided, and what its council has. */
export interface Settled {
  readonly own: readonly Effect[];
  readonly council: readonly Effect[];
}

const TRACK = numberOfChange('track');
const ADMIT = numberOfChange('admit-operator');
const REMOVE = numberOfChange('remove-operator');
const THRESHOLD = numberOfChange('threshold');
const CONFIRM = numberOfChange('confirm');
const MODEL = numberOfChange('model');
const RELEASE = numberOfChange('release');
const JOIN = numberOfChange('join');
const NODE = numberOfChange('node');
const PEERING = numberOfChange('peering');
const EXPORT = numberOfChange('export');
const SEAT = numberOfChange('seat');
const RECALL = numberOfChange('recall');
const UNVOTED = [
  SEAT,
  RECALL,
  numberOfChange('ready'),
  numberOfChange('implementation'),
  numberOfChange('objection'),
];

const NOTHING: readonly Effect[] = [];
/** By the chain, which is replaced with each entry. */
const known = new WeakMap<Chain, Reading>();

/**
 * What clusters go by, read from the entries that their nodes hold: the world's own reckoning, by which it judges what nodes make of
 * them.
 */
export class Settlements {
  private readonly scopes: readonly Scope[];
  private readonly scenario: ResolvedScenario;
  private readonly machines: readonly Machine[];
  /** By cluster, scope and last entry: all who hold the same read the same. */
  private readonly readings = new Map<string, Reading>();

  constructor(scenario: ResolvedScenario, scopes: readonly Scope[], machines: readonly Machine[]) {
    this.scenario = scenario;
    this.scopes = scopes;
    this.machines = machines;
  }

  /** By what a node itself has heard, where its clock shows that. */
  heardBy(machine: Machine, wallUs: number): Settled {
    const own = this.effectsOf(
      machine,
      this.scopes.find(({ cluster }) => cluster === machine.spec.cluster),
    );
    const council = this.scopes.find(({ name }) => name === 'council');
    const isFollowing = council !== undefined && isJoined(own, council, wallUs);
    return { own, council: isFollowing ? this.effectsOf(machine, council) : NOTHING };
  }

  /** Whether a node is to know what is decided there: its cluster has decided to follow it, or follows a council that has. */
  isFollowed(machine: Machine, scope: Scope, nowUs: number): boolean {
    if (scope.cluster !== null) return scope.cluster === machine.spec.cluster;
    const wallUs = WALL_EPOCH_US + nowUs;
    const { own, council } = this.heardBy(machine, wallUs);
    return isJoined(own, scope, wallUs) || isJoined(council, scope, wallUs);
  }

  /** Whether any node of a cluster goes by it that no peering is in force with another. */
  isSuspended(cluster: string, other: string, nowUs: number): boolean {
    return this.isOff(cluster, PEERING, other, nowUs);
  }

  isWithheld(cluster: string, model: string, nowUs: number): boolean {
    return this.isOff(cluster, EXPORT, model, nowUs);
  }

  /** Whether a node may run a version of a model: where one has been approved, no other. */
  mayRun(machine: Machine, model: string, id: string, nowUs: number): boolean {
    if (this.scopes.length === 0) return true;
    const wallUs = WALL_EPOCH_US + nowUs;
    const { own, council } = this.heardBy(machine, wallUs);
    const decided = [...council, ...own].filter(
      (one) =>
        (one.what === MODEL || one.what === RELEASE) && one.name.startsWith(`${model}@`) && isOn(one, wallUs),
    );
    const values = new Map(decided.map(({ name, value }) => [name, value]));
    const isOtherApproved = [...values.values()].includes(1);
    return (values.get(`${model}@sha256:${id}`) ?? (isOtherApproved ? 0 : 1)) === 1;
  }

  /** Whether operators have decided that a node is no member. */
  isRemoved({ spec, node }: Machine, nowUs: number): boolean {
    return this.scopes.length > 0 && this.isOff(spec.cluster, NODE, node.pure.idOf(node.self), nowUs);
  }

  /** Whether operators have ever decided so, for however long. */
  wasRemoved({ spec, node }: Machine, nowUs: number): boolean {
    const wallUs = WALL_EPOCH_US + nowUs;
    const id = node.pure.idOf(node.self);
    const removes = ({ what, whom, value, fromWallUs }: Effect): boolean =>
      what === NODE && whom === id && value === 0 && fromWallUs <= wallUs;
    return this.machines.some((machine) => {
      if (machine.spec.cluster !== spec.cluster) return false;
      const { own, council } = this.heardBy(machine, wallUs);
      return own.some(removes) || council.some(removes);
    });
  }

  private isOff(cluster: string, what: number, name: string, nowUs: number): boolean {
    if (this.scopes.length === 0) return false;
    const wallUs = WALL_EPOCH_US + nowUs;
    return this.machines.some((machine) => {
      if (machine.spec.cluster !== cluster) return false;
      const { own, council } = this.heardBy(machine, wallUs);
      const lastOf = (effects: readonly Effect[]): number | null =>
        effects.findLast((one) => one.what === what && one.name + one.whom === name && isOn(one, wallUs))
          ?.value ?? null;
      return (lastOf(own) ?? lastOf(council)) === 0;
    });
  }

  /** Who could vote on an entry that a node holds, or can on the next. */
  votersOn(machine: Machine, scope: Scope, height: number): readonly Voter[] {
    return this.read(machine, scope)!.voters[height];
  }

  /** How a kind of question was decided at a height of a chain that a node holds. */
  trackOn(machine: Machine, scope: Scope, name: string, height: number): Track | undefined {
    return this.read(machine, scope)!.trackFor(name, height);
  }

  /** Who could admit nodes to the cluster of a node at some time, as far as it has heard, and how many of them it took. */
  termAt(machine: Machine, wallUs: number): Term | null {
    const scope = this.scopes.find(({ cluster }) => cluster === machine.spec.cluster);
    return this.read(machine, scope)?.termAt(wallUs) ?? null;
  }

  /** What the entries that a node holds of a chain have settled, in the order in which it begins. */
  effectsOf(machine: Machine, scope: Scope | undefined): readonly Effect[] {
    return this.read(machine, scope)?.effects ?? NOTHING;
  }

  private read({ node, spec }: Machine, scope: Scope | undefined): Reading | null {
    const held = (node.features['governance'] as Scopes | null)?.scopes.get(scope?.key ?? '');
    if (scope === undefined || held === undefined) return null;
    const { chain } = held.archive;
    let reading = known.get(chain);
    if (reading !== undefined) return reading;
    const key = `${spec.cluster} ${scope.name} ${chain.head} ${held.archive.decisions.length}`;
    reading = this.readings.get(key);
    if (reading === undefined) {
      const { region, operators } = this.scenario.clusters.find(({ name }) => name === spec.cluster)!;
      const about = { tracks: scope.governance.tracks, region, threshold: operators?.threshold ?? 1 };
      reading = readChain(held, about, (peer) => node.pure.idOf(peer));
      this.readings.set(key, reading);
    }
    known.set(chain, reading);
    return reading;
  }
}

function isJoined(effects: readonly Effect[], { name, charter }: Scope, wallUs: number): boolean {
  const { scope } = charter!.document.charter!;
  // Whoever joins another council leaves the one before.
  const place = name === 'council' ? 'council ' : `${scope}@`;
  const last = effects.findLast(
    (one) => one.what === JOIN && one.name.startsWith(place) && isOn(one, wallUs),
  );
  return last?.value === 1 && last.name === `${scope}@${charter!.name}`;
}

export function isOn(
  { fromWallUs, untilWallUs }: Pick<Effect, 'fromWallUs' | 'untilWallUs'>,
  wallUs: number,
): boolean {
  return wallUs >= fromWallUs && wallUs < untilWallUs;
}

interface About {
  readonly tracks: readonly Track[];
  /** Where the node lies: versions of models are tried in one. */
  readonly region: string;
  /** How many operators it takes at first to admit a node. */
  readonly threshold: number;
}

/** Effects are in the order in which they begin. */
function readChain(
  { archive }: Governance,
  { tracks, region, threshold }: About,
  idOf: (peer: number) => string,
): Reading {
  const isCouncil = archive.charter.scope.startsWith('council ');
  let effects: Effect[] = [];
  const founders = archive.charter.tellers.map(({ operator, teller }, at): Seat => ({
    whom: idOf(operator),
    teller: idOf(teller),
    votesFromWallUs: 0,
    place: placeAt(archive.charter.scope, at),
  }));
  const appointed = new Map<string, string>();
  const voters: Voter[][] = [[]];
  /** By height: the date at which it is judged how an entry is decided. */
  const datesUs = [0];
  // An entry is judged by what was in force at the date of the one before.
  let lastWallUs = archive.charter.wallUs;
  archive.decisions.forEach(({ entry: { proposal, count, wallUs, appointments } }, i) => {
    const judgedUs = lastWallUs;
    lastWallUs = wallUs;
    datesUs.push(judgedUs);
    const seats = seatsAt(founders, effects, judgedUs);
    voters.push(votersAmong(seats, appointed, judgedUs));
    for (const { operator, teller } of appointments) {
      appointed.delete(idOf(operator));
      appointed.set(idOf(operator), idOf(teller));
    }
    const track = tracks.find(({ name }) => name === proposal?.track);
    if (proposal === null || count?.outcome !== PASSED || track === undefined) return;
    const { lastsUs, probationUs, ...times } = trackAt(track, effects, judgedUs);
    const isUnvoted = isCouncil && proposal.changes.some(({ what }) => UNVOTED.includes(what));
    const timelockUs = isUnvoted ? 0 : times.timelockUs;
    const terms = {
      whom: '',
      teller: '',
      entry: archive.chain.names[i + 1],
      height: i + 1,
      fromWallUs: wallUs + timelockUs,
      untilWallUs: wallUs + timelockUs + lastsUs,
      votesFromWallUs: wallUs + timelockUs + probationUs,
    };
    for (const change of proposal.changes) effects = endTrial(effects, change, wallUs);
    for (const { what, name, value, subject, teller } of proposal.changes) {
      const whom = subject === null ? '' : idOf(subject);
      const isCounting = ({ whom: one, teller: own }: Seat): boolean =>
        (appointed.get(one) ?? own) === idOf(teller!);
      // Another entry has made it impossible since it was proposed.
      if (what === ADMIT && seats.some((seat) => seat.whom === whom || isCounting(seat))) continue;
      if (what === REMOVE && !seats.some((seat) => seat.whom === whom)) continue;
      if (what === THRESHOLD && value! > seats.length) continue;
      if (what === CONFIRM) {
        for (const one of effects)
          if (one.entry === name && one.untilWallUs > terms.fromWallUs) one.untilWallUs = Infinity;
      } else if (what === RELEASE) {
        const [first, version] = name.split(' ');
        const mayRun = region.split('/')[0] === first ? 1 : 0;
        const trial = { ...terms, fromWallUs: wallUs, untilWallUs: terms.fromWallUs };
        effects.push({ ...trial, what, name: version, value: mayRun });
        effects.push({ ...terms, what: MODEL, name: version, value });
      } else {
        const one = { ...terms, what, name, value, whom };
        effects.push(teller === null ? one : { ...one, teller: idOf(teller) });
      }
    }
    // Sorting is stable.
    effects.sort((left, right) => left.fromWallUs - right.fromWallUs);
  });
  voters.push(votersAmong(seatsAt(founders, effects, lastWallUs), appointed, lastWallUs));
  datesUs.push(lastWallUs);
  return {
    effects,
    voters,
    trackFor(name, height) {
      const track = tracks.find((one) => one.name === name);
      const before = effects.filter((one) => one.height < height);
      return track === undefined ? undefined : trackAt(track, before, datesUs[height]);
    },
    termAt(wallUs) {
      const operators = seatsAt(founders, effects, wallUs).map(({ whom }) => whom);
      const decided = effects.findLast((one) => one.what === THRESHOLD && isOn(one, wallUs))?.value;
      const dates = effects
        .filter(({ what }) => [ADMIT, REMOVE, THRESHOLD].includes(what))
        .flatMap((one) => [one.fromWallUs, one.untilWallUs]);
      const sinceWallUs = Math.max(0, ...dates.filter((date) => date <= wallUs));
      return { operators, threshold: Math.min(decided ?? threshold, operators.length), sinceWallUs };
    },
  };
}

type Seat = Voter & Pick<Effect, 'votesFromWallUs'>;

/** `eu.2`, for the second of a council in which Europe comes first. */
function placeAt(scope: string, at: number): string {
  const [kind, ...regions] = scope.split(' ');
  return kind === 'council' ? `${regions[Math.floor(at / 3)]}.${(at % 3) + 1}` : '';
}

/** The operators at some time. The last of them cannot be removed. */
function seatsAt(founders: readonly Seat[], effects: readonly Effect[], wallUs: number): readonly Seat[] {
  const isCouncil = founders[0].place !== '';
  let seats = founders;
  for (const one of effects) {
    if (!isOn(one, wallUs)) continue;
    const others = seats.filter(({ whom }) => whom !== one.whom);
    if (one.what === ADMIT && others.length === seats.length && seats.length < MAX_OPERATORS)
      seats = [...seats, { ...one, place: '' }];
    if (one.what === REMOVE && others.length > 0) seats = others;
    if (!isCouncil || (one.what !== SEAT && one.what !== RECALL)) continue;
    const [place] = one.name.split('@');
    const left = (one.what === SEAT ? others : seats).filter((seat) => seat.place !== place);
    if (one.what === RECALL) seats = left.length > 0 ? left : seats;
    else if (left.every(({ teller }) => teller !== one.teller)) seats = [...left, { ...one, place }];
  }
  return seats;
}

/** Those whose probation is over, or all where that is nobody. Of two for whom one node counts only who has chosen it later has a vote. */
function votersAmong(
  seats: readonly Seat[],
  appointed: ReadonlyMap<string, string>,
  wallUs: number,
): Voter[] {
  const choices = new Map(seats.map(({ whom, teller }) => [whom, teller]));
  for (const [whom, teller] of appointed) if (choices.delete(whom)) choices.set(whom, teller);
  const last = new Map([...choices].map(([whom, teller]) => [teller, whom]));
  const entitled = seats.filter(
    ({ whom, votesFromWallUs }) => wallUs >= votesFromWallUs && last.get(choices.get(whom)!) === whom,
  );
  return (entitled.length === 0 ? seats : entitled).map(({ whom, place }) => ({
    whom,
    place,
    teller: choices.get(whom)!,
  }));
}

/** Whatever is decided on a version while one region tries it ends that. */
function endTrial(effects: Effect[], { what, name }: Change, wallUs: number): Effect[] {
  if (what !== MODEL && what !== RELEASE) return effects;
  const version = name.split(' ').at(-1);
  return effects.flatMap((one) => {
    if (one.name !== version) return [one];
    if (one.what === RELEASE) return [{ ...one, untilWallUs: Math.min(one.untilWallUs, wallUs) }];
    return one.what === MODEL && one.fromWallUs > wallUs ? [] : [one];
  });
}

/** How a kind of question is decided at some time, by what has been decided on that. */
function trackAt(track: Track, effects: readonly Effect[], wallUs: number): Track {
  const changed = effects
    .filter(({ what }) => what === TRACK)
    .flatMap(({ name, value, ...one }) => {
      const [of, field] = name.split('.');
      if (of !== track.name || !isOn(one, wallUs)) return [];
      return [[field, field === 'endsEarly' ? value === 1 : value] as const];
    });
  return changed.length === 0 ? track : { ...track, ...(Object.fromEntries(changed) as Partial<Track>) };
}
