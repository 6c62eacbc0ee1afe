import type { Peer } from '../../../../core/kernel/peers.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import {
  POD_CONSENT,
  POD_CONSENTED,
  POD_DELETE,
  POD_DELETED,
  POD_FOUND,
  POD_KEY,
  POD_READ,
  POD_RULE,
  POD_RULED,
  POD_WRITE,
  POD_WRITTEN,
  REFUSED,
  type Refused,
} from '../../../../core/schema/kinds.ts';
import type { PodWrite } from '../../../../core/schema/pod-records.ts';
import type { PodRequest } from '../../../people/owned-pod.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { keyOf } from '../support/envelopes.ts';
import {
  healthyForUs,
  isAlive,
  LATE_US,
  ownPeerOf,
  parameterRangesOf,
  SECOND_US,
} from '../../support/node-conditions.ts';
import { InternalCheck } from '../../support/invariant.ts';
import { isKnown, mayBePrimary } from '../support/replica-counts.ts';
import { podHostsOf } from '../support/record-order.ts';
import { nameOf } from '../support/policies.ts';
import { NOT_READY, NO_CAPABLE_NODE, OVERLOADED } from '../../support/constants.ts';
import { codeOf } from '../../../../core/wording/reason.ts';

/** Upper bound on how much earlier a host's deadline is than its gateway's. */
const WAY_BACK_US = SECOND_US;
/** Maximum ticks that a gateway may wait for a timed-out host while another is available. */
const MOST_IDLE = 3;

const QUESTIONS: readonly number[] = [POD_WRITE, POD_READ, POD_DELETE, POD_RULE, POD_CONSENT, POD_KEY];
const ANSWERS: readonly number[] = [POD_WRITTEN, POD_FOUND, POD_DELETED, POD_RULED, POD_CONSENTED];

interface Answer {
  readonly code: number;
  readonly retryAfterUs: number;
  readonly atUs: number;
}

/** A gateway's attempts at pod hosts for one request. */
interface Asking {
  readonly gateway: Machine;
  readonly life: number;
  readonly request: PodRequest;
  /** The errors that hosts have returned, each with its retry delay. */
  readonly said: Set<string>;
  /** The hosts asked in this round. `left` is a host that could have been asked after the last rejection. */
  asked: Peer[];
  answers: Answer[];
  left: Machine | undefined;
  /** Hosts that were asked in earlier rounds in which a timeout occurred. The current round may have begun with one of them. */
  readonly before: Peer[];
  /** True if the gateway's decision may depend on more than `answers`. */
  isBlurred: boolean;
  /** The last attempt, and the event in which it was rejected. */
  readonly last: { kind: number; to: Peer; attempt: number; atUs: number; isRefused: boolean; event: number };
  /** Ticks spent waiting for a timed-out host while another was available. */
  idleTicks: number;
}

