import type {
  GovernanceDocument,
  Poll,
  Position,
  Vote,
} from '../../../core/governance/documents/documents.ts';
import type { Governance } from '../../../core/governance/state.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { SIGN, STORE, type Store } from '../../../core/schema/kinds.ts';
import type { Scope } from '../../people/governance/scopes.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { mayForgetVotes } from '../fault-model/validators.ts';
import { DECLARED, decidingNodes, EXTENDED, NONE, GOVERNANCE_GOSSIP } from './decision-logs.ts';
import { InternalCheck, type Handled, type Sent } from '../support/invariant.ts';
import { isQuorum } from './recount.ts';
import { hadWrongClock } from '../fault-model/clock-jumps.ts';

/** The one-second interval at which nodes are observed, plus slack. */
const LOOK_US = 1_500_000;
/** In a long vote, validators are assumed to learn of the proposal within this time. */
const NEWS_US = 30_000_000;

/** What a validator has been observed to sign and receive for one decision log. */
interface ValidatorState {
  boot: number;
  /** The time and boot of the last observation. */
  seenUs: number;
  seenBoot: number;
  /** The number of the validator's disk losses, and the time of the latest, as last observed. */
  losses: number;
  lostUs: number;
  /** The earliest boot since which the validator has lost no data. */
  soundBoot: number;
  /** True while the validator may have forgotten its own votes, until enough other validators have reported their state. */
  isUnsure: boolean;
  readonly answers: Set<Peer>;
  height: number;
  /** The entry that this height follows. Resolving a fork can change it without changing the height. */
  head: string;
  sinceUs: number;
  /** The validator's votes at this height. `forgotten` holds the votes signed before a disk loss. */
  votes: Vote[];
  forgotten: Vote[];
  /** When the validator was first seen to have each proposal. */
  readonly received: Map<string, number>;
}

/** The latest round in which a validator has voted at one height, in the current boot and in all earlier ones. */
interface Progress {
  readonly sinceUs: number;
  boot: number;
  round: number;
  earlierRound: number;
}

/** Checks the rules that each validator must follow for consensus to be safe (R8.2-5). */
export class ValidatorSafetyCheck extends InternalCheck {
  readonly name = 'validator-safety';
  readonly holds = ALWAYS;
  override readonly subject = 'decisions';
  readonly promise =
    'a validator lists all its ballots after voting closes, with the current date, and votes for one entry per step, respecting locks and writing each vote to disk first';
  readonly watches = { sent: [SIGN, STORE], handled: [GOVERNANCE_GOSSIP], ticks: true } as const;
  private readonly validators = new Map<string, ValidatorState>();
  /** Consensus states that validators have written, keyed by their serialised form. */
  private readonly written = new Map<string, StoredState>();
  /** The boot in which each vote was first written. A validator may always sign that vote again in later boots. */
  private readonly writtenIn = new Map<string, number>();
  /** Keyed by the validator and the entry that the height follows, so it outlasts the loss of the validator's log. */
  private readonly progress = new Map<string, Progress>();

  override onHandled(world: World, { to, body }: Handled<ValidatorSafetyCheck>): void {
    for (const { position } of body.documents)
      if (position !== null && !position.isQuestion) this.noteAnswer(world, world.machines[to], position);
  }

  private noteAnswer(
    world: World,
    machine: Machine,
    { chain: of, operator, heard: received }: Position,
  ): void {
    const { scopes } = machine.node.features.governance ?? {};
    const held = [...(scopes?.values() ?? [])].find(({ archive }) => archive.chain.id === of);
    if (held !== undefined && received.some(({ boot }) => boot === machine.bootCount))
      this.look(world, machine, held).answers.add(operator);
  }

  override onTick(world: World): void {
    for (const { machine, held } of decidingNodes(world)) {
      // Track every node, because any may become a validator. Proposals present at boot were received before it.
      const validator = this.look(world, machine, held);
      const receivedUs = validator.seenBoot === machine.bootCount ? world.nowUs : validator.seenUs;
      Object.assign(validator, { seenUs: world.nowUs, seenBoot: machine.bootCount });
      for (const [name, { proposal }] of held.archive.open)
        if (proposal !== null && !validator.received.has(ballotOf(held, name)))
          validator.received.set(ballotOf(held, name), receivedUs);
    }
  }

