const PARTS = 100_000;
const MOST_ORDERED = 8;
const TRANSFERABLE = 0;
const PLURALITY = 1;

export interface Contest {
  readonly method: number;
  readonly seats: number;
  /** The members who keep their seats. Like candidates, they are identified by their position on the ballot. */
  readonly sitting: readonly number[];
  readonly papers: readonly { readonly choice: readonly number[]; readonly votes: number }[];
}

/** Returns the winners among independent candidates (R8.2-9). `order` lists them and the sitting members, and breaks ties. */
export function winnersOf({ method, seats, sitting, papers }: Contest, order: readonly number[]): number[] {
  const candidates = order.filter((one) => !sitting.includes(one));
  const vacant = seats - sitting.length;
  const counted = method === TRANSFERABLE ? order : candidates;
  const piles = papers.map((paper) => ({
    ...paper,
    value: PARTS,
    at: paper.choice.find((one) => counted.includes(one)),
  }));
  const totalOf = (place: number): number =>
    piles.reduce((sum, { at, votes, value }) => sum + (at === place ? votes * value : 0), 0);
  const stages: Map<number, number>[] = [];
  const ranked = (places: readonly number[]): number[] =>
    places.toSorted(
      (one, other) =>
        stages.map((stage) => stage.get(other)! - stage.get(one)!).findLast(Boolean) ??
        counted.indexOf(one) - counted.indexOf(other),
    );
  const quota =
    (Math.floor(counted.reduce((sum, one) => sum + totalOf(one), 0) / PARTS / (seats + 1)) + 1) * PARTS;
  const winners: number[] = [];
  for (let running = candidates; ;) {
    stages.push(new Map(counted.map((one) => [one, totalOf(one)])));
    if (method !== TRANSFERABLE) return (method === PLURALITY ? ranked(running) : running).slice(0, vacant);
    const haveRoom = winners.length + running.length <= vacant;
    winners.push(...ranked(running).filter((one) => haveRoom || totalOf(one) >= quota));
    if (haveRoom || winners.length >= vacant) return winners.slice(0, vacant);
    const surplus = ranked([...winners, ...sitting].filter((one) => totalOf(one) > quota)).at(0);
    const from = surplus ?? ranked(running).at(-1)!;
    const total = totalOf(from);
    const left = running.filter((one) => one !== from && !winners.includes(one));
    for (const pile of piles.filter(({ at }) => at === from)) {
      pile.at = pile.choice.find((one) => left.includes(one));
      if (surplus !== undefined) pile.value = Math.floor((pile.value * (total - quota)) / total);
    }
    running = left;
  }
}

/** Returns true if some lottery order elects these winners, or if a large count has too many orders to try. */
export function canWin(contest: Contest, winners: readonly number[], order: readonly number[]): boolean {
  const tryOrders = (first: readonly number[], rest: readonly number[]): boolean =>
    rest.length === 0
      ? winnersOf(contest, first).join() === winners.join()
      : rest.some((one, i) => tryOrders([...first, one], rest.toSpliced(i, 1)));
  return order.length > MOST_ORDERED || tryOrders([], order);
}
