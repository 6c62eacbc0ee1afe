import { drawKeyed, keyOfName } from '../engine/seeds.ts';
import type {
  Behaviour,
  ResolvedGovernance,
  ResolvedPeople,
  ResolvedProposal,
} from '../scenario/resolved-governance.ts';

/** Salts for random sampling. */
const WISH = 1;
const MOOD = 2;
const TURNOUT = 3;
const PRICE = 4;
const COMMENT = 5;

const HONEST: ResolvedPeople = { operators: [], are: 'honest', votesPpm: 1_000_000 };
const WORDS = 4_294_967_296;

/** A voting body's rules, and its operators' names by number. */
export interface Electors {
  readonly governance: ResolvedGovernance;
  nameOf(number: number): string;
}

/**
 * A spatial model of the operators' private preferences, and of who controls each vote. Nodes never see it.
 *
 * Samples are keyed by name, so adding an operator or proposal does not change anyone else's opinion.
 */
export class Opinions {
  private readonly root: number;
  private readonly electors: Electors;

  constructor(root: number, electors: Electors) {
    this.root = root;
    this.electors = electors;
  }

  peopleOf(number: number): ResolvedPeople {
    return this.electors.governance.people.findLast(({ operators }) => operators.includes(number)) ?? HONEST;
  }

  /** Returns true if an operator behaves in this way, as its main behaviour or as a further habit. */
  hasHabit(number: number, habit: Behaviour): boolean {
    const { are, also } = this.peopleOf(number);
    return are === habit || also?.some((one) => one === habit) === true;
  }

  /** Returns the operator who controls this operator's vote: itself, its ringleader, its briber or its Sybil owner. */
  controllerOf(number: number): number {
    const { are, operators, whom, pays } = this.peopleOf(number);
    if (are === 'colluding') return operators[0];
    if (are === 'sybils') return whom!;
    return are === 'bribed' && pays! >= this.priceOf(number) ? whom! : number;
  }

  /** Samples an operator's bribe price uniformly from 0 to 2. */
  private priceOf(number: number): number {
    return 2 * this.draw(number, PRICE, 0, 0);
  }

  /** Returns an operator's ideal point in a two-dimensional policy space. The status quo is at the origin. */
  wishOf(number: number): readonly [number, number] {
    return [this.normal(number, WISH, 0), this.normal(number, WISH, 1)];
  }

  /** Returns an operator's utility of a proposal relative to the status quo. */
  utilityOf(number: number, { appeal, position, name }: ResolvedProposal): number {
    const [x, y] = this.wishOf(number);
    const [toX, toY] = position;
    const nearer = 2 * (x * toX + y * toY) - (toX * toX + toY * toY);
    return nearer + appeal + this.normal(number, MOOD, keyOfName(name));
  }

  /** Returns true if an operator privately favours a proposal. */
  wants(number: number, proposal: ResolvedProposal): boolean {
    if (proposal.unwantedBy.includes(number)) return false;
    return proposal.wantedBy.includes(number) || this.utilityOf(number, proposal) > 0;
  }

  /** Returns true if an operator votes yes, which depends on who controls its vote. */
  isFor(number: number, proposal: ResolvedProposal): boolean {
    if (this.hasHabit(number, 'rubber-stamping')) return true;
    return this.wants(this.controllerOf(number), proposal);
  }

  /** Ranks the candidates' indexes by distance from the controller's ideal point. A candidate ranks itself first. */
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

  /** Samples whether an operator votes. Turnout falls with `others` (recent ballots). With null, for an extended vote, all do. */
  takesPart(number: number, { name }: ResolvedProposal, others: number | null): boolean {
    const { are, votesPpm } = this.peopleOf(number);
    if (are === 'absent' || (are === 'delegating' && votesPpm === 0)) return false;
    if (others === null) return true;
    let share = votesPpm / 1_000_000;
    for (let i = 0; i < others; i++) share *= 1 - this.electors.governance.tiresPpm / 1_000_000;
    return this.draw(number, TURNOUT, keyOfName(name), 0) < share;
  }

  comments(number: number, { name }: ResolvedProposal): boolean {
    const { commentsPpm = 0 } = this.peopleOf(number);
    return this.draw(number, COMMENT, keyOfName(name), 0) < commentsPpm / 1_000_000;
  }

  /** Returns a uniform sample in [0, 1). */
  private draw(number: number, what: number, about: number, part: number): number {
    const key = keyOfName(this.electors.nameOf(number));
    return drawKeyed(drawKeyed(this.root, key, what), about, part) / WORDS;
  }

  /** Approximates a standard normal sample by summing twelve uniforms, because `Math.log` differs between engines. */
  private normal(number: number, what: number, about: number): number {
    let sum = -6;
    for (let part = 0; part < 12; part++) sum += this.draw(number, what, about, part);
    return sum;
  }
}
