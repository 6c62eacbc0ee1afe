/** Stores an account's conversations in IndexedDB, so that they cannot fill `localStorage`, which holds the key and the receipts. */
import type { Exchange } from './chat-prompt.ts';
import { STAGE } from './session.ts';

export interface Turn extends Exchange {
  readonly id: string;
  readonly model: string;
  answer: string;
  /** `open` until the answer ends, and permanently if the page was closed before that. */
  state: 'open' | 'complete' | 'stopped' | 'cut' | 'failed';
  isTrimmed?: boolean;
  /** The limit for the next prompt to the same model. */
  limitBytes?: number;
  /** Sentences that are shown below the answer. */
  error?: string;
  place?: string;
  cost?: string;
}

export interface Conversation {
  readonly id: string;
  turns: Turn[];
  /** 0 until the conversation is first stored. */
  savedMs: number;
}

/** Returns true if the request failed before the model wrote anything. */
export function isRefused({ state, answer }: Turn): boolean {
  return state === 'failed' && answer === '';
}

const TABLE = 'conversations';

export class Conversations {
  private readonly name: string;
  private readonly otherTabs: BroadcastChannel;

  /** @param onChange receives the id of a conversation that another tab has changed or deleted */
  constructor(account: string, onChange?: (id: string) => void) {
    this.name = `member/${account}`;
    this.otherTabs = new BroadcastChannel(this.name);
    this.otherTabs.onmessage = ({ data }) => onChange?.(String(data));
  }

  /** Lists the conversations, the latest first. */
  async list(): Promise<Conversation[]> {
    const all = await this.transact<Conversation[]>('readonly', (table) => table.getAll());
    return all.sort((one, other) => other.savedMs - one.savedMs);
  }

  find(id: string): Promise<Conversation | undefined> {
    return this.transact('readonly', (table) => table.get(id));
  }

  /** Stores the changed turns, and keeps those of other tabs. A conversation that was deleted stays deleted. */
  async save(conversation: Conversation, changed: readonly Turn[]): Promise<void> {
    const { id } = conversation;
    const savedMs = Date.now();
    await this.transact('readwrite', (table) => {
      const read = table.get(id) as IDBRequest<Conversation | undefined>;
      read.onsuccess = () => {
        if (read.result === undefined && conversation.savedMs > 0) return;
        const turns = new Map([...(read.result?.turns ?? []), ...changed].map((turn) => [turn.id, turn]));
        table.put({ id, savedMs, turns: [...turns.values()] });
      };
      return read;
    });
    conversation.savedMs = savedMs;
    this.otherTabs.postMessage(id);
  }

  async delete(id: string): Promise<void> {
    await this.transact('readwrite', (table) => table.delete(id));
    this.otherTabs.postMessage(id);
  }

  async eraseAll(): Promise<void> {
    await resultOf(indexedDB.deleteDatabase(this.name));
  }

  /** Resolves once the transaction has committed. No connection stays open, because it would block `eraseAll`. */
  private async transact<T>(
    mode: IDBTransactionMode,
    act: (table: IDBObjectStore) => IDBRequest<T>,
  ): Promise<T> {
    if (localStorage.getItem(STAGE) === null) throw new Error('You have signed out.');
    const opening = indexedDB.open(this.name);
    opening.onupgradeneeded = () => opening.result.createObjectStore(TABLE, { keyPath: 'id' });
    const database = await resultOf(opening);
    return new Promise<T>((resolve, reject) => {
      const transaction = database.transaction(TABLE, mode);
      const request = act(transaction.objectStore(TABLE));
      transaction.oncomplete = () => resolve(request.result);
      transaction.onabort = () => reject(transaction.error!);
    }).finally(() => database.close());
  }
}

function resultOf<T>(request: IDBRequest<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error!);
  });
}
