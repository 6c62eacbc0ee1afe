import type { Offer, Poll, Vote } from '../../core/governance/documents/documents.ts';
import { nameOf } from '../../core/governance/documents/hashes.ts';
import { GOVERNANCE_GOSSIP } from '../../core/governance/gossip.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import type { MaliciousBehaviour, AdversaryContext } from './behaviour.ts';

/** An equivocating validator (R8.2-5). It sends some members conflicting votes, and ballot lists that omit a ballot. */
export class EquivocatingValidator implements MaliciousBehaviour {
  readonly tickUs = 0;
  /** The latest proposed log entry received, which gives the node an alternative entry to vote for. */
  private offered: Offer | null = null;

  onOutgoing(envelope: Envelope, scene: AdversaryContext): boolean {
    if (envelope.kind !== GOVERNANCE_GOSSIP || !scene.isInShare(scene.keyOf(envelope.to), 0)) return true;
    const { documents } = envelope.body;
    const sent = documents.map((document) => {
      const vote = document.vote === null ? null : this.turnVote(document.vote, scene);
      const poll = document.poll === null ? null : turnPoll(document.poll, scene);
      return vote === null && poll === null ? document : { ...document, vote, poll };
    });
    if (sent.some((document, i) => document !== documents[i])) {
      envelope.body = { documents: sent };
      scene.touch();
    }
    return true;
  }

  onIncoming({ kind, body }: Envelope): boolean {
    if (kind === GOVERNANCE_GOSSIP)
      for (const { offer } of body.documents) this.offered = offer ?? this.offered;
    return true;
  }

  onTick(): void {}

  /** Returns a conflicting vote, or null if the vote is another node's or there is no alternative. */
  private turnVote(vote: Vote, scene: AdversaryContext): Vote | null {
    if (!isOwn('vote', vote, scene)) return null;
    const { offered } = this;
    const other = vote.entry === '' && offered?.height === vote.height ? offered.entry : '';
    if (other === vote.entry) return null;
    const terms = { ...vote, entry: other };
    return { ...terms, signature: scene.sign(nameOf(scene.pure, 'vote', terms)) };
  }
}

function turnPoll(poll: Poll, scene: AdversaryContext): Poll | null {
  if (poll.ballots.length === 0 || !isOwn('poll', poll, scene)) return null;
  const terms = { ...poll, ballots: poll.ballots.slice(1) };
  return { ...terms, signature: scene.sign(nameOf(scene.pure, 'poll', terms)) };
}

/** The node can re-sign only documents that it signed itself. */
function isOwn(sort: 'poll' | 'vote', document: Poll | Vote, scene: AdversaryContext): boolean {
  return document.signature === scene.sign(nameOf(scene.pure, sort, document as never));
}
