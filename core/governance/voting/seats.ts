import { record, upTo, type Of } from '../../kernel/shape.ts';
import { MAX_OPTIONS } from '../documents/documents.ts';

export const METHODS = ['single transferable vote', 'plurality', 'lot'] as const;
export const TRANSFERABLE = 0;
export const PLURALITY = 1;
export const LOTTERY = 2;

/** Election rules (R8.2-9). */
const electionShape = record({
  method: upTo(METHODS.length - 1),
  seats: upTo(MAX_OPTIONS),
  /** Maximum seats for candidates that one organisation controls. */
  seatsOfController: upTo(MAX_OPTIONS),
});
export type Election = Readonly<Of<typeof electionShape>>;

export const RUNNING = 0;
/** The candidate is skipped on every ballot. */
export const WITHDRAWN = 1;
/** The candidate already has a seat and keeps it. */
export const SEATED = 2;

export interface Candidate {
  readonly standing: typeof RUNNING | typeof WITHDRAWN | typeof SEATED;
  /** Equal for all candidates that one organisation controls. */
  readonly controller: number;
  /** The rank of the candidate's id. */
  readonly rank: number;
}

/** Tracks the vacant seats and remaining candidates during a count. Candidates are identified by ballot index. */
export class Seats {
  readonly elected: number[] = [];
  readonly sitting: readonly number[];
  contenders: readonly number[];
  vacant: number;
  private readonly candidates: readonly Candidate[];
  private readonly rooms = new Map<number, number>();

  constructor(election: Election, candidates: readonly Candidate[]) {
    const placesOf = (standing: number): number[] =>
      candidates.flatMap((one, place) => (one.standing === standing ? [place] : []));
    this.candidates = candidates;
    this.contenders = placesOf(RUNNING);
    this.sitting = placesOf(SEATED);
    this.vacant = election.seats - this.sitting.length;
    for (const { controller } of candidates) this.rooms.set(controller, election.seatsOfController);
    for (const place of this.sitting) this.takeRoom(place);
  }

  elect(place: number): void {
    this.exclude(place);
    this.takeRoom(place);
    this.elected.push(place);
    this.vacant--;
  }

  exclude(place: number): void {
    this.contenders = this.contenders.filter((other) => other !== place);
  }

  isOpenTo(place: number): boolean {
    return this.vacant > 0 && this.roomOf(place) > 0;
  }

  /** Returns true if every remaining candidate can be seated. */
  hasRoomForAll(): boolean {
    return this.contenders.length <= this.vacant && this.contenders.every((place) => !this.isCrowded(place));
  }

  /** Returns true if the candidate can be excluded without leaving more seats vacant, given the limit per organisation. */
  canSpare(place: number): boolean {
    if (this.isCrowded(place)) return true;
    const seatable = this.contenders.filter(
      (one) => this.withSameController(one).indexOf(one) < this.roomOf(one),
    );
    return seatable.length > this.vacant;
  }

  /** Returns true if the candidate's organisation has more remaining candidates than seats that it may still win. */
  private isCrowded(place: number): boolean {
    return this.withSameController(place).length > this.roomOf(place);
  }

  private withSameController(place: number): number[] {
    const { controller } = this.candidates[place];
    return this.contenders.filter((other) => this.candidates[other].controller === controller);
  }

  private roomOf(place: number): number {
    return this.rooms.get(this.candidates[place].controller)!;
  }

  private takeRoom(place: number): void {
    this.rooms.set(this.candidates[place].controller, this.roomOf(place) - 1);
  }
}
