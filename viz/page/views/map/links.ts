import { type Selection } from 'd3';
import type { Frame, FrameHeader } from '../../../../sim/record/frame.ts';
import { arcBetween, pathOf, pointOn, type Arc } from './arcs.ts';
import {
  describeLink,
  markPartitions,
  linkStatesOf,
  measureTraffic,
  nameOfLink,
  SMOOTHED_FRAMES,
  titleOfLink,
  type LinkState,
} from '../../link-state.ts';
import type { MapLayout } from './map-layout.ts';
import { hideTip, showTip } from '../../tooltip.ts';

export interface Link extends LinkState {
  readonly arc: Arc;
}

/** A link is drawn as lossy above this loss rate. */
const LOSSY_SHARE = 0.02;
export const MAX_LINKS = 150;
const LEAST_WIDTH = 0.8;
const MOST_WIDTH = 5;
const MOST_SCALE = 1.7;

/** Links between panels are nearly straight, so that their symbols stay in the gaps. */
const PANEL_BOW = 0.04;

function linksOf(header: FrameHeader, { places, cell }: MapLayout): Link[] {
  const placeOf = new Map(places.map((place) => [place.cluster, place]));
  return linkStatesOf(header).flatMap((state) => {
    const a = placeOf.get(state.left);
    const b = placeOf.get(state.right);
    if (a === undefined || b === undefined) return [];
    return { ...state, arc: arcBetween(a.x, a.y, b.x, b.y, cell === null ? undefined : PANEL_BOW) };
  });
}

type Groups = Selection<SVGGElement, Link, SVGGElement, unknown>;

export class Links {
  private readonly header: FrameHeader;
  private readonly links: readonly Link[];
  private readonly parent: Selection<SVGGElement, unknown, null, undefined>;
  private groups!: Groups;
  private readonly scale: number;
  private readonly mostWidth: number;
  /** The lowest non-zero and highest envelope rates. Line widths span this range, so keep-alives do not hide requests. */
  private quietest = Infinity;
  private busiest = 0;

  constructor(
    parent: Selection<SVGGElement, unknown, null, undefined>,
    header: FrameHeader,
    layout: MapLayout,
    frames: readonly Frame[],
  ) {
    this.header = header;
    this.links = linksOf(header, layout);
    this.scale = Math.min(layout.scale, MOST_SCALE);
    // Large clusters keep all their links busy, and wide lines would merge.
    this.mostWidth = layout.isCompact ? MOST_WIDTH / 2 : MOST_WIDTH;
    this.parent = parent;
    this.draw(this.links.slice(0, MAX_LINKS));
    for (let i = SMOOTHED_FRAMES - 1; i < frames.length; i += SMOOTHED_FRAMES) this.measure(frames, i);
  }

  private draw(links: readonly Link[]): void {
    this.groups = this.parent
      .selectAll<SVGGElement, Link>('g.link')
      .data(links, ({ left, right }) => `${left} ${right}`)
      .join((enter) => this.drawNew(enter.append('g')));
  }

  private drawNew(groups: Groups): Groups {
    groups
      .attr('class', 'link')
      .attr('data-test', 'link')
      .attr('data-pair', (link) => nameOfLink(this.header, link))
      .attr('role', 'button')
      .on('pointermove', (event: PointerEvent, link) => showTip(this.describe(link), event))
      .on('pointerleave', hideTip);
    for (const part of ['reach', 'line'])
      groups
        .append('path')
        .attr('class', part)
        .attr('d', ({ arc }) => pathOf(arc));
    const arm = 4.2 * this.scale;
    const gap = arm * 0.45;
    const sign = groups.append('g').attr('class', 'sign');
    sign.append('circle').attr('r', 8 * this.scale);
    for (const [name, path] of [
      ['cross', `M${-arm},${-arm}L${arm},${arm}M${arm},${-arm}L${-arm},${arm}`],
      ['gap', `M${-gap * 1.6},${arm}L${-gap * 0.4},${-arm}M${gap * 0.4},${arm}L${gap * 1.6},${-arm}`],
      [
        'stop',
        `M${-arm},0H${arm * 0.5}M${-arm * 0.3},${-arm * 0.7}L${arm * 0.5},0L${-arm * 0.3},${arm * 0.7}M${arm},${-arm}V${arm}`,
      ],
    ])
      sign.append('path').attr('class', name).attr('d', path);
    return groups;
  }

  /** Chooses which links to draw if there are too many: failed links first, then the busiest. */
  private choose(): readonly Link[] {
    if (this.links.length <= MAX_LINKS) return this.links;
    const isWrong = ({ cut, silence }: Link): number => Number(cut !== 'none' || silence !== 'none');
    return this.links
      .toSorted((one, other) => isWrong(other) - isWrong(one) || other.sentPerSecond - one.sentPerSecond)
      .slice(0, MAX_LINKS);
  }

  /** Updates the links for a frame. Returns true if the set of drawn links may have changed. */
  update(frames: readonly Frame[], index: number): boolean {
    this.measure(frames, index);
    markPartitions(this.links, index < 0 ? null : frames[index]);
    if (this.links.length > MAX_LINKS) this.draw(this.choose());
    const { scale } = this;
    this.groups
      .attr('data-cut', ({ cut }) => cut)
      .attr('data-silent', ({ silence }) => silence)
      .attr('aria-label', (link) => this.describe(link).join('; '))
      .classed('lossy', ({ sentPerSecond, lostPerSecond }) => lostPerSecond > LOSSY_SHARE * sentPerSecond);
    this.groups.select<SVGPathElement>('.line').style('stroke-width', (link) => {
      // A minimum range keeps links with similar traffic from looking busy.
      const range = Math.max(this.busiest - this.quietest, this.busiest / 4, 1e-9);
      const share = Math.min(Math.max((link.sentPerSecond - this.quietest) / range, 0), 1);
      if (this.links.length > MAX_LINKS) return `${scale * LEAST_WIDTH}px`;
      return `${(scale * (LEAST_WIDTH + (this.mostWidth - LEAST_WIDTH) * share)).toFixed(2)}px`;
    });
    this.groups.select<SVGGElement>('.sign').attr('transform', ({ arc, cut }) => {
      // Put the symbol at the midpoint, where the links from one cluster are furthest apart.
      const { x, y, angle } = pointOn(arc, 0.5);
      return `translate(${x.toFixed(1)},${y.toFixed(1)}) rotate(${(cut === 'back' ? angle + 180 : angle).toFixed(1)})`;
    });
    return this.links.length > MAX_LINKS;
  }

  /** The number of links that are not partitioned but lack a session in at least one direction. */
  get silentCount(): number {
    return this.links.filter(({ cut, silence }) => cut === 'none' && silence !== 'none').length;
  }

  /** The number of links that are partitioned in at least one direction. */
  get cutCount(): number {
    return this.links.filter(({ cut }) => cut !== 'none').length;
  }

  private measure(frames: readonly Frame[], index: number): void {
    measureTraffic(this.links, this.header, frames, index);
    for (const { sentPerSecond } of this.links) {
      this.busiest = Math.max(this.busiest, sentPerSecond);
      if (sentPerSecond > 0) this.quietest = Math.min(this.quietest, sentPerSecond);
    }
  }

  private describe(link: Link): string[] {
    return [titleOfLink(this.header, link), ...describeLink(this.header, link)];
  }
}
