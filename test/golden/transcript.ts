import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { INCARNATIONS } from '../../core/membership/incarnation.ts';
import type { FindMembers, Members, PingReq, GossipUpdates } from '../../core/membership/member-messages.ts';
import { MEMBER_STATES, type Member } from '../../core/membership/member.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { nameOfKind } from '../../core/node/protocol.ts';
import {
  REPLICA_REPLIES,
  type PodConsent,
  type PodConsented,
  type PodCopied,
  type PodDeleted,
  type PodFound,
  type PodKept,
  type PodMetadataAck,
  type PodMetadataUpdate,
  type PodRead,
  type PodWrite,
  type PodWritten,
} from '../../core/schema/pod-records.ts';
import type {
  ChunkReply,
  ChunkWanted,
  FindHolders,
  Holder,
  LoadModel,
  PageReply,
} from '../../core/schema/model-bodies.ts';
import { ANSWERS, DECISIONS, type ConsentLog } from '../../core/schema/consent-documents.ts';
import { ERROR_CODES, STAGES } from '../../core/schema/outcomes.ts';
import {
  AGENT_STATES,
  type AgentsFound,
  type AgentState,
  type Plan,
  type StepResult,
  type StopAgent,
} from '../../core/schema/agent-plan.ts';
import type { Rig } from '../support/rig.ts';
import { affiliationLine } from './affiliation-lines.ts';
import { inEnglish } from '../support/reasons.ts';

/** A readable transcript of a rig's messages, one line per envelope, for comparison with a golden file. */
export class Transcript {
  private readonly rig: Rig;
  private readonly lines: string[] = [];
  private from = 0;

  constructor(rig: Rig) {
    this.rig = rig;
  }

  /**
   * Appends a section with the messages of the given kinds since the last section. Repeated heartbeats appear
   * once.
   */
  act(title: string, reported: readonly number[]): void {
    this.lines.push(`# ${title}`);
    const seen = new Set<string>();
    for (const envelope of this.rig.sent.slice(this.from)) {
      if (!reported.includes(envelope.kind)) continue;
      const line = this.lineOf(envelope);
      const isRepeated = nameOfKind(envelope.kind).startsWith('HEARTBEAT') && seen.has(line);
      seen.add(line);
      if (!isRepeated) this.lines.push(line);
    }
    this.from = this.rig.sent.length;
  }

  /** Compares the transcript with its golden file. If the file is missing, writes it and fails. */
  compare(name: string): void {
    const path = fileURLToPath(new URL(`./${name}.txt`, import.meta.url));
    const text = `${this.lines.join('\n')}\n`;
    if (!existsSync(path)) {
      writeFileSync(path, text);
      throw new Error(`created the missing golden file ${path}; review it and run the test again`);
    }
    expect(text, `${path} differs; delete it and run the test again to regenerate it`).to.equal(
      readFileSync(path, 'utf8'),
    );
  }

  private lineOf({ kind, from, to, body }: Envelope): string {
    const way = `${this.nameOf(from)} → ${this.nameOf(to)}`;
    return `${way.padEnd(32)} ${nameOfKind(kind).padEnd(18)} ${this.detailOf(kind, body)}`.trimEnd();
  }

  private sayingOf({ peer, incarnation, state, from }: Member): string {
    const boot = Math.floor(incarnation / INCARNATIONS);
    const output = `${this.nameOf(peer)} ${MEMBER_STATES[state]} ${boot}.${incarnation % INCARNATIONS}`;
    return from === null ? output : `${output} says ${this.nameOf(from)}`;
  }

  private nameOf(peer: number): string {
    return peer < 0
      ? ['', 'DISK', 'ACCELERATOR', 'OBSERVER', 'KEYS', 'NETWORK'][-peer]
      : this.rig.cast.nameOf(peer);
  }

