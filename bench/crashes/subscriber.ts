/**
 * Sends billed requests, retries them as the billing guide recommends, and compares the bill with the answers
 * received.
 */
import { randomUUID } from 'node:crypto';
import type { Identity } from '../../live/base/identity.ts';
import { GatewayCalls, GatewayRefused, type Call } from '../../live/client/gateway-calls.ts';
import type { RandomInteger } from './synced-state.ts';

export const MODEL = 'bench/embed-v1';
/** Prompts cycle through this many lengths, so that a line of the bill can be matched to an unanswered request. */
const LENGTHS = 100;
const LIFETIME_MS = 55_000;
const PATIENCE_MS = 5_000;
/** A request is repeated up to this long after it was first sent, which spans several kills. */
const REPEAT_WITHIN_MS = 40_000;

interface Request {
  readonly call: Call;
  readonly words: number;
  readonly sentMs: number;
  /** The receipt ids of all its answers. */
  readonly receipts: string[];
  /** True if an attempt ended with an unknown outcome, which may be billed. */
  isDoubtful: boolean;
}

interface Line {
  readonly id: string;
  readonly tokens: number;
}

interface BillAudit {
  /** Answers with a receipt that the bill lacks. */
  readonly lostUsageRecords: number;
  /** Lines that remain after each answered or doubtful request has been matched to one line. */
  readonly billedTwice: number;
  /** Lines of requests whose answer never arrived. */
  readonly billedWithUnknownOutcome: number;
}

export class Subscriber {
  private readonly requests: Request[] = [];
  private readonly tokensByWords = new Map<number, number>();
  private readonly user: Identity;
  private readonly gateways: readonly string[];
  private readonly dice: RandomInteger;

  constructor(user: Identity, gateways: readonly string[], dice: RandomInteger) {
    this.user = user;
    this.gateways = gateways;
    this.dice = dice;
  }

  get counts(): { answeredRequests: number; answeredAgain: number } {
    const withAnswers = (least: number): number =>
      this.requests.filter(({ receipts }) => receipts.length >= least).length;
    return { answeredRequests: withAnswers(1), answeredAgain: withAnswers(2) };
  }

  /** Sends a new request, and returns true if it was answered. */
  ask(): Promise<boolean> {
    const words = 1 + (this.requests.length % LENGTHS);
    const sentMs = Date.now();
    const expiry = this.requests.length % 2 === 0 ? { untilMs: sentMs + LIFETIME_MS } : {};
    const body = Buffer.from(JSON.stringify({ model: MODEL, text: 'water '.repeat(words), ...expiry }));
    const call: Call = { method: 'POST', path: '/v1/ask', body, key: randomUUID(), patienceMs: PATIENCE_MS };
    const request = { call, words, sentMs, receipts: [], isDoubtful: false };
    this.requests.push(request);
    return this.send(request);
  }

  /** Repeats a recent request, as a client would that never saw the response. Doubtful requests come first. */
  async repeat(): Promise<void> {
    const recent = this.requests.filter(({ sentMs }) => sentMs > Date.now() - REPEAT_WITHIN_MS);
    const doubtful = recent.filter(({ isDoubtful, receipts }) => isDoubtful && receipts.length === 0);
    const choices = doubtful.length > 0 && this.dice(1) === 0 ? doubtful : recent;
    if (choices.length > 0) await this.send(choices[this.dice(choices.length - 1)]!);
  }

  /** Returns one audit for each gateway that stores the account. */
  async audit(): Promise<BillAudit[]> {
    const audits: BillAudit[] = [];
    for (const url of this.gateways) {
      try {
        const call: Call = { method: 'GET', path: '/v1/receipts', patienceMs: PATIENCE_MS };
        const { bills } = parse<{ bills: { lines: Line[] }[] }>(
          await new GatewayCalls(this.user, [url]).ask(call),
        );
        audits.push(this.compare(bills.flatMap(({ lines }) => lines)));
      } catch (error) {
        if (!(error instanceof GatewayRefused) || error.code !== 'ELSEWHERE') throw error;
      }
    }
    return audits;
  }

  private compare(bill: readonly Line[]): BillAudit {
    const lines = [...bill];
    const take = (isMatch: (line: Line) => boolean): boolean => {
      const at = lines.findIndex(isMatch);
      return at >= 0 && lines.splice(at, 1).length > 0;
    };
    const answered = this.requests.filter(({ receipts }) => receipts.length > 0);
    const lost = answered.filter(({ receipts }) => !take(({ id }) => receipts.includes(id)));
    const unknown = this.requests
      .filter(({ receipts, isDoubtful }) => receipts.length === 0 && isDoubtful)
      .filter(({ words }) => take(({ tokens }) => tokens === this.tokensByWords.get(words)));
    // Pod storage is billed at midnight, in lines without tokens.
    const billedTwice = lines.filter(({ tokens }) => tokens > 0).length;
    return { lostUsageRecords: lost.length, billedTwice, billedWithUnknownOutcome: unknown.length };
  }

  private async send(request: Request): Promise<boolean> {
    const first = this.dice(this.gateways.length - 1);
    const urls = [...this.gateways.slice(first), ...this.gateways.slice(0, first)];
    try {
      const { receipt, tokens } = parse<{
        receipt?: { id: string };
        tokens: { context: number; generated: number };
      }>(await new GatewayCalls(this.user, urls).ask(request.call));
      request.receipts.push(receipt?.id ?? 'none');
      this.tokensByWords.set(request.words, tokens.context + tokens.generated);
      return true;
    } catch (error) {
      if (!(error instanceof GatewayRefused)) throw error;
      request.isDoubtful ||= !error.definite;
      return false;
    }
  }
}

function parse<T>(bytes: Uint8Array): T {
  return JSON.parse(Buffer.from(bytes).toString()) as T;
}
