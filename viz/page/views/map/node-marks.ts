import {
  select,
  symbol,
  symbolCircle,
  symbolCross,
  symbolDiamond,
  symbolSquare,
  symbolTriangle,
  type Selection,
  type SymbolType,
} from 'd3';
import type { Frame, FrameHeader } from '../../../../sim/record/frame.ts';
import { describeNode, MAIN_TYPES, mainTypeRank } from '../../nodes.ts';
import { hideTip, showTip } from '../../tooltip.ts';
import type { Mark } from './map-layout.ts';

const SHAPES: readonly SymbolType[] = [
  symbolTriangle,
  symbolSquare,
  symbolCross,
  symbolDiamond,
  symbolCircle,
];

/** Symbol area per node type, in px² at scale 1. The areas differ so that the shapes look equally large. */
const AREAS = [34, 48, 44, 38, 42];

export function shapeOf(rank: number, scale: number): string {
  return symbol(SHAPES[rank], AREAS[rank] * scale * scale)() ?? '';
}

export function nameOfType(rank: number): string {
  return MAIN_TYPES[rank].replace('-', ' ');
}

type Group = Selection<SVGGElement, Mark, SVGGElement, unknown>;

export function drawMarks(
  parent: Selection<SVGGElement, unknown, null, undefined>,
  header: FrameHeader,
  marks: readonly Mark[],
  scale: number,
  frameNow: () => Frame | null,
  trustNow: (node: number) => number,
): Group {
  const groups = parent
    .selectAll<SVGGElement, Mark>('g.mark')
    .data(marks)
    .join('g')
    .attr('class', 'mark')
    .attr('data-test', 'node')
    .attr('data-node', ({ node }) => header.nodes[node].name)
    .attr('transform', ({ dx, dy }) => `translate(${dx.toFixed(1)},${dy.toFixed(1)})`)
    .on('pointermove', (event: PointerEvent, { node }) => {
      event.stopPropagation();
      showTip(describeNode(header, node, trustNow(node), frameNow()), event);
    })
    .on('pointerleave', hideTip) as unknown as Group;
  groups.append('circle').attr('class', 'load').attr('r', 0);
  groups
    .append('path')
    .attr('class', 'shape')
    .attr('d', ({ node }) => shapeOf(rankOf(header, node), scale));
  const arm = 3.6 * scale;
  groups
    .append('path')
    .attr('class', 'gone')
    .attr('d', `M${-arm},${-arm}L${arm},${arm}M${arm},${-arm}L${-arm},${arm}`);
  groups
    .append('path')
    .attr('class', 'frozen')
    .attr('d', `M${-arm / 2},${-arm}V${arm}M${arm / 2},${-arm}V${arm}`);
  groups
    .append('circle')
    .attr('class', 'regard')
    .attr('r', 6.6 * scale);
  groups
    .filter(({ node }) => header.nodes[node].types.length > 1)
    .append('circle')
    .attr('class', 'many')
    .attr('r', 6.2 * scale);
  return groups;
}

export function updateMarks(
  groups: Group,
  frame: Frame | null,
  trusts: readonly number[],
  scale: number,
): void {
  const views = new Map(frame?.regards);
  groups.each(function ({ node }) {
    const state = frame?.states[node] ?? 'starting';
    const group = select(this);
    group
      .attr('class', `mark trust-${trusts[node]}`)
      .attr('data-state', state)
      .attr('data-regard', views.get(node) ?? null);
    const load = frame?.loads[node] ?? 0;
    group.select('.load').attr('r', load === 0 ? 0 : scale * Math.min(5 + 1.3 * Math.sqrt(load), 11));
  });
}

function rankOf(header: FrameHeader, node: number): number {
  return mainTypeRank(header.nodes[node].types);
}
