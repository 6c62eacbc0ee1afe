import type { ParameterName } from '../../../core/schema/parameters.ts';
import type { Effect, DecidedEffects } from '../../people/governance/expected-settings.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { healthyForUs } from '../fault-model/settled.ts';
import {
  APPROVED,
  CHANGED_PARAMETER,
  decidingNodes,
  EXPORTED,
  findInForce,
  isOn,
  LIMITED,
  NAMED_ATTESTOR,
  NAMED_AUDITOR,
  NAMED_PUBLISHER,
  PEERED,
  RELEASED,
} from './decision-logs.ts';
import { findRulesError } from './charter-rules.ts';
import { InternalCheck } from '../support/invariant.ts';

/** Time allowed for a node to apply a decision after it arrives or takes effect. */
const GRACE_US = 2_000_000;

/** The kinds of change that affect a node's configuration. */
const ACTING: readonly number[] = [CHANGED_PARAMETER, EXPORTED, PEERED, APPROVED];

/** The kinds of change that give a role to a key, each with the configuration field that records it. */
const ROLES = [
  { role: 'attestor', what: NAMED_ATTESTOR, field: 'attestors' },
  { role: 'publisher', what: NAMED_PUBLISHER, field: 'publishers' },
  { role: 'auditor', what: NAMED_AUDITOR, field: 'auditors' },
] as const;

/** Checks that each node's configuration follows the decisions in force (R8.2-3, R8.2-4, R8.2-6, R8.2-7). */
export class AppliedSettingsCheck extends InternalCheck {
  readonly name = 'decisions-applied';
  readonly holds = onceSettled();
  override readonly subject = 'decisions';
  readonly promise =
    'a node’s voting rules follow from its decision logs, and its configuration from its cluster’s decisions, then its council’s, then its operator’s settings';
  readonly watches = { steps: true, ticks: true } as const;
  /** By node index: since when it has been up with its current decisions, and its highest wall clock reading since then. */
  private readonly since = new Map<number, Since>();
  /** Log states already checked. The `chain` object is replaced on every entry and every restart. */
  private readonly judged = new WeakSet<object>();

  /** Samples the clock on every step, because between two ticks a fast clock may pass a decision's expiry and be corrected. */
  override onStep(world: World, machine: Machine): void {
    const since = this.since.get(machine.index);
    if (since?.bootCount === machine.bootCount)
      since.recentWallUs = Math.max(since.recentWallUs, world.stepper.clockOf(machine).wallUs);
  }

  override onTick(world: World): void {
    for (const { machine, scope, held } of decidingNodes(world)) {
      const { chain } = held.archive;
      if (!this.judged.has(chain)) {
        this.judged.add(chain);
        const error = findRulesError(world.settlements, { machine, scope, chain }, machine.node.pure);
        if (error !== null) this.violate(world, `${machine.spec.name}, ${error}`);
      }
      if (scope.cluster === null) continue;
      const { wallUs } = world.stepper.clockOf(machine);
      const settled = world.settlements.heardBy(machine, wallUs);
      const before = this.since.get(machine.index);
      const isSame = before?.settled.own === settled.own && before.settled.council === settled.council;
      const isOfBoot = before?.bootCount === machine.bootCount;
      if (!isSame || !isOfBoot) {
        // The node may have received the decisions just before its clock was set back.
        const recentWallUs = Math.max(wallUs, isOfBoot ? before.recentWallUs : 0);
        // A change in the council's log does not make the node evaluate its cluster's decisions again.
        const isOwnSame = isOfBoot && before.settled.own === settled.own;
        const latestWallUs = Math.max(recentWallUs, isOwnSame ? before.wallUs : 0);
        this.since.set(machine.index, {
          bootCount: machine.bootCount,
          settled,
          atUs: world.nowUs,
          wallUs: latestWallUs,
          recentWallUs: wallUs,
        });
        continue;
      }
      // Setting a clock back neither suspends a decision nor revives an expired decision.
      before.wallUs = Math.max(before.wallUs, before.recentWallUs, wallUs);
      before.recentWallUs = wallUs;
      const isAtEase = healthyForUs(world, machine) > GRACE_US;
      if (!isAtEase || world.nowUs - before.atUs <= GRACE_US) continue;
      this.check(world, machine, before.settled, [wallUs, before.wallUs]);
      this.checkLocalSettings(world, machine, before.settled);
      const times = [wallUs - GRACE_US, wallUs, wallUs + GRACE_US, before.wallUs];
      this.checkTerm(world, machine, times);
      this.checkRoles(world, machine, before.settled.own, times);
    }
  }

  /** Checks that a key has a role exactly while a decision gives it that role (R8.1-4). */
  private checkRoles(world: World, machine: Machine, own: readonly Effect[], times: readonly number[]): void {
    const { pure, config } = machine.node;
    for (const { role, what, field } of ROLES) {
      const decided = own.filter((one) => one.what === what);
      for (const key of new Set(decided.map(({ whom }) => whom))) {
        const isHeldAt = (at: number): boolean => findInForce(decided, what, key, at)?.value === 1;
        const isHeld = config.decided?.[field]?.get(pure.peerOf(key)) === true;
        this.checked++;
        if (times.some((at) => isHeldAt(at) === isHeld)) continue;
        const name = world.identities.names[world.identities.peerOf(key)];
        this.violate(
          world,
          `${machine.spec.name} wrongly ${isHeld ? 'accepts' : 'rejects'} ${name} as ${role}`,
        );
      }
    }
  }