  private look(
    { nowUs }: World,
    { peer, bootCount, startCount, diskLosses, diskLostUs, anchorUs }: Machine,
    held: Governance,
  ): ValidatorState {
    const { id, electorate, height, head } = held.archive.chain;
    const key = `${peer} ${id}`;
    let validator = this.validators.get(key);
    if (validator === undefined) {
      const nothing = {
        isUnsure: false,
        answers: new Set<Peer>(),
        votes: [],
        forgotten: [],
        received: new Map(),
      };
      validator = {
        boot: 0,
        // The node may have received proposals in a boot that ended before it was observed.
        seenUs: startCount > 1 ? 0 : nowUs,
        seenBoot: startCount > 1 ? 0 : bootCount,
        losses: 0,
        lostUs: -1,
        soundBoot: 0,
        height: 0,
        head: '',
        sinceUs: 0,
        ...nothing,
      };
      this.validators.set(key, validator);
    }
    if (validator.height !== height + 1 || validator.head !== head)
      Object.assign(validator, { height: height + 1, head, sinceUs: nowUs, votes: [], forgotten: [] });
    if (validator.boot !== bootCount) {
      const isUnsure = electorate.length > 3 || diskLosses > validator.losses || validator.isUnsure;
      Object.assign(validator, { boot: bootCount, losses: diskLosses, isUnsure });
      validator.answers.clear();
    }
    if (validator.lostUs !== diskLostUs) {
      validator.lostUs = diskLostUs;
      // A disk can also be lost during a boot.
      validator.soundBoot = diskLostUs <= anchorUs ? bootCount : bootCount + 1;
      validator.forgotten.push(...validator.votes.splice(0));
    }
    const { size } = validator.answers;
    // A validator has no earlier votes in the boot in which it was appointed. With up to three validators, it may also
    // rely on a disk that has been intact since that boot.
    const sinceBoot =
      electorate.length <= 3 && validator.soundBoot > 0
        ? Math.min(validator.soundBoot, bootCount)
        : bootCount;
    const isNew = electorate.some(
      ({ validator: one, boot }) => one === peer && boot >= sinceBoot && boot <= bootCount,
    );
    const isAnswered =
      electorate.length <= 3 ? size >= electorate.length - 1 : isQuorum(size + 1, electorate.length);
    // The validator set may have shrunk since the node started.
    const isTrusted = electorate.length <= 3 && diskLosses === 0;
    validator.isUnsure &&= !isAnswered && !isNew && !isTrusted;
    return validator;
  }

  override onSent(world: World, { kind, from, n, body }: Sent<ValidatorSafetyCheck>): void {
    const machine = world.machines[from];
    if (kind === STORE) {
      this.noteWritten(world, machine, body);
      return;
    }
    // With `isChecking`, nodes have their own peer numbers, which this check does not translate.
    if (machine.adversary !== null || machine.wire !== null) return;
    const { scopes } = machine.node.features.governance ?? {};
    for (const [place, held] of scopes ?? []) {
      const document = held.signing.get(n);
      const scope = world.scopes.find(
        ({ key, cluster }) => key === place && (cluster ?? machine.spec.cluster) === machine.spec.cluster,
      );
      if (document !== undefined && scope !== undefined) this.check(world, machine, held, scope, document);
    }
  }

  private noteWritten(world: World, machine: Machine, { writes }: Store): void {
    const { node, peer, bootCount } = machine;
    for (const { key, record } of writes) {
      if (!record?.feature || !key.endsWith('/closing')) continue;
      const { scopes } = node.features.governance ?? {};
      const held = scopes?.get(key.split('/')[1]);
      if (!held?.consensus) continue;
      const { consensus } = held;
      // Record the state now, because the validator's seat may be gone by the next tick.
      this.look(world, machine, held);
      this.written.set(record.feature.document, consensus);
      for (const vote of consensus.votes) {
        const name = nameOfVote(peer, vote);
        if (!this.writtenIn.has(name)) this.writtenIn.set(name, bootCount);
      }
    }
  }

