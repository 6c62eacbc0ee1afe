import type { Decisions, ProposalHistory } from '../../../../sim/record/decisions.ts';
import { throttleFetch } from '../../polling.ts';
import { drawDropdown } from '../../choice.ts';
import { drawDownloads, originOf } from '../../download/downloads.ts';
import { findCouncil } from '../../guidance.ts';
import { findRules, findStatus, isVotedOn } from '../../../decisions/proposal-status.ts';
import { openOnClick, redraw } from '../../elements.ts';
import { clusterOf } from '../../nodes.ts';
import type { PageView, ViewContext } from '../../page-view.ts';
import { rovingFocus } from '../../roving-focus.ts';
import { labelOfCluster } from '../../../words/sentences.ts';
import { ServerUnreachable } from '../../source/source.ts';
import { ballotData, ballotFigure, drawBallots, listBallots, RANKED } from './ballot-chart.ts';
import './decisions.css';
import { drawCurrentRules } from './current-rules.ts';
import { drawProposals } from './proposal-list.ts';

const PAUSE_MS = 1_000;
const MOST_ROWS = 300;
/** Store changes that trigger a full redraw. */
const REDRAWN = ['moment', 'selection', 'options', 'window'] as const;

const MAIN = `
  <section class="decisions" aria-label="Decisions">
    <div class="filters" hidden></div>
    <figure class="ballots" data-test="ballots" hidden>
      <figcaption>
        <strong></strong>
        Number of votes:
        <span class="yes"></span><span class="no">no</span><span class="abstained">abstained</span>
        <span class="votes-needed">quorum (minimum turnout)</span><span class="yes-needed">yes votes needed</span>
      </figcaption>
      <svg role="img"></svg>
      <details><summary>Show as table</summary></details>
    </figure>
    <div class="columns">
      <div class="proposals" data-test="proposals"></div>
      <div class="in-force" data-test="in-force"></div>
    </div>
  </section>`;

/** The Decisions view: proposals, a chart of their votes, and the rules in force at the playback position. */
export const decisionsView: PageView = {
  id: 'decisions',
  label: 'Decisions',
  isFor: ({ frames }) => frames.findLast(({ behind }) => behind !== undefined) !== undefined,
  mount: (place) => {
    place.main.innerHTML = MAIN;
    new DecisionsPage(place);
  },
};

class DecisionsPage {
  private readonly place: ViewContext;
  private decisions: Decisions = { proposals: [], rules: [] };
  private readonly markRows: () => void;
  private readonly markLinks: () => void;
  private tabled: ProposalHistory | null = null;

  constructor(place: ViewContext) {
    this.place = place;
    const { store, main, signal } = place;
    openOnClick(main, store);
    this.markRows = rovingFocus(this.find('.proposals'), 'button', ['ArrowUp', 'ArrowDown']);
    this.markLinks = rovingFocus(this.find('.in-force'), 'button', ['ArrowUp', 'ArrowDown']);
    this.find('.ballots figcaption').append(
      drawDownloads({
        name: 'ballots',
        origin: originOf(store),
        figure: () => ballotFigure(this.find<SVGSVGElement>('.ballots svg'), this.shown!),
        data: () => ballotData(this.shown!),
      }),
    );
    const refresh = throttleFetch(() => this.load(), PAUSE_MS, signal);
    const resizing = new ResizeObserver(() => this.drawChart());
    resizing.observe(this.find('.ballots svg'));
    signal.addEventListener('abort', () => resizing.disconnect());
    store.onChange((changed) => {
      if (changed.has('frames') && store.isLive) refresh();
      if (changed.has('selection')) this.followSelection();
      if (REDRAWN.some((one) => changed.has(one))) this.draw();
      else if (changed.has('position') || changed.has('axes')) this.drawChart();
    }, signal);
    refresh();
  }

  private find<T extends Element = HTMLElement>(selector: string): T {
    return this.place.main.querySelector<T>(selector)!;
  }

  /** The clusters that have a charter. */
  private get clusters(): string[] {
    return [...new Set(this.decisions.rules.map(({ cluster }) => cluster))];
  }

