/** Signs an operator's governance documents locally and submits them to a node, which distributes them. */
import { documentOf } from '../../core/governance/log/archive.ts';
import type { Chain } from '../../core/governance/log/chain.ts';
import { findChangeError } from '../../core/governance/log/change-validation.ts';
import type { Change } from '../../core/governance/documents/changes.ts';
import type {
  Entry,
  GovernanceDocument,
  Proposal,
  Resolution,
} from '../../core/governance/documents/documents.ts';
import { GOVERNANCE_SUBMIT, GOVERNANCE_SUBMITTED } from '../../core/governance/governance.ts';
import { nameOf, type DocumentKind } from '../../core/governance/documents/hashes.ts';
import { mayDecide, type Track } from '../../core/governance/documents/tracks.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import { signHash } from '../base/identity.ts';
import { CallFailed, rejection, type Caller, type NodeCard } from './caller.ts';
import { describeChange } from './change-text.ts';
import type { DecisionLog } from './decision-log.ts';
import { codeOf, explain } from '../../core/wording/reason.ts';
import { endorse } from '../../core/governance/log/continuation.ts';
import type { ResolutionTerms } from '../../core/governance/log/settlement.ts';

export class Operator {
  readonly peer: Peer;
  private readonly caller: Caller;
  private readonly log: DecisionLog;

  /** @param log must have been parsed with the id table of `caller` */
  constructor(caller: Caller, log: DecisionLog) {
    this.caller = caller;
    this.log = log;
    this.peer = caller.ids.peerOf(caller.identity.id);
  }

  /** The current decision log. Throws if the cluster has no charter or the key is not an operator's. */
  get chain(): Chain {
    const { archive, genesis } = this.log;
    if (archive === null)
      throw new CallFailed(`${genesis.cluster} has no charter yet: watershed charter FILE drafts one`);
    // A removal with a timelock appears in the log's own rules only after the next entry, so check both.
    const isSeated = archive.chain.rules.seats.some(({ operator }) => operator === this.peer);
    if (
      !isSeated &&
      this.log.authority.operators.includes(this.peer) &&
      archive.chain.wallUs > this.log.wallUs
    )
      throw new CallFailed(
        "this key can no longer propose or vote: it is out of office at the log's date, which is ahead of the clock; see watershed decisions",
      );
    if (!isSeated || !this.log.authority.operators.includes(this.peer))
      throw new CallFailed(
        this.log.isCouncil
          ? `this key holds no seat in ${this.log.name}; watershed decisions --scope council lists the seat holders`
          : `this key does not belong to an operator of ${genesis.cluster}: operators are ${this.names}`,
      );
    return archive.chain;
  }

  private get names(): string {
    return this.log.authority.operators.map((operator) => this.log.callOperator(operator)).join(', ');
  }

  /** Submits a proposal on the named track, or else on the first track that covers all its changes. */
  async propose(
    title: string,
    changes: Change[],
    track?: string,
  ): Promise<{ name: string; proposal: Proposal }> {
    const { chain } = this;
    const terms = {
      chain: chain.id,
      author: this.peer,
      track: this.findTrack(changes, track).name,
      title,
      changes,
      // Use the node's clock, which is checked against its peers. The local clock may be hours off.
      wallUs: this.log.wallUs,
    };
    const proposal = { ...terms, signature: this.sign('proposal', terms) };
    await this.submit({ proposal });
    return { name: nameOf(this.caller.ids, 'proposal', terms), proposal };
  }

  private findTrack(changes: readonly Change[], name?: string): Track {
    const { rules } = this.chain;
    const errors = rules.tracks
      .filter((track) => name === undefined || track.name === name)
      .map((track) => {
        const error = changes
          .map((change) => findChangeError(change, track, rules))
          .find((one) => one !== null);
        return { track, fault: error ?? null };
      });
    const found = errors.find(({ fault: error }) => error === null);
    if (found !== undefined) return found.track;
    if (errors.length === 0)
      throw new CallFailed(
        `there is no track ${name}; the tracks are ${rules.tracks.map((one) => one.name).join(', ')}`,
      );
    const decides = errors.find(({ track }) => changes.every(({ what }) => mayDecide(track, what)));
    if (decides !== undefined) throw new CallFailed(explain(decides.fault!));
    const suitable = rules.tracks.find((track) => changes.every(({ what }) => mayDecide(track, what)));
    if (suitable === undefined && errors.length > 1)
      throw new CallFailed('no single track covers all these changes: split them into several proposals');
    const { track } = errors[0]!;
    const stray = changes.find(({ what }) => !mayDecide(track, what))!;
    const remedy =
      suitable === undefined ? 'no single track covers this proposal' : `the track ${suitable.name} can`;
    throw new CallFailed(
      `the track ${track.name} cannot decide "${describeChange(stray, this.log)}"; ${remedy}`,
    );
  }

