import { arc, select, type Selection } from 'd3';
import type { Frame, FrameHeader } from '../../../../sim/record/frame.ts';
import type { ClusterPlace } from './map-layout.ts';
import { formatNumber } from '../../../../formats/quantity-text.ts';

/** In clockwise order on the ring, from the top. `affected` nodes are up, but have a condition such as a partition. */
const STATES = ['up', 'affected', 'starting', 'paused', 'down'] as const;
/** A ring with at least this radius has room for two lines of text, in px. */
const ROOMY_RADIUS = 36;

type Clusters = Selection<SVGGElement, ClusterPlace, SVGGElement, unknown>;

/** Draws each cluster as a ring of its nodes' states, around a sector that shows its load. */
export function drawShares(clusters: Clusters, scale: number): void {
  clusters.append('path').attr('class', 'busy');
  for (const state of STATES)
    clusters
      .append('circle')
      .attr('class', `share ${state}`)
      .attr('r', ({ radius }) => radius - 2 * scale)
      .attr('pathLength', 100)
      .attr('transform', 'rotate(-90)')
      .style('stroke-width', `${4 * scale}px`);
  clusters
    .append('text')
    .attr('class', 'size')
    .attr('dy', ({ radius }) => (radius < ROOMY_RADIUS ? '0.35em' : '-0.15em'))
    .text(({ marks, radius }) => `${formatNumber(marks.length)}${radius < ROOMY_RADIUS ? '' : ' nodes'}`);
  clusters
    .filter(({ radius }) => radius >= ROOMY_RADIUS)
    .append('text')
    .attr('class', 'jobs')
    .attr('dy', '1.05em');
}

export function updateShares(
  clusters: Clusters,
  { nodes }: FrameHeader,
  frame: Frame | null,
  conditions: ReadonlyMap<number, unknown>,
): void {
  clusters.each(function ({ marks, radius }) {
    const counts = { up: 0, affected: 0, starting: 0, paused: 0, down: 0 };
    let computing = 0;
    let busy = 0;
    for (const { node } of marks) {
      const state = frame?.states[node] ?? 'starting';
      counts[state === 'up' && conditions.has(node) ? 'affected' : state]++;
      if (nodes[node].types.includes('compute')) computing++;
      if ((frame?.loads[node] ?? 0) > 0) busy++;
    }
    let before = 0;
    for (const state of STATES) {
      const share = (100 * counts[state]) / Math.max(marks.length, 1);
      const circle = this.querySelector<SVGCircleElement>(`.share.${state}`)!;
      circle.style.strokeDasharray = `${share.toFixed(2)} ${(100 - share).toFixed(2)}`;
      circle.style.strokeDashoffset = (-before).toFixed(2);
      circle.style.display = share === 0 ? 'none' : '';
      before += share;
    }
    const endAngle = (2 * Math.PI * busy) / Math.max(computing, 1);
    select(this)
      .select('.busy')
      .attr('d', arc()({ innerRadius: 0, outerRadius: radius, startAngle: 0, endAngle }));
  });
}
