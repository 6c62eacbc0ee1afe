import type { Payload } from '../../core/kernel/payload.ts';

export type DeviceAnswer = Payload & {
  /** `NEVER_US` means that the device is stalled, and the reply is held until the stall ends. */
  readonly delayUs: number;
};
