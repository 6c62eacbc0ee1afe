import { drawKeyed, keyOfName } from '../engine/seeds.ts';
import type {
  Behaviour,
  ResolvedGovernance,
  ResolvedPeople,
  ResolvedProposal,
} from '../scenario/resolved-governance.ts';

/** What draws are for. */
const WISH = 1;
const MOOD = 2;
const TURNOUT = 3;
const PRICE = 4;
const COMMENT = 5;

const HONEST: ResolvedPeople = { operators: [], are: 'honest', votesPpm: 1_000_000 };
const WORDS = 4_294_967_296;

/** Those who decide together: how, and what each of them is called wherever it decides, by number. */
export interface Electors {
  readonly governance: ResolvedGovernance;
  nameOf(number: number): string;
}

/**
 * What operators truly want, and who truly decides for each. Nodes and other operators never see it: only metrics and
 * invariants may ask. All is drawn by names, so that one more operator or proposal changes nobody's mind.
 */
export class Opinions {
  private readonly root: number;
  private readonly electors: Electors;

  constructor(root: number, electors: Electors) {
    this.root = root;
    this.electors = electors;
  }

  /** What an operator is like. */
  peopleOf(number: number): ResolvedPeople {
    return this.electors.governance.people.findLast(({ operators }) => operators.includes(number)) ?? HONEST;
  }

  /** Returns true if an operator behaves in this way, as its main behaviour or as a further habit. */
  hasHabit(number: number, habit: Behaviour): boolean {
    const { are, also } = this.peopleOf(number);
    return are === habit || also?.some((one) => one === habit) === true;
  }

  /** Who decides for an operator: itself, who leads it, who has bribed it, or whose other name it is. */
  controllerOf(number: number): number {
    const { are, operators, whom, pays } = this.peopleOf(number);
    if (are === 'colluding') return operators[0];
    if (are === 'sybils') return whom!;
    return are === 'bribed' && pays! >= this.priceOf(number) ? whom! : number;
  }

  /** What a bribed operator asks for: evenly from 0 to 2. */
  private priceOf(number: number): number {
    return 2 * this.draw(number, PRICE, 0, 0);
  }

  /** What an operator wishes for in two questions, where the cluster is at 0, 0. */
  wishOf(number: number): readonly [number, number] {
    return [this.normal(number, WISH, 0), this.normal(number, WISH, 1)];
  }

  /** How much better than what there is a proposal seems to an operator. */
  utilityOf(number: number, { appeal, position, name }: ResolvedProposal): number {
    const [x, y] = this.wishOf(number);
    const [toX, toY] = position;
    const nearer = 2 * (x * toX + y * toY) - (toX * toX + toY * toY);
    return nearer + appeal + this.normal(number, MOOD, keyOfName(name));
  }

  /** Whether an operator itself wants what is proposed. */
  wants(number: number, proposal: ResolvedProposal): boolean {
    if (proposal.unwantedBy.includes(number)) return false;
    return proposal.wantedBy.includes(number) || this.utilityOf(number, proposal) > 0;
  }

  /** Whether it votes for that, as whoever decides for it wants. */
  isFor(number: number, proposal: ResolvedProposal): boolean {
    if (this.hasHabit(number, 'rubber-stamping')) return true;
    return this.wants(this.controllerOf(number), proposal);
  }

  /** Places of candidates on a ballot, those first who wish for what the operator does: itself, if it stands. */
  prefer(number: number, candidates: readonly number[]): number[] {
    const places = candidates.map((_, place) => place);
    if (this.hasHabit(number, 'rubber-stamping')) return places;
    const [x, y] = this.wishOf(this.controllerOf(number));
    const distances = candidates.map((candidate) => {
      const [toX, toY] = this.wishOf(candidate);
      return candidate === number ? -1 : (toX - x) * (toX - x) + (toY - y) * (toY - y);
    });
    return places.sort((one, other) => distances[one] - distances[other]);
  }

  /** Whether an operator takes part in a ballot, having been asked to cast so many others lately; null: it has been alarmed, and does. */
  takesPart(number: number, { name }: ResolvedProposal, others: number | null): boolean {
    const { are, votesPpm } = this.peopleOf(number);
    if (are === 'absent' || (are === 'delegating' && votesPpm === 0)) return false;
    if (others === null) return true;
    let share = votesPpm / 1_000_000;
    for (let i = 0; i < others; i++) share *= 1 - this.electors.governance.tiresPpm / 1_000_000;
    return this.draw(number, TURNOUT, keyOfName(name), 0) < share;
  }

  /** Whether an operator has something to say about a proposal. */
  comments(number: number, { name }: ResolvedProposal): boolean {
    const { commentsPpm = 0 } = this.peopleOf(number);
    return this.draw(number, COMMENT, keyOfName(name), 0) < commentsPpm / 1_000_000;
  }

  /** From 0 to 1. */
  private draw(number: number, what: number, about: number, part: number): number {
    const key = keyOfName(this.electors.nameOf(number));
    return drawKeyed(drawKeyed(this.root, key, what), about, part) / WORDS;
  }

  /** Around 0, about 1 away: a sum of twelve, since the last digit of a logarithm differs between engines. */
  private normal(number: number, what: number, about: number): number {
    let sum = -6;
    for (let part = 0; part < 12; part++) sum += this.draw(number, what, about, part);
    return sum;
  }
}
