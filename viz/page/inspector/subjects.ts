import type { PodRequestSummary } from '../../data/view.ts';
import { element, headingOf, rowOf, textOf } from '../elements.ts';
import { labelOfCluster } from '../../words/sentences.ts';
import type { Store } from '../store.ts';
import { findLink, titleOfLink } from '../link-state.ts';
import { drawProposal, titleOfProposal } from './proposals.ts';
import { drawVerdict, titleOfVerdict } from './verdict.ts';
import { drawFault } from './faults.ts';
import { drawCluster, drawLink, drawLiveModel, drawLiveNode, paragraphOf } from './members.ts';

/** Renders one kind of subject in the inspector, as of the playback position. */
interface SubjectKind {
  /** The title defaults to the subject's name. */
  titleOf?(store: Store, name: string): string | undefined;
  tell(store: Store, name: string): readonly HTMLElement[] | Promise<readonly HTMLElement[]>;
}

/** All selectable kinds except requests, which request-trace.ts renders. */
export const SUBJECTS: Readonly<Record<string, SubjectKind>> = {
  cluster: {
    titleOf: ({ header }, name) => labelOfCluster(header, name),
    tell: drawCluster,
  },
  link: {
    titleOf: ({ header }, name) => {
      const link = findLink(header, name);
      return link === undefined ? undefined : titleOfLink(header, link);
    },
    tell: drawLink,
  },
  node: {
    tell: (store, name) => (store.isLive ? drawLiveNode(store, name) : drawExplanation(store, 'node', name)),
  },
  fault: {
    titleOf: ({ header, faults }, name) =>
      faults.find(({ number }) => String(number) === name)?.name ?? header.faults[Number(name) - 1]?.label,
    tell: drawFault,
  },
  verdict: { titleOf: titleOfVerdict, tell: drawVerdict },
  violation: {
    titleOf: (_store, number) => `Violation ${number}`,
    tell: ({ happenings }, number) => {
      const violation = happenings.filter(({ kind }) => kind === 'violation')[Number(number) - 1];
      return [paragraphOf(violation?.text ?? 'This run has no such violation.')];
    },
  },
  proposal: { titleOf: titleOfProposal, tell: drawProposal },
  pod: {
    titleOf: (_store, name) => `Pod ${name}`,
    tell: (store, name) => drawExplanation(store, 'pod', name),
  },
  model: {
    tell: (store, name) =>
      store.isLive ? drawLiveModel(store, name) : drawExplanation(store, 'model', name),
  },
  agent: {
    titleOf: (_store, name) => `Agent ${name}`,
    tell: (store, name) => drawExplanation(store, 'agent', name),
  },
  'pod-request': {
    titleOf: (_store, name) => `Pod request ${name}`,
    tell: (store, name) => drawExplanation(store, 'request', name),
  },
};

async function drawExplanation(store: Store, subject: string, name: string): Promise<HTMLElement[]> {
  const { lines, asked = [] } = await store.source.explanation(subject, name, store.positionUs);
  // The first line gives the time. An indented line belongs to the line above it.
  const paragraphs = lines.map((line, i) =>
    paragraphOf(line.trim(), i === 0 ? 'as-of' : line.startsWith('  ') ? 'under' : ''),
  );
  return asked.length === 0 ? paragraphs : [...paragraphs, listPodRequests(asked)];
}

/** Lists a pod's recent requests, newest first, each linked to its trace. */
function listPodRequests(asked: readonly PodRequestSummary[]): HTMLElement {
  const rows = asked.toReversed().map(({ id, text }) => {
    const { item, button } = rowOf('pod-request', id);
    button.append(textOf('entry-name', id), textOf('entry-detail', text));
    return item;
  });
  return element('ol', 'rows entry-rows', headingOf('Recent requests', asked.length), ...rows);
}
