import type { Decisions } from '../../../sim/record/decisions.ts';
import type { RequestTrace } from '../../../sim/record/frame.ts';
import type { Failures } from '../../data/failures.ts';
import type { PodRow, StatusView } from '../../data/status-view.ts';
import type { Store, TimelineEvent } from '../store.ts';

/** The recorded data from which the overview is derived. The scenario's name and description are never used. */
export interface Evidence extends Pick<
  Store,
  'header' | 'summary' | 'frames' | 'faults' | 'happenings' | 'endUs'
> {
  readonly decisions: Decisions;
  readonly failures: Failures;
  /** The pods at the end of the run. */
  readonly pods: readonly PodRow[];
  readonly slowestDeletion: Deletion | null;
  /** The request of the first violation, if it concerns one. */
  readonly violatedRequest: RequestTrace | null;
}

export interface Deletion {
  readonly pod: string;
  readonly fromUs: number;
  /** Null if the deletion was never certified. */
  readonly certifiedUs: number | null;
  /** The last hosts to confirm, and a time at which they were still missing. */
  readonly missing: readonly string[];
  readonly missingAtUs: number;
}

/** Hosts that confirm within this time of the certificate did not delay it. */
const CONFIRMING_US = 3_000_000;

export async function gatherEvidence(
  run: Pick<Store, 'source' | 'header' | 'summary' | 'frames' | 'faults' | 'happenings' | 'endUs'>,
): Promise<Evidence> {
  const { source, header, summary, frames, faults, happenings, endUs } = run;
  // Older runs have no facts, and open with a shorter overview.
  const podsAt = async (atUs: number): Promise<StatusView['pods']> =>
    header.pods === undefined ? [] : ((await source.status(atUs).catch(() => null))?.pods ?? []);
  const request = summary?.breaches?.[0]?.request;
  const [decisions, failures, pods, slowestDeletion, violatedRequest] = await Promise.all([
    source.decisions(),
    source.get<Failures>('failures'),
    podsAt(endUs),
    findSlowestDeletion(happenings, endUs, podsAt),
    request === undefined ? null : source.trace(request).catch(() => null),
  ]);
  const found = { decisions, failures, pods, slowestDeletion, violatedRequest };
  return { header, summary, frames, faults, happenings, endUs, ...found };
}

async function findSlowestDeletion(
  events: readonly TimelineEvent[],
  endUs: number,
  podsAt: (atUs: number) => Promise<readonly PodRow[]>,
): Promise<Deletion | null> {
  const certified = new Map(
    events.filter(({ kind }) => kind === 'certificate').map(({ subject, atUs }) => [subject!.name, atUs]),
  );
  const [slowest] = events
    .filter(({ kind }) => kind === 'deletion')
    .map(({ subject, atUs }) => ({
      pod: subject!.name,
      fromUs: atUs,
      certifiedUs: certified.get(subject!.name) ?? null,
    }))
    .sort(
      (left, right) =>
        (right.certifiedUs ?? endUs) - right.fromUs - ((left.certifiedUs ?? endUs) - left.fromUs),
    );
  if (slowest === undefined) return null;
  const { pod, fromUs, certifiedUs } = slowest;
  const lookAt = async (missingAtUs: number): Promise<Deletion> => {
    const missing = (await podsAt(missingAtUs)).find(({ name }) => name === pod)?.missing ?? [];
    return { ...slowest, missing, missingAtUs };
  };
  if (certifiedUs === null) return lookAt(endUs);
  const last = await lookAt(Math.max(fromUs, certifiedUs - CONFIRMING_US));
  // A certificate can follow the last confirmation by several seconds.
  return last.missing.length > 0 ? last : lookAt(Math.round((fromUs + certifiedUs) / 2));
}
