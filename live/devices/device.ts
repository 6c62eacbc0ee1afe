import type { Envelope } from '../../core/kernel/envelope.ts';

/** Sends the device's answer. Only the accelerator calls it more than once, for the pieces of a stream. */
export type Respond = (kind: number, body: unknown) => void;

/** A device of a node: it takes an envelope that is its own to keep, and answers it now or later. */
export interface Device {
  handle(asked: Envelope, respond: Respond): void;
}
