export const MODEL_CAPABILITIES = ['chat', 'embeddings', 'tools', 'reasoning', 'images'] as const;
export type ModelCapability = (typeof MODEL_CAPABILITIES)[number];

/** The regions and trust level of an API key, which replace those of an ordinary member. */
export interface RouteTerms {
  readonly regions: readonly string[];
  readonly minTrust: number;
}

/** What happens to an ordinary member's request for a model. */
export interface ListedRoute {
  readonly model: string;
  /** `unknown`: the result depends on a live node that sent no report. */
  readonly state: 'routed' | 'blocked' | 'unknown';
  /** The nodes and peered clusters that would get the request. */
  readonly via: readonly string[];
  /** The smallest context among the cluster's nodes that serve the model. Absent if none of them has reported one. */
  readonly contextTokens?: number;
  /** The capabilities that those nodes have in common. Absent if none of them has reported any. */
  readonly capabilities?: readonly ModelCapability[];
  /** Empty unless the model is blocked. */
  readonly obstacles: readonly { readonly rule: string; readonly cause: string; readonly remedy: string }[];
  /** Set if the model is blocked only by the default regions or trust level, which an API request can override. */
  readonly isOverridable?: true;
  /** Set if the model is blocked: its state once all nodes, upstreams and connections are back. */
  readonly afterRecovery?: 'routed' | 'overridable' | 'blocked';
}
