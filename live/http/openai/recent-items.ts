/**
 * The text of recent `/responses` output items, in memory only. By default, the Vercel AI SDK sends earlier answers back
 * as ids (`item_reference`), so its second turn would fail without this cache.
 */

const KEEP_MS = 3_600_000;
const MAX_CHARACTERS = 32_000_000;

/** The items of one caller, as JSON. */
export interface CallerItems {
  get(id: string): string | undefined;
  set(id: string, json: string): void;
}

export class RecentItems {
  /** The least recently used item comes first. */
  private readonly items = new Map<string, { json: string; timer: NodeJS.Timeout }>();
  private characters = 0;

  of(caller: string): CallerItems {
    return {
      get: (id) => {
        const json = this.items.get(`${caller} ${id}`)?.json;
        if (json !== undefined) this.keep(`${caller} ${id}`, json);
        return json;
      },
      set: (id, json) => this.keep(`${caller} ${id}`, json),
    };
  }

  private keep(key: string, json: string): void {
    this.forget(key);
    this.items.set(key, { json, timer: setTimeout(() => this.forget(key), KEEP_MS).unref() });
    this.characters += key.length + json.length;
    while (this.characters > MAX_CHARACTERS) this.forget(this.items.keys().next().value!);
  }

  private forget(key: string): void {
    const item = this.items.get(key);
    if (item === undefined) return;
    clearTimeout(item.timer);
    this.items.delete(key);
    this.characters -= key.length + item.json.length;
  }
}
