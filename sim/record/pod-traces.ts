import { NOBODY, type Peer } from '../../core/kernel/peers.ts';
import { hasKind } from '../../core/kernel/payload.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { POD_REQUESTS, POD_KEY, REFUSED } from '../../core/schema/kinds.ts';
import { ERROR_CODES } from '../../core/schema/outcomes.ts';
import type { PodTrace, RequestTraceStep } from './frame.ts';
import { namePodRequest } from '../base/names.ts';
import { endOf, type PodRequest } from '../people/pods/owned-pod.ts';
import { CHUNK_BOOT } from '../people/pods/pod-calls.ts';
import type { World } from '../world/world.ts';
import { explain, reasonField, codeField, type Reason } from '../../core/wording/reason.ts';

interface PartialTrace {
  readonly steps: RequestTraceStep[];
  /** The hosts that rejected the request, with reasons. */
  readonly struck: RequestTraceStep['struck'][number][];
  /** The host that each gateway is waiting for, or `NOBODY`. */
  readonly asked: Map<Peer, Peer>;
  /** The gateway that the client tried last, or `NOBODY`. */
  client: Peer;
  detail: Reason;
}

/** Reconstructs the trace of each pod request from the envelopes between client, gateways and hosts. */
export class PodTraces {
  private readonly tell: (trace: PodTrace) => void;
  private readonly open = new Map<PodRequest, PartialTrace>();

  constructor(tell: (trace: PodTrace) => void) {
    this.tell = tell;
  }

  /** Records a gateway receiving a request or a host's rejection. */
  onHandled(world: World, envelope: Envelope): void {
    const { kind, from, to } = envelope;
    if (kind !== REFUSED && !hasKind(envelope, POD_REQUESTS)) return;
    const request = this.requestOf(world, envelope);
    if (request === null || to === request.person) return;
    const telling = this.traceOf(request);
    if (kind !== REFUSED) {
      if (from !== request.person || telling.asked.has(to)) return;
      telling.asked.set(to, NOBODY);
      this.add(world, telling, 'opened', to, NOBODY);
      return;
    }
    const { code, detail } = envelope.body;
    telling.struck.push({
      node: nameOf(world, from),
      cluster: clusterOf(world, from),
      reason: explain(detail),
      ...codeField(detail),
    });
    this.add(world, telling, 'struck', to, from, ERROR_CODES[code]);
    telling.asked.set(to, NOBODY);
  }

  /** Records a client calling a gateway, and a gateway calling a host or replying. */
  onSent(world: World, envelope: Envelope): void {
    const { kind, from, to } = envelope;
    const request = this.requestOf(world, envelope);
    if (request === null) return;
    const telling = this.traceOf(request);
    if (from === request.person) {
      const { client } = telling;
      // The client has switched gateways because the previous one never received the request.
      if (client !== NOBODY && client !== to && !telling.asked.has(client))
        this.add(world, telling, 'struck', from, client);
      telling.client = to;
      return;
    }
    const host = telling.asked.get(from);
    // Replies from hosts are recorded on arrival instead.
    if (host === undefined) return;
    if (to === request.person) {
      if (kind === REFUSED) telling.detail = envelope.body.detail;
      if (kind === REFUSED || envelope.originBoot !== CHUNK_BOOT)
        this.add(world, telling, 'outcome', from, host);
    } else if (kind === POD_KEY || hasKind(envelope, POD_REQUESTS)) {
      if (host === to) return;
      // The previous host timed out.
      if (host !== NOBODY) this.add(world, telling, 'struck', from, host);
      this.add(world, telling, 'asked', from, to);
      telling.asked.set(from, to);
    }
  }

  onEnded(world: World, request: PodRequest): void {
    const { steps, detail } = this.traceOf(request);
    this.open.delete(request);
    const { pod, person, act, askedUs, endedUs, askedOf, code } = request;
    this.tell({
      id: namePodRequest(request),
      pod: pod.name,
      what: act,
      isOwner: person === pod.owner,
      askedUs,
      endedUs: code < 0 ? world.nowUs : endedUs,
      gateway: steps.findLast(({ what }) => what === 'opened')?.node ?? nameOf(world, askedOf[0]),
      outcome: code < 0 ? 'OPEN' : endOf(request),
      detail: explain(detail),
      ...reasonField(detail),
      steps,
    });
  }

  close(world: World): void {
    for (const request of world.podOwners.requests) if (request.code < 0) this.onEnded(world, request);
  }

  /** Returns the open pod request that an envelope belongs to, or null. */
  private requestOf({ podOwners }: World, envelope: Envelope): PodRequest | null {
    const request = podOwners.requestOf(envelope);
    return request === null || request.endedUs > 0 ? null : request;
  }

  private traceOf(request: PodRequest): PartialTrace {
    let telling = this.open.get(request);
    if (telling === undefined) {
      telling = { steps: [], struck: [], asked: new Map(), client: NOBODY, detail: '' };
      this.open.set(request, telling);
    }
    return telling;
  }

  private add(
    world: World,
    { steps, struck: rejected }: PartialTrace,
    what: RequestTraceStep['what'],
    node: Peer,
    about: Peer,
    refusal: string | null = null,
  ): void {
    const isOwn = about === node || about === NOBODY;
    steps.push({
      timeUs: world.nowUs,
      node: nameOf(world, node),
      what,
      stage: isOwn ? 'local' : 'cluster',
      about: isOwn ? null : nameOf(world, about),
      refusal,
      struck: [...rejected],
    });
  }
}

function nameOf(world: World, peer: Peer): string {
  return peer < world.machines.length ? (world.identities.names[peer] ?? 'nobody') : 'whoever asked';
}

function clusterOf(world: World, peer: Peer): string {
  return world.machines[peer]?.spec.cluster ?? '';
}
