/** A device's reply and its delay. */
export interface DeviceAnswer {
  readonly kind: number;
  readonly body: unknown;
  /** `NEVER_US` holds the reply until the stall ends. */
  readonly delayUs: number;
}
