import type { Chain } from '../../../core/governance/log/chain.ts';
import {
  MAJORITY_THRESHOLD,
  numberOfChange,
  type Change,
  type ChangeName,
} from '../../../core/governance/documents/changes.ts';
import { PASSED, type Entry } from '../../../core/governance/documents/documents.ts';
import type { Governance } from '../../../core/governance/state.ts';
import type { Track } from '../../../core/governance/documents/tracks.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import { MAX_OPERATORS } from '../../../core/schema/admission-documents.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import type { Machine } from '../../world/machine.ts';
import type { Scope } from './scopes.ts';
import type { Ids, Peer } from '../../../core/kernel/peers.ts';
import { wouldConfirm } from '../../invariants/governance/recount.ts';
import { NEVER_US } from '../../../core/kernel/time.ts';

export interface Effect {
  readonly what: number;
  readonly name: string;
  /** Id of the affected node or operator, or ''. */
  readonly whom: string;
  readonly value: number | null;
  /** Hash and height of the deciding entry. */
  readonly entry: string;
  readonly height: number;
  readonly fromWallUs: number;
  untilWallUs: number;
  /** For an admitted operator: the validator, and the end of probation. */
  readonly validator: string;
  readonly votesFromWallUs: number;
}

/** The operators who can admit nodes, the number of signatures needed, and since when. */
export interface Term {
  readonly operators: readonly string[];
  readonly threshold: number;
  readonly sinceWallUs: number;
}

/** A charter, its decisions, and the hashes of both. `chain` is replaced with every entry. */
export interface DecisionLog extends Pick<Governance['archive'], 'charter' | 'decisions'> {
  readonly chain: Pick<Chain, 'names'>;
}

/** The simulator's interpretation of one node's decision log. */
interface LogView {
  readonly effects: readonly Effect[];
  /** The electorate for each height, including the next entry. */
  readonly voters: readonly (readonly Voter[])[];
  /** Returns a track's rules at a height, or undefined if there is no such track. */
  trackFor(name: string, height: number): Track | undefined;
  termAt(wallUs: number): Term;
}

export interface Voter {
  readonly whom: string;
  readonly validator: string;
  /** The council seat, e.g. `eu.2`, or '' outside a council. */
  readonly place: string;
}

export interface DecidedEffects {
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
const SEAT = numberOfChange('seat');
const RECALL = numberOfChange('recall');
const CLUSTER = numberOfChange('cluster');
const UNVOTED = [
  SEAT,
  RECALL,
  numberOfChange('ready'),
  numberOfChange('implementation'),
  numberOfChange('objection'),
];

const NOTHING: readonly Effect[] = [];
/** Cache keyed by the `Chain` object, which is replaced with every entry. */
const known = new WeakMap<DecisionLog['chain'], LogView>();

/** Derives the settings in force from the nodes' decision logs, independently of the core. Invariants use it as an oracle. */
export abstract class DecidedSettings {
  private readonly scopes: readonly Scope[];
  private readonly scenario: ResolvedScenario;
  private readonly machines: readonly Machine[];
  /** Cache keyed by cluster, scope and head, because nodes with the same log give the same result. */
  private readonly readings = new Map<string, LogView>();

  constructor(scenario: ResolvedScenario, scopes: readonly Scope[], machines: readonly Machine[]) {
    this.scenario = scenario;
    this.scopes = scopes;
    this.machines = machines;
  }

  /** Returns the decisions in a node's own logs, as of `wallUs`. */
  heardBy(machine: Machine, wallUs: number): DecidedEffects {
    const own = this.effectsOf(
      machine,
      this.scopes.find(({ cluster }) => cluster === machine.spec.cluster),
    );
    const council = this.scopes.find(({ name }) => name === 'council');
    const isFollowing = council !== undefined && isJoined(own, council, wallUs);
    return { own, council: isFollowing ? this.effectsOf(machine, council) : NOTHING };
  }

  /** Returns true if a node should have a scope's log, because its cluster follows that scope directly or through a council. */
  isFollowed(machine: Machine, scope: Scope, nowUs: number): boolean {
    if (scope.cluster !== null) return scope.cluster === machine.spec.cluster;
    const wallUs = WALL_EPOCH_US + nowUs;
    const { own, council } = this.heardBy(machine, wallUs);
    return isJoined(own, scope, wallUs) || isJoined(council, scope, wallUs);
  }

  /** Returns true if any node of `cluster` has a decision that suspends the peering with `other`. */
  isSuspended(cluster: string, other: string, nowUs: number): boolean {
    return this.isOff(cluster, PEERING, other, nowUs);
  }

