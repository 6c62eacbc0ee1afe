/** The protocol's vote count, election and bill as functions of plain values. They check their input and call the core. */
import { addTokens, createMeter, totalOf } from '../../core/economy/billing/meter.ts';
import { RUNNING, TRANSFERABLE } from '../../core/governance/voting/seats.ts';
import { NO, OUTCOMES, YES } from '../../core/governance/documents/documents.ts';
import { CLUSTER_TRACKS, POLICY_TRACK } from '../../core/governance/documents/tracks.ts';
import { elect } from '../../core/governance/voting/election-methods.ts';
import { countVotes } from '../../core/governance/voting/tally.ts';
import { UNITS_PER_VOTE } from '../../core/governance/voting/transferable-vote.ts';
import { describeValue } from './guard.ts';

/** The votes on a proposal. All numbers are whole, and may be sums of weights. */
export interface VoteTotals {
  readonly yes: number;
  readonly no: number;
  /** Default 0. */
  readonly abstained?: number;
  /** The number of votes that could have been cast. Default: those that were cast. */
  readonly electorate?: number;
}

/** The thresholds of a vote, as shares from 0 to 1. They correspond to the scenario keys of the same names. */
export interface VoteThresholds {
  /** Minimum turnout. Default one third. */
  readonly quorum?: number;
  /** Minimum share of yes among yes and no votes. Default more than half. */
  readonly passes?: number;
  /** The value of `passes` at a turnout near zero (adaptive quorum). Default: equal to `passes`. */
  readonly passesUnheard?: number;
  /** Minimum share of the electorate that votes yes. Default 0. */
  readonly yes?: number;
}

/** The protocol compares shares as products of integers, which are exact up to this size. */
const MOST_VOTERS = 90_000;

/** Decides a proposal with the protocol's own count, for at most 90,000 votes. Throws RangeError for invalid input. */
export function tallyVotes(
  votes: VoteTotals,
  thresholds: VoteThresholds = {},
): 'passed' | 'rejected' | 'no quorum' {
  const { yes, no, abstained = 0, electorate = yes + no + abstained } = votes;
  for (const [name, value] of Object.entries({ yes, no, abstained })) checkWhole(name, value, 0);
  checkWhole('electorate', electorate, Math.max(1, yes + no + abstained), MOST_VOTERS);
  const usual = CLUSTER_TRACKS.find(({ name }) => name === POLICY_TRACK)!;
  const passPpm = ppmOf('passes', thresholds.passes) ?? usual.passPpm;
  const track = {
    ...usual,
    passPpm,
    passUnheardPpm: ppmOf('passesUnheard', thresholds.passesUnheard) ?? passPpm,
    quorumPpm: ppmOf('quorum', thresholds.quorum) ?? usual.quorumPpm,
    yesPpm: ppmOf('yes', thresholds.yes) ?? usual.yesPpm,
  };
  const ballots = [
    { choice: [YES], votes: yes },
    { choice: [NO], votes: no },
    { choice: [], votes: abstained },
  ];
  return OUTCOMES[countVotes(track, electorate, ballots).outcome] as ReturnType<typeof tallyVotes>;
}

/** Rounds down, so that exactly two thirds of the votes meet a threshold of 2 / 3. */
function ppmOf(name: string, share: number | undefined): number | undefined {
  if (share === undefined) return undefined;
  if (typeof share !== 'number' || !(share >= 0 && share <= 1))
    throw new RangeError(`${name} is ${describeValue(share)}; expected a share from 0 to 1`);
  return Math.floor(share * 1_000_000 + 1e-6);
}

/** An election with ranked ballots. */
export interface RankedElection {
  readonly candidates: readonly string[];
  readonly seats: number;
  /** Each ballot lists candidates, the most preferred first. `votes` is its whole weight, by default 1. */
  readonly ballots: readonly { readonly ranking: readonly string[]; readonly votes?: number }[];
  /** Breaks ties that persist through all stages. Default 1. */
  readonly seed?: number;
}