  private check(
    world: World,
    machine: Machine,
    held: Governance,
    scope: Scope,
    { vote, poll }: GovernanceDocument,
  ): void {
    if (vote === null && poll === null) return;
    this.checked++;
    const error =
      vote === null
        ? (this.findPollError(world, machine, held, scope, poll!) ?? findMisdate(world, machine, poll!))
        : this.findVoteError(world, machine, held, scope, vote);
    if (error !== null) this.violate(world, `${machine.spec.name}, for ${scope.name}, ${error}`);
  }

  private findVoteError(
    world: World,
    machine: Machine,
    held: Governance,
    scope: Scope,
    vote: Vote,
  ): string | null {
    const stored = this.storedStateOf(machine, scope);
    if (stored === undefined || !containsVote(stored, vote)) return 'signs a vote that is not on its disk';
    if (!isBoundBy(stored, vote)) return 'signs a precommit that would not bind it after a restart';
    const validator = this.look(world, machine, held);
    // An entry has just been decided.
    if (vote.height !== validator.height) return null;
    const progress = this.noteRound(world, machine, validator.head, vote.round);
    const { electorate } = held.archive.chain;
    const mayForget = (fromUs: number): boolean =>
      mayForgetVotes(world, scope.cluster ?? scope.name, electorate.length, fromUs);
    // A recovered validator does not know how it voted in its earlier rounds, so it could equivocate there.
    const isRevisited = (round: number): boolean =>
      round <= progress.earlierRound && !mayForget(progress.sinceUs);
    const revisited = 'for an entry in a round that it had reached before it restarted';
    if (vote.entry === NONE)
      return isRevisited(held.consensus!.entriesFrom ?? Infinity) ? `is ready to vote ${revisited}` : null;
    if (this.writtenIn.get(nameOfVote(machine.peer, vote))! < machine.bootCount) return null;
    if (validator.isUnsure) return 'votes for an entry while it may have forgotten its earlier votes';
    if (isRevisited(vote.round)) return `votes ${revisited}`;
    const { votes, forgotten, sinceUs } = validator;
    const known = mayForget(sinceUs) ? votes : [...forgotten, ...votes];
    const isOther = (one: Vote): boolean => isOfStep(one, vote) && one.entry !== vote.entry;
    const error = known.some(isOther) ? 'votes for two entries at once' : findUnlocked(vote, votes, held);
    votes.push(vote);
    return error;
  }

  private noteRound(
    { nowUs }: World,
    { peer, bootCount: boot }: Machine,
    head: string,
    round: number,
  ): Progress {
    const key = `${peer} ${head}`;
    const progress = this.progress.get(key) ?? { sinceUs: nowUs, boot, round, earlierRound: -1 };
    this.progress.set(key, progress);
    if (progress.boot !== boot) progress.earlierRound = progress.round;
    progress.boot = boot;
    progress.round = Math.max(progress.round, round);
    return progress;
  }

  private storedStateOf({ disk }: Machine, { key }: Scope): StoredState | undefined {
    const text = disk.records.get(`governance/${key}/closing`)?.feature?.document;
    return text === undefined ? undefined : this.written.get(text);
  }