  private get cluster(): string | undefined {
    const { clusters } = this;
    return clusters.find((name) => name === this.place.store.options['cluster']) ?? clusters[0];
  }

  private async load(): Promise<void> {
    const { store } = this.place;
    const isFirst = this.decisions.rules.length === 0;
    try {
      this.decisions = await store.loadDecisions();
    } catch (error) {
      if (!(error instanceof ServerUnreachable)) throw error;
    }
    if (this.place.signal.aborted) return;
    if (isFirst) this.followSelection();
    this.drawClusters();
    this.draw();
  }

  private followSelection(): void {
    const { store } = this.place;
    const { selection } = store;
    const found =
      clusterOf(store.header, selection) ??
      this.decisions.proposals.find(({ id }) => selection?.kind === 'proposal' && id === selection.name)
        ?.cluster;
    if (found !== undefined && found !== this.cluster && this.clusters.includes(found))
      store.setOptions({ cluster: found });
  }

  private drawClusters(): void {
    const filters = this.find('.filters');
    const { clusters } = this;
    const { header } = this.place.store;
    if (clusters.length < 2 || !filters.hidden) return;
    filters.hidden = false;
    filters.append(
      drawDropdown(this.place, 'cluster', 'Cluster', () =>
        this.clusters.map((name) => [labelOfCluster(header, name), name] as const),
      ),
    );
  }

  /** Returns the proposals of a cluster or council that were open during the timeline's visible range. */
  private proposalsOf(name: string | undefined): ProposalHistory[] {
    const { store } = this.place;
    const [fromUs, untilUs] = store.window.range(store.startUs, store.untilUs);
    // A live timeline covers minutes, but votes are days apart, so earlier proposals stay listed.
    return this.decisions.proposals
      .filter(({ cluster }) => cluster === name)
      .filter(({ proposedUs, closesUs }) => proposedUs <= untilUs && (store.isLive || closesUs >= fromUs))
      .slice(-MOST_ROWS);
  }

  /** The proposal to chart: the selected one, or else one that is being voted on, or else the last one voted on. */
  private get shown(): ProposalHistory | undefined {
    const { selection, positionUs } = this.place.store;
    const proposals = this.proposalsOf(this.cluster);
    const known = proposals.filter(({ proposedUs }) => proposedUs <= positionUs);
    return (
      proposals.find(({ id }) => selection?.kind === 'proposal' && selection.name === id) ??
      known.find((one) => findStatus(one, positionUs) === 'voting') ??
      known.findLast(isVotedOn) ??
      proposals[0]
    );
  }

  private draw(): void {
    const { cluster, shown, decisions } = this;
    const { store } = this.place;
    if (cluster === undefined) return;
    const atUs = store.positionUs;
    const council = findCouncil(decisions, findRules(decisions, cluster, atUs)?.settings ?? [], atUs);
    const lists = (council === null ? [cluster] : [cluster, council.cluster]).map((name) => {
      const caption = /^council( |$)/.test(name) ? `Proposals of the ${name}` : 'Proposals';
      return drawProposals(caption, decisions, this.proposalsOf(name), atUs, shown?.id ?? null);
    });
    redraw(this.find('.proposals'), lists);
    this.markRows();
    redraw(this.find('.in-force'), drawCurrentRules(store, decisions, cluster, shown));
    this.markLinks();
    this.drawChart();
  }

  private drawChart(): void {
    const { shown } = this;
    const figure = this.find('.ballots');
    figure.hidden = shown === undefined || !isVotedOn(shown);
    if (shown === undefined || figure.hidden) return;
    figure.querySelector('strong')!.textContent = shown.title;
    const isElection = shown.candidates !== undefined;
    this.find('figcaption .yes').textContent = isElection ? RANKED : 'yes';
    for (const part of ['.no', '.yes-needed']) this.find(`figcaption ${part}`).hidden = isElection;
    drawBallots(this.find<SVGSVGElement>('.ballots svg'), shown, this.place.store);
    if (this.tabled === shown) return;
    this.tabled = shown;
    const details = this.find('details');
    details.replaceChildren(details.firstElementChild!, listBallots(shown));
  }
}
