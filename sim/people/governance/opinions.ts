import { drawKeyed, keyOfName } from '../../engine/seeds.ts';
import { expectBoolean, expectOneOf, guard, type RunPosition } from '../../extensions/guard.ts';
import { KeyedRandom, randomRoot } from '../../extensions/random.ts';
import { findDefinition, type Found } from '../../extensions/registry.ts';
import type { Vote, VoterContext, VoterView } from '../../extensions/voter-behaviour.ts';
import { candidatesOf, sideOf } from './slates.ts';
import type {
  Behaviour,
  ResolvedGovernance,
  ResolvedPeople,
  ResolvedProposal,
} from '../../scenario/governance/resolved-governance.ts';

/** Salts for random sampling. */
const WISH = 1;
const MOOD = 2;
const TURNOUT = 3;
const PRICE = 4;
const COMMENT = 5;

const HONEST: ResolvedPeople = { operators: [], are: 'honest', votesPpm: 1_000_000 };
const WORDS = 4_294_967_296;
const NO_EXPERIENCE = Object.freeze({});
const NO_RUN: RunPosition = { scenario: { seed: 0 }, nowUs: 0 };
/** The built-in behaviours have no parameters and take no samples of their own. */
const BUILT_IN_CONTEXT: VoterContext = {
  parameters: {},
  random: new KeyedRandom(0, 0),
  state: {},
  month: null,
  cluster: '',
  person: '',
};
const expectVote = expectOneOf('yes', 'no', 'abstain');

/** A voting body's rules, and its operators' names by number. */
export interface Electors {
  readonly governance: ResolvedGovernance;
  /** The current month of an aggregate run, from 1. */
  readonly month?: number;
  /** Returns a name of the form `operator 2 of france`. */
  nameOf(number: number): string;
  /** Returns the figures that a voter behaviour sees as `experience`. */
  experienceOf?(number: number): VoterView['experience'];
}

/**
 * A spatial model of the operators' private preferences, and of who controls each vote. Nodes never see it.
 *
 * Samples are keyed by name, so adding an operator or proposal does not change anyone else's opinion.
 */
export class Opinions {
  private readonly root: number;
  private readonly electors: Electors;
  private readonly run: RunPosition;
  private readonly behaviours = new Map<string, Found<'voterBehaviours'>>();
  private readonly states = new Map<string, VoterContext['state']>();

