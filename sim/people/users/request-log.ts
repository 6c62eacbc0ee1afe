import type { UserRequest } from './user-request.ts';

/** Finds users' requests by index, or by user and sequence number. A long run releases the oldest ones. */
export class RequestLog {
  /** The requests that have not been released, in sending order. */
  readonly recent: UserRequest[] = [];
  /** The number of released requests, which is the index of the first recent one. */
  released = 0;
  /** Every request, or null if the run does not keep them. */
  all: UserRequest[] | null = [];
  private readonly ofUser: { readonly recent: UserRequest[]; released: number }[] = [];
  private readonly firstPeer: number;

  constructor(firstPeer: number) {
    this.firstPeer = firstPeer;
  }

  addUser(): void {
    this.ofUser.push({ recent: [], released: 0 });
  }

  add(request: UserRequest): void {
    this.all?.push(request);
    this.recent.push(request);
    this.ofUser[request.user - this.firstPeer].recent.push(request);
  }

  countOf(user: number): number {
    const { recent, released } = this.ofUser[user - this.firstPeer];
    return released + recent.length;
  }

  at(index: number): UserRequest | null {
    return this.recent[index - this.released] ?? null;
  }

  find(user: number, n: number): UserRequest | null {
    const own = this.ofUser[user - this.firstPeer];
    return own?.recent[n - 1 - own.released] ?? null;
  }

  /** Removes and returns the oldest requests that had ended, and whose deadline had passed, by `untilUs`. */
  release(untilUs: number): UserRequest[] {
    const kept = this.recent.findIndex(
      ({ code, askedUs, endedUs, want }) =>
        code < 0 || Math.max(endedUs, askedUs + want.timeLeftUs) > untilUs,
    );
    const requests = this.recent.splice(0, kept < 0 ? Infinity : kept);
    this.released += requests.length;
    for (const { user, n } of requests.toReversed()) {
      const own = this.ofUser[user - this.firstPeer];
      if (n > own.released) own.released += own.recent.splice(0, n - own.released).length;
    }
    return requests;
  }
}
