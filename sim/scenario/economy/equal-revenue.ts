/** The key `equalRevenue` of a tariff, which names the price that an aggregate run finds. */
import { MAX_BLOCKS } from '../../../core/economy/ledger/documents.ts';
import { choiceField } from '../../../formats/fields.ts';
import type { SourcePath } from '../../../formats/source.ts';
import type { Problems } from '../problems.ts';
import type { MovingPrice, ResolvedTariff } from './resolved-economy.ts';

const BLOCKS = Array.from({ length: MAX_BLOCKS }, (_, i) => nameMovingPrice(i));

export const equalRevenueField = choiceField(
  'Aggregate mode: the price that the run sets so that this tariff yields the revenue of the tariff in force. "blocks" moves all block prices in proportion.',
  ['fixed', 'blocks', ...BLOCKS],
);

/** Returns the name that a scenario uses, e.g. `block 2`. */
export function nameMovingPrice(moving: MovingPrice): string {
  return typeof moving === 'number' ? `block ${moving + 1}` : moving;
}

export function resolveMovingPrice(
  written: string,
  { name, blocks }: ResolvedTariff,
  place: SourcePath,
  problems: Problems,
): MovingPrice {
  if (!problems.isAggregate)
    problems.addOfKey(
      place,
      'the message level does not support "equalRevenue"',
      '',
      'Aggregate mode allows this: set "fidelity: aggregate".',
    );
  if (written === 'fixed' || written === 'blocks') return written;
  const block = BLOCKS.indexOf(written);
  if (block >= blocks.length)
    problems.add(place, `${name} has no ${written}`, `a block from 1 to ${blocks.length}`);
  return block;
}

/** Refuses a tariff that follows one with `equalRevenue` and omits the moving price, which is unknown before the run. */
export function checkInheritedPrice(
  previous: ResolvedTariff,
  next: ResolvedTariff,
  written: { readonly fixed?: unknown; readonly blocks?: unknown },
  place: SourcePath,
  problems: Problems,
): void {
  // Rivals start together, so neither builds on the other's result.
  if (previous.equalRevenue === undefined || previous.fromUs === next.fromUs) return;
  const key = previous.equalRevenue === 'fixed' ? 'fixed' : 'blocks';
  if (written[key] === undefined && next.equalRevenue !== previous.equalRevenue)
    problems.addOfKey(
      place,
      `${next.name} would inherit "${key}" from ${previous.name}, whose price is found only during the run`,
      `"${key}" as well`,
    );
}
