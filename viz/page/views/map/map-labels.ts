import type { ClusterPlace } from './map-layout.ts';
import { clipText, widthOf } from '../../text-width.ts';

/** A cluster's label. `x` and `y` give the centre of the first line, and `lines` is empty if there is no room. */
export interface Label {
  readonly lines: readonly string[];
  readonly x: number;
  readonly y: number;
}

interface Box {
  readonly left: number;
  readonly top: number;
  readonly right: number;
  readonly bottom: number;
}

/** The width at which names wrap, as a multiple of the font size. */
const MOST_WIDTH = 13;
const MOST_LINES = 3;
const GAP = 3;
/** The maximum share of a label's area that may overlap other elements. */
const MOST_COVERED = 0.1;

/** Places each label on the side of its cluster with the least overlap, preferably below it. */
export function placeLabels(
  places: readonly ClusterPlace[],
  names: readonly string[],
  fontSize: number,
  width: number,
  height: number,
): Label[] {
  const taken: Box[] = places.map(({ x, y, radius }) => ({
    left: x - radius,
    right: x + radius,
    top: y - radius,
    bottom: y + radius,
  }));
  return places.map(({ x, y, radius }, i) => {
    const lines = breakName(names[i], fontSize * MOST_WIDTH, fontSize);
    const wide = Math.max(...lines.map((line) => widthOf(line, fontSize, 600))) + 4;
    const high = lines.length * fontSize * LINE_HEIGHT;
    const aside = radius + GAP + wide / 2;
    const above = radius + GAP + high / 2;
    const middles = [
      [x, y + above],
      [x, y - above],
      [x + aside, y],
      [x - aside, y],
    ].map(([middleX, middleY]): readonly [number, number] => [
      Math.min(Math.max(middleX, wide / 2), width - wide / 2),
      Math.min(Math.max(middleY, high / 2), height - high / 2),
    ]);
    const boxes = middles.map(([middleX, middleY]) => ({
      left: middleX - wide / 2,
      right: middleX + wide / 2,
      top: middleY - high / 2,
      bottom: middleY + high / 2,
    }));
    const covered = boxes.map((box) => taken.reduce((sum, other) => sum + sharedArea(box, other), 0));
    const best = covered.indexOf(Math.min(...covered));
    // Omit a label that overlaps too much. The tooltip still shows the name.
    if (covered[best] > MOST_COVERED * wide * high) return { lines: [], x, y };
    taken.push(boxes[best]);
    return { lines, x: middles[best][0], y: boxes[best].top + (fontSize * LINE_HEIGHT) / 2 };
  });
}

/** A multiple of the font size. */
export const LINE_HEIGHT = 1.15;

function breakName(name: string, width: number, fontSize: number): string[] {
  const lines: string[] = [];
  for (const word of name.split(' ')) {
    const longer = lines.length === 0 ? word : `${lines.at(-1)} ${word}`;
    if (lines.length > 0 && widthOf(longer, fontSize, 600) > width) lines.push(word);
    else lines[Math.max(lines.length - 1, 0)] = longer;
  }
  const kept = lines.slice(0, MOST_LINES);
  if (lines.length > MOST_LINES) kept[MOST_LINES - 1] += '…';
  return kept.map((line) => clipText(line, width * 1.3, fontSize, 600));
}

function sharedArea(one: Box, other: Box): number {
  const wide = Math.min(one.right, other.right) - Math.max(one.left, other.left);
  const high = Math.min(one.bottom, other.bottom) - Math.max(one.top, other.top);
  return wide > 0 && high > 0 ? wide * high : 0;
}
