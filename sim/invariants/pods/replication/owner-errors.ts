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
import { keyOf } from '../access/consent.ts';
import { easeUs, isAlive, LATE_US, ownPeerOf, rangesOf, SECOND_US } from '../../support/node-conditions.ts';
import { Invariant } from '../../invariant.ts';
import { isKnown, mayLead } from './replica-counts.ts';
import { podHostsOf } from './record-order.ts';
import { nameOf } from '../policy/data-residency.ts';

/** On the wire. A host that refers to another says the first; the others say why it takes nothing now. */
const NO_CAPABLE_NODE = 1;
const OVERLOADED = 3;
const NOT_READY = 10;
/** A host is told an earlier deadline than its gateway has, by less than this. */
const WAY_BACK_US = SECOND_US;
/** Nobody waits for one that is silent for so many ticks while another is there. */
const MOST_IDLE = 3;

const QUESTIONS: readonly number[] = [POD_WRITE, POD_READ, POD_DELETE, POD_RULE, POD_CONSENT, POD_KEY];
const ANSWERS: readonly number[] = [POD_WRITTEN, POD_FOUND, POD_DELETED, POD_RULED, POD_CONSENTED];

interface Answer {
  readonly code: number;
  readonly retryAfterUs: number;
  readonly atUs: number;
}

/** What a gateway has asked pod hosts for somebody, and heard. */
interface Asking {
  readonly gateway: Machine;
  readonly life: number;
  readonly request: PodRequest;
  /** Errors that hosts have given, each with when to ask again. */
  readonly said: Set<string>;
  /** Whom it has asked in this round, what they have refused it for, and who could have been asked next when the last did. */
  asked: Peer[];
  answers: Answer[];
  left: Machine | undefined;
  /** Whom it has asked in earlier rounds in which somebody was silent: the present one may have begun among these. */
  readonly before: Peer[];
  /** Whether it goes by something else than these answers, too. */
  isBlurred: boolean;
  /** Its last question, and in which event that was refused. */
  readonly last: { kind: number; to: Peer; attempt: number; atUs: number; isRefused: boolean; event: number };
  /** For so long it has waited for one that is silent while another was there. */
  idleTicks: number;
}

/** R5.3-1, R3-4: a host that is down or full is not the end of it. */
export class OwnersAdvised extends Invariant {
  readonly name = 'owners-advised';
  readonly tier = 'internal';
  override readonly subject = 'pods';
  readonly promise =
    'who is silent is passed over, and whoever is refused about a pod is told why no host takes it now, and not that hosts refer to others: when all were asked, and at once if none will in time';
  readonly watches = { sent: [...QUESTIONS, ...ANSWERS, REFUSED], handled: [REFUSED], ticks: true } as const;
  /** By gateway and request. */
  private readonly asking = new Map<string, Asking>();

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to, body } = envelope;
    const gateway = world.machines[from];
    if (gateway === undefined || gateway.adversary !== null) return;
    const isQuestion = QUESTIONS.includes(kind);
    // What a host answers its gateway is judged when it comes there.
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
    if (kind === REFUSED && asking !== undefined) this.judgeRefusal(world, asking, body as Refused);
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
    const [{ podSilenceUs }] = rangesOf(world);
    const isDoubted = from !== to && !isAlive(world, asking.gateway, from);
    if (isDoubted || world.nowUs - last.atUs >= podSilenceUs) asking.isBlurred = true;
    asking.left = findNext(world, asking, [...asking.before, ...asking.asked]);
  }

  /** Who is silent is passed over. */
  override onTick(world: World): void {
    for (const [key, asking] of this.asking) {
      const { gateway, life, request, last } = asking;
      if (gateway.lives !== life || !gateway.isUp) {
        this.asking.delete(key);
        continue;
      }
      const [, { podSilenceUs }] = rangesOf(world);
      const isLate = !last.isRefused && world.nowUs - last.atUs > podSilenceUs + LATE_US;
      const other = isLate ? findNext(world, asking, [last.to]) : undefined;
      asking.idleTicks = other === undefined ? 0 : asking.idleTicks + 1;
      if (asking.idleTicks < MOST_IDLE || easeUs(world, gateway) < podSilenceUs + LATE_US) continue;
      this.asking.delete(key);
      this.violate(
        world,
        `${nameOf(request.pod)}: ${gateway.spec.name} waits for a silent host, and could ask ${other!.spec.name}`,
      );
    }
  }

  private noteQuestion(world: World, asking: Asking, { kind, to, attempt, body }: Envelope): void {
    const { last, answers, asked, gateway, request } = asking;
    // Who has given a key is brought what is sealed with it.
    const isSame = kind === POD_WRITE && last.kind === POD_KEY && last.to === to && !last.isRefused;
    if (!isSame && !last.isRefused) asking.isBlurred = true;
    // Within a round the next is asked as soon as one has refused it.
    const isNewRound = asked.includes(to) || (last.isRefused && last.event !== world.events);
    if (!isSame && isNewRound) {
      const dueUs = world.nowUs + (body as PodWrite).timeLeftUs + WAY_BACK_US;
      const reasons = answers.filter(isReason);
      const isVain = reasons.every((one) => one.atUs + one.retryAfterUs > dueUs);
      // A host that was not there in the last round may well have room.
      if (!asking.isBlurred && reasons.length > 0 && isVain && asked.includes(to))
        this.violate(
          world,
          `${nameOf(request.pod)}: ${gateway.spec.name} asks hosts again of which none has room in time`,
        );
      if (asking.isBlurred) asking.before.push(...asked);
      Object.assign(asking, { asked: [], answers: [], isBlurred: false });
    }
    if (!isSame) asking.asked.push(to);
    asking.left = undefined;
    Object.assign(last, { kind, to, attempt, atUs: world.nowUs, isRefused: false });
  }

  private judgeRefusal(
    world: World,
    { gateway, request, said, answers, left, isBlurred }: Asking,
    { code, retryAfterUs }: Refused,
  ): void {
    if (code !== NO_CAPABLE_NODE && !isReason({ code })) return;
    this.checked++;
    const complain = (what: string): void =>
      this.violate(world, `${nameOf(request.pod)}: ${gateway.spec.name} ${what}`);
    if (code === NO_CAPABLE_NODE && !isBlurred && answers.some(isReason))
      complain('says that hosts refer to others, and one of them has said why it takes nothing now');
    // That nobody is ready it may say of itself.
    if (code !== NOT_READY && !said.has(`${code} ${retryAfterUs}`))
      complain(`refuses with error ${code} for ${retryAfterUs} µs, and no host has said so`);
    if (left !== undefined) complain(`gives up, and could ask ${left.spec.name}`);
  }
}

/** Why a host takes nothing now, though it may later. */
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

/** Another host that a gateway hears, and may ask for the same. */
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
      (heard.agreement !== '' && isKnown(world, host) && mayLead(pod.policies[policyVersion - 1], host));
    return isFit && isAlive(world, gateway, host.peer);
  });
}
