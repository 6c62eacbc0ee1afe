import type { Change } from '../../../core/governance/documents/changes.ts';
import type { Rfc } from '../../../core/governance/councils/rfcs.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { healthyForUs } from '../fault-model/settled.ts';
import {
  ASKED_CLUSTER,
  CHANGED_PROTOCOL,
  decidingNodes,
  IMPLEMENTED,
  IS_READY,
  OBJECTED,
  PASSED,
  type Holding,
} from './decision-logs.ts';
import { InternalCheck } from '../support/invariant.ts';
import { NEVER_US } from '../support/constants.ts';

/** Time allowed for a node to apply the latest entry. */
const GRACE_US = 2_000_000;

/** The wall time at which each protocol change took effect. Infinity: not yet. Null: repealed, so it may have ended. */
type Agreed = Map<string, number | null>;

interface Since {
  readonly head: string;
  readonly atUs: number;
  readonly agreed: Agreed;
}

/** Checks when protocol upgrades take effect, by replaying the council's log (R8.2-1). */
export class ProtocolUpgradeCheck extends InternalCheck {
  readonly name = 'protocol-agreed';
  readonly holds = onceSettled();
  override readonly subject = 'decisions';
  readonly promise =
    'nodes enable a protocol change once the council has approved it, no objection remains, enough implementations exist and four fifths of the clusters are ready';
  readonly watches = { ticks: true } as const;
  /** Each node's log head and since when it has held it, by node index. */
  private readonly since = new Map<number, Since>();

  override onTick(world: World): void {
    for (const holding of decidingNodes(world)) {
      const { machine, scope, held } = holding;
      // The cluster may have only just started or stopped following the council.
      const isFollowed = [0, GRACE_US].every((us) =>
        world.settlements.isFollowed(machine, scope, world.nowUs - us),
      );
      if (scope.name !== 'council' || !isFollowed) continue;
      const head = `${machine.bootCount} ${held.archive.chain.head}`;
      const before = this.since.get(machine.index);
      if (before?.head !== head) {
        const { agreed, error } = readEntries(world, holding);
        this.since.set(machine.index, { head, atUs: world.nowUs, agreed });
        if (error !== null) this.violate(world, error);
      } else if (world.nowUs > before.atUs + GRACE_US && healthyForUs(world, machine) > GRACE_US)
        this.check(world, holding, before.agreed);
    }
  }

  private check(world: World, { machine }: Holding, agreed: Agreed): void {
    const doing = machine.node.config.decided?.capabilities ?? [];
    const { wallUs } = world.stepper.clockOf(machine);
    for (const [name, fromWallUs] of agreed) {
      // The node's clock may be behind those of the validators that dated the entry.
      const isChanging = fromWallUs !== Infinity && wallUs < fromWallUs! + GRACE_US;
      if (fromWallUs === null || isChanging) continue;
      this.checked++;
      const isInForce = fromWallUs !== Infinity;
      if (doing.includes(name) !== isInForce)
        this.violate(
          world,
          `${machine.spec.name} ${isInForce ? 'has not enabled' : 'has wrongly enabled'} ${name}`,
        );
    }
  }
}

/** The state of one proposed protocol change. */
interface Known {
  /** The end of the final comment period. `commentUs` is its length. */
  endsWallUs: number;
  readonly commentUs: number;
  readonly objectors: Set<number>;
  /** Operators who have already objected. Each operator may object once. */
  readonly spent: Set<number>;
  /** Maps each implementation to the operator who declared it. */
  readonly programs: Map<string, number>;
  readonly ready: Set<string>;
}

