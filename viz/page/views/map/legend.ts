import { CONDITION_LABELS, type Condition } from '../../node-conditions.ts';
import { MAIN_TYPES, mainTypeRank } from '../../nodes.ts';
import type { Store } from '../../store.ts';
import { TRUST_LEVELS } from '../../../words/trust.ts';
import { MAX_LINKS } from './links.ts';
import { nameOfType, shapeOf } from './node-marks.ts';

/** How nodes are drawn: with names, as small markers, or as one ring for each cluster. */
export type MapMode = 'panels' | 'markers' | 'rings';

const FENCE = '<rect class="fence" x="-7" y="-7" width="14" height="14" rx="3"/>';
const REGARD = '<circle class="shape" r="3.5"/><circle class="regard" r="6.5"/>';
const LINE = '<path class="line" d="M-8,0H8"/>';

/** Only constants are passed to this function, never names from a scenario. */
function item(className: string, content: string, label: string, attribute = ''): string {
  return `<span class="item"><svg class="mark ${className}" ${attribute} viewBox="-8 -8 16 16" aria-hidden="true">${content}</svg>${label}</span>`;
}

/** Explains the symbols that can occur in this run. In panels, the nodes' states are written out instead. */
export function drawLegend(
  parent: HTMLElement,
  store: Store,
  mode: MapMode,
  conditions: readonly Condition[],
): void {
  const rows: (readonly [string, string[]])[] =
    mode === 'rings'
      ? ringRows(conditions)
      : [...nodeRows(store, mode), ['State', stateItems(store, mode, conditions)]];
  parent.innerHTML = [...rows, ['Links', linkItems(store)] as const]
    .filter(([, items]) => items.length > 0)
    .map(([name, items]) => `<div class="row"><span class="what">${name}</span>${items.join('')}</div>`)
    .join('');
}

function nodeRows({ header, totals, isLive }: Store, mode: MapMode): (readonly [string, string[]])[] {
  const ranks = new Set(header.nodes.map(({ types }) => mainTypeRank(types)));
  const types = MAIN_TYPES.flatMap((_, rank) =>
    ranks.has(rank) ? item('trust-3', `<path class="shape" d="${shapeOf(rank, 1)}"/>`, nameOfType(rank)) : [],
  );
  if (header.nodes.some((node) => node.types.length > 1))
    types.push(item('trust-3', '<circle class="many" r="6.2"/>', 'several roles'));
  const trusts = [1, 2, 3, 4].map((trust) =>
    item(`trust-${trust}`, '<circle class="shape" r="5"/>', TRUST_LEVELS[trust]),
  );
  const load = [item('', '<circle class="load" r="7"/>', 'node with jobs')];
  if (mode === 'markers')
    load.push(item('', '<text class="digit" dy="0.35em">3</text>', 'jobs in the cluster'));
  return [
    ['Role', types],
    ['Trust', trusts],
    ['Load', isLive || (totals.at(-1) ?? 0) > 0 ? load : []],
  ];
}

function stateItems(
  { frames, isLive, header, startUs }: Store,
  mode: MapMode,
  conditions: readonly Condition[],
): string[] {
  // Until the first frame, the map draws every node as starting.
  const startsEmpty = frames.length === 0 || frames[0].timeUs > startUs;
  const hasState = (state: string): boolean =>
    isLive ||
    (state === 'starting' && startsEmpty) ||
    frames.some(({ states }) => states.some((one) => one === state));
  const hasRegard = (view: string): boolean =>
    isLive || frames.some(({ regards = [] }) => regards.some(([, one]) => one === view));
  const symbols = {
    starting: '<circle class="shape" r="4.5"/>',
    paused: '<path class="frozen" d="M-2,-4V4M2,-4V4"/>',
    down: '<path class="gone" d="M-4,-4L4,4M4,-4L-4,4"/>',
  };
  const hasPods = header.pods !== undefined && !isLive && mode === 'markers';
  return [
    ...Object.entries(symbols)
      .filter(([state]) => hasState(state))
      .map(([state, symbol]) => item('trust-3', symbol, state, `data-state="${state}"`)),
    ...Object.entries({ suspect: 'suspected', dead: 'declared dead' })
      .filter(([view]) => hasRegard(view))
      .map(([view, label]) => item('trust-3', REGARD, label, `data-regard="${view}"`)),
    ...conditions.map((one) =>
      item(
        '',
        FENCE,
        one === 'cut-off' ? 'cut off by a partition' : CONDITION_LABELS[one],
        `data-condition="${one}"`,
      ),
    ),
    ...(hasPods
      ? [item('', '<circle class="replica" r="6"/>', 'host of the selected pod', 'data-replica="stored"')]
      : []),
  ];
}

function ringRows(conditions: readonly Condition[]): (readonly [string, string[]])[] {
  const share = (state: string, label = state): string =>
    item('', `<circle class="share ${state}" r="5" stroke-width="4"/>`, label);
  const labels = conditions.map((one) => CONDITION_LABELS[one]).join(' or ');
  const shares = ['up', 'starting', 'paused', 'down'].map((state) => share(state));
  return [
    ['Size', [item('', '<circle class="share up" r="7"/>', 'area and number: nodes')]],
    ['Nodes', [...shares, ...(conditions.length === 0 ? [] : [share('affected', labels)])]],
    [
      'Load',
      [item('', '<path class="busy" d="M0,0V-7A7,7 0 0 1 6,3.5Z"/>', 'share of compute nodes with jobs')],
    ],
  ];
}

function linkItems({ header, frames, isLive }: Store): string[] {
  const count = header.peerings.length;
  if (count === 0) return [];
  const isLossy = frames.some(({ traffic }) => traffic.some(([from, to, , lost]) => from !== to && lost > 0));
  return [
    // Say that links are omitted, so that a missing line is not mistaken for a missing peering.
    item(
      'link',
      LINE,
      count > MAX_LINKS ? `peering (busiest ${MAX_LINKS} of ${count})` : 'peering (wider: more messages)',
    ),
    ...(isLossy ? [item('link lossy', LINE, 'losing messages')] : []),
    ...(isLive || frames.some(({ cuts }) => cuts.length > 0)
      ? [item('link', LINE, 'partitioned', 'data-cut="both"')]
      : []),
    ...(isLive || frames.some(({ silent = [] }) => silent.length > 0)
      ? [item('link', LINE, 'no session', 'data-silent="both"')]
      : []),
  ];
}
