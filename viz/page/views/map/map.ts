import { geoGraticule10, geoPath, select, type Selection } from 'd3';
import { feature } from 'topojson-client';
import type { GeometryCollection, Topology } from 'topojson-specification';
import land from 'world-atlas/land-110m.json' with { type: 'json' };
import type { Frame } from '../../../../sim/record/frame.ts';
import { nodesOf, MEMBERSHIP_LABELS, membershipIn } from '../../nodes.ts';
import type { ViewContext } from '../../page-view.ts';
import { Links } from './links.ts';
import { drawLegend } from './legend.ts';
import { LINE_HEIGHT, placeLabels, type Box } from './map-labels.ts';
import { layOutMap, type ClusterPlace, type MapLayout, type Mark } from './map-layout.ts';
import { drawMapDownloads } from './map-downloads.ts';
import { drawMarks, updateMarks } from './node-marks.ts';
import { drawRoute } from './route.ts';
import { rovingFocus } from '../../roving-focus.ts';
import { countOf, shortOf } from '../../../words/sentences.ts';
import { drawShares, updateShares } from './shares.ts';
import type { Store } from '../../store.ts';
import { hideTip, showTip } from '../../tooltip.ts';

const topology = land as unknown as Topology<{ land: GeometryCollection }>;
const LAND = feature(topology, topology.objects.land);

type Layer = Selection<SVGGElement, unknown, null, undefined>;

export class WorldMap {
  private readonly store: Store;
  private readonly section: HTMLElement;
  private readonly svg: Selection<SVGSVGElement, unknown, null, undefined>;
  private readonly text: HTMLElement;
  private layout!: MapLayout;
  private links!: Links;
  private clusters!: Selection<SVGGElement, ClusterPlace, SVGGElement, unknown>;
  private marks: Selection<SVGGElement, Mark, SVGGElement, unknown>[] = [];
  private route!: Layer;
  private readonly markStops: () => void;

