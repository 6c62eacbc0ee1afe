/** The means of a sweep as a grid: the first factor in rows, the second in columns, and a panel for any others. */
import { extent, groups } from 'd3-array';
import { labelOf } from '../../sim/study/metric.ts';
import { clip, LINE_HEIGHT, widthOf, wrap, type Chart, type Drawing } from './chart.ts';
import { formatMean } from './interval-charts.ts';
import type { StudyData } from './study-data.ts';
import { EDGE, MUTED, node, SURFACE, text, type SvgNode } from './svg.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

const MAX_PANELS = 12;
/** ColorBrewer's YlGnBu scale, whose lightness falls steadily. */
const RAMP = [
  [255, 255, 204],
  [161, 218, 180],
  [65, 182, 196],
  [44, 127, 184],
  [37, 52, 148],
];

function colourAt(share: number): string {
  const at = Math.min(RAMP.length - 2, Math.floor(share * (RAMP.length - 1)));
  const part = share * (RAMP.length - 1) - at;
  return `rgb(${RAMP[at].map((one, i) => Math.round(one + part * (RAMP[at + 1][i] - one))).join(',')})`;
}

/** Returns null unless the variants are all combinations of at least two factors. */
export function heatMap(study: StudyData, metric: number): Chart | null {
  const { factors, variants, variantCount } = study;
  const combinations = factors.reduce((product, { levels }) => product * levels.length, 1);
  const distinct = new Set(variants.map(({ levels }) => levels.join())).size;
  if (factors.length < 2 || combinations !== variantCount || distinct !== variantCount) return null;
  const panels = groups([...variants.keys()], (i) =>
    factors
      .slice(2)
      .map(({ label, levels }, at) => `${label} = ${levels[variants[i].levels[at + 2]].label}`)
      .join(', '),
  );
  const name = labelOf(study.metrics[metric]);
  const baseline = study.isDesign ? 'the first row of the design' : 'the top cell of its column';
  const hasTests = variants.some(({ effects }) => (effects[metric]?.adjustedP ?? null) !== null);
  return {
    name: 'heat-map',
    title: `${name}: mean by ${factors[0].label} and ${factors[1].label}`,
    subtitle:
      'Each cell is the mean across seeds.' +
      (hasTests ? ` A star marks a significant difference from ${baseline}, after Holm's correction.` : '') +
      (panels.length > MAX_PANELS ? ` These are the first ${MAX_PANELS} of ${panels.length} panels.` : ''),
    draw: (width) => drawPanels(study, metric, panels.slice(0, MAX_PANELS), width),
    columns: [
      ...factors.map(({ path }) => path),
      'mean',
      'low',
      'high',
      'runs',
      'is_significant',
      'is_invalid',
    ],
    rows: variants.map(({ levels, means, effects, isInvalid = false }) => [
      ...factors.map((factor, i) => cellOf(factor.levels[levels[i]].value)),
      means[metric]?.mean ?? null,
      ...(means[metric]?.interval ?? [null, null]),
      means[metric]?.count ?? 0,
      effects[metric]?.isSignificant ?? null,
      isInvalid,
    ]),
  };
}

/** As text, a negative number would get the apostrophe that guards against spreadsheet formulas. */
export function cellOf(value: string): string | number {
  return String(Number(value)) === value ? Number(value) : value;
}