  /** `run` is needed only to call behaviours from extensions. */
  constructor(root: number, electors: Electors, run: RunPosition = NO_RUN) {
    this.run = run;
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
    if (are === 'colluding') return whom ?? operators[0];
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

  /** Returns true if an operator votes yes. */
  isFor(number: number, proposal: ResolvedProposal): boolean {
    return this.voteOf(number, proposal) === 'yes';
  }

  /** Returns the vote that an operator casts if it takes part. */
  voteOf(number: number, proposal: ResolvedProposal): Vote {
    const { also } = this.peopleOf(number);
    if (also?.includes('abstaining') === true) return 'abstain';
    if (also?.includes('rubber-stamping') === true) return 'yes';
    const found = this.behaviourOf(number);
    const voter = new Situation(this, number, proposal, true);
    const context = this.contextOf(number, proposal, 'vote');
    return guard(found, this.run, () => found.definition.vote(voter, context), expectVote);
  }

  experienceOf(number: number): VoterView['experience'] {
    return this.electors.experienceOf?.(number) ?? NO_EXPERIENCE;
  }

  private behaviourOf(number: number): Found<'voterBehaviours'> {
    const { are, behaviour } = this.peopleOf(number);
    const name = behaviour?.name ?? are;
    let found = this.behaviours.get(name);
    if (found === undefined)
      this.behaviours.set(name, (found = findDefinition(this.run.scenario, 'voterBehaviours', name)));
    return found;
  }

  private contextOf(number: number, { name }: ResolvedProposal, hook: string): VoterContext {
    const { behaviour } = this.peopleOf(number);
    if (behaviour === undefined) return BUILT_IN_CONTEXT;
    const root = randomRoot(this.run.scenario.seed, hook);
    const person = this.electors.nameOf(number);
    const random = new KeyedRandom(root, keyOfName(person), keyOfName(name));
    if (!this.states.has(behaviour.name)) this.states.set(behaviour.name, {});
    return {
      parameters: { ...behaviour.parameters },
      random,
      state: this.states.get(behaviour.name)!,
      month: this.electors.month ?? null,
      cluster: person.split(' of ')[1],
      person,
    };
  }

  /**
   * Returns an operator's ranking of an election's candidates, as indexes. The criteria are, in order: the operator
   * itself, the slate in `for`, the candidates with its own controller, and distance from that controller's ideal point.
   */
  prefer(number: number, election: ResolvedProposal): number[] {
    const candidates = candidatesOf(election);
    const places = candidates.map((_, place) => place);
    if (this.hasHabit(number, 'rubber-stamping')) return places;
    const controller = this.controllerOf(number);
    const [x, y] = this.wishOf(controller);
    const side = sideOf(controller, election);
    const criteria = candidates.map((candidate) => {
      const [toX, toY] = this.wishOf(candidate);
      return [
        candidate === number ? 0 : 1,
        sideOf(candidate, election) > 0 ? -side : 0,
        this.controllerOf(candidate) === controller ? 0 : 1,
        (toX - x) * (toX - x) + (toY - y) * (toY - y),
      ];
    });
    return places.sort(
      (one, other) => criteria[one].map((value, i) => value - criteria[other][i]).find(Boolean) ?? 0,
    );
  }

  /** Returns true if an operator votes. `others` is the number of recent ballots, or null in an extended vote. */
  takesPart(number: number, proposal: ResolvedProposal, others: number | null): boolean {
    const turnsOut = this.turnsOut(number, proposal, others);
    const found = this.behaviourOf(number);
    if (found.definition.takesPart === undefined) return turnsOut;
    const voter = new Situation(this, number, proposal, turnsOut);
    const context = this.contextOf(number, proposal, 'takesPart');
    return guard(found, this.run, () => found.definition.takesPart!(voter, context), expectBoolean);
  }

  /** Samples turnout, which falls with each recent ballot. In an extended vote, all operators turn out. */
  private turnsOut(number: number, { name }: ResolvedProposal, others: number | null): boolean {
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
    return drawKeyed(this.streamOf(number, what), about, part) / WORDS;
  }

  private streamOf(number: number, what: number): number {
    return drawKeyed(this.root, keyOfName(this.electors.nameOf(number)), what);
  }

  /** Approximates a standard normal sample by summing twelve uniforms, because `Math.log` differs between engines. */
  private normal(number: number, what: number, about: number): number {
    const stream = this.streamOf(number, what);
    let sum = -6;
    for (let part = 0; part < 12; part++) sum += drawKeyed(stream, about, part) / WORDS;
    return sum;
  }
}

/** A voter's view. Preferences are computed on demand, because each takes dozens of samples. */
class Situation implements VoterView {
  readonly operator: number;
  readonly turnsOut: boolean;
  readonly #opinions: Opinions;
  readonly #proposal: ResolvedProposal;

  constructor(opinions: Opinions, operator: number, proposal: ResolvedProposal, turnsOut: boolean) {
    this.operator = operator;
    this.turnsOut = turnsOut;
    this.#opinions = opinions;
    this.#proposal = proposal;
  }

  get proposal(): VoterView['proposal'] {
    const { name, track, appeal, position } = this.#proposal;
    return { name, track, appeal, position: [...position] };
  }

  get utility(): number {
    return this.#opinions.utilityOf(this.operator, this.#proposal);
  }

  get wants(): boolean {
    return this.#opinions.wants(this.operator, this.#proposal);
  }

  get controllerWants(): boolean {
    return this.#opinions.wants(this.#opinions.controllerOf(this.operator), this.#proposal);
  }

  get experience(): VoterView['experience'] {
    return { ...this.#opinions.experienceOf(this.operator) };
  }
}
