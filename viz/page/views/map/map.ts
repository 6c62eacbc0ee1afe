import { geoGraticule10, geoPath, select, type Selection } from 'd3';
import { feature } from 'topojson-client';
import type { GeometryCollection, Topology } from 'topojson-specification';
import land from 'world-atlas/land-110m.json' with { type: 'json' };
import { counted } from '../../../../formats/quantity-text.ts';
import type { Frame } from '../../../../sim/record/frame.ts';
import { shortNodeName } from '../../../words/sentences.ts';
import { drawDropdown } from '../../choice.ts';
import { CONDITION_LABELS, NodeConditions } from '../../node-conditions.ts';
import { findRemovedNodes, MEMBERSHIP_LABELS, nodesOf } from '../../nodes.ts';
import type { ViewContext } from '../../page-view.ts';
import { rovingFocus } from '../../roving-focus.ts';
import type { Store } from '../../store.ts';
import { hideTip, showTip } from '../../tooltip.ts';
import { drawClusters, type Clusters } from './clusters.ts';
import { drawLegend, type MapMode } from './legend.ts';
import { Links } from './links.ts';
import { drawMapDownloads } from './map-downloads.ts';
import { layOutMap, type ClusterPlace, type MapLayout } from './map-layout.ts';
import { drawMarks, updateMarks, type Marks, type NodeStates } from './node-marks.ts';
import { layOutPanels, MAX_PANEL_NODES } from './panel-layout.ts';
import { followReplicas } from './replicas.ts';
import { drawRoute } from './route.ts';
import { updateShares } from './shares.ts';

/** The number of nodes with problems that a cluster's tooltip names. */
const MAX_NAMED = 8;

const topology = land as unknown as Topology<{ land: GeometryCollection }>;
const LAND = feature(topology, topology.objects.land);

type Layer = Selection<SVGGElement, unknown, null, undefined>;

export class WorldMap {
  private readonly store: Store;
  private readonly section: HTMLElement;
  private readonly svg: Selection<SVGSVGElement, unknown, null, undefined>;
  private readonly text: HTMLElement;
  private readonly conditions: NodeConditions;
  private readonly zoom: HTMLSelectElement;
  /** Null until the map has been drawn, which needs it to be visible. */
  private layout: MapLayout | null = null;
  private links!: Links;
  private clusters!: Clusters;
  /** Null if each cluster is drawn as one ring. */
  private marks: Marks | null = null;
  private route!: Layer;
  private replicas: NodeStates['replicas'] = new Map();
  private shownFocus = -1;
  private readonly markStops: () => void;

  constructor(place: ViewContext) {
    const { store, main, signal } = place;
    const { header } = store;
    this.store = store;
    this.section = main.querySelector('.map')!;
    this.svg = select(this.section.querySelector('svg')!);
    this.text = this.section.querySelector('.spoken')!;
    this.conditions = new NodeConditions(store);
    const zooms = header.clusters
      .filter(({ name }) => nodesOf(header, name).length <= MAX_PANEL_NODES)
      .map(({ name, label }) => [`Zoom into ${label}`, name] as const);
    this.zoom = drawDropdown(place, 'focus', 'Zoom', () => [['All clusters', ''], ...zooms]);
    this.section.querySelector('.map-tools')!.append(this.zoom, drawMapDownloads(store, this.section));
    // Listen on the section, because a focus listener would make the SVG element itself focusable.
    const stops = ['g.link', '.cluster', '.mark[role]'].map((items) =>
      rovingFocus(this.section, items, ['ArrowUp', 'ArrowDown']),
    );
    this.markStops = () => stops.forEach((mark) => mark());
    const resizing = new ResizeObserver(() => this.draw());
    resizing.observe(this.svg.node()!);
    signal.addEventListener('abort', () => resizing.disconnect());
    this.listenToPointer();
    this.draw();
    followReplicas(place, (replicas) => {
      this.replicas = replicas;
      this.update();
    });
    store.onChange((changed) => {
      if (changed.has('options') && this.focus !== this.shownFocus) this.draw();
      if (changed.has('moment')) this.update();
      if (changed.has('request-trace')) this.showRoute();
      if (changed.has('selection')) this.showSelection();
      if (changed.has('playback') || changed.has('moment')) this.speak();
    }, signal);
  }

