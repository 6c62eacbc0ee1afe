/** Checks a listed file before a transfer relies on it. */
import type { ListedPod } from './pod-listing.ts';
import { GatewayRefused, type PodOwner } from './pod-owner.ts';
import type { TransferOptions } from './pod-responses.ts';

/** The time without progress after which a download asks the hosts about damage. */
const STALL_MS = 3_000;
const REMEDY = 'if you have the file, upload it again';

/** Throws if no host can send the file. A download would wait a minute for its repair. */
export function requireReadable({ state }: ListedPod): void {
  if (state === 'damaged') throw damageError();
  if (state === 'unreadable')
    throw GatewayRefused.temporarily('UNREADABLE', `no reachable host has its key; ${REMEDY}`);
}

/** Waiting helps only if a host is silent, which the listing reports as a gap of its own. */
function damageError(): GatewayRefused {
  return GatewayRefused.definitely('UNREADABLE', `every reachable replica is damaged; ${REMEDY}`);
}

/** Runs a download, and ends it if it stalls because the hosts have only now found every replica damaged. */
export async function watchForDamage<T>(
  owner: PodOwner,
  number: number,
  { signal, onProgress }: TransferOptions,
  download: (options: TransferOptions) => Promise<T>,
): Promise<T> {
  signal?.throwIfAborted();
  const stopper = new AbortController();
  const cancel = (): void => stopper.abort(signal?.reason);
  signal?.addEventListener('abort', cancel);
  let isStalled = true;
  const check = async (): Promise<void> => {
    const wasStalled = isStalled;
    isStalled = true;
    // The download itself reports an unreachable gateway.
    if (wasStalled && (await isBeyondRepair(owner, number).catch(() => false)) && isStalled)
      stopper.abort(damageError());
  };
  const timer = setInterval(() => void check(), STALL_MS);
  try {
    return await download({
      signal: stopper.signal,
      onProgress(progress) {
        isStalled = false;
        onProgress?.(progress);
      },
    });
  } finally {
    clearInterval(timer);
    signal?.removeEventListener('abort', cancel);
  }
}

async function isBeyondRepair(owner: PodOwner, number: number): Promise<boolean> {
  const places = await owner.where(number);
  return (
    places.some(({ isDamaged }) => isDamaged) &&
    places.every(({ isSilent, isDamaged, sizes }) => !isSilent && (isDamaged || sizes.length === 0))
  );
}
