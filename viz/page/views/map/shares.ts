import { type Selection } from 'd3';
import type { Frame, NodeState } from '../../../../sim/record/frame.ts';
import type { ClusterPlace } from './map-layout.ts';

/** In clockwise order on the ring, from the top. */
const STATES: readonly NodeState[] = ['up', 'starting', 'paused', 'down'];

type Clusters = Selection<SVGGElement, ClusterPlace, SVGGElement, unknown>;

/** In compact mode, draws each cluster as a ring that shows the share of its nodes in each state. */
export function drawShares(clusters: Clusters, scale: number): void {
  for (const state of STATES)
    clusters
      .append('circle')
      .attr('class', `share ${state}`)
      .attr('r', ({ radius }) => radius - 3.5 * scale)
      .attr('pathLength', 100)
      .attr('transform', 'rotate(-90)')
      .style('stroke-width', `${4 * scale}px`);
}

export function updateShares(clusters: Clusters, frame: Frame | null): void {
  clusters.each(function ({ marks }) {
    let before = 0;
    for (const state of STATES) {
      const count = marks.filter(({ node }) => (frame?.states[node] ?? 'starting') === state).length;
      const share = (100 * count) / Math.max(marks.length, 1);
      const circle = this.querySelector<SVGCircleElement>(`.share.${state}`)!;
      circle.style.strokeDasharray = `${share.toFixed(2)} ${(100 - share).toFixed(2)}`;
      circle.style.strokeDashoffset = (-before).toFixed(2);
      circle.style.display = count === 0 ? 'none' : '';
      before += share;
    }
  });
}
