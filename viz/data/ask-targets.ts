/** The answer to `GET ask/targets`: where a live dashboard can send prompts. */
export interface AskTargets {
  /** `url` leads to the gateway's `POST /v1/ask`, on the dashboard's own origin. */
  readonly gateways: readonly { readonly name: string; readonly url: string }[];
  /** True if the gateways refuse anonymous requests. */
  readonly needsKey: boolean;
  /** True if traces have other ids than their requests. `GET ask/trace?request=ID` then translates them. */
  readonly hidesIds: boolean;
}
