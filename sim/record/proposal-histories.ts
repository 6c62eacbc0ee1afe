import type { Node } from '../../core/feature/node.ts';
import { isElection } from '../../core/governance/councils/elections.ts';
import { votersOn } from '../../core/governance/councils/model-reviews.ts';
import type { Archive } from '../../core/governance/log/archive.ts';
import {
  beginChain,
  extendChain,
  isCounted,
  scheduleOf,
  trackOf,
  type Chain,
} from '../../core/governance/log/chain.ts';
import {
  EXTENDED,
  OUTCOMES,
  type Ballot,
  type Comment,
  type Decision,
  type Delegation,
  type Entry,
  type GovernanceDocument,
  type Proposal,
} from '../../core/governance/documents/documents.ts';
import { nameOf } from '../../core/governance/documents/hashes.ts';
import { rulesAt } from '../../core/governance/rules/rules.ts';
import { readSeatChanges } from '../checks/seat-changes.ts';
import { countSoFar, describeChoice, describeCount } from './ballot-records.ts';
import type {
  Decisions,
  ProposalHistory,
  RulesSnapshot,
  BallotRecord,
  EntryRecord,
  PollRecord,
  TallyRecord,
  RecordedPrices,
} from './decisions.ts';
import {
  shortNameOf,
  describeChange,
  describeRules,
  type DecidedProposal,
  type DisplayNames,
} from './rule-histories.ts';

type Draft<T> = { -readonly [K in keyof T]: T[K] };

interface TrackedProposal {
  readonly name: string;
  readonly proposal: Proposal;
  readonly ballots: Ballot[];
  readonly history: Draft<ProposalHistory> & {
    said: BallotRecord[];
    tallies: TallyRecord[];
    polls: PollRecord[];
  };
  readonly entries: TrackedEntry[];
}

interface TrackedEntry {
  readonly name: string;
  readonly entry: Entry;
  /** Null for entries that only change the validators. */
  readonly record: Omit<EntryRecord, 'contestedUs' | 'settledUs' | 'stands'> | null;
  contestedUs: number | null;
  settledUs: number | null;
}

/** Builds the history of one cluster's proposals by polling its validators. */
export class ProposalHistories {
  private readonly naming: DisplayNames;
  /** Hashes of all documents processed so far. */
  private readonly seen = new Set<string>();
  private readonly known = new Map<string, TrackedProposal>();
  private readonly entries: TrackedEntry[] = [];
  private readonly delegations: { readonly atUs: number; readonly delegation: Delegation }[] = [];
  private readonly decided = new Map<string, DecidedProposal>();
  private readonly rules: RulesSnapshot[] = [];
  private readonly prices = new Map<string, RecordedPrices>();
  private rulesUntilWallUs = 0;
  private chain: Chain | null = null;

  constructor(naming: DisplayNames) {
    this.naming = naming;
  }

  /** Records what is new in the archives. `wallUs` is the true wall-clock time. */
  look(atUs: number, wallUs: number, archives: readonly Archive[]): void {
    if (archives.length === 0) return;
    const seenBefore = this.seen.size;
    for (const archive of archives) {
      this.takeChain(atUs, archive);
      this.takeOpen(atUs, archive);
    }
    const before = this.chain;
    const chain = (this.chain = this.findChain(atUs, archives));
    if (chain !== before || wallUs >= this.rulesUntilWallUs) this.takeRules(atUs, wallUs, chain);
    for (const one of this.known.values()) {
      if (isCounted(chain, one.name) || one.entries.some(isContested)) continue;
      const isOpen = archives.some(({ open }) => open.has(one.name));
      one.history.droppedUs = isOpen ? null : (one.history.droppedUs ?? atUs);
      if (isOpen && (this.seen.size > seenBefore || chain !== before)) this.update(atUs, chain, one);
    }
  }

  /** Looks up proposed tariffs in the nodes' ledgers. A proposal has only the hash, and the tariff may arrive later. */
  findPrices(nodes: readonly Pick<Node, 'features'>[]): void {
    for (const { history } of this.known.values())
      for (const { what, name } of history.changes) {
        if (what !== 'tariff' || this.prices.has(name)) continue;
        const [tariff] = nodes.flatMap(({ features }) => features.ledger?.documents.get(name) ?? []);
        if (tariff?.kind !== 'tariff') continue;
        const { currency, fixedMicros, lifelineRequests, blocks, storageMicros } = tariff;
        this.prices.set(name, { currency, fixedMicros, lifelineRequests, blocks, storageMicros });
      }
  }

  /** True while the log has a fork that operators have not resolved. */
  get isContested(): boolean {
    return this.entries.some(isContested);
  }

  /** A value that changes whenever the history does. */
  get revision(): string {
    const open = [...this.known.values()].filter(({ history }) => history.droppedUs === null).length;
    return `${this.chain?.head} ${this.seen.size} ${open} ${this.rules.length} ${this.prices.size}`;
  }

