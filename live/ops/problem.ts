/** One finding of the diagnosis. `node status`, the metrics and the dashboard show the same findings. */
import type { Finding } from '../../formats/problem-groups.ts';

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

/** An error stops the node or its cluster from doing its work. A warning needs attention before it becomes an error. */
export interface Problem extends Finding {
  readonly area: (typeof AREAS)[number];
  /** The ids of the nodes whose absence explains the problem. */
  readonly absent?: readonly string[];
  /** Set if the problem is that a peered cluster does not offer an imported model. */
  readonly unoffered?: { readonly cluster: string; readonly model: string };
}

/** A reminder, which affects neither the exit code nor the metrics. */
export interface Note extends Pick<Finding, 'message' | 'remedy'> {
  readonly code:
    | 'restored'
    | 'resubmission-missing'
    | 'majority-unchecked'
    | 'single-replica'
    | 'no-eligible-host'
    | 'notice-ended'
    | 'clock-unconfirmed'
    | 'certificate-name'
    | 'record-unsigned'
    | 'upstream-name'
    | 'upstream-context'
    | 'upstream-slots';
}

/** Starts the second part of a remedy, which `node status` prints on a new line. */
export const NEXT_STEP = 'Next step:';

export interface RecoveryStep {
  /** The ids of the nodes that the step assumes to be permanently lost. */
  readonly lost: readonly string[];
  /** Whole sentences, in the form of a remedy. */
  readonly advice: string;
}

/** Marks a problem as an effect of absent nodes, if there are any. */
export function dueTo(absent: readonly string[], problem: Problem): Problem {
  return absent.length === 0 ? problem : { ...problem, absent };
}

export function idsOf(nodes: readonly { readonly id: string }[]): string[] {
  return nodes.map(({ id }) => id);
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

const MAX_LISTED = 5;

export function listNames(items: readonly { readonly name: string }[]): string {
  const names = items.slice(0, MAX_LISTED).map(({ name }) => name);
  return names.join(', ') + (items.length > MAX_LISTED ? ` and ${items.length - MAX_LISTED} more` : '');
}