  /** Returns true if any node of `cluster` has a decision that stops the export of a model. */
  isWithheld(cluster: string, model: string, nowUs: number): boolean {
    return this.isOff(cluster, numberOfChange('export'), model, nowUs);
  }

  /** Returns true if a node may run a model version. Once any version is approved, only approved versions may run. */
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

  isRemoved(subject: Machine, nowUs: number): boolean {
    const { pure, self } = subject.node;
    return this.scopes.length > 0 && this.isOff(subject.spec.cluster, NODE, pure.idOf(self), nowUs);
  }

  /** Returns true if a node's own log bans the subject, which by default is the node itself. */
  knowsOfRemoval(machine: Machine, nowUs: number, subject = machine): boolean {
    const { pure, self } = subject.node;
    return this.isOff(machine.spec.cluster, NODE, pure.idOf(self), nowUs, [machine]);
  }

  /** Returns true if a decision to remove the node has ever been in force. */
  wasRemoved(subject: Machine, nowUs: number): boolean {
    const wallUs = WALL_EPOCH_US + nowUs;
    const id = subject.node.pure.idOf(subject.node.self);
    const removes = ({ what, whom, value, fromWallUs }: Effect): boolean =>
      what === NODE && whom === id && value === 0 && fromWallUs <= wallUs;
    return this.machines.some((machine) => {
      if (machine.cluster !== subject.cluster) return false;
      const { own, council } = this.heardBy(machine, wallUs);
      return own.some(removes) || council.some(removes);
    });
  }

  /** Returns true if a node's logs have a passed decision with one of these changes, in force or not. */
  hasPassed(machine: Machine, changes: readonly ChangeName[], nowUs: number): boolean {
    const { own, council } = this.heardBy(machine, WALL_EPOCH_US + nowUs);
    return [...own, ...council].some(({ what }) => changes.some((name) => numberOfChange(name) === what));
  }

  private isOff(
    cluster: string,
    what: number,
    name: string,
    nowUs: number,
    readers = this.machines,
  ): boolean {
    if (this.scopes.length === 0) return false;
    const wallUs = WALL_EPOCH_US + nowUs;
    return readers.some((machine) => {
      if (machine.spec.cluster !== cluster) return false;
      const { own, council } = this.heardBy(machine, wallUs);
      const lastOf = (effects: readonly Effect[]): number | null =>
        effects.findLast((one) => one.what === what && one.name + one.whom === name && isOn(one, wallUs))
          ?.value ?? null;
      return (lastOf(own) ?? lastOf(council)) === 0;
    });
  }

  /** Returns the electorate for an entry in a node's log, or for the next entry. */
  votersOn(machine: Machine, scope: Scope, height: number): readonly Voter[] {
    return this.read(machine, scope)!.voters[height];
  }

  trackOn(machine: Machine, scope: Scope, name: string, height: number): Track | undefined {
    return this.read(machine, scope)!.trackFor(name, height);
  }

  /** Returns the operators who could admit nodes at `wallUs`, according to this node's log. */
  termAt(machine: Machine, wallUs: number): Term | null {
    const scope = this.scopes.find(({ cluster }) => cluster === machine.spec.cluster);
    return this.read(machine, scope)?.termAt(wallUs) ?? null;
  }

  /** Returns the decided changes in a node's log, ordered by start time. */
  effectsOf(machine: Machine, scope: Scope | undefined): readonly Effect[] {
    return this.read(machine, scope)?.effects ?? NOTHING;
  }

  protected abstract logOf(machine: Machine, scope: Scope): DecisionLog | undefined;