export interface ElectionResult {
  /** The winners, in order of election. */
  readonly elected: readonly string[];
  /** Each candidate's votes at each stage. The first stage has the first preferences. */
  readonly stages: readonly Readonly<Record<string, number>>[];
}

/**
 * Counts an election by single transferable vote, as the protocol does: Droop quota and weighted inclusive Gregory
 * transfers. Throws RangeError for invalid input.
 */
export function countTransferableVote(election: RankedElection): ElectionResult {
  const { candidates, seats, ballots, seed = 1 } = election;
  const indexes = new Map(candidates.map((name, i) => [name, i]));
  if (indexes.size < candidates.length) throw new RangeError('candidates has a name twice');
  checkWhole('seats', seats, 1, candidates.length);
  checkWhole('seed', seed, 0);
  const papers = ballots.map(({ ranking, votes = 1 }, i) => {
    checkWhole(`ballots[${i}].votes`, votes, 0);
    const unknown = ranking.find((name) => !indexes.has(name));
    if (unknown !== undefined)
      throw new RangeError(`ballots[${i}] ranks ${describeValue(unknown)}, who is not a candidate`);
    return { choice: ranking.map((name) => indexes.get(name)!), votes };
  });
  const standing = candidates.map((_, i) => ({ standing: RUNNING, controller: i, rank: i }) as const);
  const { elected, stages } = elect(
    { method: TRANSFERABLE, seats, seatsOfController: 1 },
    standing,
    papers,
    seed,
  );
  return {
    elected: elected.map((i) => candidates[i]),
    stages: stages.map((stage) =>
      Object.fromEntries(candidates.map((name, i) => [name, stage[i] / UNITS_PER_VOTE])),
    ),
  };
}

/** A block tariff. Amounts are whole millionths of the currency. */
export interface BlockTariff {
  /** The monthly charge. Default 0. */
  readonly fixedMicros?: number;
  /** The tokens that the monthly charge includes. The first block starts after them. Default 0. */
  readonly prepaidTokens?: number;
  /** Prices by monthly use, in rising order of `upToTokens`. The last block has no limit. */
  readonly blocks: readonly { readonly upToTokens?: number; readonly microsPerThousand: number }[];
}

/**
 * Returns the bill for a month's tokens, in millionths of the currency, using the protocol's meter. `tokens` must not
 * include free lifeline requests. Throws RangeError for invalid input.
 */
export function monthlyBill(tariff: BlockTariff, tokens: number): number {
  const { fixedMicros = 0, prepaidTokens = 0 } = tariff;
  for (const [name, value] of Object.entries({ fixedMicros, prepaidTokens, tokens }))
    checkWhole(name, value, 0);
  const blocks = tariff.blocks.map(({ upToTokens, microsPerThousand }, i, all) => {
    checkWhole(`blocks[${i}].microsPerThousand`, microsPerThousand, 0);
    if (i < all.length - 1)
      checkWhole(`blocks[${i}].upToTokens`, upToTokens, (all[i - 1]?.upToTokens ?? 0) + 1);
    return { upToTokens: upToTokens ?? 0, microsPerThousand };
  });
  const meter = createMeter();
  const terms = { fixedMicros, blocks, lifelineRequests: 0, renewalPpm: 0, jobsPpm: 0, levyPpm: 0 };
  addTokens(meter, terms, prepaidTokens, tokens);
  return totalOf(meter, fixedMicros).micros;
}

function checkWhole(name: string, value: unknown, least: number, most = Infinity): void {
  if (Number.isSafeInteger(value) && (value as number) >= least && (value as number) <= most) return;
  const range = most === Infinity ? `of at least ${least}` : `from ${least} to ${most}`;
  throw new RangeError(`${name} is ${describeValue(value)}; expected a whole number ${range}`);
}
