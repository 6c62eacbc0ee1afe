/** One finding of the diagnosis. `node status`, the metrics and the dashboard show the same findings. */

export const AREAS = [
  'process',
  'settings',
  'membership',
  'reachability',
  'port',
  'clock',
  'disk',
  'data',
  'model',
  'billing',
  'expiry',
  'release',
  'routing',
  'replicas',
  'peering',
  'governance',
] as const;

export interface Problem {
  /** An error stops the node or its cluster from doing its work. A warning needs attention before it becomes an error. */
  readonly severity: 'error' | 'warning';
  readonly area: (typeof AREAS)[number];
  readonly message: string;
  /** It may end with a colon and a command, which `node status` prints on its own line. */
  readonly remedy: string;
}

export function error(area: Problem['area'], message: string, remedy: string): Problem {
  return { severity: 'error', area, message, remedy };
}

export function warning(area: Problem['area'], message: string, remedy: string): Problem {
  return { severity: 'warning', area, message, remedy };
}

/** Quotes a word of a suggested command. Other nodes choose names, and operators paste the command into a shell. */
export function shellWord(word: string): string {
  return /^[\w@=:./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}

export function podsText(count: number): string {
  return `${count.toLocaleString('en-US')} ${count === 1 ? 'pod' : 'pods'}`;
}

const MAX_LISTED = 5;

export function listNames(items: readonly { readonly name: string }[]): string {
  const names = items.slice(0, MAX_LISTED).map(({ name }) => name);
  return names.join(', ') + (items.length > MAX_LISTED ? ` and ${items.length - MAX_LISTED} more` : '');
}
