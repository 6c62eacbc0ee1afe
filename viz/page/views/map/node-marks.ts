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
import { counted } from '../../../../formats/quantity-text.ts';
import type { Frame, FrameHeader, Standings } from '../../../../sim/record/frame.ts';
import { shortNodeName } from '../../../words/sentences.ts';
import { CONDITION_LABELS, type Condition } from '../../node-conditions.ts';
import { clipText, widthOf } from '../../text-width.ts';
import { describeNode, MAIN_TYPES, mainTypeRank } from '../../nodes.ts';
import { hideTip, showTip } from '../../tooltip.ts';
import type { MapLayout, Mark } from './map-layout.ts';
import { SYMBOL_SHARE } from './panel-layout.ts';
import { REPLICA_LABELS, type Replica } from './replicas.ts';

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

export type Marks = Selection<SVGGElement, Mark, SVGGElement, unknown>;

/** The state of all nodes at the playback position. */
export interface NodeStates {
  readonly frame: Frame | null;
  readonly trusts: readonly number[];
  readonly standings: Standings | null;
  readonly conditions: ReadonlyMap<number, readonly Condition[]>;
  /** The hosts of the selected pod, by node name. */
  readonly replicas: ReadonlyMap<string, Replica>;
}

/** The space between the cells of a panel, in px. */
const CELL_GAP = 8;
const TEXT_SIZE = 12;
/** The font sizes to try for a node's name, in px. */
const NAME_SIZES = [13, 12, 11, 10];
const MEMBERSHIP_WORDS = { suspect: 'suspected', dead: 'declared dead', left: 'left' };

/** Draws a marker for each node, in map coordinates. In panels, a marker is a button with the node's name and status. */
export function drawMarks(
  parent: Selection<SVGGElement, unknown, null, undefined>,
  header: FrameHeader,
  { places, scale, cell }: MapLayout,
  statesNow: () => NodeStates,
): Marks {
  const marks = places.flatMap(({ x, y, marks }) =>
    marks.map(({ node, dx, dy }) => ({ node, dx: x + dx, dy: y + dy })),
  );
  const groups = parent
    .selectAll<SVGGElement, Mark>('g.mark')
    .data(marks)
    .join('g')
    .attr('data-test', 'node')
    .attr('data-node', ({ node }) => header.nodes[node].name)
    .attr('transform', ({ dx, dy }) => `translate(${dx.toFixed(1)},${dy.toFixed(1)})`)
    .on('pointermove', (event: PointerEvent, { node }) => {
      const { frame, trusts, standings, conditions } = statesNow();
      const labels = (conditions.get(node) ?? []).map((one) => CONDITION_LABELS[one]);
      showTip([...describeNode(header, node, trusts[node], frame, standings), ...labels], event);
    })
    .on('pointerleave', hideTip);
  const [width, height] =
    cell === null ? [13 * scale, 13 * scale] : [cell.width - CELL_GAP, cell.height - CELL_GAP];
  const top = cell === null ? -height / 2 : CELL_GAP / 2 - SYMBOL_SHARE * cell.height;
  groups
    .append('rect')
    .attr('class', 'fence')
    .attr('x', -width / 2)
    .attr('y', top)
    .attr('width', width)
    .attr('height', height)
    .attr('rx', 3 * scale);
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
  if (header.pods !== undefined)
    groups
      .append('circle')
      .attr('class', 'replica')
      .attr('r', 7.6 * scale);
  if (cell === null) return groups;
  groups.attr('role', 'button');
  groups
    .append('text')
    .attr('class', 'node-name')
    .attr('y', 0.39 * cell.height)
    .each(function ({ node }) {
      const { text, size } = fitName(shortNodeName(header.nodes[node].name), width - 4);
      select(this).text(text).style('font-size', `${size}px`);
    });
  groups
    .append('text')
    .attr('class', 'node-status')
    .attr('y', 0.39 * cell.height + TEXT_SIZE + 2);
  return groups;
}

export function updateMarks(
  groups: Marks,
  header: FrameHeader,
  { scale, cell }: MapLayout,
  states: NodeStates,
): void {
  const { frame, trusts, conditions, replicas } = states;
  const views = new Map(frame?.regards);
  groups.each(function ({ node }) {
    const state = frame?.states[node] ?? 'starting';
    const view = views.get(node);
    const replica = replicas.get(header.nodes[node].name);
    const own = conditions.get(node) ?? [];
    const load = frame?.loads[node] ?? 0;
    // Most nodes do not change from one frame to the next, and writing attributes is the main cost of playback.
    const key = [state, trusts[node], view, replica, own, load].join();
    if (this.dataset['key'] === key) return;
    this.dataset['key'] = key;
    const group = select(this)
      .attr('class', `mark trust-${trusts[node]}`)
      .attr('data-state', state)
      .attr('data-regard', view ?? null)
      .attr('data-condition', own[0] ?? null)
      .attr('data-replica', replica ?? null);
    group
      .select('.load')
      .attr('r', load === 0 ? 0 : scale * Math.min(5 + 1.3 * Math.sqrt(load), cell === null ? 11 : 9));
    if (cell === null) return;
    const words = [
      ...(replica === undefined ? [] : [REPLICA_LABELS[replica]]),
      ...own.map((one) => CONDITION_LABELS[one]),
      ...(state === 'up' ? [] : [state]),
      ...(view === undefined ? [] : [MEMBERSHIP_WORDS[view]]),
      ...(load === 0 ? [] : [counted(load, 'job')]),
    ];
    const all = words.length === 0 ? header.nodes[node].types.map((type) => type.replace('-', ' ')) : words;
    group.select('.node-status').text(fitWords(all, cell.width - CELL_GAP - 4));
  });
}

/** Shrinks a name to fit a width. If that is not enough, it clips the name but keeps the number at its end. */
function fitName(name: string, width: number): { text: string; size: number } {
  const size = NAME_SIZES.find((one) => widthOf(name, one, 600) <= width);
  if (size !== undefined) return { text: name, size };
  const least = NAME_SIZES.at(-1)!;
  const number = /-\d+$/.exec(name)?.[0] ?? '';
  const stem = name.slice(0, name.length - number.length);
  return { text: clipText(stem, width - widthOf(number, least, 600), least, 600) + number, size: least };
}

/** Joins as many of the words as fit a width, and at least one. */
function fitWords(words: readonly string[], width: number): string {
  const text = words.join(', ');
  return words.length === 1 || widthOf(text, TEXT_SIZE) <= width ? text : fitWords(words.slice(0, -1), width);
}

function rankOf(header: FrameHeader, node: number): number {
  return mainTypeRank(header.nodes[node].types);
}
