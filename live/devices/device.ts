import type { Envelope } from '../../core/kernel/envelope.ts';
import type { BodyFor, Kind } from '../../core/kernel/payload.ts';

/** Sends the device's answer. Only the accelerator calls it more than once, for the pieces of a stream. */
export type Respond = <K extends Kind>(kind: K, body: BodyFor<K>) => void;

/** A device performs I/O for the core. It owns the request envelope, and may respond at once or later. */
export interface Device {
  handle(asked: Envelope, respond: Respond): void;
}
