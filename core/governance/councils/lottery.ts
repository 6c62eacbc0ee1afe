import { Digest } from '../../kernel/digest.ts';
import { mixInteger } from '../../kernel/rng.ts';
import type { Chain } from '../log/chain.ts';

/** Returns a lottery seed, derived from the hash of the last entry. */
export function lotterySeedOf({ head }: Chain): number {
  return Number.parseInt(new Digest().text(head).hex().slice(0, 12), 16);
}

/** Returns the indices of `ranks` in lottery order. */
export function lotteryOrder(chain: Chain, ranks: readonly number[]): number[] {
  const lot = lotterySeedOf(chain);
  const draws = ranks.map((rank) => mixInteger(mixInteger(0, lot), rank));
  return draws.map((_, place) => place).sort((left, right) => draws[left] - draws[right]);
}