function drawPanels(study: StudyData, metric: number, panels: [string, number[]][], width: number): Drawing {
  const { variants } = study;
  const [down, across] = study.factors;
  const [low = 0, high = 0] = extent(variants, ({ means, isInvalid }) =>
    isInvalid ? null : means[metric]?.mean,
  );
  const widest = (labels: readonly { label: string }[]): number =>
    Math.max(...labels.map(({ label }) => widthOf(label)));
  const left = Math.min(width * 0.35, widest([down, ...down.levels]) + 10);
  const wanted = left + across.levels.length * Math.max(56, widest(across.levels) + 4) + 20;
  const perRow = Math.max(1, Math.min(panels.length, Math.floor((width + 20) / wanted)));
  const panelWidth = (width + 20) / perRow - 20;
  const cellWidth = Math.min(360, (panelWidth - left) / across.levels.length);
  const cellHeight = Math.max(4, Math.min(32, 520 / down.levels.length));
  const headings = panels.map(([title]) => wrap(title, panelWidth));
  const headingHeight = Math.max(...headings.map(({ length }) => length)) * LINE_HEIGHT;
  const panelHeight = headingHeight + 40 + down.levels.length * cellHeight + 14;
  const everyColumn = Math.ceil(Math.min(64, widest(across.levels) + 4) / cellWidth);
  const everyRow = Math.ceil(14 / cellHeight);
  const nodes: SvgNode[] = [];
  for (const [at, [, members]] of panels.entries()) {
    const start = (at % perRow) * (panelWidth + 20);
    const y = Math.floor(at / perRow) * panelHeight;
    const x = start + left;
    const top = y + headingHeight + 40;
    const centred = { 'text-anchor': 'middle' };
    const gridWidth = cellWidth * across.levels.length;
    nodes.push(
      ...headings[at].map((one, i) => text(start, y + 13 + i * LINE_HEIGHT, one, { 'font-weight': 600 })),
      text(x + gridWidth / 2, top - 25, clip(across.label, gridWidth), { ...centred, fill: MUTED }),
      text(x - 8, top - 7, clip(down.label, left - 8), { 'text-anchor': 'end', fill: MUTED }),
    );
    for (const [i, { label }] of across.levels.entries())
      if (i % everyColumn === 0)
        nodes.push(text(x + (i + 0.5) * cellWidth, top - 7, clip(label, cellWidth * everyColumn), centred));
    for (const [i, { label }] of down.levels.entries())
      if (i % everyRow === 0)
        nodes.push(
          text(x - 8, top + (i + 0.5) * cellHeight + 4, clip(label, left - 8), { 'text-anchor': 'end' }),
        );
    for (const variant of members) {
      const { levels, means, effects, label, runs, isInvalid } = variants[variant];
      const mean = isInvalid ? null : (means[metric]?.mean ?? null);
      const share = mean === null || high === low ? 0 : (mean - low) / (high - low);
      const cellX = x + levels[1] * cellWidth;
      const cellY = top + levels[0] * cellHeight;
      const box = { x: cellX, y: cellY, width: cellWidth, height: cellHeight };
      const cell = node('rect', { ...box, fill: mean === null ? EDGE : colourAt(share), stroke: SURFACE });
      const group = at * down.levels.length + levels[0];
      const described = `${label}: mean ${formatMean(means[metric])}; first seed`;
      const target = { variant, run: 0, label: described, group, order: levels[1] };
      nodes.push(runs.length === 0 ? cell : { ...cell, target });
      const star = effects[metric]?.isSignificant === true ? '*' : '';
      const missing = isInvalid ? 'invalid' : '–';
      const figure = mean === null ? missing : `${formatFigure(mean)}${star}`;
      const fill = mean === null ? MUTED : share > 0.7 ? '#ffffff' : '#000000';
      const shown = cellHeight >= 14 && widthOf(figure) <= cellWidth ? figure : star;
      if (shown !== '')
        nodes.push(text(cellX + cellWidth / 2, cellY + cellHeight / 2 + 4, shown, { ...centred, fill }));
    }
  }
  const bottom = Math.ceil(panels.length / perRow) * panelHeight;
  nodes.push(...colourLegend(labelOf(study.metrics[metric]), low, high, bottom, width));
  return { width, height: bottom + 46, nodes };
}

function colourLegend(name: string, low: number, high: number, top: number, width: number): SvgNode[] {
  const steps = Array.from({ length: 24 }, (_, i) =>
    node('rect', {
      x: i * 10,
      y: top + 16,
      width: 10.5,
      height: 10,
      fill: colourAt(high === low ? 0 : i / 23),
    }),
  );
  return [
    text(0, top + 10, clip(name, width), { fill: MUTED }),
    ...steps,
    text(0, top + 41, formatFigure(low)),
    text(240, top + 41, formatFigure(high), { 'text-anchor': 'end' }),
  ];
}