  private read(machine: Machine, scope: Scope | undefined): LogView | null {
    const held = scope && this.logOf(machine, scope);
    if (scope === undefined || held === undefined) return null;
    const { spec } = machine;
    const { chain } = held;
    let reading = known.get(chain);
    if (reading !== undefined) return reading;
    const key = `${spec.cluster} ${scope.name} ${chain.names.at(-1)} ${held.decisions.length}`;
    reading = this.readings.get(key);
    if (reading === undefined) {
      const { region, operators } = this.scenario.clusters.find(({ name }) => name === spec.cluster)!;
      const about = { tracks: scope.governance.tracks, region, threshold: operators?.threshold ?? 1 };
      reading = readChain(held, about, machine.node.pure);
      this.readings.set(key, reading);
    }
    known.set(chain, reading);
    return reading;
  }
}

function isJoined(effects: readonly Effect[], { name, charter }: Scope, wallUs: number): boolean {
  const { scope } = charter!.document.charter!;
  // Joining a council replaces the previous council.
  const place = name === 'council' ? 'council ' : `${scope}@`;
  const last = effects.findLast(
    (one) => one.what === JOIN && one.name.startsWith(place) && isOn(one, wallUs),
  );
  return last?.value === 1 && last.name === `${scope}@${charter!.name}`;
}

function isOn(
  { fromWallUs, untilWallUs }: Pick<Effect, 'fromWallUs' | 'untilWallUs'>,
  wallUs: number,
): boolean {
  return wallUs >= fromWallUs && wallUs < untilWallUs;
}

interface LogContext {
  readonly tracks: readonly Track[];
  /** The node's region, which matters because releases are trialled in one region. */
  readonly region: string;
  /** The initial number of signatures needed to admit a node. */
  readonly threshold: number;
}

/** Interprets a decision log. The resulting effects are ordered by start time. */
function readChain(archive: DecisionLog, { tracks, region, threshold }: LogContext, ids: Ids): LogView {
  const idOf = (peer: Peer): string => ids.idOf(peer);
  const isCouncil = archive.charter.scope.startsWith('council ');
  let effects: Effect[] = [];
  const founders = archive.charter.validators.map(({ operator, validator }, at): Seat => ({
    whom: idOf(operator),
    validator: idOf(validator),
    votesFromWallUs: 0,
    place: archive.charter.council?.clusters[at] ?? placeAt(archive.charter.scope, at),
  }));
  const appointed = new Map<string, string>();
  const voters: Voter[][] = [[]];
  /** For each height, the time whose rules apply to that entry. */
  const datesUs = [0];
  // An entry follows the rules in force at the previous entry's timestamp.
  let lastWallUs = archive.charter.wallUs;
  archive.decisions.forEach(({ entry }, i) => {
    const { proposal, count, wallUs, appointments } = entry;
    const judgedUs = lastWallUs;
    lastWallUs = wallUs;
    datesUs.push(judgedUs);
    const seats = seatsAt(founders, effects, judgedUs);
    voters.push(votersAmong(seats, appointed, judgedUs));
    for (const { operator, validator } of appointments) {
      appointed.delete(idOf(operator));
      appointed.set(idOf(operator), idOf(validator));
    }
    const track = tracks.find(({ name }) => name === proposal?.track);
    if (proposal === null || count?.outcome !== PASSED || track === undefined) return;
    const { lastsUs, probationUs, ...times } = trackAt(track, effects, judgedUs);
    const isUnvoted = isCouncil && proposal.changes.some(({ what }) => UNVOTED.includes(what));
    const timelockUs = isUnvoted ? 0 : times.timelockUs;
    const terms = {
      whom: '',
      validator: '',
      entry: archive.chain.names[i + 1],
      height: i + 1,
      fromWallUs: wallUs + timelockUs,
      untilWallUs: wallUs + timelockUs + lastsUs,
      votesFromWallUs: wallUs + timelockUs + probationUs,
    };
    for (const change of proposal.changes) effects = endTrial(effects, change, wallUs);
    const rules = tracks.map((one) => trackAt(one, effects, judgedUs));
    const electorate = voters[i + 1].map(({ whom }) => ids.peerOf(whom));
    let raisesThreshold = false;
    for (const change of proposal.changes) {
      const { what, name, value, subject, validator } = change;
      const whom = subject === null ? '' : idOf(subject);
      const isCounting = ({ whom: one, validator: own }: Seat): boolean =>
        (appointed.get(one) ?? own) === idOf(validator!);
      // Skip changes that another entry has invalidated since they were proposed.
      if (what === ADMIT && seats.some((seat) => seat.whom === whom || isCounting(seat))) continue;
      if (
        what === REMOVE &&
        value !== findTemporaryRemoval(effects, whom, judgedUs)?.height &&
        !seats.some((seat) => seat.whom === whom)
      )
        continue;
      if (what === THRESHOLD && value! > seats.length) continue;
      if (what === CONFIRM) {
        for (const one of effects)
          if (one.entry === name && one.untilWallUs > terms.fromWallUs) one.untilWallUs = Infinity;
      } else if (what === CLUSTER && archive.charter.council !== null) {
        // An appointed council's vote on a seat has no timelock.
        const seat = { ...terms, name, value, whom, fromWallUs: wallUs, votesFromWallUs: 0 };
        effects.push(
          value === 1 ? { ...seat, what: SEAT, validator: idOf(validator!) } : { ...seat, what: RECALL },
        );
      } else if (what === RELEASE) {
        const [first, version] = name.split(' ');
        const mayRun = region.split('/')[0] === first ? 1 : 0;
        const trial = { ...terms, fromWallUs: wallUs, untilWallUs: terms.fromWallUs };
        effects.push({ ...trial, what, name: version, value: mayRun });
        effects.push({ ...terms, what: MODEL, name: version, value });
      } else {
        const one = { ...terms, what, name, value, whom };
        if (change.isLasting === true && isConfirmedAtOnce(entry, rules, electorate))
          one.untilWallUs = Infinity;
        raisesThreshold ||= what === ADMIT && change.threshold === MAJORITY_THRESHOLD;
        effects.push(validator === null ? one : { ...one, validator: idOf(validator) });
      }
    }
    // The sort is stable, so simultaneous effects stay in log order.
    effects.sort((left, right) => left.fromWallUs - right.fromWallUs);
    if (!raisesThreshold) return;
    const { length } = seatsAt(founders, effects, terms.fromWallUs);
    const value = Math.ceil((length + 1) / 2);
    if (length < 3 || value <= (findThreshold(effects, terms.fromWallUs) ?? threshold)) return;
    const place = effects.findLastIndex((one) => one.height === terms.height) + 1;
    effects.splice(place, 0, { ...terms, what: THRESHOLD, name: '', value });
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
      const decided = findThreshold(effects, wallUs);
      const dates = effects
        .filter(({ what }) => [ADMIT, REMOVE, THRESHOLD].includes(what))
        .flatMap((one) => [one.fromWallUs, one.untilWallUs]);
      const sinceWallUs = Math.max(0, ...dates.filter((date) => date <= wallUs));
      return { operators, threshold: Math.min(decided ?? threshold, operators.length), sinceWallUs };
    },
  };
}

function findThreshold(effects: readonly Effect[], wallUs: number): number | null {
  return effects.findLast((one) => one.what === THRESHOLD && isOn(one, wallUs))?.value ?? null;
}

/** Returns true if the voters whom an entry does not remove would have confirmed it on some track. */
function isConfirmedAtOnce(entry: Entry, tracks: readonly Track[], voters: readonly Peer[]): boolean {
  const { changes, track: name } = entry.proposal!;
  const vote = { voters, track: tracks.find((one) => one.name === name)! };
  const remaining = voters.filter(
    (one) => !changes.some(({ what, subject }) => what === REMOVE && subject === one),
  );
  return tracks.some(
    (track) => track.decides.includes(CONFIRM) && wouldConfirm(entry, vote, { voters: remaining, track }),
  );
}

/** Returns the unconfirmed decision that keeps an operator out at `wallUs`. A proposal may repeat it by its height. */
function findTemporaryRemoval(effects: readonly Effect[], whom: string, wallUs: number): Effect | undefined {
  const last = effects.findLast((one) => one.what === REMOVE && one.whom === whom && isOn(one, wallUs));
  return last !== undefined && last.untilWallUs < NEVER_US ? last : undefined;
}

type Seat = Voter & Pick<Effect, 'votesFromWallUs'>;

/** Names a council seat, e.g. `eu.2`. Each region has three seats. */
function placeAt(scope: string, at: number): string {
  const [kind, ...regions] = scope.split(' ');
  return kind === 'council' ? `${regions[Math.floor(at / 3)]}.${(at % 3) + 1}` : '';
}

/** Returns the seated operators at `wallUs`. The last operator cannot be removed. */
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
    else if (left.every(({ validator }) => validator !== one.validator)) seats = [...left, { ...one, place }];
  }
  return seats;
}

