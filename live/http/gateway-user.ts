/** Who asks a gateway over HTTP: its one user, in whose name all go who bring no name, and people who sign with a key of their own. */
import type { Peer } from '../../core/kernel/peers.ts';
import { Envelope } from '../../core/kernel/envelope.ts';
import type { Use } from '../../core/economy/documents.ts';
import { RECEIPT } from '../../core/economy/metering.ts';
import { priorityAt } from '../../core/economy/standing.ts';
import { ANSWER, ASK, REFUSED, type Answer, type Refused } from '../../core/node/kinds.ts';
import { ERROR_CODES, OK, OVERLOADED, UNKNOWN_OUTCOME, type ErrorCode } from '../../core/schema/outcomes.ts';
import { PRIORITIES, type Priority } from '../../core/schema/priority.ts';
import type { RequestSpec } from '../../core/schema/request-spec.ts';
import { listNgrams } from '../devices/embedding-model.ts';
import type { Answered } from './agent-calls.ts';
import { AgentOwner } from './agent-owner.ts';
import { IdempotencyKeys, numbersOf } from './idempotency-keys.ts';
import type { Identity } from '../base/identity.ts';
import type { LiveNode, LocalUser } from '../node/live-node.ts';

export interface Question {
  readonly model: string;
  readonly text: string;
  /** 1 experimental … 4 verified. */
  readonly minTrust: number;
  readonly regions: readonly string[];
  readonly deadlineMs: number;
  /** Until when it holds, by the clock of whoever asks: the same for whoever asks again (R2-7). Missing: until the deadline. */
  readonly untilMs?: number;
}

/** Which request a question is. */
interface Asked {
  readonly person: Peer;
  readonly boot: number;
  readonly n: number;
}

/** How a question ended. */
export interface Ending extends Asked {
  readonly question: Question;
  readonly askedWallUs: number;
  readonly endedWallUs: number;
  readonly code: ErrorCode;
  readonly answer: Answer | null;
  readonly refused: Refused | null;
  /** Of whoever has an account, where people pay. It comes with the answer. */
  readonly receipt: Use | null;
  /** How well it was protected; null: nobody pays here. */
  readonly priority: Priority | null;
}

interface OpenQuestion extends Asked {
  readonly question: Question;
  readonly askedWallUs: number;
  readonly waiters: ((ending: Ending) => void)[];
  readonly timer: NodeJS.Timeout;
  /** An earlier question with the same key has been counted already. */
  readonly isRepeated: boolean;
  /** Null: nobody pays here. */
  readonly priority: Priority | null;
  receipt: Use | null;
}

/** After the deadline and so much more, nobody knows what came of it. */
const PATIENCE_MS = 5_000;

export class GatewayUser implements LocalUser {
  readonly peer: Peer;
  /** Questions that ended, by OK or error code. */
  readonly outcomes = new Map<string, number>();
  /** Where people pay: how many were answered, and how many were not, by how well they are protected. */
  readonly answered = new Map<string, number>();
  readonly unanswered = new Map<string, number>();
  /** The same person, who also has agents act for it. */
  readonly owner: AgentOwner;
  private readonly live: LiveNode;
  private readonly onEnded: (ending: Ending) => void;
  private readonly open = new Map<string, OpenQuestion>();
  private readonly keys: IdempotencyKeys;
  /** Of people with keys of their own. */
  private readonly keysOfOthers: IdempotencyKeys;
  /** On a retry the core repeats its cached answer without the receipt. So receipts are kept here for as long as their answers. */
  private readonly receipts = new WeakMap<Answer, Use>();
  private nextN = 1;

  constructor(live: LiveNode, identity: Identity, onEnded: (ending: Ending) => void) {
    this.live = live;
    this.onEnded = onEnded;
    this.peer = live.ids.peerOf(identity.id);
    const rememberMs = live.driver.node.config.parameters.rememberUs / 1_000;
    this.keys = new IdempotencyKeys(rememberMs);
    this.keysOfOthers = new IdempotencyKeys(rememberMs);
    this.owner = new AgentOwner(live, identity, this.keys, () => this.nextN++);
  }

  get openCount(): number {
    return this.open.size;
  }

  /**
   * Asks, and resolves when the question has ended, one way or another. Under a key that was used within the last two
   * minutes it is the same request again, and the gateway gives the same outcome without a second run (R5.3-2).
   * Throws KeyReused if that was another question.
   * @param waitedMs how much of its time is over already
   */
  ask(question: Question, key: string | null, waitedMs = 0): Promise<Ending> {
    const known = key === null ? undefined : this.keys.find(key, question);
    const n = known ?? this.nextN++;
    if (key !== null && known === undefined) this.keys.remember(key, n, question);
    const asked = { person: this.peer, boot: this.live.bootNumber, n };
    return this.begin(asked, question, waitedMs, known !== undefined);
  }

