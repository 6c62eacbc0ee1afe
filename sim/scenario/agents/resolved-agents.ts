/** A group of users in one cluster who run agents. */
export interface ResolvedAgents {
  readonly cluster: string;
  readonly people: number;
  readonly fromUs: number;
  readonly untilUs: number;
  /** Mean time between agent starts for the whole group. The gaps are exponentially distributed. */
  readonly meanGapUs: number;
  /** The model of each step. The first step reads a prompt, and each later step reads the previous output. */
  readonly steps: readonly string[];
  readonly contextTokens: number;
  readonly maxTokens: number;
  readonly budgetTokens: number;
  readonly budgetUs: number;
  readonly minTrust: number;
  readonly allowedRegions: readonly string[];
  /** Shares of agents whose owner stops them, or revokes consent, while they run. */
  readonly stoppedPpm: number;
  readonly revokedPpm: number;
  /** Share of agents submitted without consent, which must not start. */
  readonly unaskedPpm: number;
  /** Number of other users' pods that each step reads. Defaults to 0. */
  readonly pods?: number;
  /** Whether plans name a key for which their results are encrypted. */
  readonly encryptResults?: true;
}

/** The agent settings that the fuzzer may randomise. */
export type AgentWorkload = Partial<
  Pick<
    ResolvedAgents,
    'meanGapUs' | 'stoppedPpm' | 'revokedPpm' | 'budgetTokens' | 'budgetUs' | 'encryptResults'
  >
>;