  /** Checks which operators may admit nodes, and their threshold (R8.2-3). */
  private checkTerm(world: World, machine: Machine, times: readonly number[]): void {
    const { pure, config } = machine.node;
    const describe = (operators: readonly string[], threshold: number): string =>
      `${threshold} of ${[...operators].sort((left, right) => (left < right ? -1 : 1)).join()}`;
    const expected = times.flatMap((at) => {
      const term = world.settlements.termAt(machine, at);
      return term === null ? [] : [describe(term.operators, term.threshold)];
    });
    if (expected.length === 0) return;
    this.checked++;
    const { operators, threshold } = config.genesis;
    const actual = describe(
      operators.map((one) => pure.idOf(one)),
      threshold,
    );
    if (!expected.includes(actual))
      this.violate(
        world,
        `${machine.spec.name} uses an outdated admission rule of ${threshold} of ${operators.length} operators`,
      );
  }

  /** Checks that an operator's local setting applies if no decision covers it (R8.2-3). */
  private checkLocalSettings(world: World, machine: Machine, { own, council }: DecidedEffects): void {
    const { features, config } = machine.node;
    const settings = features.settings;
    if (settings === null) return;
    const decided = new Set([...own, ...council].map(settingOf));
    for (const { name, value } of settings.changed) {
      if (decided.has(`${CHANGED_PARAMETER} ${name}`) || isOfProtocol(machine, name)) continue;
      this.checked++;
      const actual = config.parameters[name as ParameterName];
      if (actual !== value)
        this.violate(world, `${machine.spec.name} uses ${name} = ${actual}, but its operator set ${value}`);
    }
  }

  private check(world: World, machine: Machine, settled: DecidedEffects, times: readonly number[]): void {
    const all = [...settled.own, ...settled.council];
    const isChanging = (one: Effect): boolean =>
      times.some((at) => isOn(one, at) !== isOn(one, at - GRACE_US));
    for (const thing of new Set(all.flatMap((one) => settingOf(one) ?? []))) {
      const [what, name] = thing.split(' ');
      const about = all.filter((one) => settingOf(one) === thing);
      if (about.some(isChanging) || isOfProtocol(machine, name)) continue;
      const expected = times.map((at) => expect(Number(what), name, settled, at, machine));
      // Without a decision, the operator's local setting applies.
      const isDecided = (at: number): boolean =>
        (settled.own.findLast((one) => settingOf(one) === thing && isOn(one, at))?.value ?? null) !== null;
      if (Number(what) === CHANGED_PARAMETER && !times.every(isDecided) && wasOrdered(world, machine, name))
        continue;
      this.checked++;
      const actual = actualOf(machine, Number(what), name);
      if (!expected.includes(actual))
        this.violate(world, `${machine.spec.name} uses ${name} = ${actual}, but ${expected[0]} is in force`);
    }
  }
}

/** Returns true if a protocol upgrade may have changed the parameter's default. */
function isOfProtocol({ node }: Machine, name: string): boolean {
  return name === 'leaveAfterUs' && node.config.decided?.capabilities.includes('overflow') === true;
}

interface Since {
  readonly bootCount: number;
  readonly settled: DecidedEffects;
  readonly atUs: number;
  wallUs: number;
  /** The highest wall clock reading since the last tick. */
  recentWallUs: number;
}

/** Returns the key of the parameter, model or peering that an effect controls, or null if it does not configure nodes. */
function settingOf({ what, name }: Effect): string | null {
  if (what === LIMITED) return `${CHANGED_PARAMETER} ${name.split('.')[0]}`;
  if (what === RELEASED) return `${APPROVED} ${name}`;
  return ACTING.includes(what) ? `${what} ${name}` : null;
}

/** Returns the value that the node must use, or null if none is in force. */
function expect(
  what: number,
  name: string,
  { own, council }: DecidedEffects,
  wallUs: number,
  { node }: Machine,
): number | null {
  const lastOf = (effects: readonly Effect[], of: number, called = name): number | null =>
    findInForce(effects, of, called, wallUs)?.value ?? null;
  const decided = lastOf(own, what);
  if (decided !== null) return decided;
  if (what === APPROVED) return lastOf(council, RELEASED) ?? lastOf(council, what);
  // Exports and peerings are enabled by default.
  if (what !== CHANGED_PARAMETER) return lastOf(council, what) ?? 1;
  const least = lastOf(council, LIMITED, `${name}.least`) ?? -Infinity;
  const most = lastOf(council, LIMITED, `${name}.most`) ?? Infinity;
  return (
    lastOf(council, what) ?? Math.min(most, Math.max(least, node.given.parameters[name as ParameterName]))
  );
}

function actualOf({ node }: Machine, what: number, name: string): number | null {
  const { parameters, decided } = node.config;
  if (what === CHANGED_PARAMETER) return parameters[name as ParameterName];
  if (what === APPROVED) return decided?.versions.has(name) ? Number(decided.versions.get(name)) : null;
  const off = what === EXPORTED ? decided?.withheldModels : decided?.suspendedClusters;
  return off?.includes(name) ? 0 : 1;
}

/** Returns true if the node's operator has set this parameter directly. */
function wasOrdered({ scenario, nowUs }: World, { spec }: Machine, name: string): boolean {
  return (scenario.orders ?? []).some(
    (order) =>
      order.kind === 'set' &&
      order.atUs <= nowUs &&
      order.nodes.includes(spec.name) &&
      name in order.parameters,
  );
}
