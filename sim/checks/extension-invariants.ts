import { keyOfName } from '../engine/seeds.ts';
import type { ResolvedUse } from '../extensions/definition.ts';
import { guard, type ResultCheck } from '../extensions/guard.ts';
import type { InvariantContext, InvariantResult } from '../extensions/invariant.ts';
import { KeyedRandom, randomRoot } from '../extensions/random.ts';
import { findInvariant, type Found } from '../extensions/registry.ts';
import { RunViews } from '../extensions/run-view.ts';
import { ALWAYS } from '../invariants/fault-model/limits.ts';
import { Guarantee, type Invariant } from '../invariants/support/invariant.ts';
import type { UserRequest } from '../people/users/user-request.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { World } from '../world/world.ts';
import type { Lineage } from './lineage.ts';
import { timeContextOf } from '../extensions/policy.ts';

export function createExtensionInvariants(scenario: ResolvedScenario, lineage: Lineage): Invariant[] {
  const views = new RunViews();
  return (scenario.invariants ?? []).map((use) => new ExtensionInvariant(lineage, scenario, use, views));
}

/** Runs an extension's invariant on the checker's ticks. */
class ExtensionInvariant extends Guarantee {
  readonly name: string;
  readonly promise: string;
  readonly holds = ALWAYS;
  readonly watches = { ticks: true } as const;
  /** It is looked up at the first tick, because the run's module instances belong to its world. */
  private found: Found<'invariants'> | null = null;
  private readonly context: Omit<InvariantContext, 'time' | 'series'>;
  private readonly views: RunViews;
  /** The requests that were open at the last tick, and the number that had been sent by then. */
  private open: UserRequest[] = [];
  private sent = 0;

  constructor(
    lineage: Lineage,
    scenario: ResolvedScenario,
    { name, parameters }: ResolvedUse,
    views: RunViews,
  ) {
    super(lineage);
    this.name = name;
    this.promise = findInvariant(scenario, name).definition.statement ?? '';
    this.views = views;
    const random = new KeyedRandom(randomRoot(scenario.seed, 'invariants'), keyOfName(name));
    this.context = { parameters: { ...parameters }, random, state: {} };
  }

  override onTick(world: World): void {
    this.found ??= findInvariant(world.scenario, this.name);
    const { definition } = this.found;
    for (const request of definition.onRequest === undefined ? [] : this.takeEnded(world)) {
      const view = this.views.request(world, request);
      const what = this.check(world, request.endedUs, (context) => definition.onRequest!(view, context));
      if (what !== null)
        this.violateAlways(
          { nowUs: request.endedUs, events: world.events },
          `request ${view.id}: ${what}`,
          request,
        );
    }
    if (definition.onSecond === undefined) return;
    const what = this.check(world, world.nowUs, (context) =>
      definition.onSecond!(this.views.run(world), context),
    );
    if (what !== null) this.violate(world, what);
  }

  /** Returns the description of a violation, or null if the invariant holds. */
  private check(
    { scenario }: World,
    nowUs: number,
    call: (context: InvariantContext) => InvariantResult,
  ): string | null {
    this.checked++;
    const context = { ...this.context, ...timeContextOf({ scenario, nowUs }) };
    const result = guard(this.found!, { scenario, nowUs }, () => call(context), expectResult);
    if (result === false)
      return this.promise === '' ? 'the check returned false' : `it is false that ${this.promise}`;
    return typeof result === 'string' ? result : null;
  }

  private takeEnded({ users: { requests } }: World): UserRequest[] {
    const all = this.open.concat(requests.slice(this.sent));
    this.sent = requests.length;
    this.open = all.filter(({ code }) => code < 0);
    return all.filter(({ code }) => code >= 0).sort((left, right) => left.endedUs - right.endedUs);
  }
}

const expectResult: ResultCheck = (result) =>
  result === undefined || typeof result === 'boolean' || (typeof result === 'string' && result !== '')
    ? null
    : 'true, false, nothing, or a description of the violation';
