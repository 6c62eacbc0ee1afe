import type { Change } from '../../../core/governance/documents/changes.ts';
import type { Entry } from '../../../core/governance/documents/documents.ts';
import type { Effect } from '../../../core/governance/rules/rules.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { ELECTED, newlyReadLogs, PASSED, SEATED, UNSEATED, type ReadLog } from './decision-logs.ts';
import { Guarantee } from '../support/invariant.ts';
import { NEVER_US } from '../support/constants.ts';
import { ownPeerOf } from '../support/node-conditions.ts';
import { canWin } from './election-model.ts';
import { papersOf } from './recount.ts';

const SEATS = 3;
/** Wire code of a change to the election rules. */
const RULED = 15;

/** Checks the seats, terms and recalls that operators see in a region's log against the ballots that nodes stored (R8.2-9). */
export class CouncilSeatsCheck extends Guarantee {
  readonly name = 'seats-filled';
  readonly holds = ALWAYS;
  override readonly subject = 'decisions';
  readonly promise =
    'a region fills all its council seats while candidates remain, each for the correct term, with the candidates that its ballots elect';
  readonly watches = { ticks: true } as const;
  /** Number of entries checked, by decision log. */
  private readonly heights = new Map<string, number>();
  private readonly judged = new Set<string>();

  override onTick(world: World): void {
    for (const read of newlyReadLogs(world, this.judged)) {
      const { scope, log } = read;
      if (!scope.name.startsWith('region ')) continue;
      for (const { entry } of log.decisions.slice(this.heights.get(scope.name) ?? 0)) {
        this.heights.set(scope.name, entry.height);
        const isAbout = entry.proposal?.changes.some(({ what }) => what === ELECTED || what === UNSEATED);
        if (isAbout === true && entry.count?.outcome === PASSED) this.check(world, read, entry);
      }
    }
  }

