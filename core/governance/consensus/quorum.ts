/** Returns how many Byzantine operators are tolerated: none among up to three, else fewer than a third (R8.2-5). */
export function maxByzantine(operators: number): number {
  return operators <= 3 ? 0 : Math.ceil(operators / 3) - 1;
}

/** Returns the quorum size. Any two quorums share at least one correct operator. */
export function quorumOf(operators: number): number {
  return operators <= 3 ? Math.floor(operators / 2) + 1 : operators - maxByzantine(operators);
}

/** Returns true if the running validators can decide. Those among them that are recovering vote only once enough others answer. */
export function canCountVotes(operators: number, running: number, recovering: number): boolean {
  return running - recovering >= quorumOf(operators) || running >= operators - maxByzantine(operators);
}