/** Checks gateway failover: one down or full host must not fail a request. NO_CAPABLE_NODE is a redirect (R5.3-1, R3-4). */
export class OwnerErrorsCheck extends InternalCheck {
  readonly name = 'owners-advised';
  override readonly subject = 'pods';
  readonly promise =
    'a gateway skips pod hosts that time out, tries all others, and returns a host’s real error rather than a redirect, at once if no host will have room in time';
  readonly watches = { sent: [...QUESTIONS, ...ANSWERS, REFUSED], handled: [REFUSED], ticks: true } as const;
  /** Keyed by gateway and request. */
  private readonly asking = new Map<string, Asking>();

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to, body } = envelope;
    const gateway = world.machines[from];
    if (gateway === undefined || gateway.adversary !== null) return;
    const isQuestion = QUESTIONS.includes(kind);
    // A host's reply to its gateway is checked on arrival.
    if (isQuestion !== to < world.machines.length) return;
    const request = world.podOwners.requestOf(envelope);
    if (request === null) return;
    const key = `${from} ${keyOf(envelope)}`;
    let asking = this.asking.get(key);
    if (asking?.life !== gateway.lives) asking = undefined;
    if (isQuestion) {
      if (asking === undefined) this.asking.set(key, (asking = createAsking(gateway, request)));
      this.noteQuestion(world, asking, envelope);
      return;
    }
    this.asking.delete(key);
    if (kind === REFUSED && asking !== undefined) this.checkRefusal(world, asking, body as Refused);
  }

  override onHandled(world: World, envelope: Envelope): void {
    const { from, to, attempt, body } = envelope;
    const asking = this.asking.get(`${to} ${keyOf(envelope)}`);
    if (asking === undefined) return;
    const { code, retryAfterUs } = body as Refused;
    const answer = { code, retryAfterUs, atUs: world.nowUs };
    asking.said.add(`${code} ${retryAfterUs}`);
    const { last } = asking;
    if (last.to !== from || last.attempt !== attempt || last.isRefused) {
      asking.isBlurred = true;
      return;
    }
    Object.assign(last, { isRefused: true, event: world.events });
    asking.answers.push(answer);
    // The gateway ignores a refusal that comes too late, or from a host that it suspects.
    const [{ podSilenceUs }] = parameterRangesOf(world);
    const isDoubted = from !== to && !isAlive(world, asking.gateway, from);
    if (isDoubted || world.nowUs - last.atUs >= podSilenceUs) asking.isBlurred = true;
    asking.left = findNext(world, asking, [...asking.before, ...asking.asked]);
  }

  /** Checks that gateways skip hosts that have timed out. */
  override onTick(world: World): void {
    for (const [key, asking] of this.asking) {
      const { gateway, life, request, last } = asking;
      if (gateway.lives !== life || !gateway.isUp) {
        this.asking.delete(key);
        continue;
      }
      const [, { podSilenceUs }] = parameterRangesOf(world);
      const isLate = !last.isRefused && world.nowUs - last.atUs > podSilenceUs + LATE_US;
      const other = isLate ? findNext(world, asking, [last.to]) : undefined;
      asking.idleTicks = other === undefined ? 0 : asking.idleTicks + 1;
      if (asking.idleTicks < MOST_IDLE || healthyForUs(world, gateway) < podSilenceUs + LATE_US) continue;
      this.asking.delete(key);
      this.violate(
        world,
        `${nameOf(request.pod)}: ${gateway.spec.name} waits for a timed-out host instead of trying ${other!.spec.name}`,
      );
    }
  }

  private noteQuestion(world: World, asking: Asking, { kind, to, attempt, body }: Envelope): void {
    const { last, answers, asked, gateway, request } = asking;
    // After fetching a key from a host, the gateway sends the encrypted write to the same host.
    const isSame = kind === POD_WRITE && last.kind === POD_KEY && last.to === to && !last.isRefused;
    if (!isSame && !last.isRefused) asking.isBlurred = true;
    // Within a round, the next host is asked as soon as the previous host rejects the request.
    const isNewRound = asked.includes(to) || (last.isRefused && last.event !== world.events);
    if (!isSame && isNewRound) {
      const dueUs = world.nowUs + (body as PodWrite).timeLeftUs + WAY_BACK_US;
      const reasons = answers.filter(isReason);
      const isVain = reasons.every((one) => one.atUs + one.retryAfterUs > dueUs);
      // A host that was not asked in the last round may have room.
      if (!asking.isBlurred && reasons.length > 0 && isVain && asked.includes(to))
        this.violate(
          world,
          `${nameOf(request.pod)}: ${gateway.spec.name} retries hosts of which none will have room in time`,
        );
      if (asking.isBlurred) asking.before.push(...asked);
      Object.assign(asking, { asked: [], answers: [], isBlurred: false });
    }
    if (!isSame) asking.asked.push(to);
    asking.left = undefined;
    Object.assign(last, { kind, to, attempt, atUs: world.nowUs, isRefused: false });
  }

  private checkRefusal(
    world: World,
    { gateway, request, said, answers, left, isBlurred }: Asking,
    { code, retryAfterUs, detail }: Refused,
  ): void {
    // A displaced request ends because the gateway is full, whatever the hosts have said.
    if (codeOf(detail) === 'pod-request-displaced') return;
    if (code !== NO_CAPABLE_NODE && !isReason({ code })) return;
    this.checked++;
    const complain = (what: string): void =>
      this.violate(world, `${nameOf(request.pod)}: ${gateway.spec.name} ${what}`);
    if (code === NO_CAPABLE_NODE && !isBlurred && answers.some(isReason))
      complain('returns a redirect error although a host gave a real reason');
    // The gateway may return NOT_READY even if no host did.
    if (code !== NOT_READY && !said.has(`${code} ${retryAfterUs}`))
      complain(`returns error ${code} with a retry delay of ${retryAfterUs} µs, which no host gave`);
    if (left !== undefined) complain(`fails the request without trying ${left.spec.name}`);
  }
}

/** Returns true for a temporary error. */
function isReason({ code }: Pick<Answer, 'code'>): boolean {
  return code === OVERLOADED || code === NOT_READY;
}

function createAsking(gateway: Machine, request: PodRequest): Asking {
  const last = { kind: 0, to: -1, attempt: 0, atUs: 0, isRefused: true, event: 0 };
  const nothing = {
    said: new Set<string>(),
    asked: [],
    answers: [],
    left: undefined,
    before: [] as Peer[],
    isBlurred: false,
    last,
    idleTicks: 0,
  };
  return { gateway, life: gateway.lives, request, ...nothing };
}

function findNext(
  world: World,
  { gateway, request: { act, pod, policyVersion } }: Asking,
  asked: readonly Peer[],
): Machine | undefined {
  return podHostsOf(world, gateway.cluster).find((host) => {
    const heard = gateway.node.podClient?.peerHosts.get(ownPeerOf(world, gateway, host.peer));
    if (heard === undefined || heard.region === '' || heard.isLeaving || asked.includes(host.peer))
      return false;
    const isFit =
      act !== 'write' ||
      (heard.agreement !== '' && isKnown(world, host) && mayBePrimary(pod.policies[policyVersion - 1], host));
    return isFit && isAlive(world, gateway, host.peer);
  });
}
