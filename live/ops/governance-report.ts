/** The open votes and governance warnings of a running node's cluster, for its status, log and metrics. */
import { resolve } from 'node:path';
import { canCountVotes } from '../../core/governance/consensus/quorum.ts';
import { findFollowedLogs, findJoinedCouncil } from '../../core/governance/councils/following.ts';
import { CHANGES, type ChangeName } from '../../core/governance/documents/changes.ts';
import { sortedOpenDocuments, openDocumentsOf, type Archive } from '../../core/governance/log/archive.ts';
import { scheduleOf, trackOf, type Chain } from '../../core/governance/log/chain.ts';
import { rulesAt, type Rules } from '../../core/governance/rules/rules.ts';
import type { Scopes } from '../../core/governance/state.ts';
import { countBallots } from '../../core/governance/voting/tally.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { operatorLabel } from '../client/decision-log.ts';
import {
  findDateWarnings,
  findMissingPeerings,
  findRuleWarnings,
  checkThreshold,
  hasValidator,
  warningWithoutCharter,
  type GovernanceWarning,
} from '../client/governance-warnings.ts';
import type { LiveNode } from '../node/live-node.ts';
import { peeredClustersOf } from '../node/peered-clusters.ts';
import { archiveOf, councilArchiveOf } from './decision-height.ts';
import { shellWord } from './problem.ts';
import { adviseInvitation } from './cluster-view.ts';
import { listFreeNodes } from './validator-checks.ts';
import { rosterOf } from '../node/roster.ts';
import { votersOn } from '../../core/governance/councils/model-reviews.ts';
import { isOfCouncil } from '../../core/governance/rules/scopes.ts';
import { awaitedMembersOf, lacksWitness } from '../../core/governance/sole-validator.ts';
import { CLUSTER } from '../../core/governance/documents/documents.ts';

