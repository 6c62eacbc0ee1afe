const MIN_PREFIX_LENGTH = 8;

/** Returns true if a word is a prefix of the id, or its fingerprint. */
export function matchesId(id: string, word: string): boolean {
  const digits = /^[0-9a-f]{4}(-[0-9a-f]{4})+$/i.test(word) ? word.replaceAll('-', '').toLowerCase() : word;
  return digits.length >= MIN_PREFIX_LENGTH && id.startsWith(digits);
}

/** Finds a node by its name, with or without its cluster, or as `matchesId` does. Returns an error message otherwise. */
export function findNode<T extends { readonly id: string; readonly name: string }>(
  nodes: readonly T[],
  word: string,
): T | string {
  // A node chooses its own name, so a name must never hide another node's id.
  const byId = nodes.filter(({ id }) => matchesId(id, word));
  const found =
    byId.length > 0 ? byId : nodes.filter(({ name }) => name === word || name.endsWith(`/${word}`));
  if (found.length === 1) return found[0]!;
  return found.length === 0
    ? `unknown node ${word}; the nodes are ${nodes
        .map(({ name }) => name)
        .sort()
        .join(', ')}`
    : `${word} matches several nodes; give one of their ids: ${found.map(({ id }) => id).join(', ')}`;
}
