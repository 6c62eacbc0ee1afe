import type { FrameHeader } from '../../../../sim/record/frame.ts';
import { nodesOf } from '../../nodes.ts';
import { orderByType, type ClusterPlace, type MapLayout } from './map-layout.ts';

/** The space for one node with its name and status, in px at scale 1. */
const CELL = { width: 112, height: 74 };
/** The scales to try, largest first. */
const SCALES = [1.6, 1.4, 1.2, 1, 0.9];
export const TITLE_HEIGHT = 30;
const PADDING = 8;
/** The space around the panels, and between them for the links, in px. */
const MARGIN = 10;
const GAP = { x: 48, y: 40 };
/** The additional space above the panels for the zoom menu and the download buttons, in px. */
const TOOLS_HEIGHT = 26;
const MAX_PANELS = 4;
/** Below this width, panels are stacked and the page scrolls. */
const NARROW_WIDTH = 600;
/** The largest cluster that is drawn with node names. */
export const MAX_PANEL_NODES = 60;

/**
 * Lays out a few clusters as large panels with named nodes. Returns null if they do not fit.
 * @param mayGrow allows a layout that is taller than `height`
 */
export function layOutPanels(
  header: FrameHeader,
  clusters: readonly number[],
  { width, height }: { readonly width: number; readonly height: number },
  mayGrow: boolean,
): MapLayout | null {
  const isNarrow = width < NARROW_WIDTH;
  // In a stack of three panels, the middle one would hide the link between the other two.
  if (clusters.length > (isNarrow ? 2 : MAX_PANELS)) return null;
  const members = clusters.map((i) => orderByType(header, nodesOf(header, header.clusters[i].name)));
  const most = Math.max(...members.map(({ length }) => length));
  if (most > MAX_PANEL_NODES) return null;
  const across = isNarrow || clusters.length === 1 ? 1 : 2;
  const down = Math.ceil(clusters.length / across);
  const slotWidth = (width - 2 * MARGIN - (across - 1) * GAP.x) / across;
  for (const scale of isNarrow ? SCALES.slice(-2) : SCALES) {
    const cell = { width: CELL.width * scale, height: CELL.height * scale };
    const rows = Math.ceil(most / Math.max(1, Math.floor((slotWidth - 2 * PADDING) / cell.width)));
    const slotHeight = TITLE_HEIGHT + rows * cell.height + PADDING;
    const needed = down * slotHeight + (down - 1) * GAP.y + 2 * MARGIN + TOOLS_HEIGHT;
    // A world map would show a single cluster as a small disc, so its panel scrolls instead.
    const mayScroll = mayGrow || isNarrow || header.clusters.length === 1;
    if (needed > height && !(mayScroll && scale === SCALES.at(-1))) continue;
    const top = TOOLS_HEIGHT + MARGIN + Math.max(0, height - needed) / 2;
    const places = clusters.map((cluster, i) => {
      const isAlone = i === clusters.length - 1 && i % across === 0;
      const x = isAlone ? width / 2 : MARGIN + (i % across) * (slotWidth + GAP.x) + slotWidth / 2;
      const y = top + Math.floor(i / across) * (slotHeight + GAP.y) + slotHeight / 2;
      const columns = Math.ceil(most / rows);
      const panelWidth = Math.min(slotWidth, Math.max(columns * cell.width + 2 * PADDING, 380));
      return placePanel(cluster, members[i], { x, y, width: panelWidth, height: slotHeight }, cell, columns);
    });
    return {
      width,
      height: Math.max(height, needed),
      projection: null,
      places,
      scale: 1.7 * scale,
      isCompact: false,
      cell,
    };
  }
  return null;
}

function placePanel(
  cluster: number,
  nodes: readonly number[],
  { x, y, width, height }: Readonly<Record<'x' | 'y' | 'width' | 'height', number>>,
  cell: NonNullable<MapLayout['cell']>,
  maxColumns: number,
): ClusterPlace {
  const columns = Math.min(maxColumns, nodes.length);
  const marks = nodes.map((node, i) => ({
    node,
    dx: ((i % columns) - (columns - 1) / 2) * cell.width,
    dy: TITLE_HEIGHT - height / 2 + (Math.floor(i / columns) + SYMBOL_SHARE) * cell.height,
  }));
  return { cluster, anchorX: x, anchorY: y, x, y, radius: 0, marks, panel: { width, height } };
}

/** The position of a node's symbol from the top of its cell, as a share of the cell's height. */
export const SYMBOL_SHARE = 0.28;
