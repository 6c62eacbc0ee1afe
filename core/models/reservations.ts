/** Plans the reservation of accelerator memory (R7.2-3). These functions are pure; `loading.ts` executes the plans. */

/** The memory of a model that is loading, loaded or unloading. */
export interface Reservation {
  readonly id: string;
  readonly memoryBytes: number;
  /** True if the model cannot be evicted now, such as when it is in use, loading or pinned. */
  readonly isHeld: boolean;
  /** True while the model is unloading. Its memory is free only after the accelerator confirms the unload. */
  readonly isLeaving: boolean;
  readonly lastUsedUs: number;
}

export interface LoadPlan {
  /** The models to evict, least recently used first. */
  readonly unload: readonly string[];
  /** True if there is room now. Otherwise the caller plans again after the unloads finish. */
  readonly isRoom: boolean;
}

/** Returns the memory available for weights. The reserve is left for the models' working memory. */
export function reservableBytes(gpuMemoryBytes: number, reservePpm: number): number {
  return gpuMemoryBytes - Math.ceil((gpuMemoryBytes / 1_000_000) * reservePpm);
}

/** Returns null if the model does not fit even after evicting everything that may be evicted. */
export function planLoad(
  reservations: readonly Reservation[],
  mostBytes: number,
  neededBytes: number,
): LoadPlan | null {
  let freeBytes = mostBytes;
  for (const { memoryBytes } of reservations) freeBytes -= memoryBytes;
  if (freeBytes >= neededBytes) return { unload: [], isRoom: true };
  for (const { memoryBytes, isLeaving } of reservations) if (isLeaving) freeBytes += memoryBytes;
  const idle = reservations
    .filter(({ isHeld, isLeaving }) => !isHeld && !isLeaving)
    .sort((left, right) => left.lastUsedUs - right.lastUsedUs || (left.id < right.id ? -1 : 1));
  const unload: string[] = [];
  for (const { id, memoryBytes } of idle) {
    if (freeBytes >= neededBytes) break;
    freeBytes += memoryBytes;
    unload.push(id);
  }
  return freeBytes >= neededBytes ? { unload, isRoom: false } : null;
}
