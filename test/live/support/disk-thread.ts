import { onDiskThread } from '../../../live/devices/disk-thread.ts';

/** Resolves once the disk thread has done everything that was asked of it so far, by waiting for a harmless operation. */
export function diskThreadDone(): Promise<void> {
  return onDiskThread('closeUsage', '');
}
