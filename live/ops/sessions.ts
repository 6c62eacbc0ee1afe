/** Dashboard logins. A link's token works once and is exchanged for a session cookie. Both are kept in memory, as hashes. */
import { randomBytes } from 'node:crypto';
import { hashBytes } from '../base/identity.ts';
import type { Grant } from './grant.ts';

export const LINK_MS = 5 * 60_000;
/** An operator's oldest link or session ends when they have more than this many. */
const MAX_EACH = 16;

interface Entry {
  readonly grant: Grant;
  readonly isLink: boolean;
  readonly untilMs: number;
}

export class Sessions {
  private readonly entries = new Map<string, Entry>();
  private readonly isInForce: (grant: Grant) => boolean;

  constructor(isInForce: (grant: Grant) => boolean) {
    this.isInForce = isInForce;
  }

  /** Returns the token of a new link. */
  invite(grant: Grant): string {
    return this.add({ grant, isLink: true, untilMs: Date.now() + LINK_MS });
  }

  /** Uses up a link, and returns the secret of a new session. Null if the link is unknown, used or expired. */
  redeem(token: string): { secret: string; untilMs: number } | null {
    const key = hashBytes(token);
    const link = this.entryOf(key);
    if (link?.isLink !== true) return null;
    this.entries.delete(key);
    const { grant } = link;
    return { secret: this.add({ grant, isLink: false, untilMs: grant.untilMs }), untilMs: grant.untilMs };
  }

  /** Returns the grant of a session that is still valid. */
  find(secret: string): Grant | null {
    const session = this.entryOf(hashBytes(secret));
    return session?.isLink === false ? session.grant : null;
  }

  /** Returns the grant of the newest valid session. */
  get newest(): Grant | null {
    return (
      [...this.entries.keys()].map((key) => this.entryOf(key)).findLast((one) => one?.isLink === false)
        ?.grant ?? null
    );
  }

  /** Ends an operator's links and sessions, and returns their number. */
  end(operator: string): number {
    const keys = this.keysOf(operator);
    for (const key of keys) this.entries.delete(key);
    return keys.length;
  }

  private add(entry: Entry): string {
    const secret = randomBytes(32).toString('base64url');
    this.entries.set(hashBytes(secret), entry);
    for (const key of this.keysOf(entry.grant.operator).slice(0, -MAX_EACH)) this.entries.delete(key);
    return secret;
  }

  private keysOf(operator: string): string[] {
    return [...this.entries.keys()].filter((key) => this.entryOf(key)?.grant.operator === operator);
  }

  /** Deletes an entry that has lapsed, so that it stays invalid even if its operator returns to office. */
  private entryOf(key: string): Entry | undefined {
    const entry = this.entries.get(key);
    if (entry === undefined || (Date.now() < entry.untilMs && this.isInForce(entry.grant))) return entry;
    this.entries.delete(key);
    return undefined;
  }
}
