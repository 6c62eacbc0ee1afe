import type { Envelope } from '../../core/kernel/envelope.ts';

/** Sends the device's answer. Only the accelerator calls it more than once, for the pieces of a stream. */
export type Respond = (kind: number, body: unknown) => void;

/** A device performs I/O for the core. It owns the request envelope, and may respond at once or later. */
export interface Device {
  handle(asked: Envelope, respond: Respond): void;
}
