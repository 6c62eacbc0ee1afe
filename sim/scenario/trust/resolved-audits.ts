/** A third-party audit of a node (R8.1-3). */
export interface ResolvedAudit {
  /** The auditor's name. */
  readonly by: string;
  readonly subject: string;
  readonly promisedPpm: number;
  /** The financial disclosure, or '' if there is none. */
  readonly disclosure: string;
  readonly fromUs: number;
  readonly untilUs: number;
}
