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