  get decisions(): Decisions {
    const { chain } = this;
    const proposals = [...this.known.values()].map(({ history, entries }): ProposalHistory => ({
      ...history,
      changes: history.changes.map((change) => {
        const prices = change.what === 'tariff' ? this.prices.get(change.name) : undefined;
        return prices === undefined ? change : { ...change, prices };
      }),
      said: [...history.said, ...this.delegationsFor(history, entries)],
      entries: entries.map(({ name, record, contestedUs, settledUs }) => ({
        ...record!,
        contestedUs,
        settledUs,
        stands: chain!.names.includes(name),
      })),
    }));
    return { proposals, rules: this.rules };
  }

  /** Delegations apply to every open proposal. */
  private delegationsFor({ proposedUs }: ProposalHistory, entries: readonly TrackedEntry[]): BallotRecord[] {
    const endUs = entries.at(-1)?.record!.atUs ?? Infinity;
    return this.delegations
      .filter(({ atUs }) => atUs < endUs)
      .map(({ atUs, delegation: { operator, to } }) => ({
        atUs: Math.max(atUs, proposedUs),
        choice: 'delegates',
        operator: this.naming.operatorOf(operator),
        to: to === null ? null : this.naming.operatorOf(to),
      }));
  }

  /** Records the log entries that have not been seen before. */
  private takeChain(atUs: number, { chain, charter, decisions }: Archive): void {
    let height = chain.height;
    while (height > 0 && !this.seen.has(chain.names[height])) height--;
    if (height === chain.height) return;
    const { pure } = this.naming;
    const isAt = this.chain?.head === chain.names[height];
    let at = isAt
      ? this.chain!
      : decisions
          .slice(0, height)
          .reduce((made, decision) => extendChain(pure, made, decision), beginChain(pure, chain, charter));
    for (const decision of decisions.slice(height)) {
      // For entries older than the first poll, use the entry's own timestamp.
      const receivedUs = this.chain === null ? this.naming.timeOf(decision.entry.wallUs) : atUs;
      this.takeEntry(Math.min(atUs, receivedUs), at, decision);
      at = extendChain(pure, at, decision);
    }
  }

  private takeOpen(atUs: number, { open, chain }: Archive): void {
    const fresh: [string, GovernanceDocument][] = [];
    for (const one of open) if (!this.seen.has(one[0])) fresh.push(one);
    // Process proposals before the documents that refer to them.
    for (const [name, { proposal }] of fresh)
      if (proposal !== null) this.knownOf(atUs, chain, name, proposal);
    for (const [name, { ballot, delegation, poll, decision, comment }] of fresh) {
      if (decision !== null) {
        // An entry that follows a contested entry was already recorded as part of a log.
        if (decision.entry.before === chain.head) this.takeEntry(atUs, chain, decision);
        continue;
      }
      this.seen.add(name);
      if (ballot !== null) this.takeBallot(atUs, ballot);
      if (comment !== null) this.takeComment(atUs, comment);
      if (delegation !== null) this.delegations.push({ atUs, delegation });
      if (poll !== null && !poll.isEarly)
        this.known
          .get(poll.proposal)
          ?.history.polls.push({ atUs, operator: this.naming.operatorOf(poll.operator) });
    }
  }

  private knownOf(atUs: number, chain: Chain, name: string, proposal: Proposal): TrackedProposal {
    let one = this.known.get(name);
    if (one !== undefined) return one;
    const { naming } = this;
    this.seen.add(name);
    const { title, author, track, changes } = proposal;
    one = {
      name,
      proposal,
      ballots: [],
      entries: [],
      history: {
        id: shortNameOf(name),
        cluster: naming.cluster,
        title,
        author: naming.operatorOf(author),
        track,
        changes: changes
          .map((change) => describeChange(naming, chain, chain.rules, change))
          .map((record) =>
            record.what === 'confirm'
              ? { ...record, name: this.decided.get(record.name)?.proposal ?? '' }
              : record,
          ),
        ...(isElection(proposal) && {
          candidates: changes.map(({ subject }) => naming.operatorOf(subject!)),
        }),
        // Prefer the proposal's own timestamp, because polling sees it late.
        proposedUs: Math.max(0, Math.min(atUs, naming.timeOf(proposal.wallUs))),
        opensUs: 0,
        closesUs: 0,
        extendedUs: null,
        droppedUs: null,
        said: [],
        tallies: [],
        polls: [],
        entries: [],
      },
    };
    this.known.set(name, one);
    this.setTimes(chain, one);
    return one;
  }

  /** Computes the voting period from the track, which can change while the proposal is open. */
  private setTimes(chain: Chain, { name, proposal, history }: TrackedProposal): void {
    const track = trackOf(chain, proposal);
    if (track === undefined) return;
    const { opensWallUs, closesWallUs } = scheduleOf(chain, name, proposal, track);
    const closesUs = this.naming.timeOf(closesWallUs);
    history.opensUs = this.naming.timeOf(opensWallUs);
    if (chain.outcomes.get(name) === EXTENDED) history.extendedUs = closesUs;
    else history.closesUs = closesUs;
  }

