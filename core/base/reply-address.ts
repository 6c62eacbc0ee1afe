import type { Envelope } from '../kernel/envelope.ts';
import type { BodyFor, Kind } from '../kernel/payload.ts';
import type { Step } from './node.ts';
import { integer, peer, record, type Of } from '../kernel/shape.ts';

/** The recipient and request id of a deferred reply. */
export const replyAddressShape = record({
  to: peer,
  origin: peer,
  originBoot: integer,
  n: integer,
  attempt: integer,
});

export type ReplyAddress = Of<typeof replyAddressShape>;

export function replyAddressOf({ from, origin, originBoot, n, attempt }: Envelope): ReplyAddress {
  return { to: from, origin, originBoot, n, attempt };
}

export function replyTo<K extends Kind>(
  { node, out }: Step,
  { to, origin, originBoot, n, attempt }: ReplyAddress,
  kind: K,
  body: BodyFor<K>,
): void {
  out.send(kind, node.self, to, origin, originBoot, n, attempt, body);
}
