interface GroupLimits {
  readonly maxItems?: number;
  /** Returns true for an error after which each item of the group is tried alone. */
  readonly splitsOn?: (error: unknown) => boolean;
}

interface Waiting<T> {
  readonly item: T;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Commits items in order, one group at a time. The items that arrive during a commit form the next group, so they share
 * a sync. An item that finds no commit in progress waits only for the other items of the same turn of the event loop.
 */
export class GroupCommit<T> {
  private readonly commit: (items: readonly T[]) => Promise<void>;
  private readonly limits: GroupLimits;
  private readonly waiting: Waiting<T>[] = [];
  private isCommitting = false;

  /** @param commit makes the items durable. If it rejects, it must have changed nothing. */
  constructor(commit: (items: readonly T[]) => Promise<void>, limits: GroupLimits = {}) {
    this.commit = commit;
    this.limits = limits;
  }

  /** Resolves once a commit that started after this call has made the item durable. */
  add(item: T): Promise<void> {
    return new Promise((resolve, reject) => {
      this.waiting.push({ item, resolve, reject });
      if (this.isCommitting) return;
      this.isCommitting = true;
      queueMicrotask(() => void this.commitAll());
    });
  }

  private async commitAll(): Promise<void> {
    const { maxItems = Infinity } = this.limits;
    while (this.waiting.length > 0) await this.commitGroup(this.waiting.splice(0, maxItems));
    this.isCommitting = false;
  }

  private async commitGroup(group: readonly Waiting<T>[]): Promise<void> {
    try {
      await this.commit(group.map(({ item }) => item));
      for (const { resolve } of group) resolve();
    } catch (error) {
      if (group.length > 1 && this.limits.splitsOn?.(error) === true)
        for (const one of group) await this.commitGroup([one]);
      else for (const { reject } of group) reject(error);
    }
  }
}
