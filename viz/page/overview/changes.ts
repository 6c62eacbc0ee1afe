/** Topics for model releases, trust levels, membership and agents. */
import { counted } from '../../../formats/quantity-text.ts';
import { labelOf } from '../../words/outcomes.ts';
import { affects, overlaps } from '../partitions.ts';
import type { TimelineEvent } from '../store.ts';
import type { Evidence } from './evidence.ts';
import { nameFault } from './faults.ts';
import { listOf, nodeLink, say, timeLink, formatTimes, type Phrase, type Topic } from '../sentence.ts';

function eventsOf({ happenings }: Evidence, kind: TimelineEvent['kind']): TimelineEvent[] {
  return happenings.filter((event) => event.kind === kind);
}

/** Quotes an event's text, which starts with the name of its subject, and links that name. */
function quote({ atUs, text, subject }: TimelineEvent): Phrase {
  const link = { text: subject!.name, view: 'map', atUs, subject: subject! };
  return say`At ${timeLink(atUs)}, ${link}${text.slice(link.text.length)}.`;
}

export function modelsTopic(evidence: Evidence): Topic | null {
  const releases = eventsOf(evidence, 'release');
  const rollbacks = eventsOf(evidence, 'rollback');
  const event = rollbacks[0] ?? releases.at(-1);
  if (event === undefined) return null;
  const opening = { view: 'map', atUs: event.atUs, options: { tab: 'models' } };
  const models = [...new Set([...releases, ...rollbacks].map(({ subject }) => subject!.name))];
  const names = listOf(
    models.map((name) => ({
      text: name,
      view: 'map',
      atUs: evidence.endUs,
      subject: { kind: 'model', name },
    })),
  );
  const result =
    rollbacks.length === 0
      ? 'no node rolled back'
      : `a new version was rolled back ${formatTimes(rollbacks.length)}`;
  return {
    matter: rollbacks.length > 0 ? 'incident' : 'activity',
    what: say`Nodes received new versions of ${names} during the run, and ${result}.`,
    why: [quote(event)],
    opening,
  };
}

export function trustTopic(evidence: Evidence): Topic | null {
  const changes = eventsOf(evidence, 'trust');
  const [first] = changes;
  if (first === undefined) return null;
  const opening = { view: 'map', atUs: first.atUs, options: { tab: 'trust' } };
  const nodes = {
    text: counted(new Set(changes.map(({ subject }) => subject!.name)).size, 'node'),
    ...opening,
  };
  return {
    matter: 'activity',
    what: say`The trust level of ${nodes} changed.`,
    why: [quote(first)],
    opening,
  };
}

export function membershipTopic(evidence: Evidence): Topic | null {
  const { header, faults } = evidence;
  const deaths = eventsOf(evidence, 'dead');
  const [first] = deaths;
  if (first === undefined) return null;
  const node = first.subject!.name;
  const count = new Set(deaths.map(({ subject }) => subject!.name)).size;
  const returned = new Set(eventsOf(evidence, 'back').map(({ subject }) => subject!.name)).size;
  const fault = faults.find((one) => overlaps(one, first.atUs) && affects(header, one, node));
  const cause = fault === undefined ? [] : say`, during ${nameFault(header, fault)}`;
  return {
    matter: 'activity',
    what: say`${counted(count, 'node')} ${count === 1 ? 'was' : 'were'} declared dead, and ${returned} rejoined.`,
    why: [say`The first was ${nodeLink(header, node, first.atUs)} at ${timeLink(first.atUs)}${cause}.`],
    opening: { view: 'map', atUs: first.atUs },
  };
}

export function agentsTopic({ summary }: Evidence): Topic | null {
  if (summary?.agents === undefined) return null;
  const { total, ended } = summary.agents;
  const results = Object.entries(ended)
    .sort((left, right) => right[1] - left[1])
    .map(([state, count]) => say`${count} ended as “${labelOf(state)}”`);
  const what = say`Users started ${counted(total, 'agent')} (multi-step jobs)${results.length === 0 ? '' : ': '}${listOf(results, 6)}.`;
  return { matter: 'service', what, why: [], opening: { view: 'map' } };
}