  constructor({ store, main, signal }: ViewContext) {
    this.store = store;
    this.section = main.querySelector('.map')!;
    this.svg = select(this.section.querySelector('svg')!);
    this.text = this.section.querySelector('.spoken')!;
    drawLegend(this.section.querySelector('.legend')!, store.header.peerings.length);
    this.section.append(drawMapDownloads(store, this.section));
    // Listen on the section, because a focus listener would make the SVG element itself focusable.
    const stops = ['g.link', '.cluster'].map((items) =>
      rovingFocus(this.section, items, ['ArrowUp', 'ArrowDown']),
    );
    this.markStops = () => stops.forEach((mark) => mark());
    const resizing = new ResizeObserver(() => this.draw());
    resizing.observe(this.svg.node()!);
    signal.addEventListener('abort', () => resizing.disconnect());
    this.listenToPointer();
    this.draw();
    store.onChange((changed) => {
      if (changed.has('moment')) this.update();
      if (changed.has('story')) this.showRoute();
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

  private draw(): void {
    const { header, frames } = this.store;
    const { width, height } = this.svg.node()!.getBoundingClientRect();
    if (width < 10 || height < 10) return;
    this.layout = layOutMap(header, width, height);
    this.section.toggleAttribute('data-compact', this.layout.isCompact);
    this.svg.attr('viewBox', `0 0 ${width} ${height}`).selectAll('*').remove();
    const path = geoPath(this.layout.projection);
    this.svg.append('path').attr('class', 'graticule').attr('d', path(geoGraticule10()));
    this.svg.append('path').attr('class', 'land').attr('d', path(LAND));
    const layer = (name: string): Layer => this.svg.append('g').attr('class', name) as unknown as Layer;
    this.links = new Links(layer('links'), header, this.layout, frames);
    this.drawClusters(layer('clusters'));
    this.route = layer('route');
    this.update();
    this.showRoute();
    this.showSelection();
    this.speak();
    this.markStops();
  }

  private drawClusters(parent: Layer): void {
    const { header } = this.store;
    const { places, scale, isCompact } = this.layout;
    const leads = places.filter(
      ({ x, y, anchorX, anchorY, radius }) => Math.hypot(x - anchorX, y - anchorY) > radius - 2,
    );
    const lead = parent.selectAll('g.lead').data(leads).join('g').attr('class', 'lead');
    lead.append('path').attr('d', ({ x, y, anchorX, anchorY }) => `M${anchorX},${anchorY}L${x},${y}`);
    lead
      .append('circle')
      .attr('cx', ({ anchorX }) => anchorX)
      .attr('cy', ({ anchorY }) => anchorY)
      .attr('r', 2.2 * scale);
    this.clusters = parent
      .selectAll<SVGGElement, ViewContext>('g.cluster')
      .data(places)
      .join('g')
      .attr('class', 'cluster')
      .attr('data-test', 'cluster')
      .attr('data-cluster', ({ cluster }) => header.clusters[cluster].name)
      .attr('role', 'button')
      .attr('transform', ({ x, y }) => `translate(${x.toFixed(1)},${y.toFixed(1)})`)
      .on('pointermove', (event: PointerEvent, { cluster }) => showTip(this.describe(cluster), event))
      .on('pointerleave', hideTip) as unknown as typeof this.clusters;
    this.clusters
      .append('circle')
      .attr('class', 'plate')
      .attr('r', ({ radius }) => radius);
    this.drawNames();
    if (isCompact) {
      drawShares(this.clusters, scale);
      this.marks = [];
      return;
    }
    this.clusters
      .append('text')
      .attr('class', 'jobs')
      .attr('dy', '0.35em')
      .style('font-size', `${Math.max(11, 11 * scale)}px`);
    this.marks = this.clusters.nodes().map((element, i) =>
      drawMarks(
        select(element),
        header,
        places[i].marks,
        scale,
        () => this.frame,
        (node) => this.store.trusts[node],
      ),
    ) as typeof this.marks;
  }

  /** The legend's bounding box, in map coordinates. */
  private get legendBox(): Box {
    const map = this.svg.node()!.getBoundingClientRect();
    const { left, right, top, bottom } = this.section.querySelector('.legend')!.getBoundingClientRect();
    return {
      ...{ left: left - map.left, right: right - map.left },
      ...{ top: top - map.top, bottom: bottom - map.top },
    };
  }

  private drawNames(): void {
    const { places, scale, width, height } = this.layout;
    const { clusters } = this.store.header;
    const size = Math.max(12, 11.5 * scale);
    const names = places.map(({ cluster }) => clusters[cluster].label);
    const labels = placeLabels(places, names, size, width, height, [this.legendBox]);
    this.clusters.each(function ({ x, y }, i) {
      select(this)
        .append('text')
        .attr('class', 'name')
        .style('font-size', `${size}px`)
        .selectAll('tspan')
        .data(labels[i].lines)
        .join('tspan')
        .attr('x', labels[i].x - x)
        .attr('y', (_, line) => labels[i].y - y + line * size * LINE_HEIGHT)
        .attr('dy', '0.35em')
        .text((line) => line);
    });
  }

  private update(): void {
    const { frames, index, trusts } = this.store;
    const { frame } = this;
    if (this.links.update(frames, index)) {
      this.markStops();
      this.showSelection();
    }
    for (const marks of this.marks) updateMarks(marks, frame, trusts, this.layout.scale);
    if (this.layout.isCompact) updateShares(this.clusters, frame);
    this.clusters.select('.jobs').text(({ marks }) => {
      const jobs = marks.reduce((sum, { node }) => sum + (frame?.loads[node] ?? 0), 0);
      return jobs === 0 ? '' : String(jobs);
    });
    this.clusters.attr('aria-label', ({ cluster }) => this.describe(cluster).join('; '));
  }

  private showRoute(): void {
    this.svg.classed('has-route', this.store.story !== null);
    drawRoute(this.route, this.store.story, this.store.header, this.layout);
  }

  /** Updates the summary for screen readers, except during playback, when it would change too often. */
  private speak(): void {
    const { clock, header } = this.store;
    if (clock.isPlaying || clock.isFollowing) return;
    const out = this.frame?.states.filter((state) => state !== 'up').length ?? header.nodes.length;
    const up = `${header.nodes.length - out} of ${header.nodes.length} nodes up`;
    const { cutCount, silentCount } = this.links;
    const silent = silentCount === 0 ? '' : ` ${silentCount} without a session.`;
    const doubted = this.frame?.regards?.length ?? 0;
    const regarded = doubted === 0 ? '' : ` ${doubted} suspected, declared dead or departed.`;
    this.text.textContent = `${up}, ${cutCount} of ${header.peerings.length} links partitioned.${silent}${regarded}`;
  }

  private describe(cluster: number): string[] {
    const { header } = this.store;
    const { frame } = this;
    const { name, label, region } = header.clusters[cluster];
    const nodes = nodesOf(header, name);
    const lines = [label, `${region}, ${countOf(nodes.length, 'node')}`];
    if (frame === null) return lines;
    const jobs = nodes.reduce((sum, node) => sum + frame.loads[node], 0);
    lines.push(`${countOf(jobs, 'job')} running or queued`);
    for (const node of nodes) {
      const state = frame.states[node];
      const membership = membershipIn(frame, node);
      const told = [
        ...(state === 'up' ? [] : [state]),
        ...(membership === null ? [] : [MEMBERSHIP_LABELS[membership]]),
      ];
      if (told.length > 0) lines.push(`${shortOf(header.nodes[node].name)}: ${told.join(', ')}`);
    }
    return lines;
  }
}