  /** Selects a node, cluster or link on click, Enter or Space. */
  private listenToPointer(): void {
    const { store } = this;
    const open = (target: Element): void => {
      const node = target.closest('.mark')?.getAttribute('data-node');
      const cluster = target.closest('.cluster')?.getAttribute('data-cluster');
      const link = target.closest('g.link')?.getAttribute('data-pair');
      hideTip();
      if (typeof node === 'string') store.select({ kind: 'node', name: node });
      else if (typeof cluster === 'string') store.select({ kind: 'cluster', name: cluster });
      else if (typeof link === 'string') store.select({ kind: 'link', name: link });
    };
    this.svg.on('click', (event: MouseEvent) => open(event.target as Element));
    this.svg.on('keydown.press', (event: KeyboardEvent) => {
      if (event.key !== 'Enter' && event.key !== ' ') return;
      event.preventDefault();
      open(event.target as Element);
    });
  }

  private showSelection(): void {
    const { selection } = this.store;
    for (const [kind, key] of [
      ['node', 'data-node'],
      ['cluster', 'data-cluster'],
      ['link', 'data-pair'],
    ])
      for (const element of this.section.querySelectorAll(`svg [${key}]`))
        element.toggleAttribute(
          'data-selected',
          selection?.kind === kind && element.getAttribute(key) === selection.name,
        );
  }

  private get frame(): Frame | null {
    const { index, frames } = this.store;
    return index < 0 ? null : frames[index];
  }

  /** The cluster that the user has zoomed into, or −1. */
  private get focus(): number {
    const { header, options } = this.store;
    return header.clusters.findIndex(({ name }) => name === options['focus']);
  }

  /** Chooses panels if the clusters fit, and the world map otherwise. The legend's height depends on that choice. */
  private layOut(): MapLayout | null {
    const { store, focus } = this;
    const { header } = store;
    const measure = (mode: MapMode): DOMRect => {
      drawLegend(this.section.querySelector('.legend')!, store, mode, this.conditions.occurring);
      return this.svg.node()!.getBoundingClientRect();
    };
    this.svg.style('min-height', null);
    const size = measure('panels');
    if (size.width < 10 || size.height < 10) return null;
    const all = layOutPanels(header, [...header.clusters.keys()], size, false);
    const panels = focus < 0 ? all : layOutPanels(header, [focus], size, true);
    this.zoom.hidden = this.zoom.options.length < 2 || (all !== null && focus < 0);
    if (panels !== null) return panels;
    const world = ({ width, height }: DOMRect): MapLayout => layOutMap(header, width, height);
    const markers = world(measure('markers'));
    return markers.isCompact ? world(measure('rings')) : markers;
  }

  private draw(): void {
    const { header, frames } = this.store;
    const layout = this.layOut();
    if (layout === null) return;
    const { width, height, projection, isCompact } = (this.layout = layout);
    this.shownFocus = this.focus;
    this.section.toggleAttribute('data-compact', isCompact);
    this.svg.attr('viewBox', `0 0 ${width} ${height}`).selectAll('*').remove();
    if (projection === null) this.svg.style('min-height', `${height}px`);
    else {
      const path = geoPath(projection);
      this.svg.append('path').attr('class', 'graticule').attr('d', path(geoGraticule10()));
      this.svg.append('path').attr('class', 'land').attr('d', path(LAND));
    }
    const layer = (name: string): Layer => this.svg.append('g').attr('class', name) as unknown as Layer;
    this.links = new Links(layer('links'), header, layout, frames);
    this.clusters = drawClusters(layer('clusters'), header, layout)
      .on('pointermove', (event: PointerEvent, place) => showTip(this.describe(place), event))
      .on('pointerleave', hideTip);
    this.marks = isCompact ? null : drawMarks(layer('nodes'), header, layout, () => this.states);
    this.route = layer('route');
    this.update();
    this.showRoute();
    this.showSelection();
    this.speak();
    this.markStops();
  }

