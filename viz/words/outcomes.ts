/** Where a request was served, nearest first. The chart splits successful requests by these values. */
export const PLACES = ['local', 'cluster', 'federation'] as const;
export type Place = (typeof PLACES)[number];

export const PLACE_LABELS: Readonly<Record<Place, string>> = {
  local: 'by the gateway itself',
  cluster: 'in the home cluster',
  federation: 'by another cluster',
};

/** The pseudo-outcome of a request that was still in progress when the run ended. */
export const OPEN = 'OPEN';

/** An explanation of each error code, without a full stop. */
const REASONS: Readonly<Record<string, string>> = {
  NO_CAPABLE_NODE: 'no node was found that can run the model',
  NO_ELIGIBLE_NODE: 'nodes that can run the model exist, but the request may not go to any of them',
  OVERLOADED: 'every node that could have answered was full',
  DEADLINE_EXCEEDED: 'no answer came before the deadline',
  CLUSTER_UNREACHABLE: 'the clusters that might have answered could not be reached',
  TRUST_TOO_LOW: 'no node that can run the model is trusted enough',
  CONSENT_REQUIRED: 'the required consent was not given',
  UNKNOWN_MODEL: 'no node knows a model of that name',
  NOT_ADMITTED: 'the caller is not admitted',
  NOT_READY: 'the cluster was not ready to answer',
  UNKNOWN_OUTCOME: 'the node handling it stopped responding, so the outcome is unknown',
  INTERNAL: 'an internal error occurred',
  INVALID_REQUEST: 'the request was invalid, for example too long for the model',
  CANCELLED: 'the user cancelled it before a model started on it',
};

export function reasonOf(outcome: string): string {
  return REASONS[outcome] ?? 'it was refused';
}

/** Converts `CLUSTER_UNREACHABLE` to `cluster unreachable`. */
export function labelOf(outcome: string): string {
  if (outcome === 'OK') return 'answered';
  if (outcome === OPEN) return 'still open at the end';
  if (outcome === 'deletion asked for') return 'deletion requested';
  if (outcome === 'written, fragile') return 'written to one host only';
  return outcome.toLowerCase().replaceAll('_', ' ');
}

/** Requests for a deleted pod get the code NO_ELIGIBLE_NODE, whose usual label would mislead. */
export function labelOfPodFailure(outcome: string, reasonCode: string | undefined): string {
  return reasonCode === 'pod-deleted' ? 'pod deleted' : labelOf(outcome);
}

const POD = 'pod:';
/** The successful outcomes of pod requests. Each has its own colour. */
const POD_ENDS = ['written', 'written, fragile', 'read', 'policy set', 'deletion asked for'];

/** Returns the series name for a pod request outcome. */
export function podSeriesOf(how: string): string {
  return POD + how;
}

export function isPodSeries(series: string): boolean {
  return series.startsWith(POD);
}

/** The inverse of `podSeriesOf`. */
export function outcomeOfSeries(series: string): string {
  return series.slice(POD.length);
}

/** Returns the CSS colour of a chart series. colours.css defines the light and dark variants. */
export function colourOf(series: string): string {
  if (isPodSeries(series)) {
    const end = outcomeOfSeries(series);
    return POD_ENDS.includes(end) ? `var(--series-pod-${end.replaceAll(/[, ]+/g, '-')})` : colourOf(end);
  }
  if (series === OPEN) return 'var(--faint)';
  const known = (PLACES as readonly string[]).includes(series) || series in REASONS;
  return known ? `var(--series-${series.toLowerCase().replaceAll('_', '-')})` : 'var(--series-internal)';
}

export function seriesOf(outcome: string, servedBy: Place | null): string {
  return outcome === 'OK' && servedBy !== null ? servedBy : outcome;
}

export const BRIEF_TRACE = 'The first attempt succeeded, so fast mode did not record the steps.';
