import type { ResolvedScenario } from '../resolved.ts';
import { groupOf } from './node-group.ts';

/** Returns a single name without a list around it, and several names as a list. */
export function writeNames(words: readonly string[]): string | string[] {
  return words.length === 1 ? words[0] : [...words];
}

/** Shortens a list of nodes by replacing complete clusters and groups with their names. */
export function writeNodes(
  names: readonly string[],
  { nodes }: Pick<ResolvedScenario, 'nodes'>,
): string | string[] {
  const left = new Set(names);
  const words: string[] = [];
  const take = (word: string, members: readonly string[]): void => {
    if (members.length < 2 || !members.every((name) => left.has(name))) return;
    for (const name of members) left.delete(name);
    words.push(word);
  };
  const known = nodes.map(({ name }) => name).filter((name) => left.has(name));
  for (const cluster of new Set(known.map((name) => name.split('/')[0])))
    take(
      cluster,
      nodes.flatMap(({ name }) => (name.startsWith(`${cluster}/`) ? [name] : [])),
    );
  for (const group of new Set(known.map(groupOf)))
    take(
      group,
      nodes.flatMap(({ name }) => (groupOf(name) === group ? [name] : [])),
    );
  return writeNames([...words, ...names.filter((name) => left.has(name))]);
}