  /** Casts a vote, and returns false if the node already had it. If an operator casts conflicting votes, both are void. */
  vote(proposal: string, choice: number[]): Promise<boolean> {
    const terms = { proposal, operator: this.peer, choice };
    return this.submit({ ballot: { ...terms, signature: this.sign('ballot', terms) } });
  }

  /** Adds a comment, which is displayed with the proposal and does not affect the vote. */
  async comment(proposal: string, text: string): Promise<void> {
    const terms = { proposal, operator: this.peer, wallUs: this.log.wallUs, text };
    await this.submit({ comment: { ...terms, signature: this.sign('comment', terms) } });
  }

  /** Sets the delegate who votes when this operator does not. Null removes the delegation. */
  async delegate(to: Peer | null): Promise<void> {
    const known = this.all('delegation').map(({ version }) => version);
    const terms = { chain: this.chain.id, operator: this.peer, to, version: this.nextVersion(known) };
    await this.submit({ delegation: { ...terms, signature: this.sign('delegation', terms) } });
  }

  /** Returns true if this operator's latest appointment, pending or in force, names this node and its current boot. */
  hasAppointed({ id, bootNumber }: Pick<NodeCard, 'id' | 'bootNumber'>): boolean {
    const seat = this.chain.rules.seats.find(({ operator }) => operator === this.peer)!;
    const pending = this.all('appointment')
      .filter(({ operator }) => operator === this.peer)
      .sort((left, right) => right.version - left.version);
    const latest = pending[0] ?? (seat.votesFromWallUs === NEVER_US ? null : seat);
    return latest?.validator === this.caller.ids.peerOf(id) && latest.boot === bootNumber;
  }

  /** Appoints this operator's validator, effective from the next entry. */
  async appoint({ id, bootNumber }: Pick<NodeCard, 'id' | 'bootNumber'>): Promise<void> {
    const { appointed } = this.chain;
    const known = [...this.all('appointment'), ...appointed.values()].map(({ version }) => version);
    const terms = {
      chain: this.chain.id,
      operator: this.peer,
      validator: this.caller.ids.peerOf(id),
      boot: bootNumber,
      version: this.nextVersion(known),
    };
    await this.submit({ appointment: { ...terms, signature: this.sign('appointment', terms) } });
  }

  /** Signs a continuation of the log (R8.2-12). */
  async endorse(entry: Entry): Promise<void> {
    const { ids, identity } = this.caller;
    await this.submit({ endorsement: endorse(ids, entry, this.peer, (hash) => signHash(identity, hash)) });
  }

  signChoice(terms: ResolutionTerms): Resolution {
    return { ...terms, signature: this.sign('resolution', terms) };
  }

  /** Returns false if the node already had this choice. */
  submitChoice(resolution: Resolution): Promise<boolean> {
    return this.submit({ resolution });
  }

  /** Versions are timestamps, so a new document also supersedes earlier ones that this node has not received yet. */
  private nextVersion(known: readonly number[]): number {
    return Math.max(Math.floor(this.log.wallUs / 1_000), ...known.map((version) => version + 1));
  }

  private all<S extends 'delegation' | 'appointment'>(sort: S): NonNullable<GovernanceDocument[S]>[] {
    return [...this.log.archive!.open.values()].flatMap((document) => document[sort] ?? []) as never;
  }

  private sign<S extends DocumentKind>(sort: S, terms: Parameters<typeof nameOf<S>>[2]): string {
    return signHash(this.caller.identity, nameOf(this.caller.ids, sort, terms));
  }

  private submit(document: Partial<GovernanceDocument>): Promise<boolean> {
    return submitDocument(this.caller, document);
  }
}

/** Submits a document, and returns false if the node already had it. Rejects with the node's reason if it is invalid. */
export async function submitDocument(
  caller: Caller,
  document: Partial<GovernanceDocument>,
): Promise<boolean> {
  const documents = [documentOf(document)];
  const { faults: errors } = await caller.ask(GOVERNANCE_SUBMIT, { documents }, GOVERNANCE_SUBMITTED);
  const error = errors[0] ?? '';
  const isNew = codeOf(error) !== 'already-recorded';
  if (error !== '' && isNew) throw rejection(`${caller.card.name} rejected the document`, error);
  return isNew;
}