  private takeBallot(atUs: number, ballot: Ballot): void {
    const one = this.known.get(ballot.proposal);
    if (one === undefined) return;
    one.ballots.push(ballot);
    const choice = describeChoice(ballot, one.history.candidates);
    one.history.said.push({ atUs, operator: this.naming.operatorOf(ballot.operator), ...choice, to: null });
  }

  private takeComment(atUs: number, { proposal, operator, wallUs, text }: Comment): void {
    const history = this.known.get(proposal)?.history;
    if (history === undefined) return;
    const sentUs = Math.min(atUs, Math.max(0, this.naming.timeOf(wallUs)));
    const comment = { atUs: sentUs, operator: this.naming.operatorOf(operator), text };
    history.comments = [...(history.comments ?? []), comment].sort((left, right) => left.atUs - right.atUs);
  }

  private takeEntry(atUs: number, before: Chain, decision: Decision): void {
    const { entry } = decision;
    const { pure } = this.naming;
    const name = nameOf(pure, 'entry', entry);
    if (this.seen.has(name)) return;
    this.seen.add(name);
    const { proposal, count, height } = entry;
    const known =
      proposal === null ? null : this.knownOf(atUs, before, nameOf(pure, 'proposal', proposal), proposal);
    const track = proposal === null ? undefined : trackOf(before, proposal);
    const record =
      count === null || track === undefined
        ? null
        : {
            ...describeCount(atUs, proposal!, track, count),
            height,
            outcome: OUTCOMES[count.outcome],
            ...readSeatChanges(pure, before, decision, (operator) => this.naming.operatorOf(operator)),
          };
    const one: TrackedEntry = { name, entry, record, contestedUs: null, settledUs: null };
    if (this.entries.some((other) => other.entry.before === entry.before))
      // A fork invalidates both entries and everything after them.
      for (const other of [one, ...this.entries])
        if (other.entry.height >= height) other.contestedUs ??= atUs;
    this.entries.push(one);
    if (known === null || record === null) return;
    this.decided.set(name, { proposal: known.history.id, atUs });
    known.entries.push(one);
    for (const ballot of entry.ballots) {
      const id = nameOf(pure, 'ballot', ballot);
      if (!this.seen.has(id)) this.takeBallot(atUs, ballot);
      this.seen.add(id);
    }
  }

  /** Returns the longest log or, during a fork, the log of a node that knows both branches. */
  private findChain(atUs: number, archives: readonly Archive[]): Chain {
    const longest = (all: readonly Archive[]): Chain | undefined =>
      all.map(({ chain }) => chain).sort((left, right) => right.height - left.height)[0];
    const contested = this.entries.filter(isContested);
    if (contested.length === 0) return longest(archives)!;
    const height = Math.min(...contested.map(({ entry }) => entry.height));
    const isChosenBy = ({ chain, open }: Archive): boolean =>
      [...open.values()].some(
        ({ resolution }) => resolution !== null && resolution.entry === chain.names[height],
      );
    // The fork is resolved once a majority of nodes has an operator's resolution for its own branch.
    if (2 * archives.filter(isChosenBy).length > archives.length) {
      for (const one of contested) one.settledUs = atUs;
      return longest(archives)!;
    }
    return longest(archives.filter(({ chain }) => chain.height < height)) ?? longest(archives)!;
  }

  private takeRules(atUs: number, wallUs: number, chain: Chain): void {
    const inForce = rulesAt(chain, chain.effects, wallUs);
    this.rulesUntilWallUs = inForce.untilWallUs;
    const rules = describeRules(this.naming, chain, inForce, this.decided);
    const last = this.rules.at(-1);
    const record = { sinceUs: atUs, ...rules };
    if (JSON.stringify({ ...last, sinceUs: atUs }) !== JSON.stringify(record)) this.rules.push(record);
  }

  private update(atUs: number, chain: Chain, one: TrackedProposal): void {
    this.setTimes(chain, one);
    const track = trackOf(chain, one.proposal);
    if (track === undefined) return;
    // An appointed council draws a model's reviewers before the vote, and counts only their ballots.
    const electorate =
      chain.rules.council === null
        ? chain.electorate.map(({ operator }) => operator)
        : votersOn(this.naming.pure, chain, one.proposal);
    const delegations = this.delegations.map(({ delegation }) => delegation);
    const count = countSoFar(one.proposal, track, electorate, one.ballots, delegations);
    const last = one.history.tallies.at(-1);
    const hasVotes = count.yes + count.no + count.abstained > 0;
    const sinceUs = last === undefined && !hasVotes ? one.history.proposedUs : atUs;
    const record = describeCount(sinceUs, one.proposal, track, count);
    if (last === undefined || JSON.stringify({ ...record, atUs: last.atUs }) !== JSON.stringify(last))
      one.history.tallies.push(record);
  }
}

/** Returns true if the entry is part of an unresolved fork. */
function isContested({ contestedUs, settledUs }: TrackedEntry): boolean {
  return contestedUs !== null && settledUs === null;
}
