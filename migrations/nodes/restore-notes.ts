/** Returns true for a line of `restores.txt` with which 0.6.0 and earlier noted a majority reset, not a restore. */
export function isResetLine(line: string): boolean {
  return line.startsWith('reset ');
}
