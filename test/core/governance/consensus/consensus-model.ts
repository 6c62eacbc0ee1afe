import fc from 'fast-check';
import {
  advanceHeight,
  beginHeight,
  addRecoveryAnswer,
  OFFER,
  PRECOMMIT,
  resumeHeight,
  type ConsensusState,
  type Progress,
  type ConsensusInput,
} from '../../../../core/governance/consensus/consensus.ts';
import type { Vote } from '../../../../core/governance/documents/documents.ts';
import {
  findEquivocations,
  NONE,
  type OfferTerms,
} from '../../../../core/governance/consensus/vote-groups.ts';
import { NEVER_US } from '../../../../core/kernel/time.ts';

/** Number of log entries that the validators must decide. */
const HEIGHTS = 2;
const CHAIN = 'chain';

interface Sent {
  readonly offer?: OfferTerms;
  readonly vote?: Vote;
}

interface Disk {
  consensus: ConsensusState;
  /** Decided entries, by height. */
  readonly chain: string[];
  readonly known: Set<Sent>;
}

interface Validator {
  readonly operator: number;
  disk: Disk;
  backup: Disk;
  nowUs: number;
  boot: number;
  last: Progress | null;
  /** Height at which the validator lost state. It counts as faulty until it recovers there. */
  forgotAt: number;
}

interface Answer {
  readonly to: Validator;
  readonly boot: number;
  readonly from: number;
  readonly height: number;
  readonly round: number;
  readonly known: readonly Sent[];
}

const ACTIONS = ['hear', 'catch up', 'wait', 'ask', 'answer', 'crash', 'wipe', 'save', 'restore'] as const;
/** An action, a mask of the affected validators (see `isIn`), and a random parameter. */
type Action = readonly [(typeof ACTIONS)[number], number, number];

export interface ConsensusSchedule {
  readonly operators: number;
  readonly adversaries: number;
  /** If true, votes that would complete a validator's quorum are withheld until the recovery phase. */
  readonly isSecret: boolean;
  readonly actions: readonly Action[];
}

/** Returns the tolerated number of Byzantine operators: none of up to three, otherwise under a third. */
function mostAdversaries(operators: number): number {
  return operators <= 3 ? 0 : Math.floor((operators - 1) / 3);
}

function isQuorum(votes: number, operators: number): boolean {
  return operators <= 3 ? votes * 2 > operators : votes * 3 > operators * 2;
}

const WEIGHTS: Record<Action[0], number> = {
  hear: 60,
  'catch up': 2,
  wait: 20,
  ask: 10,
  answer: 4,
  crash: 1,
  wipe: 2,
  save: 2,
  restore: 1,
};

export function consensusSchedules(
  sizes: readonly number[],
  length: number,
): fc.Arbitrary<ConsensusSchedule> {
  const kinds = ACTIONS.map((kind) => ({ weight: WEIGHTS[kind], arbitrary: fc.constant(kind) }));
  const action = fc.tuple(fc.oneof(...kinds), fc.nat(0x3fff), fc.nat(0xffff));
  return fc
    .record({
      operators: fc.constantFrom(...sizes),
      adversaries: fc.nat(2),
      isSecret: fc.boolean(),
      actions: fc.array(action, { minLength: length >> 1, maxLength: length, size: 'max' }),
    })
    .map((play) => ({ ...play, adversaries: Math.min(play.adversaries, mostAdversaries(play.operators)) }));
}

/** Consensus model with one validator per operator. The last `adversaries` are Byzantine and may equivocate. */
class Model {
  readonly validators: Validator[];
  private readonly operators: number[];
  private readonly adversaries: number[];
  private readonly sent: Sent[] = [];
  private readonly answers: Answer[] = [];
  private readonly decided = new Map<number, string>();

  private readonly isSecret: boolean;

  constructor({ operators, adversaries, isSecret }: Omit<ConsensusSchedule, 'actions'>) {
    this.isSecret = isSecret;
    this.operators = Array.from({ length: operators }, (_, i) => i);
    this.adversaries = this.operators.slice(operators - adversaries);
    this.validators = this.operators.slice(0, operators - adversaries).map((operator) => {
      const disk = { consensus: beginHeight(1, 0), chain: [], known: new Set<Sent>() };
      return { operator, disk, backup: copyOf(disk), nowUs: 0, boot: 0, last: null, forgotAt: 0 };
    });
  }

  act([kind, whose, how]: Action): void {
    for (const validator of this.validators) {
      if (!isIn(whose, validator.operator)) continue;
      // Vary the mask so that each validator receives from different peers.
      this.do(kind, validator, Math.imul(how + 1, validator.operator + 1) & 0xffff);
      // Occasionally leave stored votes unsent.
      if (how % 16 !== 0) this.sign(validator);
    }
  }

