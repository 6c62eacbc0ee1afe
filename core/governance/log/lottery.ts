import { Digest } from '../../kernel/digest.ts';
import { mixInteger } from '../../kernel/rng.ts';
import type { Chain } from './chain.ts';

/** A number that nobody could choose: it follows from the entry before. */
export function lotOf({ head }: Chain): number {
  return Number.parseInt(new Digest().text(head).hex().slice(0, 12), 16);
}

/** Places in the order in which they are drawn. */
export function drawOrder(chain: Chain, ranks: readonly number[]): number[] {
  const lot = lotOf(chain);
  const draws = ranks.map((rank) => mixInteger(mixInteger(0, lot), rank));
  return draws.map((_, place) => place).sort((left, right) => draws[left] - draws[right]);
}
