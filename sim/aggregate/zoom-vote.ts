/** Writes a cluster's vote for the hour that zoom.ts replays. */
import { NO, PASSED, YES } from '../../core/governance/documents/documents.ts';
import { countVotes } from '../../core/governance/voting/tally.ts';
import { MAX_OPERATORS } from '../../core/schema/admission-documents.ts';
import { writeProposal } from '../scenario/governance/write-governance.ts';
import { writeDuration, writeShare } from '../../formats/write-quantities.ts';
import type { NamedTariff } from './tariff-schedule.ts';
import type { DecidedProposal } from './voting-body.ts';

export interface WrittenVote {
  /** The cluster's `operators` and `governance`. */
  readonly sections: Readonly<Record<string, unknown>>;
  /** Extra nodes, if the cluster has fewer nodes than operators. */
  readonly validators: Readonly<Record<string, unknown>>;
  /** The proposed tariff, which the vote calls `proposed`. */
  readonly tariff: NamedTariff | null;
}

/** The changes that mean the same in the replayed hour, whose operators and nodes have other names. */
const PORTABLE: readonly string[] = ['tariff', 'parameter', 'export'];

/**
 * Returns one of the month's votes, preferably one on a tariff, or null. The operators are scripted to cast the counted
 * votes. A timelock keeps the decision from taking effect, because in the aggregate run it applies only to later months.
 */
export function writeVote(
  decided: readonly DecidedProposal[],
  nodes: number,
  lengthUs: number,
  notes: string[],
): WrittenVote | null {
  const usable = decided.filter(
    ({ record, proposal }) =>
      record.utility !== null && proposal.changes.every(({ what }) => PORTABLE.includes(what)),
  );
  const chosen = usable.find(({ tariff }) => tariff !== null) ?? usable.at(0);
  const others = decided.filter((one) => one !== chosen).map(({ record }) => record.proposal);
  if (others.length > 0)
    notes.push(`${decided[0].record.body}: the votes on ${others.join(', ')} are not replayed`);
  if (chosen === undefined) return null;
  const { record, proposal, track, tariff } = chosen;
  const count = Math.min(
    Number.isInteger(record.electorate) ? record.electorate : record.operators,
    MAX_OPERATORS,
  );
  const voters = Math.round((record.turnout * count) / record.electorate);
  const yes = record.yes <= 0 ? 0 : Math.round((voters * record.yes) / (record.yes + Math.max(0, record.no)));
  if (yes !== record.yes || voters - yes !== record.no || count !== record.electorate) {
    const papers = [
      { choice: [YES], votes: yes },
      { choice: [NO], votes: voters - yes },
    ];
    const isSame = (countVotes(track, count, papers).outcome === PASSED) === (record.outcome === 'passed');
    notes.push(
      `${record.body}: the vote on ${record.proposal} is scaled to ${count} operators with one vote each${isSame ? '' : ', which changes its outcome'}`,
    );
  }
  const range = (from: number, to: number): number[] =>
    Array.from({ length: to - from }, (_, i) => from + i + 1);
  const changes = proposal.changes.map((change) =>
    change.what === 'tariff' ? { ...change, name: 'proposed' } : change,
  );
  const scripted = {
    atUs: Math.floor(lengthUs / 12),
    by: 1,
    track: 'policy',
    wantedBy: range(0, yes),
    unwantedBy: range(yes, count),
  };
  const governance = {
    ballot: writeDuration(Math.floor(lengthUs / 2)),
    timelock: writeDuration(lengthUs),
    swing: '0s',
    quorum: writeShare(track.quorumPpm),
    yes: writeShare(track.yesPpm),
    passes: writeShare(track.passPpm),
    passesUnheard: writeShare(track.passUnheardPpm),
    people: voters === count ? [] : [{ operators: range(voters, count), are: 'absent' }],
    proposals: [writeProposal({ ...proposal, ...scripted, changes })],
  };
  const validator = { count: count - nodes, types: ['pod-host'], podStorage: '1GB', trust: 'verified' };
  if (count > nodes) notes.push(`${record.body}: validator nodes are added, so that each operator has one`);
  return {
    sections: { operators: { count }, governance },
    validators: count > nodes ? { validator } : {},
    tariff,
  };
}

/** Raises each falling block price to the one before, because the protocol refuses falling prices. */
export function withRisingPrices(tariff: NamedTariff, notes: string[]): NamedTariff {
  let highest = 0;
  const blocks = tariff.blocks.map((block) => {
    if (block.microsPerThousand < highest)
      notes.push('falling block prices are levelled, because the protocol refuses them');
    highest = Math.max(highest, block.microsPerThousand);
    return { ...block, microsPerThousand: highest };
  });
  return { ...tariff, blocks };
}
