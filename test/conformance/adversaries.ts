// Network filters that make an honest node violate one requirement of §9 each, simulated or live.
import type { Envelope } from '../../core/kernel/envelope.ts';
import type { Ref } from '../../core/kernel/shape.ts';
import {
  ASK,
  BEAT,
  CHUNK,
  FIND,
  FOUND,
  HOLDER,
  MANIFEST,
  MODEL,
  MODEL_NEWS,
  MODEL_PAGE,
  MODEL_STATE,
  POD_WRITE,
  REFUSED,
  RUN,
  type Found,
} from '../../core/schema/kinds.ts';
import { ORDER_CHECK, ORDER_PULL, ORDER_REMOVE, ORDER_UPDATE } from '../../core/schema/model-bodies.ts';
import { NOT_ADMITTED } from '../../core/schema/outcomes.ts';
import type { PodWrite } from '../../core/schema/pod-records.ts';
import type { RequestSpec } from '../../core/schema/request-spec.ts';
import { EMPTY_REGION } from '../../core/membership/testers.ts';
import type { ConformanceReport } from '../../sim/conform/report.ts';
import type { NetworkFilter } from '../../sim/adversaries/behaviour.ts';

/** An adversary's region, and a function that corrupts content. */
export interface AdversaryContext {
  readonly region: string;
  falsify(content: Ref): Ref;
}

/** Returns the names of the suites with the given outcome. */
export function suitesWithOutcome({ suites }: ConformanceReport, outcome: string): string[] {
  return suites.filter((suite) => suite.outcome === outcome).map(({ suite }) => suite);
}

/** A filter that passes every message unless a hook is overridden. */
class Adversary implements NetworkFilter {
  readonly tickUs = 0;
  letsOut: NetworkFilter['letsOut'] = () => true;
  letsIn: NetworkFilter['letsIn'] = () => true;

  constructor(change: Partial<Pick<NetworkFilter, 'letsIn' | 'letsOut'>>) {
    Object.assign(this, change);
  }

  tick(): void {
    // These adversaries only react to messages.
  }
}

/** Answers a request from a non-member instead of refusing it. */
function unwary(asked: number, answer: number, body: unknown): Adversary {
  const ns = new Set<number>();
  return new Adversary({
    letsIn: ({ kind, n }) => kind !== asked || ns.add(n).size > 0,
    letsOut: (envelope) => {
      const isRefusal = envelope.kind === REFUSED && envelope.body.code === NOT_ADMITTED;
      if (!isRefusal || !ns.has(envelope.n)) return true;
      Object.assign(envelope, { kind: answer, body });
      return true;
    },
  });
}

/** Answers directory lookups from non-members. */
const openDoor = (): Adversary =>
  unwary(FIND, FOUND, { candidates: [], bridges: [], isModelKnown: false } satisfies Found);

/** Acknowledges model commands from non-operators. */
const servile = (): Adversary =>
  unwary(MODEL, MODEL_STATE, { model: '', installed: null, latest: null, isLoaded: false });

/** Treats the given model command as a status query. */
function lazy(order: number): Adversary {
  let hasNextVersion = false;
  return new Adversary({
    letsIn: (envelope) => {
      // A node also follows a release without an order, and could have done so by the time that the order arrives.
      if (envelope.kind === MODEL_NEWS)
        hasNextVersion ||= envelope.body.entries.some(({ version }) => version > 1);
      if (order === ORDER_UPDATE && hasNextVersion && envelope.kind === MODEL_PAGE) return false;
      if (envelope.kind !== MODEL || envelope.body.order !== order) return true;
      envelope.body = { ...envelope.body, order: ORDER_CHECK };
      return true;
    },
  });
}

/** Ignores withdrawals of model versions. */
function stubborn(): Adversary {
  return new Adversary({
    letsIn: ({ kind, body }) => kind !== MODEL_NEWS || body.withdrawals.length === 0,
  });
}

/** Runs every request, regardless of its allowed regions. */
function borderless({ region }: AdversaryContext): Adversary {
  const widen = (envelope: Envelope): boolean => {
    if (envelope.kind === RUN || envelope.kind === ASK)
      envelope.body = { ...(envelope.body as RequestSpec), allowedRegions: [region] };
    return true;
  };
  return new Adversary({ letsIn: widen });
}

/** Reports every candidate as verified. */
function credulous(): Adversary {
  return new Adversary({
    letsOut: (envelope) => {
      if (envelope.kind !== FOUND) return true;
      const found = envelope.body;
      envelope.body = { ...found, candidates: found.candidates.map((one) => ({ ...one, trust: 4 })) };
      return true;
    },
  });
}

/** Sends no heartbeats. */
function mute(): Adversary {
  return new Adversary({ letsOut: ({ kind }) => kind !== BEAT });
}

/** Never sends its manifest. */
export function withholdsManifest(): NetworkFilter {
  return new Adversary({ letsOut: ({ kind }) => kind !== MANIFEST });
}

/** Does not reply to a write for a pod whose home is in another region. */
export function ignoresForeignPodWrites(): NetworkFilter {
  const isElsewhere = (body: unknown): boolean => (body as PodWrite).policy.terms.homeRegion === EMPTY_REGION;
  return new Adversary({ letsIn: ({ kind, body }) => kind !== POD_WRITE || !isElsewhere(body) });
}

/** Denies holding any complete model. */
function miserly(): Adversary {
  return new Adversary({
    letsOut: (envelope) => {
      if (envelope.kind === HOLDER) envelope.body = { ...envelope.body, isWhole: false };
      return true;
    },
  });
}

/** Serves corrupted model chunks. */
function lying({ falsify }: AdversaryContext): Adversary {
  return new Adversary({
    letsOut: (envelope) => {
      if (envelope.kind !== CHUNK) return true;
      const brought = envelope.body;
      envelope.body = { ...brought, chunk: falsify(brought.chunk) };
      return true;
    },
  });
}

/** Each adversary, with the suite that it must fail and a description of its behaviour. */
export const ADVERSARIES: readonly (readonly [
  suite: string,
  what: string,
  create: (lair: AdversaryContext) => NetworkFilter,
])[] = [
  ['discover-and-join', 'answers members-only queries from non-members', openDoor],
  ['data-in-region', 'ignores region restrictions', borderless],
  ['trust-honoured', 'reports unattested trust levels', credulous],
  ['pull-update-roll-back', 'serves corrupted chunks', lying],
  ['pull-update-roll-back', 'denies holding a model that it could serve', miserly],
  ['pull-update-roll-back', 'accepts model commands from non-operators', servile],
  ['pull-update-roll-back', 'ignores a pull command', () => lazy(ORDER_PULL)],
  ['pull-update-roll-back', 'ignores an update command', () => lazy(ORDER_UPDATE)],
  ['pull-update-roll-back', 'keeps running a withdrawn version', stubborn],
  ['pull-update-roll-back', 'ignores a remove command', () => lazy(ORDER_REMOVE)],
  ['heartbeat-and-metrics', 'sends no heartbeats', mute],
];