  private detailOf(kind: number, body: unknown): string {
    const line = affiliationLine(kind, body, (peer) => this.nameOf(peer));
    if (line !== null) return line;
    switch (kind) {
      case kinds.PING:
      case kinds.ACK:
      case kinds.GOSSIP:
        return (body as GossipUpdates).items.map((reported) => this.sayingOf(reported)).join(', ');
      case kinds.PING_REQ:
        return this.nameOf((body as PingReq).target);
      case kinds.FIND_MEMBERS:
        return this.sayingOf((body as FindMembers).own);
      case kinds.MEMBERS:
        return (body as Members).rows.map((reported) => this.sayingOf(reported)).join(', ');
      case kinds.NOTED: {
        const { note, chosen } = body as kinds.Noted;
        return `${kinds.NOTES[note]}: ${this.nameOf(chosen)}`;
      }
      case kinds.CLUSTER_NEWS: {
        const { records, asks } = body as kinds.ClusterNews;
        const reported = records.map(({ record, hops }) => `${record.genesis.cluster} (hop ${hops})`);
        return reported.join(', ') + (asks ? ', and what do you know?' : '');
      }
      case kinds.PEERING: {
        const { peering, revocation } = body as kinds.PeeringNews;
        const sides = [peering.left, peering.right].map(
          ({ cluster, exports }) => `${cluster} exports ${exports.join(' ')}`,
        );
        return `${sides.join(', ')}${revocation === null ? '' : ', withdrawn'}`;
      }
      case kinds.EXPORTS:
        return (body as kinds.Exports).models.join(' ') || 'nothing';
      case kinds.ASK:
      case kinds.RUN:
        return (body as { model: string }).model;
      case kinds.AGENT: {
        const { plan, consent } = body as Plan;
        const models = plan.steps.map(({ model }) => model).join(', then ');
        return `${models}; ${consent === null ? 'nobody has consented' : 'consented to'}`;
      }
      case kinds.AGENT_STATE: {
        const { state, step, steps, detail } = body as AgentState;
        const why = detail === '' ? '' : `: ${inEnglish(detail)}`;
        return `${AGENT_STATES[state]}, ${step} of ${steps} steps${why}`;
      }
      case kinds.AGENT_STOP:
        return (body as StopAgent).isRevoked ? 'the consent is withdrawn' : '';
      case kinds.AGENTS_FOUND: {
        const { asked, agents } = body as AgentsFound;
        const states = agents.map(({ state, step }) => `${AGENT_STATES[state]} after ${step}`);
        return asked.length > 0
          ? `asked: ${asked.map((peer) => this.nameOf(peer)).join(', ')}`
          : states.join();
      }
      case kinds.STEP_RESULT: {
        const { step, answer, used } = body as StepResult;
        const pods = used.map(({ owner, number }) => `, with pod ${number} of ${this.nameOf(owner)}`);
        return `step ${step}: ${answer.hash}${pods.join('')}`;
      }
      case kinds.FIND_HOLDERS:
        return (body as FindHolders).isToPass ? '' : 'to compare';
      case kinds.HOLDER:
        return (body as Holder).isWhole ? 'whole' : 'nothing';
      case kinds.MODEL_PAGE:
        return (body as PageReply).hashes.hashes.join(', ');
      case kinds.CHUNK_WANTED:
        return `${(body as ChunkWanted).place}`;
      case kinds.CHUNK:
        return (body as ChunkReply).chunk.hash;
      case kinds.LOAD_MODEL:
        return (body as LoadModel).chunks.map(({ hash }) => hash).join(', ');
      case kinds.INFER: {
        const { prompt, contexts } = body as kinds.Infer;
        return [prompt, ...contexts].map(({ hash }) => hash).join(', with ');
      }
      case kinds.STORE:
        return (body as kinds.Store).writes
          .map(({ record }) => {
            const agent = record?.agent ?? null;
            return agent === null ? '' : `${AGENT_STATES[agent.state]}, ${agent.results.length} steps done`;
          })
          .join();
      case kinds.FIND:
        return (body as kinds.Find).model;
      case kinds.FOUND: {
        const { candidates, bridges } = body as kinds.Found;
        const names = [
          ...candidates.map(({ peer }) => this.nameOf(peer)),
          ...bridges.map((peer) => `bridge ${this.nameOf(peer)}`),
        ];
        return names.join(', ') || 'nobody';
      }
      case kinds.CROSS: {
        const { want, path } = body as kinds.Cross;
        return `${want.model}, by way of ${path.join(', ') || 'no border yet'}`;
      }
      case kinds.ANSWER: {
        const { servedBy, stage } = body as kinds.Answer;
        return `by ${this.nameOf(servedBy)}, ${STAGES[stage]}`;
      }
      case kinds.REFUSED:
        return ERROR_CODES[(body as kinds.Refused).code];
      case kinds.POD_CONSENT: {
        const { submitted: reported } = body as PodConsent;
        return consentLogOf(reported) || 'how does it stand?';
      }
      case kinds.POD_CONSENTED: {
        const { consentLog, receipts } = body as PodConsented;
        const reported = receipts.map(({ reader, purpose }) => `receipt: ${this.nameOf(reader)}, ${purpose}`);
        return [consentLogOf(consentLog), ...reported].filter((part) => part !== '').join('; ');
      }
      case kinds.POD_READ:
        return `for ${['reading', 'an agent', 'a model'][(body as PodRead).use]}`;
      case kinds.POD_WRITE:
        return (body as PodWrite).content.hash;
      case kinds.POD_COPY:
      case kinds.POD_FOUND:
        return (body as PodCopied | PodFound).copy.versions.map(({ content }) => content.hash).join(', ');
      case kinds.POD_WRITTEN:
        return (body as PodWritten).isFragile ? 'fragile' : 'safe';
      case kinds.POD_KEPT:
        return REPLICA_REPLIES[(body as PodKept).keeping];
      case kinds.POD_METADATA:
        return (body as PodMetadataUpdate).metadata.deletion === null ? 'a policy' : 'a deletion';
      case kinds.POD_METADATA_STORED:
        return (body as PodMetadataAck).isDeleted ? 'gone' : 'known';
      case kinds.POD_DELETED: {
        const { isCertified, missing } = body as PodDeleted;
        return isCertified ? 'certified' : `missing: ${missing.map((peer) => this.nameOf(peer)).join(', ')}`;
      }
      default:
        return '';
    }
  }
}

/** Summarises a consent log in one line. */
function consentLogOf({ matters, withdrawals, all }: ConsentLog): string {
  const output = matters.map(({ proposal: { terms }, understood, decided }) => {
    const answer = understood === null ? '' : `, ${ANSWERS[understood.decision]}`;
    const decision = decided === null ? '' : `, ${DECISIONS[decided.decision]}`;
    return `round ${terms.round} of “${terms.purpose}”${answer}${decision}`;
  });
  const withdrawn = withdrawals.length > 0 ? ['withdrawn'] : [];
  return [...output, ...withdrawn, ...(all === null ? [] : ['all withdrawn'])].join(', ');
}