  private check(world: World, { machine, scope, log, chain }: ReadLog, decided: Entry): void {
    const decisions = log.decisions.slice(0, decided.height);
    const effects = chain.effects
      .filter(({ height }) => height <= decided.height)
      .map(({ change, ...one }) => {
        const subject = change.subject === null ? null : ownPeerOf(world, machine, change.subject);
        return { ...one, change: { ...change, subject } };
      });
    const passed = decisions.filter(({ entry }) => entry.count?.outcome === PASSED);
    const election = passed.findLast(({ entry }) => entry.proposal?.changes[0].what === ELECTED)?.entry;
    if (election === undefined) return;
    this.checked++;
    const track = world.writtenDecisions.trackOn(machine, scope, decided.proposal!.track, decided.height);
    const atWallUs = decided.wallUs + (track?.timelockUs ?? 0);
    const before = sittingAt(
      effects.filter(({ height }) => height < decided.height),
      atWallUs,
    );
    // The recalled member's term had already ended, so the next election fills the seat.
    const isOver = ({ what, name }: Change): boolean =>
      what === UNSEATED && before.every((one) => placeOf(one) !== name);
    if (decided.proposal!.changes.some(isOver)) return;
    const sitting = sittingAt(effects, atWallUs);
    const recalled = before.filter((one) =>
      decided.proposal!.changes.some(({ what, name }) => what === UNSEATED && name === placeOf(one)),
    );
    if (recalled.some(({ subject }) => sitting.some((one) => one.subject === subject)))
      this.violate(world, `${scope.name} seats a recalled member again`);
    const seated = effects.filter(
      ({ height, change }) => height === decided.height && change.what === SEATED,
    );
    const isElection = decided === election;
    const endsWallUs = seated.map(({ change }, order) => {
      // Seats filled together have terms staggered by a third. The successor of a recalled member serves the rest of
      // that term.
      const lastsUs = track?.lastsUs ?? NEVER_US;
      if (isElection)
        return lastsUs === NEVER_US ? NEVER_US : atWallUs + Math.floor((lastsUs * (SEATS - order)) / SEATS);
      const isEnded = (one: Effect): boolean =>
        recalled.includes(one.change) && placeOf(one.change) === placeOf(change);
      return effects.find(isEnded)?.untilWallUs;
    });
    if (
      seated.some(
        ({ fromWallUs, untilWallUs }, i) =>
          fromWallUs !== atWallUs || untilWallUs !== (endsWallUs[i] ?? untilWallUs),
      )
    )
      this.violate(world, `${scope.name} fills a seat with the wrong term`);
    if (seated.some(({ change }) => standing(election).every(({ subject }) => subject !== change.subject)))
      this.violate(world, `${scope.name} seats a candidate who has not agreed to stand`);
    if (new Set(sitting.map(({ subject }) => subject)).size < sitting.length)
      this.violate(world, `${scope.name} gives two seats to one member`);
    if (before.some((one) => !recalled.includes(one) && !sitting.includes(one)))
      this.violate(world, `${scope.name} unseats a member whose term is not over`);
    const isGone = ({ subject }: Change): boolean =>
      effects.some(
        ({ change, height }) =>
          change.what === UNSEATED && height > election.height && wasSeated(effects, change, height, subject),
      );
    const able = standing(election).filter((one) => !isGone(one));
    const left = able.filter(({ subject }) => sitting.every((one) => one.subject !== subject));
    if (sitting.length < SEATS && left.length > 0)
      this.violate(
        world,
        `${scope.name} fills only ${sitting.length} seats although ${left.length} more candidates stand`,
      );
    if (!isElection) return;
    const { changes } = election.proposal!;
    const positionOf = ({ subject }: Change): number => changes.findIndex((one) => one.subject === subject);
    const rule = world.writtenDecisions
      .effectsOf(machine, scope)
      .findLast(
        (one) =>
          one.what === RULED &&
          one.name === 'method' &&
          one.fromWallUs <= atWallUs &&
          atWallUs < one.untilWallUs,
      );
    const voters = world.writtenDecisions
      .votersOn(machine, scope, election.height)
      .map(({ whom }) => machine.node.pure.peerOf(whom));
    const contest = {
      method: rule?.value ?? 0,
      seats: SEATS,
      sitting: before.map(positionOf),
      papers: papersOf(election, voters),
    };
    const running = able.map(positionOf).filter((one) => !contest.sitting.includes(one));
    const winners = seated.map(({ change }) => positionOf(change));
    const first = [...winners, ...running.filter((one) => !winners.includes(one))];
    if (!canWin(contest, winners, [...first, ...contest.sitting.filter((one) => one >= 0)]))
      this.violate(world, `${scope.name} seats other candidates than its ballots elect`);
  }
}

function placeOf({ name }: Change): string {
  return name.split('@')[0];
}

function sittingAt(effects: readonly Effect[], wallUs: number): Change[] {
  const seats = new Map<string, Change>();
  for (const { change, fromWallUs, untilWallUs } of effects) {
    if (wallUs < fromWallUs || wallUs >= untilWallUs) continue;
    const place = placeOf(change);
    if (change.what === SEATED) seats.set(place, change);
    if (change.what === UNSEATED) seats.delete(place);
  }
  return [...seats.values()];
}

/** Returns true if `subject` held the seat that a decision recalled. */
function wasSeated(
  effects: readonly Effect[],
  unseated: Change,
  height: number,
  subject: number | null,
): boolean {
  const place = placeOf(unseated);
  const before = effects.filter((one) => one.height < height && one.change.what === SEATED);
  return before.findLast(({ change }) => placeOf(change) === place)?.change.subject === subject;
}

/** Returns the candidates who agreed to stand, which they do by naming themselves on their own ballot. */
function standing({ proposal, ballots }: Entry): Change[] {
  return proposal!.changes.filter(({ subject }, place) =>
    ballots.some(({ operator, choice }) => operator === subject && choice.includes(place)),
  );
}