  private do(kind: Action[0], validator: Validator, how: number): void {
    switch (kind) {
      case 'hear':
        return this.hearRound(validator, how);
      case 'catch up':
        return this.hear(validator, (sent) => isIn(how, sent.operator));
      case 'wait':
        validator.nowUs = this.wakeOf(validator);
        return this.advance(validator);
      case 'ask':
        for (const asked of validator.last?.ask ?? []) if (isIn(how, asked)) this.ask(validator, asked);
        if (how % 4 !== 0) this.hearAnswers();
        return;
      case 'answer':
        this.hearAnswers();
        return;
      case 'crash':
        return this.start(validator, validator.disk);
      case 'wipe':
        if (!this.mayForget(validator)) return;
        forget(validator);
        return this.start(validator, { consensus: beginHeight(1, null), chain: [], known: new Set() });
      case 'save':
        validator.backup = copyOf(validator.disk);
        return;
      case 'restore':
        if (this.operators.length <= 3 || !this.mayForget(validator)) return;
        forget(validator);
        return this.start(validator, copyOf(validator.backup));
    }
  }

  /** Runs the recovery phase: all messages arrive immediately, and every validator must decide. */
  recover(): void {
    for (let i = 0; i < 400; i++) {
      if (this.validators.every(({ disk }) => disk.consensus.height > HEIGHTS)) return;
      const before = this.sent.length;
      for (const validator of this.validators) {
        for (const sent of this.sent) validator.disk.known.add(sent);
        this.advance(validator);
        this.sign(validator);
        for (const asked of validator.last?.ask ?? []) this.ask(validator, asked);
      }
      this.hearAnswers();
      if (this.sent.length > before) continue;
      const waitUs = Math.min(
        ...this.validators.map((validator) => this.wakeOf(validator) - validator.nowUs),
      );
      for (const validator of this.validators) validator.nowUs += waitUs;
    }
    const where = this.validators.map(
      ({ disk: { consensus } }) => `${consensus.height}/${consensus.round}/${consensus.step}`,
    );
    throw new Error(`no decision in the recovery phase: ${where.join(' ')}`);
  }

  /** Checks that no height has two provable entries, and that no honest validator equivocated. */
  check(): void {
    for (let height = 1; height <= HEIGHTS; height++) {
      const votes = this.sent.flatMap(({ vote }) => (vote?.height === height ? [vote] : []));
      const proven = new Set([this.decided.get(height)!]);
      const signers = new Map<string, Set<number>>();
      for (const { round, isPrecommit, entry, operator } of votes) {
        if (!isPrecommit || entry === NONE) continue;
        const key = `${round} ${entry}`;
        // Byzantine validators can add their signatures at any time.
        signers.set(key, (signers.get(key) ?? new Set(this.adversaries)).add(operator));
        if (isQuorum(signers.get(key)!.size, this.operators.length)) proven.add(entry);
      }
      if (proven.size > 1) throw new Error(`provable at height ${height}: ${[...proven].join(' and ')}`);
      const accused = findEquivocations(votes).find(([{ operator }]) => !this.adversaries.includes(operator));
      if (accused !== undefined)
        throw new Error(`an honest validator equivocated: ${JSON.stringify(accused)}`);
    }
  }

  private mayForget(validator: Validator): boolean {
    const others = this.validators.filter((other) => other !== validator && hasForgotten(other)).length;
    const bearable = this.operators.length <= 3 ? 1 : mostAdversaries(this.operators.length);
    // A sole operator has no peer from which to recover lost votes.
    return this.operators.length > 1 && this.adversaries.length + others < bearable;
  }

  private start(validator: Validator, disk: Disk): void {
    validator.disk = disk;
    disk.consensus = resumeHeight(disk.consensus, this.operators.length);
    validator.boot++;
    validator.nowUs = 0;
    this.advance(validator);
  }

  private advance(validator: Validator): void {
    const { disk } = validator;
    while (disk.consensus.height <= HEIGHTS) {
      const progress = (validator.last = advanceHeight(
        disk.consensus,
        this.sightOf(validator),
        validator.nowUs,
      ));
      disk.consensus = progress.consensus;
      if (progress.decided === null) return;
      const { height, wholeFrom } = disk.consensus;
      const { entry } = progress.decided;
      const other = this.decided.get(height) ?? entry;
      if (other !== entry) throw new Error(`decided at height ${height}: ${other} and ${entry}`);
      this.decided.set(height, entry);
      disk.chain.push(entry);
      disk.consensus = beginHeight(height + 1, wholeFrom);
    }
    validator.last = null;
  }

  private sightOf({ disk, operator }: Validator): ConsensusInput {
    const { height } = disk.consensus;
    const offers: OfferTerms[] = [];
    const votes: Vote[] = [];
    for (const { offer, vote } of disk.known) {
      if (offer?.height === height) offers.push(offer);
      if (vote?.height === height) votes.push(vote);
    }
    const own = `good ${height} of ${operator}`;
    return {
      chain: CHAIN,
      operators: this.operators,
      self: operator,
      offers,
      votes,
      entry: own,
      isValid: (entry) =>
        entry === own || offers.some((one) => one.entry === entry) ? entry.startsWith('good') : null,
      waitUs: 1000,
      growthUs: 500,
    };
  }

  private wakeOf({ last, nowUs }: Validator): number {
    return last === null || last.wakeAtUs === NEVER_US ? nowUs + 1000 : Math.max(nowUs, last.wakeAtUs);
  }

