import type { Node } from './node.ts';

/**
 * Returns true if a gateway or host must refuse a new deletion, because deletions already take half of its open pod
 * requests. While a pod host is down, every deletion stays open until its deadline, and its owner then repeats it.
 * Without this limit, those deletions could keep out all reads, writes and policy changes.
 */
export function isFullOfDeletions<Request>(
  { config }: Node,
  open: { readonly size: number; entries(): readonly Request[] },
  isDeletion: (request: Request) => boolean,
): boolean {
  const limit = Math.ceil(config.parameters.maxPodRequests / 2);
  return open.size >= limit && open.entries().filter(isDeletion).length >= limit;
}

export const TOO_MANY_DELETIONS = 'too many deletions are in progress; retry later';
