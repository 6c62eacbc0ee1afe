import type { RequestTrace } from '../../../sim/record/frame.ts';
import { formatClock, formatSpan } from '../../words/clock.ts';
import { MEMBERSHIP_LABELS, membershipIn } from '../nodes.ts';
import { BRIEF_TRACE, colourOf, seriesOf } from '../../words/outcomes.ts';
import {
  describeOutcome,
  describeRequest,
  describeSteps,
  type DisplayNames,
  type Sentence,
} from '../../words/sentences.ts';
import { describeViolation } from '../../words/violations.ts';
import { isMisbehaving } from '../../words/byzantine.ts';
import { describeByzantine } from '../overview/faults.ts';
import { drawPhrase } from '../overview/panel.ts';
import type { Store } from '../store.ts';
import { element, swatchOf, textOf } from '../elements.ts';
import { labelOfRequest } from '../../data/failures.ts';

const STAGE_LABELS: Readonly<Record<Sentence['stage'], string>> = {
  local: 'At the gateway',
  cluster: 'In the cluster',
  federation: 'In the federation',
};

export class TracePanel {
  private readonly store: Store;
  private readonly panel: HTMLElement;
  private readonly naming: DisplayNames;

  constructor(store: Store, root: HTMLElement) {
    this.panel = root.querySelector('.request-trace')!;
    this.store = store;
    const { clusters, nodes } = store.header;
    const labels = new Map(clusters.map(({ name, label }) => [name, label]));
    const numbers = new Map(nodes.map(({ name }, i) => [name, i]));
    const homes = new Map(nodes.map(({ name, cluster }) => [name, cluster]));
    this.naming = {
      labelOf: (cluster) => labels.get(cluster) ?? cluster,
      clusterOf: (node) => homes.get(node) ?? null,
      membershipOf: (node, timeUs) => {
        const membership = membershipIn(store.frameAt(timeUs), numbers.get(node) ?? -1);
        return membership === null || membership === 'left' ? null : MEMBERSHIP_LABELS[membership];
      },
    };
    store.onChange((changed) => {
      if (changed.has('request-trace')) this.render();
      if (changed.has('selection')) void this.fetch();
    });
  }

  /** Fetches the trace, since a selection usually carries only the request id. */
  private async fetch(): Promise<void> {
    const { selection, trace } = this.store;
    if (selection?.kind !== 'request' || trace !== null) return;
    const fetched = await this.store.source.trace(selection.name).catch((error: Error) => error);
    // The selection may have changed during the fetch.
    if (this.store.selection !== selection) return;
    if (!(fetched instanceof Error)) this.store.setTrace(fetched);
    else this.panel.replaceChildren(element('p', 'when', fetched.message));
  }

  private render(): void {
    const { selection, trace: selected } = this.store;
    this.panel.hidden = selection?.kind !== 'request';
    if (this.panel.hidden) this.panel.replaceChildren();
    // Keep the previous trace until the next one loads, to avoid flicker.
    if (selected === null) return;
    const steps = element('ol', 'steps', ...drawSteps(describeSteps(selected, this.naming), selected));
    this.panel.replaceChildren(this.drawHead(selected), steps);
    this.panel.scrollTop = 0;
  }

  private drawHead(trace: RequestTrace): HTMLElement {
    const { startUs, summary, header } = this.store;
    const swatch = swatchOf(colourOf(seriesOf(trace.outcome, trace.servedBy)));
    const violations = (summary?.breaches ?? []).filter(({ request }) => request === trace.id);
    const label = `${labelOfRequest(trace)}${violations.length === 0 ? '' : ', with a violation'}`;
    const title = element(
      'h2',
      violations.length === 0 ? '' : 'violated',
      swatch,
      label,
      textOf('id', trace.id),
    );
    const involved = new Set(trace.steps.flatMap(({ node, about }) => [node, about]));
    const byzantine = (header.byzantine ?? []).filter(
      (one) => involved.has(one.node) && isMisbehaving(one, trace.endedUs),
    );
    title.dataset['test'] = 'request-trace-outcome';
    title.dataset['outcome'] = trace.outcome;
    const from = formatClock(trace.askedUs - startUs, true);
    const until = formatClock(trace.endedUs - startUs, true);
    return element(
      'header',
      '',
      title,
      ...violations.map(({ invariant, what }) =>
        element('p', 'violation', `${invariant}: ${describeViolation(what)}.`),
      ),
      ...byzantine.map((one) =>
        element('p', 'violation', ...drawPhrase(this.store, describeByzantine(header, one, trace.endedUs))),
      ),
      element('p', 'question', describeRequest(trace, this.naming)),
      ...(trace.regions === undefined
        ? []
        : [element('p', '', `Allowed regions: ${trace.regions.join(', ')}.`)]),
      element('p', 'answer', describeOutcome(trace, this.naming)),
      ...(trace.detail === '' ? [] : [element('p', '', `Details: ${trace.detail}.`)]),
      ...(trace.isBrief ? [element('p', '', BRIEF_TRACE)] : []),
      element('p', 'when', `${from} – ${until}`),
    );
  }
}

function drawSteps(sentences: readonly Sentence[], trace: RequestTrace): HTMLLIElement[] {
  let stage: Sentence['stage'] | null = null;
  return sentences.map((sentence, i) => {
    const item = element('li', sentence.tone);
    item.dataset['test'] = 'step';
    // The first and last steps belong to no routing stage.
    const isEdge = i === 0 || i === sentences.length - 1;
    if (!isEdge && sentence.stage !== stage) {
      stage = sentence.stage;
      item.append(textOf('stage', STAGE_LABELS[stage]));
    }
    item.append(
      element('time', 'after', `+${formatSpan(sentence.timeUs - trace.askedUs)}`),
      element('p', 'text', sentence.text),
    );
    if (sentence.aside !== null) item.append(element('p', 'aside', sentence.aside));
    const rejected = sentence.rejected.map(({ who, reason }) =>
      element('li', '', textOf('who', who), ' – ', textOf('reason', reason)),
    );
    if (rejected.length > 0) item.append(element('ul', '', ...rejected));
    return item;
  });
}
