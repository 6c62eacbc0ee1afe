/** Returns the group in a node's name, e.g. `france/compute` for `france/compute-2`. */
export function groupOf(node: string): string {
  return node.slice(0, node.lastIndexOf('-'));
}
