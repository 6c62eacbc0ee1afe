import { counted } from '../../../formats/quantity-text.ts';
import { formatSpan } from '../../words/clock.ts';
import { labelOfPodFailure, reasonOf } from '../../words/outcomes.ts';
import { shortNodeName } from '../../words/sentences.ts';
import { affects, overlaps } from '../partitions.ts';
import type { Deletion, Evidence } from './evidence.ts';
import { nameFault } from './faults.ts';
import { exampleLink } from './requests.ts';
import { listOf, nodeLink, say, timeLink, type Link, type Phrase, type Topic } from '../sentence.ts';

const POD_LIST = { view: 'map', options: { tab: 'pods' } };

function podLink(name: string, atUs: number): Link {
  return { text: shortNodeName(name), view: 'map', atUs, subject: { kind: 'pod', name } };
}

const podsOf = (names: readonly string[]): string => (names.length === 1 ? 'pod' : 'pods');

/** Describes what became of the pods: deletions, lost replicas and failed requests. */
export function podsTopic(evidence: Evidence): Topic | null {
  const { header, summary, pods, slowestDeletion, endUs } = evidence;
  if (header.pods === undefined || header.pods.length === 0) return null;
  const all = say`${{ text: counted(header.pods.length, 'pod'), ...POD_LIST }} (personal data stores)`;
  const inState = (state: string): string[] =>
    pods.filter((pod) => pod.state === state).map(({ name }) => name);
  const [deleted, deleting, lost, short] = ['deleted', 'deleting', 'lost', 'short'].map(inState);
  const problems = [
    ...(lost.length === 0
      ? []
      : [
          say`All replicas of ${podsOf(lost)} ${listOf(lost.map((name) => podLink(name, endUs)))} were lost.`,
        ]),
    ...(short.length === 0
      ? []
      : [
          say`At the end, too few replicas existed of ${podsOf(short)} ${listOf(short.map((name) => podLink(name, endUs)))}.`,
        ]),
    ...describeQuarantine(evidence),
  ];
  const asked = deleted.length + deleting.length;
  if (asked === 0) {
    const requests = counted(summary?.pods?.total ?? 0, 'request');
    const what = summary === null ? say`The run has ${all}.` : say`Users sent ${requests} to ${all}.`;
    return {
      matter: lost.length > 0 ? 'loss' : 'activity',
      what,
      why: [...problems, ...describeFailures(evidence)],
      opening: POD_LIST,
    };
  }
  const certified = deleting.length === 0 ? 'every deletion was' : `${deleted.length} of the deletions were`;
  return {
    matter: lost.length > 0 ? 'loss' : 'service',
    what: say`Owners deleted ${asked} of the ${all}, and ${certified} certified, which needs a confirmation from every pod host.`,
    why: [
      ...(slowestDeletion === null ? [] : [describeDeletion(evidence, slowestDeletion)]),
      ...problems,
      ...describeFailures(evidence),
    ],
    opening:
      slowestDeletion === null
        ? POD_LIST
        : { ...POD_LIST, atUs: (slowestDeletion.fromUs + slowestDeletion.missingAtUs) / 2 },
  };
}

function describeDeletion({ header, faults, endUs }: Evidence, deletion: Deletion): Phrase {
  const { pod, fromUs, certifiedUs, missing, missingAtUs } = deletion;
  const span = formatSpan((certifiedUs ?? endUs) - fromUs);
  const took = certifiedUs === null ? `was still pending after ${span}` : `took ${span}`;
  const hosts =
    missing.length === 0
      ? []
      : say`: it waited for the ${missing.length === 1 ? 'host' : 'hosts'} ${listOf(missing.map((node) => nodeLink(header, node, missingAtUs)))}`;
  const causes = faults
    .filter((one) => overlaps(one, missingAtUs) && missing.some((node) => affects(header, one, node)))
    .map((fault) => nameFault(header, fault));
  const cause = causes.length === 0 ? [] : say`, during ${listOf(causes, 3)}`;
  return say`The slowest deletion, of pod ${podLink(pod, missingAtUs)} at ${timeLink(fromUs)}, ${took}${hosts}${cause}.`;
}

function describeQuarantine({ header, frames }: Evidence): Phrase[] {
  const frame = frames.find(({ quarantined }) => quarantined !== undefined);
  if (frame === undefined) return [];
  const hosts = listOf(
    frame.quarantined!.map((node) => nodeLink(header, header.nodes[node].name, frame.timeUs)),
  );
  return [
    say`At ${timeLink(frame.timeUs)}, ${frame.quarantined!.length === 1 ? 'host' : 'hosts'} ${hosts} went into quarantine, in which a host serves no replicas until it has learned of all deletions that it missed.`,
  ];
}

function describeFailures({ failures }: Evidence): Phrase[] {
  const [group] = failures.pods;
  if (group === undefined) return [];
  const failed = failures.pods.reduce((sum, { count }) => sum + count, 0);
  const all = counted(failed, 'failed pod request');
  const share =
    failed === group.count ? say`${failed === 1 ? 'The' : 'All'} ${all}` : say`Of ${all}, ${group.count}`;
  const reason = group.reason === '' ? reasonOf(group.outcome) : group.reason;
  const label = labelOfPodFailure(group.outcome, group.code);
  const end = label === 'pod deleted' ? 'came after the pod’s deletion' : `ended with “${label}”: ${reason}`;
  return [say`${share} ${end} (e.g. ${exampleLink(group, 'pod-request')}).`];
}
