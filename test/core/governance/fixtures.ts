import {
  NO,
  YES,
  type Ballot,
  type Count,
  type Delegation,
  type Poll,
} from '../../../core/governance/documents/documents.ts';
import { CLUSTER_TRACKS, type Track } from '../../../core/governance/documents/tracks.ts';

/** Placeholder signature. Signatures are verified before the tally, which ignores them. */
const SIGNED = { signature: '' };

export const operators = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1);

export const ballot = (operator: number, ...choice: number[]): Ballot => ({
  ...SIGNED,
  proposal: 'p',
  operator,
  choice,
});
export const yes = (...by: number[]): Ballot[] => by.map((operator) => ballot(operator, YES));
export const no = (...by: number[]): Ballot[] => by.map((operator) => ballot(operator, NO));
export const abstain = (...by: number[]): Ballot[] => by.map((operator) => ballot(operator));

export const delegate = (operator: number, to: number | null, version = 1): Delegation => ({
  ...SIGNED,
  chain: 'c',
  operator,
  to,
  version,
});

export const poll = (
  operator: number,
  ballots: readonly Ballot[],
  { isEarly = false, delegations = [] as readonly Delegation[] } = {},
): Poll => ({
  ...SIGNED,
  proposal: 'p',
  operator,
  isEarly,
  wallUs: 0,
  ballots: ballots.map(({ operator: by, choice }) => ({ operator: by, choice })),
  delegations: delegations.map(({ operator: by, to, version }) => ({ operator: by, to, version })),
});

/** Returns a simple-majority track, by default without a quorum or extensions. */
export const trackOf = (changes: Partial<Track> = {}): Track => ({
  ...CLUSTER_TRACKS[1],
  quorumPpm: 0,
  swingUs: 0,
  ...changes,
});

export const voteTotalsOf = ({ yes, no, abstained }: Count): number[] => [yes, no, abstained];
