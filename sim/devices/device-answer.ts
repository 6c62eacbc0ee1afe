export interface DeviceAnswer {
  readonly kind: number;
  readonly body: unknown;
  /** `NEVER_US` means that the device is stalled, and the reply is held until the stall ends. */
  readonly delayUs: number;
}
