import { createDice, createRoots } from '../../engine/seeds.ts';

/** The key of each generator's random stream. Keys must be unique, or two generators would be correlated. */
export const STREAM_KEYS = {
  habits: 501,
  agents: 502,
  asks: 503,
  money: 504,
  fullDisks: 505,
  mistakes: 506,
  lostHosts: 601,
  fewPlaces: 604,
  moreOwners: 611,
  oddHost: 612,
  podTroubles: 613,
  agentTroubles: 614,
  agentBudgets: 615,
  takings: 616,
  agentResults: 617,
  podAbsences: 631,
  deciding: 602,
  trade: 603,
  ownHarm: 701,
  loneStarts: 801,
  absences: 802,
  divisions: 803,
  shortMemories: 804,
  arrivals: 805,
  shortTerms: 806,
  heartbeats: 807,
  otherTrust: 808,
  vouching: 809,
  equivocation: 810,
  outages: 811,
  fullDiskOrders: 812,
  peeringChanges: 813,
  accomplices: 814,
  countings: 901,
  fullTellers: 902,
  moves: 903,
  releases: 904,
  themes: 905,
  keepers: 906,
  settlings: 907,
  streams: 908,
  forgers: 951,
  mixedHabits: 952,
} as const;

/** Returns a generator's random stream for a seed. Each call of the stream returns a whole number from 0 to `most`. */
export function randomStream(seed: number, purpose: keyof typeof STREAM_KEYS): (most: number) => number {
  return createDice(createRoots(seed).nemesis, STREAM_KEYS[purpose]);
}
