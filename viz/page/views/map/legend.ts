import { MAX_LINKS } from './links.ts';
import { MAIN_TYPES, TRUST_LABELS } from '../../nodes.ts';
import { nameOfType, shapeOf } from './node-marks.ts';

export function drawLegend(parent: HTMLElement, linkCount: number): void {
  const item = (className: string, content: string, label: string): string =>
    `<span class="item"><svg class="mark ${className}" viewBox="-8 -8 16 16" aria-hidden="true">${content}</svg>${label}</span>`;
  const types = MAIN_TYPES.map((_, rank) =>
    item('trust-3', `<path class="shape" d="${shapeOf(rank, 1)}"/>`, nameOfType(rank)),
  );
  const trusts = [1, 2, 3, 4].map((trust) =>
    item(`trust-${trust}`, '<circle class="shape" r="5"/>', TRUST_LABELS[trust]),
  );
  const cross = '<path class="gone" d="M-4,-4L4,4M4,-4L-4,4"/>';
  const regarded = '<circle class="shape" r="3.5"/><circle class="regard" r="6.5"/>';
  const states = [
    item('trust-3" data-state="starting', '<circle class="shape" r="4.5"/>', 'starting'),
    item('trust-3" data-state="paused', '<path class="frozen" d="M-2,-4V4M2,-4V4"/>', 'paused'),
    item('trust-3" data-state="down', cross, 'down'),
    item('trust-3" data-regard="suspect', regarded, 'suspected'),
    item('trust-3" data-regard="dead', regarded, 'declared dead'),
  ];
  const links = [
    item('link" data-cut="both', '<path class="line" d="M-8,0H8"/>', 'partitioned'),
    item('link" data-silent="both', '<path class="line" d="M-8,0H8"/>', 'no session'),
  ];
  // Say that links are omitted, so that a missing line is not mistaken for a missing peering.
  if (linkCount > MAX_LINKS) links.push(`busiest ${MAX_LINKS} of ${linkCount} shown`);
  const row = (name: string, items: string[]): string =>
    `<div class="row"><span class="what">${name}</span>${items.join('')}</div>`;
  const shares = (
    [
      ['up', 'up'],
      ['starting', 'starting'],
      ['paused', 'paused'],
      ['down', 'down'],
    ] as const
  ).map(([state, label]) => item('', `<circle class="share ${state}" r="5" stroke-width="4"/>`, label));
  parent.innerHTML =
    row('Type', types) +
    row('Trust', trusts) +
    row('State', states) +
    row('Nodes', shares) +
    row('Links', links);
}
