import type { Seats } from './seats.ts';
import type { WeightedBallot } from './delegation.ts';

/** Fixed-point units per vote. Remainders are discarded, as in Scottish council elections. */
export const UNITS_PER_VOTE = 100_000;

/** Each candidate's total, in PARTS. */
export type Stage = readonly number[];

/** The holder of an exhausted ballot. */
export const NOBODY = -1;

/** Returns a ballot's most preferred candidate among `places`. */
export function firstPreference(choice: readonly number[], places: readonly number[]): number {
  return choice.find((place) => places.includes(place)) ?? NOBODY;
}

/**
 * A single transferable vote count with the Droop quota. A winner's surplus moves to the next preferences on all its
 * ballots at reduced value (weighted inclusive Gregory method). An excluded candidate's ballots keep their value.
 */
export class TransferCount {
  /** The first stage holds the first preferences. */
  readonly stages: Stage[] = [];
  readonly quota: number;
  private readonly seats: Seats;
  private readonly weightedBallots: readonly WeightedBallot[];
  protected readonly draws: readonly number[];
  private readonly votes: number[];
  /** For each ballot, its current candidate and its value per vote. */
  private readonly holders: number[];
  private readonly values: number[];

  /** `draws` breaks ties that persist through all stages; the lowest wins. */
  constructor(seats: Seats, weightedBallots: readonly WeightedBallot[], draws: readonly number[]) {
    const places = [...seats.contenders, ...seats.sitting];
    this.seats = seats;
    this.weightedBallots = weightedBallots;
    this.draws = draws;
    this.votes = draws.map(() => 0);
    this.holders = weightedBallots.map(({ choice }) => firstPreference(choice, places));
    this.values = weightedBallots.map(() => UNITS_PER_VOTE);
    let valid = 0;
    for (const [i, holder] of this.holders.entries()) {
      if (holder === NOBODY) continue;
      valid += weightedBallots[i].votes;
      this.votes[holder] += weightedBallots[i].votes * UNITS_PER_VOTE;
    }
    const allSeats = seats.vacant + seats.sitting.length;
    this.quota = (Math.floor(valid / (allSeats + 1)) + 1) * UNITS_PER_VOTE;
    this.stages.push([...this.votes]);
  }

  run(): void {
    const { seats } = this;
    for (;;) {
      this.elect((place) => this.votes[place] >= this.quota);
      if (seats.hasRoomForAll()) this.elect(() => true);
      if (seats.vacant <= 0 || seats.contenders.length === 0) return;
      this.transferNext();
    }
  }

  private elect(isElected: (place: number) => boolean): void {
    for (const place of this.sort(this.seats.contenders))
      if (isElected(place) && this.seats.isOpenTo(place)) this.seats.elect(place);
  }

  /** Transfers from an ineligible candidate, or else the largest surplus, or else from the weakest candidate. */
  private transferNext(): void {
    const { seats } = this;
    const order = this.sort(seats.contenders);
    const barred = order.findLast((place) => !seats.isOpenTo(place));
    const richest = this.sort([...seats.elected, ...seats.sitting]).at(0);
    if (barred === undefined && richest !== undefined && this.votes[richest] > this.quota) {
      this.transfer(richest, this.quota);
      return;
    }
    const excluded = barred ?? order.findLast((place) => seats.canSpare(place))!;
    seats.exclude(excluded);
    this.transfer(excluded, 0);
  }

  /** Transfers all but `left` of a candidate's votes. */
  private transfer(from: number, left: number): void {
    const had = this.votes[from];
    for (let i = 0; i < this.weightedBallots.length; i++) {
      if (this.holders[i] !== from) continue;
      const { choice, votes } = this.weightedBallots[i];
      const to = firstPreference(choice, this.seats.contenders);
      const value = had === 0 ? 0 : Math.floor((this.values[i] * (had - left)) / had);
      this.holders[i] = to;
      this.values[i] = value;
      if (to !== NOBODY) this.votes[to] += value * votes;
    }
    this.votes[from] = left;
    this.stages.push([...this.votes]);
  }

  /** Sorts by votes, descending. Ties are broken by the latest stage at which the totals differed. */
  protected sort(places: readonly number[]): number[] {
    return [...places].sort((one, other) => {
      for (let i = this.stages.length - 1; i >= 0; i--) {
        const difference = this.stages[i][other] - this.stages[i][one];
        if (difference !== 0) return difference;
      }
      return this.draws[one] - this.draws[other];
    });
  }
}
