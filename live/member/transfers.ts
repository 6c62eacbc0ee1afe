/** The progress bar and the Cancel button of an upload or a download. */
import type { BatchOptions } from '../client/file-batch.ts';
import type { OpenVersion, TransferOptions, TransferProgress } from '../client/pod-responses.ts';
import { button, element, note, stack, type Show } from './elements.ts';
import { formatBytes, counted, formatNumber } from '../../formats/quantity-text.ts';

const PHASES: Readonly<Record<TransferProgress['phase'], string>> = {
  hashing: 'Preparing',
  sending: 'Uploading',
  replicating: 'Storing',
  receiving: 'Downloading',
};

let running = 0;

export function isTransferring(): boolean {
  return running > 0;
}

export function transfer<T>(show: Show, run: (options: TransferOptions) => Promise<T>): Promise<T> {
  return withProgressBar(show, (update, signal) => {
    const onProgress = ({ phase, bytes, totalBytes }: TransferProgress): void => {
      signal.throwIfAborted();
      update(
        bytes / totalBytes,
        `${PHASES[phase]} ${bytes === 0 ? '' : `${formatBytes(bytes)} of `}${formatBytes(totalBytes)}…`,
      );
    };
    return run({ onProgress, signal });
  });
}

export function withBatchProgress<T>(show: Show, run: (options: BatchOptions) => Promise<T>): Promise<T> {
  return withProgressBar(show, (update, signal) =>
    run({
      signal,
      onProgress: ({ files, totalFiles, bytes, totalBytes, noun = 'file' }) =>
        update(
          (bytes + files) / (totalBytes + totalFiles),
          `${formatNumber(files)} of ${counted(totalFiles, noun)}, ${formatBytes(bytes)} of ${formatBytes(totalBytes)}…`,
        ),
    }),
  );
}

async function withProgressBar<T>(
  show: Show,
  run: (update: (share: number, label: string) => void, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const stopper = new AbortController();
  const bar = element('progress', { ariaLabel: 'Transfer' });
  const text = Object.assign(note('Starting…'), { ariaLive: 'off' });
  const update = (share: number, label: string): void => {
    // Without a value, the bar shows activity. A small file is sent in one request, so it has no other progress.
    if (share > 0) bar.value = share;
    else bar.removeAttribute('value');
    text.textContent = label;
  };
  show(
    stack(
      bar,
      text,
      button('Cancel', () => stopper.abort(new Error('You cancelled the transfer.'))),
    ),
  );
  return whileBusy(() => run(update, stopper.signal));
}

/** Makes `isTransferring` true until `run` has finished. */
export function whileBusy<T>(run: () => Promise<T>): Promise<T> {
  running++;
  return run().finally(() => running--);
}

export async function receive(version: OpenVersion, options: TransferOptions): Promise<Blob> {
  const parts: Blob[] = [];
  for await (const piece of version.download(options)) parts.push(new Blob([piece as BlobPart]));
  return new Blob(parts);
}
