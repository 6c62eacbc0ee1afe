import type { Sides } from '../faults/resolved-link-faults.ts';

/** The topology of a link fault, in terms of cluster or node names. */
export interface Shape extends Sides {
  readonly bothWays: boolean;
  readonly more?: readonly Sides[];
}

/** Separates the first half of the names from the second. Returns null for fewer than two names. */
export function splitInHalves(names: readonly string[]): Shape | null {
  if (names.length < 2) return null;
  const middle = Math.ceil(names.length / 2);
  return { from: names.slice(0, middle), to: names.slice(middle), bothWays: true };
}

/** Separates every side from every other side. Returns null for fewer than two sides. */
export function isolateSides(sides: readonly (readonly string[])[]): Shape | null {
  return together(
    sides.flatMap((from, i) => sides.slice(i + 1).map((to) => ({ from, to }))),
    true,
  );
}

/**
 * Builds Jepsen's "majorities ring", in which every cluster receives only from a different majority: itself and its
 * nearest neighbours. Returns null for fewer than three names.
 */
export function majoritiesRing(names: readonly string[]): Shape | null {
  if (names.length < 3) return null;
  const majority = Math.floor(names.length / 2) + 1;
  const leftmost = Math.floor(majority / 2);
  const pairs = names.map((to, i) => {
    const samples = Array.from(
      { length: majority },
      (_, k) => names[(i + k - leftmost + names.length) % names.length],
    );
    return { from: names.filter((name) => !samples.includes(name)), to: [to] };
  });
  return together(pairs, false);
}

/** Combines pairs of sides into one shape. Returns null if there are none. */
export function together([first, ...more]: readonly Sides[], bothWays: boolean): Shape | null {
  if (first === undefined) return null;
  return { ...first, bothWays, ...(more.length === 0 ? {} : { more }) };
}
