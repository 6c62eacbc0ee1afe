import { select, type Selection } from 'd3';
import type { FrameHeader } from '../../../../sim/record/frame.ts';
import { clipText } from '../../text-width.ts';
import { LINE_HEIGHT, placeLabels } from './map-labels.ts';
import type { ClusterPlace, MapLayout } from './map-layout.ts';
import { TITLE_HEIGHT } from './panel-layout.ts';
import { drawShares } from './shares.ts';

export type Clusters = Selection<SVGGElement, ClusterPlace, SVGGElement, unknown>;
type Layer = Selection<SVGGElement, unknown, null, undefined>;

const TITLE_SIZE = 14;
/** The distance of a panel's title from its edge, and the width reserved for its job count, in px. */
const TITLE_INSET = 12;
const JOBS_WIDTH = 64;

/** Draws the plate and the name of each cluster. The name comes first, so that it starts the accessible name. */
export function drawClusters(parent: Layer, header: FrameHeader, layout: MapLayout): Clusters {
  const { places, scale, isCompact, cell } = layout;
  if (cell === null) drawLeads(parent, layout);
  const clusters = parent
    .selectAll<SVGGElement, ClusterPlace>('g.cluster')
    .data(places)
    .join('g')
    .attr('class', 'cluster')
    .attr('data-test', 'cluster')
    .attr('data-cluster', ({ cluster }) => header.clusters[cluster].name)
    .attr('role', 'button')
    .attr('transform', ({ x, y }) => `translate(${x.toFixed(1)},${y.toFixed(1)})`);
  if (cell !== null) return drawPanels(clusters, header);
  clusters
    .append('circle')
    .attr('class', 'plate')
    .attr('r', ({ radius }) => radius);
  drawNames(clusters, header, layout);
  if (isCompact) drawShares(clusters, scale);
  else
    clusters
      .append('text')
      .attr('class', 'jobs')
      .attr('dy', '0.35em')
      .style('font-size', `${Math.max(11, 11 * scale)}px`);
  return clusters;
}

/** Connects each cluster that was moved aside with its geographic location. */
function drawLeads(parent: Layer, { places, scale }: MapLayout): void {
  const moved = places.filter(
    ({ x, y, anchorX, anchorY, radius }) => Math.hypot(x - anchorX, y - anchorY) > radius - 2,
  );
  const lead = parent.selectAll('g.lead').data(moved).join('g').attr('class', 'lead');
  lead.append('path').attr('d', ({ x, y, anchorX, anchorY }) => `M${anchorX},${anchorY}L${x},${y}`);
  lead
    .append('circle')
    .attr('cx', ({ anchorX }) => anchorX)
    .attr('cy', ({ anchorY }) => anchorY)
    .attr('r', 2.2 * scale);
}

function drawPanels(clusters: Clusters, header: FrameHeader): Clusters {
  return clusters.each(function ({ cluster, panel }) {
    const { width, height } = panel!;
    const { label, region } = header.clusters[cluster];
    const group = select(this);
    group
      .append('rect')
      .attr('class', 'plate')
      .attr('x', -width / 2)
      .attr('y', -height / 2)
      .attr('width', width)
      .attr('height', height)
      .attr('rx', 10);
    const y = -height / 2 + TITLE_HEIGHT * 0.68;
    const title = clipText(`${label} (${region})`, width - 2 * TITLE_INSET - JOBS_WIDTH, TITLE_SIZE, 600);
    group
      .append('text')
      .attr('class', 'title')
      .attr('x', TITLE_INSET - width / 2)
      .attr('y', y)
      .style('font-size', `${TITLE_SIZE}px`)
      .text(title);
    group
      .append('text')
      .attr('class', 'jobs in-title')
      .attr('x', width / 2 - TITLE_INSET)
      .attr('y', y);
  });
}

function drawNames(
  clusters: Clusters,
  header: FrameHeader,
  { places, scale, width, height }: MapLayout,
): void {
  const size = Math.max(12, 11.5 * scale);
  const names = places.map(({ cluster }) => header.clusters[cluster].label);
  const labels = placeLabels(places, names, size, width, height);
  clusters.each(function ({ x, y }, i) {
    if (labels[i].lines.length === 0) select(this).append('title').text(names[i]);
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
      .text((line) => `${line} `);
  });
}
