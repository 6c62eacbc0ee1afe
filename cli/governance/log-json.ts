/** Decisions, proposals and decided settings, as --json prints them. */
import { CHANGES, type Change } from '../../core/governance/documents/changes.ts';
import {
  NO,
  OUTCOMES,
  YES,
  type Ballot,
  type Decision,
  type Proposal,
} from '../../core/governance/documents/documents.ts';
import { nameOf } from '../../core/governance/documents/hashes.ts';
import { trackOf, scheduleOf } from '../../core/governance/log/chain.ts';
import { openDocumentsOf } from '../../core/governance/log/archive.ts';
import { rulesAt } from '../../core/governance/rules/rules.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import { describeChange } from '../../live/client/change-text.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { isoTime } from '../terminal/json.ts';
import { isContinuation } from '../../core/governance/log/continuation.ts';
import { dateOf } from '../../core/governance/log/decisions.ts';
import { describeTiming } from './timing.ts';

export function logToJson(log: DecisionLog): object {
  return {
    name: log.name,
    node: log.node,
    asOf: isoTime(log.wallUs),
    charter: log.archive?.chain.id ?? null,
    operators: operatorsToJson(log),
    proposals: log.proposals.map(([id, proposal]) => openProposalToJson(log, id, proposal)),
    decisions: log.steps.map(({ decision }) => decisionToJson(log, decision)),
    conflicts: log.rivals.map(([, decision]) => decisionToJson(log, decision)),
    contradictedBy: log.contradictedBy,
    rfcs: [...(log.archive?.chain.rfcs ?? [])].map(([name, { isInForce, ready }]) => ({
      name,
      isAdopted: isInForce,
      ready,
    })),
    faults: log.faults,
  };
}

export function openProposalToJson(log: DecisionLog, id: string, proposal: Proposal): object {
  const { chain } = log.archive!;
  const track = trackOf(chain, proposal);
  const schedule = track === undefined ? null : scheduleOf(chain, id, proposal, track);
  const ballots = openDocumentsOf(log.archive!, 'ballot').filter((one) => one.proposal === id);
  return {
    ...proposalToJson(log, proposal, ballots),
    opens: schedule && isoTime(schedule.opensWallUs),
    closes: schedule && isoTime(schedule.closesWallUs),
  };
}

export function decisionToJson(log: DecisionLog, { entry }: Decision): object {
  const { height, proposal, ballots, count, appointments } = entry;
  return {
    number: height,
    id: nameOf(log.ids, 'entry', entry),
    time: isoTime(dateOf(entry)),
    isContinuation: isContinuation(entry),
    outcome: count && OUTCOMES[count.outcome],
    notes: describeTiming(log, nameOf(log.ids, 'entry', entry)),
    count: count && {
      yes: count.yes,
      no: count.no,
      abstained: count.abstained,
      electorate: count.electorate,
    },
    proposal: proposal && proposalToJson(log, proposal, ballots),
    appointments: appointments.map(({ operator, validator }) => ({
      operator: log.callOperator(operator),
      validator: log.callNode(validator),
    })),
  };
}

const CHOICES: Readonly<Record<string, string>> = { [YES]: 'yes', [NO]: 'no', '': 'abstain' };

function proposalToJson(
  log: DecisionLog,
  proposal: Proposal,
  ballots: readonly Pick<Ballot, 'operator' | 'choice'>[],
): object {
  const id = nameOf(log.ids, 'proposal', proposal);
  return {
    id,
    title: proposal.title,
    author: log.callOperator(proposal.author),
    track: proposal.track,
    changes: proposal.changes.map((change) => changeToJson(log, change)),
    votes: ballots.map(({ operator, choice }) => ({
      operator: log.callOperator(operator),
      choice: CHOICES[choice.join()] ?? choice,
    })),
    comments: openDocumentsOf(log.archive!, 'comment')
      .filter((one) => one.proposal === id)
      .map(({ operator, wallUs, text }) => ({
        operator: log.callOperator(operator),
        time: isoTime(wallUs),
        text,
      })),
  };
}

function changeToJson(log: DecisionLog, change: Change): object {
  const { what, name, value, subject } = change;
  return {
    kind: CHANGES[what],
    name,
    value,
    subject: subject === null ? null : log.ids.idOf(subject),
    description: describeChange(change, log),
  };
}

function currentRules({ archive, wallUs }: DecisionLog) {
  return archive && rulesAt(archive.chain, archive.chain.effects, wallUs);
}

/** Without a charter, operators have no validators. */
export function operatorsToJson(log: DecisionLog): object[] {
  const seats =
    currentRules(log)?.seats ?? log.authority.operators.map((operator) => ({ operator, validator: null }));
  return seats.map(({ operator, validator }) => ({
    id: log.ids.idOf(operator),
    name: log.callOperator(operator),
    validator: validator === null ? null : log.callNode(validator),
  }));
}

/** Lists the decided changes that are in force. */
export function effectsToJson(log: DecisionLog): object[] {
  return [...(currentRules(log)?.effects.values() ?? [])].map(
    ({ change, height, fromWallUs, untilWallUs }) => ({
      ...changeToJson(log, change),
      scope: log.isCouncil ? 'council' : 'cluster',
      decision: height,
      from: isoTime(fromWallUs),
      until: untilWallUs === NEVER_US ? null : isoTime(untilWallUs),
    }),
  );
}
