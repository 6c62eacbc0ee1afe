import type { Seats } from '../councils/seats.ts';
import type { Paper } from './delegation.ts';

/** Votes are transferred in parts of so many to one, and what is left over is lost, as in elections to Scottish councils. */
export const PARTS = 100_000;

/** What each candidate has, in parts of votes. */
export type Stage = readonly number[];

/** Who has a paper that names nobody who is left. */
export const NOBODY = -1;

/** The first of those asked for whom a paper prefers. */
export function firstOf(choice: readonly number[], places: readonly number[]): number {
  return choice.find((place) => places.includes(place)) ?? NOBODY;
}

/**
 * A count by single transferable vote with the Droop quota. What an elected candidate has beyond the quota goes on to the next preference on all
 * of its papers, at a part of their value (the weighted inclusive Gregory method); so do, whole, the papers of whoever is excluded.
 */
export class TransferCount {
  /** From the first preferences on. */
  readonly stages: Stage[] = [];
  readonly quota: number;
  private readonly seats: Seats;
  private readonly papers: readonly Paper[];
  private readonly draws: readonly number[];
  private readonly votes: number[];
  /** Of each paper: who has it, and what one vote on it is worth. */
  private readonly holders: number[];
  private readonly values: number[];

  /** `draws` settle what is equal at all stages: the lowest wins. */
  constructor(seats: Seats, papers: readonly Paper[], draws: readonly number[]) {
    const places = [...seats.contenders, ...seats.sitting];
    this.seats = seats;
    this.papers = papers;
    this.draws = draws;
    this.votes = draws.map(() => 0);
    this.holders = papers.map(({ choice }) => firstOf(choice, places));
    this.values = papers.map(() => PARTS);
    let valid = 0;
    for (const [i, holder] of this.holders.entries()) {
      if (holder === NOBODY) continue;
      valid += papers[i].votes;
      this.votes[holder] += papers[i].votes * PARTS;
    }
    const allSeats = seats.vacant + seats.sitting.length;
    this.quota = (Math.floor(valid / (allSeats + 1)) + 1) * PARTS;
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

  /** The votes of whoever cannot be elected any more go on first; then surpluses, the greatest first; then the votes of who has least. */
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

  /** Leaves a candidate so many of its votes. */
  private transfer(from: number, left: number): void {
    const had = this.votes[from];
    for (let i = 0; i < this.papers.length; i++) {
      if (this.holders[i] !== from) continue;
      const { choice, votes } = this.papers[i];
      const to = firstOf(choice, this.seats.contenders);
      const value = had === 0 ? 0 : Math.floor((this.values[i] * (had - left)) / had);
      this.holders[i] = to;
      this.values[i] = value;
      if (to !== NOBODY) this.votes[to] += value * votes;
    }
    this.votes[from] = left;
    this.stages.push([...this.votes]);
  }

  /** Who has most first; among equals who had more at the latest stage at which they differed. */
  private sort(places: readonly number[]): number[] {
    return [...places].sort((one, other) => {
      for (let i = this.stages.length - 1; i >= 0; i--) {
        const difference = this.stages[i][other] - this.stages[i][one];
        if (difference !== 0) return difference;
      }
      return this.draws[one] - this.draws[other];
    });
  }
}