  private get states(): NodeStates {
    const { frame, replicas } = this;
    const { trusts, standings } = this.store;
    return { frame, replicas, trusts, standings, conditions: this.conditions.now() };
  }

  private update(): void {
    const { layout, frame } = this;
    if (layout === null) return;
    const { header, frames, index } = this.store;
    if (this.links.update(frames, index)) {
      this.markStops();
      this.showSelection();
    }
    if (this.marks === null) updateShares(this.clusters, header, frame, this.conditions.now());
    else updateMarks(this.marks, header, layout, this.states);
    const isBare = layout.cell === null && !layout.isCompact;
    this.clusters.select('.jobs').text(({ marks }) => {
      const jobs = marks.reduce((sum, { node }) => sum + (frame?.loads[node] ?? 0), 0);
      return jobs === 0 && !layout.isCompact ? '' : isBare ? String(jobs) : counted(jobs, 'job');
    });
    // The visible text is the accessible name, so that voice control finds the cluster.
    this.clusters.attr('aria-description', (place) => this.describe(place).slice(1).join('; '));
  }

  private showRoute(): void {
    if (this.layout === null) return;
    this.svg.classed('has-route', this.store.trace !== null);
    drawRoute(this.route, this.store.trace, this.store.header, this.layout);
  }

  /** Updates the summary for screen readers, except during playback, when it would change too often. */
  private speak(): void {
    const { clock, header } = this.store;
    if (clock.isPlaying || clock.isFollowing || this.layout === null) return;
    const removed = findRemovedNodes(this.store);
    const serving = header.nodes.filter(
      ({ name }, i) => this.frame?.states[i] === 'up' && !removed.has(name),
    );
    const up = `${serving.length} of ${header.nodes.length} nodes up${removed.size === 0 ? '' : `, ${removed.size} removed by a vote`}`;
    const { cutCount, silentCount } = this.links;
    const silent = silentCount === 0 ? '' : ` ${silentCount} without a session.`;
    const doubted = this.frame?.regards?.length ?? 0;
    const regarded = doubted === 0 ? '' : ` ${doubted} suspected, declared dead or departed.`;
    this.text.textContent = `${up}, ${cutCount} of ${header.peerings.length} links partitioned.${silent}${regarded}`;
  }

  private describe({ cluster, marks }: ClusterPlace): string[] {
    const { header } = this.store;
    const { frame } = this;
    const { label, region } = header.clusters[cluster];
    const lines = [label, `${region}, ${counted(marks.length, 'node')}`];
    if (frame === null) return lines;
    const jobs = marks.reduce((sum, { node }) => sum + frame.loads[node], 0);
    const views = new Map(frame.regards);
    const removed = findRemovedNodes(this.store);
    const isRemoved = (node: number): boolean => removed.has(header.nodes[node].name);
    const unwell = marks.filter(
      ({ node }) => frame.states[node] !== 'up' || views.has(node) || isRemoved(node),
    );
    const named = unwell.slice(0, MAX_NAMED).map(({ node }) => {
      const state = frame.states[node];
      const view = views.get(node);
      const words = [
        ...(isRemoved(node) ? [CONDITION_LABELS.removed] : []),
        ...(state === 'up' ? [] : [state]),
        ...(view === undefined ? [] : [MEMBERSHIP_LABELS[view]]),
      ];
      return `${shortNodeName(header.nodes[node].name)}: ${words.join(', ')}`;
    });
    const rest = unwell.length > named.length ? [`and ${unwell.length - named.length} more`] : [];
    return [...lines, `${counted(jobs, 'job')} running or queued`, ...named, ...rest];
  }
}