  private hear(validator: Validator, isReceived: (terms: Terms) => boolean): void {
    const { disk } = validator;
    for (const sent of this.sent) {
      const terms = termsOf(sent);
      if (terms.height !== disk.consensus.height || !isReceived(terms) || disk.known.has(sent)) continue;
      if (!this.isSecret || !this.wouldShow(validator, sent)) disk.known.add(sent);
    }
    this.advance(validator);
  }

  /** Returns true if this vote and the validator's own would complete a precommit quorum. */
  private wouldShow({ disk, operator }: Validator, { vote }: Sent): boolean {
    if (vote === undefined || !vote.isPrecommit || vote.entry === NONE) return false;
    const voters = new Set([operator, vote.operator]);
    for (const { vote: known } of disk.known) {
      if (known?.isPrecommit && known.entry === vote.entry && known.round === vote.round)
        voters.add(known.operator);
    }
    return isQuorum(voters.size, this.operators.length);
  }

  /** Delivers the selected operators' messages for the validator's current round. */
  private hearRound(validator: Validator, who: number): void {
    const { height, round, step } = validator.disk.consensus;
    for (const adversary of this.adversaries)
      if (isIn(who, adversary)) this.lie(adversary, { height, round, step }, who >> 8);
    this.hear(validator, (sent) => sent.round === round && isIn(who, sent.operator));
  }

  private sign(validator: Validator): void {
    const { offers, votes } = validator.disk.consensus;
    const signed = [
      ...offers.map((offer) => ({ offer })),
      ...votes.map((vote) => ({ vote: { ...vote, signature: '' } })),
    ];
    if (signed.length === 0) return;
    for (const sent of signed) {
      this.sent.push(sent);
      validator.disk.known.add(sent);
    }
    this.advance(validator);
  }

  private ask(validator: Validator, asked: number): void {
    const from = this.validators.find(({ operator }) => operator === asked);
    if (from === undefined) return;
    const { consensus, known } = from.disk;
    const { height, round } = consensus;
    this.answers.push({ to: validator, boot: validator.boot, from: asked, height, round, known: [...known] });
  }

  private hearAnswers(): void {
    for (const answer of this.answers.splice(0)) this.takeAnswer(answer);
  }

  private takeAnswer({ to, boot, from, height, round, known }: Answer): void {
    const { disk } = to;
    for (const sent of known) disk.known.add(sent);
    const own = disk.consensus.height;
    if (boot === to.boot && height <= own) {
      disk.consensus = addRecoveryAnswer(disk.consensus, from, height === own ? round : 0);
    }
    this.advance(to);
  }

  /** Creates Byzantine messages for the step at which the recipient is waiting. */
  private lie(
    operator: number,
    { height, round, step }: Pick<ConsensusState, 'height' | 'round' | 'step'>,
    n: number,
  ): void {
    const terms = { chain: CHAIN, height, round, operator };
    const offers = this.sent.flatMap(({ offer }) => (offer?.height === height ? [offer] : []));
    if (step === OFFER && (height + round) % this.operators.length === operator) {
      const old = offers[n % (2 * offers.length + 1)];
      const entry = old?.entry ?? (n % 4 === 0 ? 'bad' : `good ${height} of ${operator}, number ${n % 3}`);
      const validRound = n % 2 === 0 && round > 0 ? (n >> 1) % round : null;
      this.sent.push({ offer: { ...terms, validRound, entry } });
    }
    const entries = [NONE, ...offers.filter((one) => one.round === round).map(({ entry }) => entry)];
    const entry = entries[n % entries.length];
    const vote = { ...terms, isPrecommit: step === PRECOMMIT, entry, signature: '' };
    const isSame = (one?: Vote): boolean =>
      one?.operator === operator &&
      one.height === height &&
      one.round === round &&
      one.isPrecommit === vote.isPrecommit &&
      one.entry === entry;
    if (!this.sent.some((sent) => isSame(sent.vote))) this.sent.push({ vote });
  }
}

type Terms = Pick<Vote, 'height' | 'round' | 'operator'>;

function termsOf({ offer, vote }: Sent): Terms {
  return (vote ?? offer)!;
}

/** Returns true if the mask selects the operator. A random mask does so with probability 3/4. */
function isIn(mask: number, operator: number): boolean {
  return ((mask | (mask >> 7)) & (1 << operator)) !== 0;
}

function hasForgotten({ disk: { consensus }, forgotAt }: Validator): boolean {
  return consensus.height < forgotAt || (consensus.height === forgotAt && !consensus.isWhole);
}

function forget(validator: Validator): void {
  validator.forgotAt = Math.max(
    hasForgotten(validator) ? validator.forgotAt : 0,
    validator.disk.consensus.height,
  );
}

function copyOf({ consensus, chain, known }: Disk): Disk {
  return { consensus, chain: [...chain], known: new Set(known) };
}

export function runSchedule(play: ConsensusSchedule): void {
  const model = new Model(play);
  for (const action of play.actions) model.act(action);
  model.recover();
  model.check();
}