  /** Describes what is wrong with a ballot list, or returns null. */
  private findPollError(
    world: World,
    machine: Machine,
    held: Governance,
    scope: Scope,
    { proposal: name, isEarly, wallUs, ballots, delegations }: Poll,
  ): string | null {
    const { open, chain } = held.archive;
    const proposal = open.get(name)?.proposal;
    const isUnvoted = scope.name === 'council' && DECLARED.includes(proposal?.changes[0].what ?? -1);
    if (!proposal || isUnvoted) return null;
    const track = world.settlements.trackOn(machine, scope, proposal.track, chain.height + 1);
    const has = [...open.values()];
    const own = has.filter(({ ballot }) => ballot?.proposal === name);
    if (own.length !== ballots.length) return `lists ${ballots.length} ballots but has ${own.length}`;
    if (has.filter(({ delegation }) => delegation !== null).length !== delegations.length)
      return 'omits delegations from its list';
    if (track === undefined) return null;
    const { discussionUs, ballotUs, extensionUs, swingUs } = track;
    const wholeUs = discussionUs + ballotUs;
    const wasExtended = chain.outcomes.get(name) === EXTENDED;
    const overUs = proposal.wallUs + wholeUs + (wasExtended ? extensionUs : 0);
    if (isEarly) return wallUs < overUs - swingUs ? 'publishes the early ballot list too soon' : null;
    if (track.endsEarly) return null;
    if (wallUs < overUs) return 'lists ballots before voting has closed';
    const { received, seenBoot } = this.look(world, machine, held);
    // The node has just started and had the proposal on disk.
    if (!received.has(ballotOf(held, name)) && seenBoot !== machine.bootCount) return null;
    const receivedUs = received.get(ballotOf(held, name)) ?? world.nowUs;
    const isOff = hadWrongClock(world, machine, receivedUs);
    const openUs = wasExtended ? extensionUs : wholeUs;
    const owedUs = Math.max(openUs / 2, openUs - NEWS_US) - LOOK_US;
    return isOff || world.nowUs >= receivedUs + owedUs
      ? null
      : 'closes a vote that it has only just learned of';
  }
}

/** Returns a key for a vote. An extended voting period counts as a new vote, which validators learn of separately. */
function ballotOf({ archive }: Governance, proposal: string): string {
  return archive.chain.outcomes.get(proposal) === EXTENDED ? `${proposal} extended` : proposal;
}

/** Checks the date of a ballot list, from which decisions take their dates. */
function findMisdate({ stepper }: World, machine: Machine, { wallUs }: Poll): string | null {
  return wallUs === stepper.clockOf(machine).wallUs ? null : 'dates a list differently from its clock';
}

function nameOfVote(peer: Peer, { chain, height, round, isPrecommit, entry }: VoteTerms): string {
  return `${peer} ${chain} ${height} ${round} ${isPrecommit} ${entry}`;
}

type StoredState = NonNullable<Governance['consensus']>;
type VoteTerms = StoredState['votes'][number];
type Step = Pick<Vote, 'round' | 'isPrecommit'>;

function isOfStep(one: Step, other: Step): boolean {
  return one.round === other.round && one.isPrecommit === other.isPrecommit;
}

function containsVote({ height, votes }: StoredState, vote: Vote): boolean {
  return height === vote.height && votes.some((one) => isOfStep(one, vote) && one.entry === vote.entry);
}

/** A precommit for an entry promises to prevote no other, until a later round has a quorum. The stored lock must say so. */
function isBoundBy({ locked }: StoredState, { isPrecommit, entry, round }: Vote): boolean {
  if (!isPrecommit || entry === NONE) return true;
  return locked !== null && (locked.round > round || (locked.round === round && locked.entry === entry));
}

/** Describes how a vote breaks Tendermint's locking rules, or returns null. */
function findUnlocked(vote: Vote, before: readonly Vote[], { archive }: Governance): string | null {
  const { round, entry, isPrecommit } = vote;
  const hasQuorum = (at: number): boolean => {
    const by = new Set<Peer>();
    for (const { vote: one } of archive.open.values())
      if (one?.round === at && !one.isPrecommit && one.entry === entry) by.add(one.operator);
    return isQuorum(by.size, archive.chain.electorate.length);
  };
  if (isPrecommit) return hasQuorum(round) ? null : 'precommits an entry without a quorum of prevotes';
  const locked = before.findLast((one) => one.isPrecommit && one.round < round);
  if (locked === undefined || locked.entry === entry) return null;
  for (let at = locked.round; at < round; at++) if (hasQuorum(at)) return null;
  return 'votes for an entry other than the one that it has locked';
}
