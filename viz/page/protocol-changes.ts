/** A change of the protocol is in force some time after operators have voted for it: what it waits for until then. */
import type { Decisions, ProposalStory, ToldChange } from '../../sim/record/decisions.ts';
import { formatClock } from '../words/clock.ts';
import { findCount, findRules } from './proposal-status.ts';

/** So many programs must be able to do it, and so large a share of the clusters be ready. */
const PROGRAMS = 2;
const READY = 0.8;

interface Noted extends ToldChange {
  readonly atUs: number;
  readonly height: number;
  readonly author: string;
}

/** Nothing, if it waits for nothing or is no such change. */
export function tellWaiting(decisions: Decisions, proposal: ProposalStory, atUs: number): string[] {
  const change = proposal.changes.find(({ what, value }) => what === 'protocol' && value === 1);
  const count = findCount(proposal, atUs);
  if (change === undefined || count?.outcome !== 'passed') return [];
  const rules = findRules(decisions, proposal.cluster, atUs);
  if (rules?.settings.some((one) => one.proposal === proposal.id)) return [];
  const noted = notedBy(decisions, proposal.cluster, atUs);
  const about = (what: string): Noted[] =>
    noted.filter((one) => one.what === what && one.name.split(' ')[0] === change.name);
  const objections = about('objection').filter(({ height }) => height > count.height);
  const objectors = onAtLast(objections, ({ author }) => author);
  const programs = new Set(about('implementation').map(({ name }) => name.split(' ')[1]));
  const asked = onAtLast(
    noted.filter(({ what }) => what === 'cluster'),
    ({ name }) => name,
  );
  const ready = onAtLast(about('ready'), ({ name }) => name.split(' ')[1]!).filter((one) =>
    asked.includes(one),
  );
  const timelockUs = rules?.tracks.find(({ name }) => name === proposal.track)?.timelockUs ?? 0;
  const commentUs = (objections.at(-1) ?? count).atUs + timelockUs;
  const waits = [
    ...objectors.map((name) => `${name}, who objects`),
    ...(objectors.length === 0 && commentUs > atUs
      ? [`objections until about ${formatClock(commentUs)}`]
      : []),
    ...(programs.size < PROGRAMS ? [`${PROGRAMS} programs that can do it: so far ${programs.size}`] : []),
    ...(ready.length === 0 || ready.length < READY * asked.length
      ? [`more clusters to be ready: ${ready.length} of ${asked.length} are`]
      : []),
  ];
  return waits.map((what) => `It waits for ${what}.`);
}

/** What has been decided on a chain by then, in that order. */
function notedBy({ proposals }: Decisions, cluster: string, atUs: number): Noted[] {
  return proposals
    .filter((one) => one.cluster === cluster)
    .flatMap((one) => {
      const count = findCount(one, atUs);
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

/** Of whom the last word is yes. */
function onAtLast(all: readonly Noted[], of: (one: Noted) => string): string[] {
  const last = new Map(all.map((one) => [of(one), one.value]));
  return [...last].filter(([, value]) => value === 1).map(([name]) => name);
}
