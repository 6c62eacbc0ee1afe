import type { DataLocationPolicy } from '../../../core/schema/location-policy.ts';

/** A group of users who store pods in one cluster. */
export interface ResolvedPods {
  readonly cluster: string;
  readonly people: number;
  /** Number of pods per person. */
  readonly each: number;
  readonly sizeBytes: number;
  /** Overrides the default size of a chunk; see `chunkBytesOf`. */
  readonly chunkBytes?: number;
  /** Share of uploads in several chunks that are abandoned before their final write. */
  readonly abandonedPpm?: number;
  readonly fromUs: number;
  readonly untilUs: number;
  /** Mean time between operations for the whole group. The gaps are exponentially distributed. */
  readonly meanGapUs: number;
  readonly homeRegion: string;
  /** A pod starts with the first policy. Each policy change moves to the next one, wrapping around. */
  readonly policies: readonly DataLocationPolicy[];
  /** Shares of all operations. The remaining operations are writes. */
  readonly readsPpm: number;
  readonly deletesPpm: number;
  readonly rulesPpm: number;
  /** Shares of operations that are reads by another user, with consent (visits) and without (intrusions). */
  readonly visitsPpm: number;
  readonly intrusionsPpm: number;
  /** Models the owners' responses to access requests. If absent, all visits have consent in advance. */
  readonly consent?: ResolvedConsent;
  /** Clock skew of one of the owner's two signing devices. Defaults to 0. */
  readonly clockAheadUs?: number;
  /** Share of the owners' reads and writes from a second device, which knows only the versions that it read or wrote. */
  readonly secondDevicePpm?: number;
  /** Share of writes that are immediately followed by another write. */
  readonly againPpm?: number;
  /** Share of visits that coincide with a write by the owner. */
  readonly meanwhilePpm?: number;
  /** Age of the pods at the start of the run, which counts towards their retention limit. */
  readonly ageUs?: number;
}

/** The settings of uploads and downloads that the fuzzer may randomise. */
export type PodTransfers = Required<Pick<ResolvedPods, 'chunkBytes' | 'abandonedPpm'>>;

/** The pod settings that the fuzzer may randomise. */
export type PodWorkload = Pick<
  ResolvedPods,
  'visitsPpm' | 'intrusionsPpm' | 'secondDevicePpm' | 'againPpm' | 'meanwhilePpm' | 'consent'
>;

/**
 * The distribution of owners' first responses to an access proposal, and of consent given in advance (standing,
 * delegated or for emergencies). The remaining proposals are authorised. Any authorisation may later be withdrawn.
 */
export interface ResolvedConsent {
  readonly clarifiedPpm: number;
  readonly rejectedPpm: number;
  readonly modifiedPpm: number;
  readonly deferredPpm: number;
  readonly standingPpm: number;
  readonly delegatedPpm: number;
  readonly emergencyPpm: number;
  readonly withdrawnPpm: number;
  /** Maximum delay before a withdrawal or veto. */
  readonly withinUs: number;
  /** Share of authorised proposals that the owner later vetoes individually. */
  readonly vetoedPpm?: number;
  /** Limits on the number of uses and the lifetime of an authorisation. If absent, the requested values apply. */
  readonly uses?: number;
  readonly lastsUs?: number;
}
