/** The requests of a replayed trace, as one list per column, in order of arrival. */
export interface ResolvedTrace {
  /** Simulated arrival times. */
  readonly atUs: readonly number[];
  readonly contextTokens: readonly number[];
  readonly generatedTokens: readonly number[];
  /** Indexes into the workload's `asks`. */
  readonly ask: readonly number[];
  /** Indexes of the workload's users. If the list is absent or an index is −1, the user is sampled. */
  readonly user?: readonly number[];
}

/** A step function of simulated time. Each value applies until the next point. */
export interface ResolvedSeries {
  /** Increasing times, of which the first is 0. */
  readonly atUs: readonly number[];
  readonly values: readonly number[];
  /** The period, if the series repeats. */
  readonly repeatUs?: number;
}

/** The physical network. A site that hosts no region only carries transit traffic. */
export interface ResolvedTopology {
  readonly sites: readonly ResolvedSite[];
  /** At most one link per pair of sites. Links work in both directions. */
  readonly links: readonly ResolvedLink[];
  /** The index of each region's site, in the order of the scenario's `regions`. */
  readonly siteOfRegion: readonly number[];
}

export interface ResolvedSite {
  readonly name: string;
  readonly latitude?: number;
  readonly longitude?: number;
}

export interface ResolvedLink {
  /** Indexes into `sites`. */
  readonly between: readonly [number, number];
  readonly oneWayP95Us: number;
}
