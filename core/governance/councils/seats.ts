import { record, upTo, type Of } from '../../kernel/shape.ts';
import { MAX_OPTIONS } from '../documents/documents.ts';

export const METHODS = ['single transferable vote', 'plurality', 'lot'] as const;
export const TRANSFERABLE = 0;
export const PLURALITY = 1;
export const LOT = 2;

/** R8.2-9: how seats are filled, as data. */
export const electionShape = record({
  method: upTo(METHODS.length - 1),
  seats: upTo(MAX_OPTIONS),
  /** Candidates of one controller can have so many of them. */
  seatsOfController: upTo(MAX_OPTIONS),
});
export type Election = Readonly<Of<typeof electionShape>>;

export const STANDS = 0;
/** Papers are read as if it were not on them. */
export const WITHDRAWN = 1;
/** It has one of the seats and keeps it. */
export const SITS = 2;

export interface Candidate {
  readonly standing: typeof STANDS | typeof WITHDRAWN | typeof SITS;
  /** The same number for all that are run by one organisation. */
  readonly controller: number;
  /** That of its id. */
  readonly rank: number;
}

/** Who can still have one of the seats that are vacant. Candidates are known by their places on the ballot. */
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
    this.contenders = placesOf(STANDS);
    this.sitting = placesOf(SITS);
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

  /** Whether all who are left can have a seat. */
  hasRoomForAll(): boolean {
    return this.contenders.length <= this.vacant && this.contenders.every((place) => !this.isCrowded(place));
  }

  /** Whether as many seats can be filled without it: who else is left may be of one controller. */
  canSpare(place: number): boolean {
    if (this.isCrowded(place)) return true;
    const seatable = this.contenders.filter((one) => this.comradesOf(one).indexOf(one) < this.roomOf(one));
    return seatable.length > this.vacant;
  }

  /** Whether more of its controller contend than can be elected. */
  private isCrowded(place: number): boolean {
    return this.comradesOf(place).length > this.roomOf(place);
  }

  private comradesOf(place: number): number[] {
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