export interface OpenVote {
  /** The proposal's hash. */
  readonly id: string;
  /** `cluster`, or a council such as `council pilot`. */
  readonly scope: string;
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

/** Returns true for a risk that every cluster with one or two operators has. Such a cluster is still healthy. */
export function isAdvice({ code }: GovernanceWarning): boolean {
  return code === 'operator-key-final' || code === 'validator-key-final';
}

export function labelOf(live: LiveNode, operator: Peer, archive = archiveOf(live)): string {
  return operatorLabel({ ids: live.ids, genesis: live.driver.node.given.genesis, archive }, operator);
}

/** Returns the open votes of the cluster, and then those of its council. */
export function openVotesOf(live: LiveNode): OpenVote[] {
  return [archiveOf(live), councilArchiveOf(live)].flatMap((archive) => openVotesIn(live, archive));
}

/** Returns the proposals that have not been counted, in the order of their deadlines. Declarations need no vote. */
export function openVotesIn(live: LiveNode, archive: Archive | null): OpenVote[] {
  if (archive === null) return [];
  const { chain } = archive;
  const { scope } = archive.charter;
  const votes = sortedOpenDocuments(archive, 'proposal').flatMap(([id, document]): OpenVote[] => {
    const proposal = document.proposal!;
    const track = trackOf(chain, proposal);
    if (track === undefined || track.ballotUs === 0) return [];
    const voters = votersOn(live.ids, chain, proposal);
    const ballots = openDocumentsOf(archive, 'ballot').filter((ballot) => ballot.proposal === id);
    const { yes, no, electorate } = countBallots(
      track,
      voters,
      ballots,
      openDocumentsOf(archive, 'delegation'),
    );
    const changes = [...new Set(proposal.changes.map(({ what }) => CHANGES[what]!))];
    const closesMs = Math.floor(scheduleOf(chain, id, proposal, track).closesWallUs / 1_000);
    const author = labelOf(live, proposal.author, archive);
    return [
      { id, scope, title: proposal.title, author, track: track.name, changes, closesMs, yes, no, electorate },
    ];
  });
  return votes.sort((left, right) => left.closesMs - right.closesMs);
}

export function governanceWarningsOf(live: LiveNode): GovernanceWarning[] {
  const { operators, threshold } = live.driver.node.given.genesis;
  const chain = archiveOf(live)?.chain;
  if (chain === undefined)
    return [
      warningWithoutCharter(operators.length, threshold),
      ...checkThreshold(operators.length, threshold),
    ];
  const rules = rulesAt(chain, chain.effects, Math.max(chain.wallUs, Date.now() * 1_000));
  const warnings = findRuleWarnings(rules, chain.wallUs);
  warnings.push(...checkAppointments(live, chain, rules));
  for (const archive of [archiveOf(live), councilArchiveOf(live)])
    warnings.push(...findDateWarnings(archive, Date.now() * 1_000));
  const state = live.driver.node.features.governance!;
  const followed = findFollowedLogs(state).filter(
    (one) => !isOfCouncil(one) || one.charter === findJoinedCouncil(state)?.charter,
  );
  for (const { scope } of followed.filter(({ charter }) => !state.scopes.has(charter)))
    warnings.push({
      code: 'log-missing',
      message: `The cluster follows ${scope}, but no peered cluster has supplied that log.`,
      remedy:
        'Check the peerings, the signatures in `watershed cluster sign`, and the charter hash in `watershed settings`.',
    });
  return [
    ...warnings,
    ...checkSoleValidator(live, state),
    ...checkSeat(live),
    ...checkRedundancy(live),
    ...checkCouncilChoices(live, state),
  ];
}

function* checkAppointments(live: LiveNode, chain: Chain, rules: Rules): Generator<GovernanceWarning> {
  const free = listFreeNodes(rosterOf(live), chain);
  const remaining = chain.electorate.filter((seat) => hasValidator(rules, seat));
  // Validators record a plain appointment, so it needs their quorum.
  const mustRecover = !canCountVotes(chain.electorate.length, remaining.length, 0);
  for (const seat of rules.seats.filter((one) => !hasValidator(rules, one))) {
    const operator = labelOf(live, seat.operator);
    const node = free.shift();
    yield {
      code: 'validator-missing',
      message: `No validator counts votes for ${operator}.`,
      remedy:
        node === undefined
          ? `No running node is free for \`watershed appoint NODE${mustRecover ? ' --recover' : ''}\`, so add one. ${adviseInvitation(resolve(live.folder), live.board?.applications)}`
          : mustRecover
            ? 'Too few validators remain to record an appointment, so the operators must run: watershed appoint NODE --recover'
            : `Ask ${operator} to run: watershed appoint ${shellWord(node.name)}`,
    };
  }
}

function* checkSoleValidator(live: LiveNode, { scopes }: Scopes): Generator<GovernanceWarning> {
  const awaited = awaitedMembersOf(live.driver.node, scopes.get(CLUSTER)!, Date.now() * 1_000);
  if (awaited.length === 0 && lacksWitness(live.driver.node, scopes.get(CLUSTER)!))
    yield {
      code: 'validator-recovering',
      message:
        'This validator counts no votes, because the salvage may have lost decisions that no other node has.',
      remedy: `Check \`watershed decisions\`, and continue without any that it lacks: watershed appoint ${live.config.name}`,
    };
  if (awaited.length === 0) return;
  const ids = awaited.map((peer) => live.ids.idOf(peer).slice(0, 12)).join(', ');
  yield {
    code: 'validator-recovering',
    message: `This validator may have lost decisions, and counts no votes until these nodes have sent theirs: ${ids}.`,
    remedy: `Start them. If they will never return, continue without their decisions: watershed appoint ${live.config.name}`,
  };
}

/** Finds the reasons why the council could not decide after the loss of one other cluster. */
function* checkRedundancy(live: LiveNode): Generator<GovernanceWarning> {
  const chain = councilArchiveOf(live)?.chain;
  if (!chain?.rules.council) return;
  const { self, config, features } = live.driver.node;
  const { seats } = chain.rules;
  const members = seats.map(({ place }) => place);
  yield* findMissingPeerings(config.genesis.cluster, members, peeredClustersOf(live));
  // Among three validators, recovery needs both others. It ends after two log entries, and an appointment makes one.
  if (seats.length !== 3 || seats.every(({ validator }) => validator !== self)) return;
  const { consensus } = features.governance!.scopes.get(chain.id)!;
  if ((consensus?.wholeFrom ?? Infinity) > chain.height + 1)
    yield {
      code: 'validator-recovering',
      message:
        'This council validator is new or restored, and counts votes only while both other clusters are up.',
      remedy: `While they are, the seat holder repeats this until the warning ends, usually twice: watershed appoint ${live.config.name} --scope council`,
    };
}

/** Reports a council's fork that nodes may have settled differently. For the cluster's own log, see validator-checks.ts. */
function* checkCouncilChoices(live: LiveNode, { scopes }: Scopes): Generator<GovernanceWarning> {
  const archive = councilArchiveOf(live);
  if (archive === null || scopes.get(archive.chain.id)!.conflicts.size === 0) return;
  const { names, height: last } = archive.chain;
  if (
    openDocumentsOf(archive, 'resolution').some(
      ({ height, entry }) => height <= last && names[height] !== entry,
    )
  )
    yield {
      code: 'log-conflict',
      message: `Another node has not settled the fork in ${archive.charter.scope} as this node has.`,
      remedy:
        'Compare `watershed decisions --scope council` in all clusters. If the clusters kept different decisions, found a new council.',
    };
}

function* checkSeat(live: LiveNode): Generator<GovernanceWarning> {
  const chain = councilArchiveOf(live)?.chain;
  if (!chain?.rules.council) return;
  const { cluster, operators } = live.driver.node.config.genesis;
  const seat = chain.rules.seats.find(({ place }) => place === cluster);
  if (seat === undefined)
    yield {
      code: 'seat-missing',
      message: `The cluster applies the decisions of ${chain.charter.scope}, but has no seat there.`,
      remedy:
        'Ask for a seat with `watershed apply FILE --scope council`, or leave: watershed propose Leave --join council=off',
    };
  else if (!operators.includes(seat.operator))
    yield {
      code: 'seat-missing',
      message: `The holder of the cluster's seat in ${chain.charter.scope} is not one of its operators.`,
      remedy: `${operators.length === 1 ? "If the only operator's key is lost, found a new cluster before the admissions expire. Otherwise appoint" : 'Appoint'} another holder: watershed propose Seat --seat OPERATOR`,
    };
}