  /** The same for somebody who has signed the question: under a key it is one request, through whichever gateway. */
  askFor(person: Peer, question: Question, key: string | null, waitedMs: number): Promise<Ending> {
    const place = `${person} ${key}`;
    const isKnown = key !== null && this.keysOfOthers.find(place, question) !== undefined;
    // Nodes cache answers by these numbers, also where the key is not known: another question must not get them.
    const name = key === null ? null : [key, question.model, question.text].join('\n');
    const asked = { person, ...numbersOf(this.live.ids.idOf(person), name) };
    if (key !== null && !isKnown) this.keysOfOthers.remember(place, asked.n, question);
    return this.begin(asked, question, waitedMs, isKnown);
  }

  /** Says a message of a feature, and resolves to what is answered; null: nothing in time. */
  say(kind: number, body: unknown, ms: number): Promise<Answered | null> {
    const id = { owner: this.peer, boot: this.live.bootNumber, n: this.nextN++ };
    return this.owner.calls.ask(id, kind, body, ms);
  }

  receive(envelope: Envelope): void {
    if (!this.owner.calls.receive(envelope)) this.hear(envelope);
  }

  /** False: it is for nobody who has asked here, or waits any more. */
  hear({ kind, to, origin, originBoot, n, body }: Envelope): boolean {
    const id = keyOf({ person: origin, boot: originBoot, n });
    const open = this.open.get(id);
    // What is said to other nodes about the question passes here, too.
    if (open === undefined || to !== origin) return false;
    if (kind === RECEIPT) open.receipt = body as Use;
    // Its receipt leaves in the same step, after it.
    else if (kind === ANSWER) queueMicrotask(() => this.end(id, OK, body as Answer, null));
    else if (kind === REFUSED) {
      const refused = body as Refused;
      this.end(id, refused.code, null, refused);
    }
    return true;
  }

  /** Nobody will hear any more what comes of the open questions. */
  close(): void {
    for (const id of [...this.open.keys()]) this.end(id, UNKNOWN_OUTCOME, null, null);
    this.owner.calls.close();
  }

  private begin(asked: Asked, question: Question, waitedMs: number, isRepeated: boolean): Promise<Ending> {
    const id = keyOf(asked);
    return new Promise((resolve) => {
      const already = this.open.get(id);
      if (already !== undefined) {
        already.waiters.push(resolve);
        return;
      }
      const leftMs = Math.max(1, question.deadlineMs - waitedMs);
      const giveUp = (): void => this.end(id, UNKNOWN_OUTCOME, null, null);
      this.open.set(id, {
        ...asked,
        question,
        askedWallUs: Date.now() * 1_000,
        waiters: [resolve],
        timer: setTimeout(giveUp, leftMs + PATIENCE_MS),
        isRepeated,
        priority: priorityAt(this.live.driver.node, asked.person, untilMsOf(question, leftMs) * 1_000),
        receipt: null,
      });
      const fault = this.send(asked, question, leftMs);
      if (fault !== null)
        this.end(id, OVERLOADED, null, {
          ...{ code: OVERLOADED, retryAfterUs: 1_000_000, detail: fault, struck: [] },
        });
    });
  }

  /** Returns why the gateway cannot take it, or null. */
  private send({ person, boot, n }: Asked, question: Question, leftMs: number): string | null {
    const prompt = this.live.contents.put(Buffer.from(question.text));
    if (prompt === null) return 'the gateway holds as many prompts as it may';
    const spec: RequestSpec = {
      model: question.model,
      prompt,
      contextTokens: listNgrams(question.text).length,
      maxTokens: 0,
      minTrust: question.minTrust,
      allowedRegions: question.regions as string[],
      pods: [],
      timeLeftUs: Math.ceil(leftMs * 1_000),
      notAfterWallUs: Math.ceil(untilMsOf(question, leftMs) * 1_000),
    };
    const envelope = new Envelope();
    envelope.kind = ASK;
    envelope.from = envelope.origin = person;
    envelope.to = this.live.driver.node.self;
    envelope.originBoot = boot;
    envelope.n = n;
    envelope.body = spec;
    const reason = this.live.driver.deliverOwn(envelope);
    return reason === null ? null : `the gateway cannot take the request: ${reason}`;
  }

  private end(id: string, code: ErrorCode, answer: Answer | null, refused: Refused | null): void {
    const ended = this.open.get(id);
    if (ended === undefined) return;
    this.open.delete(id);
    const { timer, waiters, isRepeated, ...asked } = ended;
    const { priority } = asked;
    clearTimeout(timer);
    if (answer !== null) {
      if (asked.receipt === null) asked.receipt = this.receipts.get(answer) ?? null;
      else this.receipts.set(answer, asked.receipt);
    }
    const ending: Ending = { ...asked, endedWallUs: Date.now() * 1_000, code, answer, refused };
    if (!isRepeated) {
      countIn(this.outcomes, ERROR_CODES[code]!);
      if (priority !== null) countIn(code === OK ? this.answered : this.unanswered, PRIORITIES[priority]!);
      this.onEnded(ending);
    }
    for (const resolve of waiters) resolve(ending);
  }
}

function countIn(counts: Map<string, number>, name: string): void {
  counts.set(name, (counts.get(name) ?? 0) + 1);
}

/** Its date, by which it is billed. */
function untilMsOf({ untilMs }: Question, leftMs: number): number {
  return untilMs ?? Date.now() + leftMs;
}

function keyOf({ person, boot, n }: Asked): string {
  return `${person}/${boot}/${n}`;
}
