/**
 * Tells apart the processes that use one node's key. A link names its process and that process's address.
 *
 * If a second process connects, the first one is asked whether it still runs. If it does, the machine was cloned: the
 * second is refused, and all three nodes report it. Otherwise the node has restarted, possibly at another address.
 */
import { randomBytes } from 'node:crypto';
import type { Socket } from 'socket.io';

/** How long a new connection waits for the earlier process to answer. It must stay well below the dial timeout. */
const ANSWER_MS = 1_000;
/** A later answer still closes the new connection, until this limit. */
const LATE_MS = 30_000;
/** How long a conflict is reported. A refused process retries every few seconds for as long as it runs. */
const REPORT_MS = 10_000;
const MAX_TEXT = 256;

export interface Instance {
  /** Random, and new at each start. */
  readonly run: string;
  readonly address: string;
}

/** Two running processes with the key `id`, by their addresses. */
export interface KeyConflict {
  readonly id: string;
  readonly accepted: string;
  readonly refused: string;
}

export class Instances {
  readonly own: Instance;
  private readonly connected = new Map<string, Instance & { readonly socket: Socket }>();
  private readonly seen = new Map<string, { readonly conflict: KeyConflict; readonly atMs: number }>();

  constructor(address: string) {
    this.own = { run: randomBytes(12).toString('hex'), address };
  }

  get conflicts(): KeyConflict[] {
    return [...this.seen.values()].flatMap(({ conflict, atMs }) =>
      performance.now() < atMs + REPORT_MS ? conflict : [],
    );
  }

  /** Records a conflict, which a peer may have sent. Anything else is ignored. */
  note(id: string, reported: unknown): void {
    const { accepted, refused } = (reported ?? {}) as Partial<KeyConflict>;
    if (isText(accepted) && isText(refused))
      this.seen.set(id, { conflict: { id, accepted, refused }, atMs: performance.now() });
  }

  /** Returns the address that a node's connected process gives as its own. */
  addressOf(id: string): string | undefined {
    return this.connected.get(id)?.address;
  }

  /** Resolves to a conflict if a new connection must be refused. */
  async check(id: string, socket: Socket): Promise<KeyConflict | null> {
    const first = this.connected.get(id);
    const second = instanceOf(socket);
    if (first === undefined || second === null || first.run === second.run) return null;
    const conflict = { id, accepted: first.address, refused: second.address };
    return new Promise((resolve) => {
      setTimeout(() => resolve(null), ANSWER_MS).unref();
      first.socket.timeout(LATE_MS).emit('conflict', conflict, (error: Error | null) => {
        if (error !== null || !first.socket.connected) return;
        this.note(id, conflict);
        socket.disconnect(true);
        this.connected.set(id, first);
        resolve(conflict);
      });
    });
  }

  accept(id: string, socket: Socket): void {
    const instance = instanceOf(socket);
    if (instance === null) return;
    this.connected.set(id, { ...instance, socket });
    socket.once('disconnect', () => this.connected.get(id)?.socket === socket && this.connected.delete(id));
  }
}

function instanceOf({ handshake }: Socket): Instance | null {
  const { run, address } = (handshake.auth['instance'] ?? {}) as Partial<Instance>;
  return isText(run) && isText(address) ? { run, address } : null;
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && value.length <= MAX_TEXT;
}
