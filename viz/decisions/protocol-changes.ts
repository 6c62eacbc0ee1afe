/** Explains which conditions a passed protocol change must still meet before it takes effect. */
import type { Decisions, ProposalHistory, ChangeRecord } from '../../sim/record/decisions.ts';
import { formatClock } from '../words/clock.ts';
import { findDecidingEntry, findRules } from './proposal-status.ts';

/** The number of implementations, and the share of ready clusters, that a change needs. */
const PROGRAMS = 2;
const READY = 0.8;

interface PassedChange extends ChangeRecord {
  readonly atUs: number;
  readonly height: number;
  readonly author: string;
}

/** Returns one sentence per unmet condition, or an empty list if the proposal is not a pending protocol change. */
export function describeConditions(decisions: Decisions, proposal: ProposalHistory, atUs: number): string[] {
  const change = proposal.changes.find(({ what, value }) => what === 'protocol' && value === 1);
  const count = findDecidingEntry(proposal, atUs);
  if (change === undefined || count?.outcome !== 'passed') return [];
  const rules = findRules(decisions, proposal.cluster, atUs);
  if (rules?.settings.some((one) => one.proposal === proposal.id)) return [];
  const noted = passedChanges(decisions, proposal.cluster, atUs);
  const about = (what: string): PassedChange[] =>
    noted.filter((one) => one.what === what && one.name.split(' ')[0] === change.name);
  const objections = about('objection').filter(({ height }) => height > count.height);
  const objectors = enabledKeys(objections, ({ author }) => author);
  const programs = new Set(about('implementation').map(({ name }) => name.split(' ')[1]));
  const asked = enabledKeys(
    noted.filter(({ what }) => what === 'cluster'),
    ({ name }) => name,
  );
  const ready = enabledKeys(about('ready'), ({ name }) => name.split(' ')[1]!).filter((one) =>
    asked.includes(one),
  );
  const timelockUs = rules?.tracks.find(({ name }) => name === proposal.track)?.timelockUs ?? 0;
  const commentUs = (objections.at(-1) ?? count).atUs + timelockUs;
  const waits = [
    ...objectors.map((name) => `${name} to withdraw an objection`),
    ...(objectors.length === 0 && commentUs > atUs
      ? [`the objection period to end at about ${formatClock(commentUs)}`]
      : []),
    ...(programs.size < PROGRAMS ? [`${PROGRAMS} implementations (${programs.size} so far)`] : []),
    ...(ready.length === 0 || ready.length < READY * asked.length
      ? [`more clusters to be ready (${ready.length} of ${asked.length} so far)`]
      : []),
  ];
  return waits.map((what) => `It is waiting for ${what}.`);
}

/** Returns the changes that have passed in a cluster's decision log by `atUs`, in log order. */
function passedChanges({ proposals }: Decisions, cluster: string, atUs: number): PassedChange[] {
  return proposals
    .filter((one) => one.cluster === cluster)
    .flatMap((one) => {
      const count = findDecidingEntry(one, atUs);
      if (count?.outcome !== 'passed') return [];
      return one.changes.map((change) => ({
        ...change,
        atUs: count.atUs,
        height: count.height,
        author: one.author,
      }));
    })
    .sort((left, right) => left.height - right.height);
}

/** Returns the keys whose most recent change has the value 1. */
function enabledKeys(all: readonly PassedChange[], of: (one: PassedChange) => string): string[] {
  const last = new Map(all.map((one) => [of(one), one.value]));
  return [...last].filter(([, value]) => value === 1).map(([name]) => name);
}
