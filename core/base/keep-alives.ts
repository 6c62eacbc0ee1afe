/**
 * Batches keep-alives: a node sends each calling node one WORKING that lists all its open requests. The caller still
 * times each request separately, so it notices when one is missing from the list.
 */
import { Envelope, setPayload } from '../kernel/envelope.ts';
import type { Peer } from '../kernel/peers.ts';
import { WORKING } from '../schema/kinds.ts';
import { MAX_OTHER_CALLS, type OpenCall } from '../schema/request-bodies.ts';
import type { Step } from './node.ts';

/** Collects the keep-alives of one timer tick. */
export class KeepAlives {
  private readonly step: Step;
  private readonly byCaller = new Map<Peer, OpenCall[]>();

  constructor(step: Step) {
    this.step = step;
  }

  add(caller: Peer, call: OpenCall): void {
    // A user has a separate connection for each request, and clients do not read the list.
    if (caller === call.origin) return this.send(caller, call, null);
    const calls = this.byCaller.get(caller);
    if (calls === undefined) this.byCaller.set(caller, [call]);
    else calls.push(call);
  }

  flush(): void {
    for (const [caller, calls] of this.byCaller)
      for (let i = 0; i < calls.length; i += 1 + MAX_OTHER_CALLS) {
        const others = calls.slice(i + 1, i + 1 + MAX_OTHER_CALLS);
        this.send(caller, calls[i], others.length > 0 ? others : null);
      }
  }

  private send(
    to: Peer,
    { origin, originBoot, n, attempt, ahead }: OpenCall,
    others: OpenCall[] | null,
  ): void {
    const { node, out } = this.step;
    out.send(WORKING, node.self, to, origin, originBoot, n, attempt, { by: node.self, ahead, others });
  }
}

/** Returns one WORKING for each request that this one lists. */
export function splitKeepAlive(envelope: Envelope<typeof WORKING>): Envelope<typeof WORKING>[] {
  const { by, ahead, others = null } = envelope.body;
  if (others === null) return [envelope];
  const single = (call: Omit<OpenCall, 'ahead'>, position: number): Envelope<typeof WORKING> => {
    const one = new Envelope();
    one.from = envelope.from;
    one.to = envelope.to;
    one.origin = call.origin;
    one.originBoot = call.originBoot;
    one.n = call.n;
    one.attempt = call.attempt;
    return setPayload(one, WORKING, { by, ahead: position, others: null });
  };
  const all = [single(envelope, ahead)];
  // A device is never the origin of a request.
  for (const call of others) if (call.origin >= 0) all.push(single(call, call.ahead));
  return all;
}
