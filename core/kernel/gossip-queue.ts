import { integer, list, record, text, type Of } from './shape.ts';

/** Documents that a node can have to pass on at once. */
const MAX_NEWS = 4_096;
/** Passes of a new document, to some members each: nearly all have it then, and comparisons bring it to the rest. */
const PASSES = 2;

/** Names of documents that a node has yet to pass on, and how many times. */
export const newsShape = list(record({ name: text(128), passes: integer }), MAX_NEWS);
export type News = Of<typeof newsShape>;

export function addNews(news: News, name: string): void {
  if (news.length < MAX_NEWS) news.push({ name, passes: PASSES });
}

/** What is to be told now, so many at most, and what is left for later. */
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