/** Replays the log independently of the core. `error` describes a wrongly handled entry, or is null. */
function readEntries(
  { settlements }: World,
  { machine, held, scope }: Holding,
): { readonly agreed: Agreed; readonly error: string | null } {
  const agreed: Agreed = new Map();
  let error: string | null = null;
  const known = new Map<string, Known>();
  // The clusters whose readiness an upgrade waits for. The decision that adds a cluster may expire.
  const asked = new Map<string, { readonly isAsked: boolean; readonly untilWallUs: number }[]>();
  for (const { entry } of held.archive.decisions) {
    const { proposal, count, wallUs } = entry;
    if (proposal === null) continue;
    const [first] = proposal.changes;
    const isVoid = isOutOfOrder(known.get(first.name.split(' ')[0]), first, proposal.author, wallUs);
    if (isVoid === (count?.outcome === PASSED))
      error = `“${proposal.title}” is ${isVoid ? 'counted although it is late or a duplicate' : 'rejected although it is valid'}`;
    if (count?.outcome !== PASSED) continue;
    for (const { what, name, value } of proposal.changes) {
      const [protocol, who] = name.split(' ');
      const one = known.get(protocol);
      if (what === ASKED_CLUSTER) {
        const { timelockUs, lastsUs } = settlements.trackOn(machine, scope, proposal.track, entry.height)!;
        const request = { isAsked: value === 1, untilWallUs: wallUs + timelockUs + lastsUs };
        asked.set(name, [...(asked.get(name) ?? []), request]);
      }
      if (what === CHANGED_PROTOCOL && value === 0) {
        agreed.set(name, null);
        known.delete(name);
      }
      if (what === CHANGED_PROTOCOL && value === 1) {
        if (typeof agreed.get(name) !== 'number') agreed.set(name, Infinity);
        const { programs = new Map<string, number>(), spent = new Set<number>() } = one ?? {};
        const commentUs = settlements.trackOn(machine, scope, proposal.track, entry.height)!.timelockUs;
        known.set(name, {
          endsWallUs: wallUs + commentUs,
          commentUs,
          objectors: new Set(),
          ready: new Set(),
          programs,
          spent,
        });
      }
      if (one === undefined) continue;
      if (what === IMPLEMENTED) one.programs.set(who, proposal.author);
      if (what === IS_READY) {
        setIn(one.ready, who, value);
        if (one.objectors.size > 0 || wallUs < one.endsWallUs)
          error = `a cluster is counted as ready for ${protocol} while objections are still possible`;
      }
      if (what !== OBJECTED) continue;
      setIn(one.objectors, proposal.author, value);
      one.spent.add(proposal.author);
      one.endsWallUs = wallUs + one.commentUs;
    }
    const { council } = held.archive.charter;
    const clusters =
      council !== null
        ? settlements.votersOn(machine, scope, entry.height + 1).map(({ place }) => place)
        : [...asked.keys()].filter(
            (name) => asked.get(name)!.findLast(({ untilWallUs }) => wallUs < untilWallUs)?.isAsked === true,
          );
    for (const [name, { endsWallUs, objectors, programs, ready }] of known) {
      const isReceived =
        objectors.size === 0 && wallUs >= endsWallUs && programs.size >= (council?.implementations ?? 2);
      const count = clusters.filter((cluster) => ready.has(cluster)).length;
      const isReady = count > 0 && 5 * count >= 4 * clusters.length;
      if (isReceived && isReady && agreed.get(name) === Infinity) agreed.set(name, wallUs);
    }
  }
  for (const [name, one] of known)
    if (!isAlike(held.archive.chain.rfcs.get(name), one))
      error ??= `${machine.spec.name} has an upgrade state for ${name} that does not follow from the log`;
  return { agreed, error };
}

/** Returns true if an objection or implementation is invalid at that date, or null for other changes. */
function isOutOfOrder(
  one: Known | undefined,
  { what, name, value }: Change,
  author: number,
  wallUs: number,
): boolean | null {
  if (what !== OBJECTED && what !== IMPLEMENTED) return null;
  if (one === undefined) return true;
  const { programs, objectors, spent, endsWallUs } = one;
  if (what === IMPLEMENTED)
    return programs.has(name.split(' ')[1]) || [...programs.values()].includes(author);
  return value === 0
    ? !objectors.has(author)
    : spent.has(author) || (objectors.size === 0 && wallUs >= endsWallUs);
}

function isAlike(rfc: Rfc | undefined, { endsWallUs, objectors, programs, ready }: Known): boolean {
  return (
    rfc?.commentEndsWallUs === (objectors.size > 0 ? NEVER_US : endsWallUs) &&
    rfc.implementations.length === programs.size &&
    rfc.ready.length === ready.size
  );
}

function setIn<T>(all: Set<T>, one: T, value: number | null): void {
  if (value === 1) all.add(one);
  else all.delete(one);
}
