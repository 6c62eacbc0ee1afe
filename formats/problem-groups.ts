/** Merges a diagnosis into one problem per cause, for `node status` and the dashboard. */

export interface Finding {
  readonly severity: 'error' | 'warning';
  readonly message: string;
  /** It may end with a colon and a command, which `node status` prints on its own line. */
  readonly remedy: string;
  /** A sentence that names the cause. Findings with the same cause have the same remedy. */
  readonly cause?: string;
}

/** The findings must list errors first, so that each cause gets the severity of its worst effect. */
export function groupByCause<T extends Finding>(findings: readonly T[]): (T & { effects: string[] })[] {
  return findings.flatMap((finding) => {
    const { cause } = finding;
    if (cause === undefined) return { ...finding, effects: [] };
    const group = findings.filter((one) => one.cause === cause);
    if (group[0] !== finding) return [];
    return { ...finding, message: cause, effects: group.map(({ message }) => message) };
  });
}
