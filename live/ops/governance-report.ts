/** The open votes and governance warnings of a running node's cluster, for its status, log and metrics. */
import { findFollowedLogs } from '../../core/governance/councils/following.ts';
import { CHANGES, type ChangeName } from '../../core/governance/documents/changes.ts';
import { sortedOpenDocuments, openDocumentsOf } from '../../core/governance/log/archive.ts';
import { scheduleOf, trackOf } from '../../core/governance/log/chain.ts';
import { rulesAt } from '../../core/governance/rules/rules.ts';
import type { Scopes } from '../../core/governance/state.ts';
import { countBallots } from '../../core/governance/voting/tally.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { operatorLabel } from '../client/decision-log.ts';
import {
  findRuleWarnings,
  hasValidator,
  warningWithoutCharter,
  type GovernanceWarning,
} from '../client/governance-warnings.ts';
import type { LiveNode } from '../node/live-node.ts';
import { archiveOf } from './decision-height.ts';

export interface OpenVote {
  /** The proposal's hash. */
  readonly id: string;
  readonly title: string;
  readonly author: string;
  readonly track: string;
  /** The kinds of change, which a misleading title cannot hide. */
  readonly changes: readonly ChangeName[];
  readonly closesMs: number;
  readonly yes: number;
  readonly no: number;
  readonly electorate: number;
}

export interface GovernanceReport {
  readonly votes: readonly OpenVote[];
  readonly warnings: readonly GovernanceWarning[];
}

function labelOf(live: LiveNode, operator: Peer): string {
  return operatorLabel(
    { ids: live.ids, genesis: live.driver.node.given.genesis, archive: archiveOf(live) },
    operator,
  );
}

/** Returns the proposals that have not been counted, in the order of their deadlines. */
export function openVotesOf(live: LiveNode): OpenVote[] {
  const archive = archiveOf(live);
  if (archive === null) return [];
  const { chain } = archive;
  const voters = chain.electorate.map(({ operator }) => operator);
  const votes = sortedOpenDocuments(archive, 'proposal').flatMap(([id, document]): OpenVote[] => {
    const proposal = document.proposal!;
    const track = trackOf(chain, proposal);
    if (track === undefined) return [];
    const ballots = openDocumentsOf(archive, 'ballot').filter((ballot) => ballot.proposal === id);
    const { yes, no, electorate } = countBallots(
      track,
      voters,
      ballots,
      openDocumentsOf(archive, 'delegation'),
    );
    const changes = [...new Set(proposal.changes.map(({ what }) => CHANGES[what]!))];
    const closesMs = Math.floor(scheduleOf(chain, id, proposal, track).closesWallUs / 1_000);
    const author = labelOf(live, proposal.author);
    return [{ id, title: proposal.title, author, track: track.name, changes, closesMs, yes, no, electorate }];
  });
  return votes.sort((left, right) => left.closesMs - right.closesMs);
}

export function governanceWarningsOf(live: LiveNode): GovernanceWarning[] {
  const { operators, threshold } = live.driver.node.given.genesis;
  const chain = archiveOf(live)?.chain;
  if (chain === undefined) return [warningWithoutCharter(operators.length, threshold)];
  const rules = rulesAt(chain, chain.effects, Math.max(chain.wallUs, Date.now() * 1_000));
  const warnings = findRuleWarnings(rules, chain.wallUs);
  for (const seat of rules.seats.filter((one) => !hasValidator(rules, one)))
    warnings.push({
      code: 'validator-missing',
      message: `No validator counts votes for ${labelOf(live, seat.operator)}.`,
      remedy: 'Ask that operator to run `watershed appoint NODE`.',
    });
  const state = live.driver.node.features['governance'] as Scopes;
  for (const { scope } of findFollowedLogs(state).filter(({ charter }) => !state.scopes.has(charter)))
    warnings.push({
      code: 'log-missing',
      message: `The cluster follows ${scope}, but no peered cluster has supplied that log.`,
      remedy: 'Check the peerings, and the charter hash in `watershed settings`.',
    });
  return warnings;
}
