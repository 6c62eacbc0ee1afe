import { integer, list, record, text, type Of } from './shape.ts';

const MAX_NEWS = 4_096;
/** The gossip rounds per new document. Two reach nearly all members, and anti-entropy covers the rest. */
const PASSES = 2;

/** A queue of document names to gossip, each with its remaining rounds. */
export const newsShape = list(record({ name: text(128), passes: integer }), MAX_NEWS);
export type News = Of<typeof newsShape>;

export function addNews(news: News, name: string): void {
  if (news.length < MAX_NEWS) news.push({ name, passes: PASSES });
}

/** Returns up to `most` names to gossip now, and the remaining queue. */
export function takeNews(
  news: News,
  most: number,
): { readonly told: readonly string[]; readonly left: News } {
  const told = news.slice(0, most);
  const again = told
    .filter(({ passes }) => passes > 1)
    .map(({ name, passes }) => ({ name, passes: passes - 1 }));
  return { told: told.map(({ name }) => name), left: [...news.slice(most), ...again] };
}
