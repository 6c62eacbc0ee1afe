/** Download tokens. The recipient of an envelope that refers to a large blob may fetch it for a limited time. */
import { randomBytes } from 'node:crypto';
import type { Envelope } from '../../core/kernel/envelope.ts';
import type { Ref } from '../../core/kernel/shape.ts';
import { TRANSFERRING } from '../../core/schema/kinds.ts';
import { MIN_BYTES_PER_MS } from '../base/minimum-rate.ts';

const TOKEN_BYTES = 16;
const TOKEN = /^[0-9a-f]{32}$/;
/** Longer than the default timeout for a chunk request. */
const GRANT_MS = 120_000;
/** A download that has not begun or made progress for this long is not waited for. */
const IDLE_MS = 5_000;
/** The oldest tokens are evicted. */
const MAX_GRANTS = 4_096;
/** A token allows downloading this multiple of the blob's size, so that interrupted downloads can resume. */
const MAX_TIMES = 4;

export interface Grant {
  readonly content: Ref;
  /** The pod that the blob belongs to, or null for a model's chunk or a prompt. */
  readonly pod: string | null;
  readonly givenMs: number;
  untilMs: number;
  leftBytes: number;
  /** The message that tells this node's core of the download's progress. */
  report?: Envelope;
}

export class ContentGrants {
  private readonly grants = new Map<string, Grant>();

  /** Issues the token that is sent in place of the bytes. */
  give(content: Ref, pod: string | null = null): string {
    const token = randomBytes(TOKEN_BYTES).toString('hex');
    const givenMs = performance.now();
    const untilMs = givenMs + GRANT_MS;
    this.grants.set(token, { content, pod, givenMs, untilMs, leftBytes: MAX_TIMES * content.sizeBytes });
    if (this.grants.size > MAX_GRANTS) this.grants.delete(this.grants.keys().next().value!);
    return token;
  }

  /** Returns the token's grant, or null if the token is expired, used up or for another hash. */
  find(token: string, hash: string): Grant | null {
    const grant = this.grants.get(token);
    if (grant === undefined || grant.content.hash !== hash) return null;
    return performance.now() < grant.untilMs && grant.leftBytes > 0 ? grant : null;
  }

  watch(token: string | undefined, report: Envelope): void {
    const grant = this.grants.get(token ?? '');
    if (grant !== undefined) grant.report = report;
  }

  /** Extends a grant whose download makes progress, for as long as it would take at the minimum rate. */
  renew(token: string): Grant | null {
    const grant = this.grants.get(token);
    if (grant === undefined || performance.now() >= grant.untilMs) return null;
    const { sizeBytes } = grant.content;
    grant.untilMs = Math.min(performance.now(), grant.givenMs + sizeBytes / MIN_BYTES_PER_MS) + GRANT_MS;
    grant.leftBytes = MAX_TIMES * sizeBytes;
    this.grants.delete(token);
    this.grants.set(token, grant);
    return grant;
  }

  /** Returns true if a blob of this kind of message was recently offered, or its download has recently made progress. */
  isServing(kind: number): boolean {
    const activeUntilMs = performance.now() - IDLE_MS + GRANT_MS;
    for (const { report, untilMs } of this.grants.values())
      if (report?.kind === TRANSFERRING && report.body.kind === kind && untilMs > activeUntilMs) return true;
    return false;
  }

  spend(token: string, bytes: number): void {
    const grant = this.grants.get(token);
    if (grant !== undefined) grant.leftBytes -= bytes;
  }
}

export function isGrant(sent: unknown): sent is string {
  return typeof sent === 'string' && TOKEN.test(sent);
}