/**
 * Returns the operators who may vote: those past probation, or all if there are none. If two operators share a
 * validator, only the one who appointed it last may vote.
 */
function votersAmong(
  seats: readonly Seat[],
  appointed: ReadonlyMap<string, string>,
  wallUs: number,
): Voter[] {
  const choices = new Map(seats.map(({ whom, validator }) => [whom, validator]));
  for (const [whom, validator] of appointed) if (choices.delete(whom)) choices.set(whom, validator);
  const last = new Map([...choices].map(([whom, validator]) => [validator, whom]));
  const entitled = seats.filter(
    ({ whom, votesFromWallUs }) => wallUs >= votesFromWallUs && last.get(choices.get(whom)!) === whom,
  );
  return (entitled.length === 0 ? seats : entitled).map(({ whom, place }) => ({
    whom,
    place,
    validator: choices.get(whom)!,
  }));
}

/** Any new decision about a version ends its regional trial. */
function endTrial(effects: Effect[], { what, name }: Change, wallUs: number): Effect[] {
  if (what !== MODEL && what !== RELEASE) return effects;
  const version = name.split(' ').at(-1);
  return effects.flatMap((one) => {
    if (one.name !== version) return [one];
    if (one.what === RELEASE) return [{ ...one, untilWallUs: Math.min(one.untilWallUs, wallUs) }];
    return one.what === MODEL && one.fromWallUs > wallUs ? [] : [one];
  });
}

/** Returns a track's rules at `wallUs`, with decided changes applied. */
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
