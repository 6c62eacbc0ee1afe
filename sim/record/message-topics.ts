/** Determines which request, deletion or proposal a message concerns, and summarises its content. */
import { splitKeepAlive } from '../../core/base/keep-alives.ts';
import {
  type GovernanceDocument,
  type Entry,
  type Proposal,
  NO,
  OUTCOMES,
  YES,
} from '../../core/governance/documents/documents.ts';
import { GOVERNANCE_GOSSIP } from '../../core/governance/gossip.ts';
import { nameOf } from '../../core/governance/documents/hashes.ts';
import { GOVERNANCE_SUBMIT } from '../../core/governance/governance.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import type { BodyOf, Kind } from '../../core/kernel/payload.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { ERROR_CODES } from '../../core/schema/outcomes.ts';
import type { PodMetadata } from '../../core/schema/pod-records.ts';
import { namePodRequest, nameRequest } from '../base/names.ts';
import type { World } from '../world/world.ts';
import { shortNameOf } from './rule-histories.ts';
import { explain } from '../../core/wording/reason.ts';

export interface MessageTopics {
  readonly topics: readonly string[];
  readonly contents: readonly string[];
}

/** Returns the metadata of pods that a message of any kind carries. */
function metadataIn(body: BodyOf<Kind>): readonly PodMetadata[] {
  return 'metadata' in body ? [body.metadata ?? []].flat() : [];
}

const NONE: MessageTopics = { topics: [], contents: [] };

export class TopicFinder {
  /** The proposal that was offered for each place in a decision log. Consensus votes name only the place. */
  private readonly offered = new Map<string, string | null>();

  of(world: World, envelope: Envelope): MessageTopics {
    const { kind, body } = envelope;
    if (kind === GOVERNANCE_GOSSIP || kind === GOVERNANCE_SUBMIT) {
      const described = body.documents.map((one) => this.describe(world, one));
      const ids = new Set(described.flatMap(([id]) => id ?? []));
      return {
        topics: [...ids].map((id) => `proposal:${shortNameOf(id)}`),
        contents: described.map(([, text]) => text),
      };
    }
    const parts = envelope.kind === kinds.WORKING ? splitKeepAlive(envelope) : [envelope];
    const topics = [...parts.flatMap((one) => requestTopics(world, one)), ...podTopics(world, envelope)];
    return topics.length === 0
      ? NONE
      : { topics: [...new Set(topics)], contents: contentsOf(world, envelope) };
  }

  /** Returns the proposal that a governance document concerns, and a description of the document. */
  private describe({ identities }: World, document: GovernanceDocument): readonly [string | null, string] {
    const { proposal, ballot, poll, offer, vote, decision, comment } = document;
    const by = (peer: number): string => (identities.names[peer] ?? 'a stranger').replace(/ of .*/, '');
    const idOf = (one: Proposal | null): string | null => one && nameOf(identities, 'proposal', one);
    const place = ({ chain, height }: Pick<Entry, 'chain' | 'height'>): string => `${chain} ${height}`;
    if (proposal) return [idOf(proposal), `proposal “${proposal.title}”`];
    if (comment) return [comment.proposal, `comment of ${by(comment.operator)}`];
    if (ballot)
      return [ballot.proposal, `ballot of ${by(ballot.operator)}: ${describeChoice(ballot.choice)}`];
    if (poll) return [poll.proposal, `list of ${poll.ballots.length} ballots from ${by(poll.operator)}`];
    if (offer) {
      const id = idOf(offer.content.proposal);
      this.offered.set(place(offer), id);
      return [id, `${by(offer.operator)} proposes decision ${offer.height} in round ${offer.round}`];
    }
    if (vote) {
      const what = `${vote.entry === '' ? 'nil ' : ''}${vote.isPrecommit ? 'precommit' : 'prevote'}`;
      const text = `${what} of ${by(vote.operator)} (decision ${vote.height}, round ${vote.round})`;
      return [this.offered.get(place(vote)) ?? null, text];
    }
    if (!decision) return [null, Object.entries(document).find(([, value]) => value)?.[0] ?? 'document'];
    const { height, count } = decision.entry;
    const outcome = count === null ? '' : `: ${OUTCOMES[count.outcome]}`;
    return [idOf(decision.entry.proposal), `decision ${height}${outcome}`];
  }
}

function describeChoice(choice: readonly number[]): string {
  if (choice.length === 0) return 'abstains';
  if (choice.length > 1) return 'a ranking';
  return choice[0] === YES ? 'yes' : choice[0] === NO ? 'no' : `option ${choice[0]}`;
}

function requestTopics({ machines, identities, users, podOwners }: World, envelope: Envelope): string[] {
  if (envelope.origin < machines.length || envelope.origin >= identities.names.length) return [];
  const request = users.requestOf(envelope);
  if (request !== null) return [`request:${nameRequest(request)}`];
  const asked = podOwners.requestOf(envelope);
  if (asked === null) return [];
  const topics = [`pod-request:${namePodRequest(asked)}`, `pod:${asked.pod.name}`];
  return asked.act === 'delete' ? [...topics, `deletion:${asked.pod.name}`] : topics;
}

function podTopics({ podOwners }: World, { kind, body }: Envelope): string[] {
  if (podOwners.pods.length === 0 || typeof body !== 'object' || body === null) return [];
  const topicsOf = (id: string, isDeleted: boolean): string[] => {
    const name = podOwners.podOf(id)?.name ?? id;
    return isDeleted ? [`pod:${name}`, `deletion:${name}`] : [`pod:${name}`];
  };
  const pod = 'pod' in body ? body.pod : null;

  const isConfirmed = kind === kinds.POD_METADATA_STORED && body.isDeleted;
  return [
    ...(typeof pod === 'string' ? topicsOf(pod, isConfirmed) : []),
    ...metadataIn(body).flatMap((one) => topicsOf(one.pod, one.deletion !== null)),
  ];
}

function contentsOf({ identities }: World, { kind, body }: Envelope): string[] {
  if (kind === kinds.REFUSED) {
    const { code, detail } = body;
    return [`${ERROR_CODES[code]}${detail === '' ? '' : `: ${explain(detail)}`}`];
  }
  if (kind === kinds.POD_DELETED) {
    const { isCertified, missing } = body;
    const hosts = missing.map((peer) => identities.names[peer]).join(', ');
    return [isCertified ? 'certified' : `pending${hosts === '' ? '' : `, waiting for ${hosts}`}`];
  }
  if (kind === kinds.POD_METADATA_STORED) return body.isDeleted ? ['confirms the deletion'] : [];
  return metadataIn(body).some(({ deletion }) => deletion !== null) ? ['deletion order'] : [];
}
