import { MODEL_NEWS } from '../../../core/schema/kinds.ts';
import type { ModelNews } from '../../../core/schema/model-bodies.ts';
import type { ModelRecord } from '../../../core/schema/model-record.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { hasLostPart, hadFullDisk, wasDiskReplaced } from '../fault-model/history.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { healthyForUs } from '../fault-model/settled.ts';
import { DEAD, ownPeerOf, READY } from '../support/node-conditions.ts';
import { InternalCheck, type Handled } from '../support/invariant.ts';

/** Matches the disk key of a version's chunks. */
const HELD = /^model\/held\/([^/]+)\//;
const MAX_SENT = 64;
/** Seconds between checks of a node. */
const ROUND = 4;
/** Time for a healthy disk to complete its writes. */
const KEPT_US = 5_000_000;

/** Checks that after a crash a node would still know its version, the trial verdicts and the due version (R7.2-1, R7.2-2). */
export class CatalogPersistenceCheck extends InternalCheck {
  readonly name = 'models-remembered';
  readonly holds = onceSettled();
  override readonly subject = 'releases';
  readonly promise =
    'a node applies every model catalog update that it receives, and stores the catalog and its running versions on disk';
  readonly watches = { handled: [MODEL_NEWS], steps: true, ticks: true } as const;
  private turn = 0;
  /** Nodes already reported. A missing record stays missing, so each is reported once. */
  private readonly reported = new Set<Machine>();
  /** The updates that the current step must apply. */
  private news: ModelNews | null = null;

  override onHandled(world: World, { from, to, body }: Handled<CatalogPersistenceCheck>): void {
    const sender = world.machines[from];
    const machine = world.machines[to];
    if (machine === undefined || (sender?.adversary ?? null) !== null) return;
    const { models, phase } = machine.node;
    if (models === null || phase !== READY || models.registry.entries.size >= MAX_SENT) return;
    const { entries, channels, withdrawals, verdicts } = body;
    const { registry } = models;
    const received = verdicts.map((verdict) => ({
      ...verdict,
      judge: ownPeerOf(world, machine, verdict.judge),
    }));
    // Include what the node already knew, which must not regress.
    this.news = {
      entries,
      channels: [...channels, ...registry.channels.values()],
      withdrawals: [...withdrawals, ...registry.withdrawals.values()],
      verdicts: [...received, ...registry.verdicts.values()],
      asks: false,
    };
  }

  override onStep(world: World, machine: Machine): void {
    const { news } = this;
    if (news === null) return;
    this.news = null;
    this.checked++;
    const missed = findMissed(machine, news);
    if (missed !== null) this.violate(world, `${machine.spec.name} is told ${missed} but ignores the update`);
  }

  /** A node that tries a version must keep the previous one for rollback. */
  private checkRollbackCopy(world: World, { node, spec }: Machine): void {
    const { currents, held } = node.models!;
    for (const [name, { isTrial, previous }] of currents)
      if (isTrial && previous !== '' && held.get(previous)?.isWhole !== true)
        this.violate(world, `${spec.name} tries a version of ${name} but has erased the previous one`);
  }

  override onTick(world: World): void {
    this.turn++;
    for (const machine of world.machines) {
      const { index, node, disk, spec } = machine;
      if (node.models === null || (index + this.turn) % ROUND !== 0 || disk.writes.length > 0) continue;
      if (wasDiskReplaced(machine) || healthyForUs(world, machine) < KEPT_US || hasLostPart(machine))
        continue;
      // Writes that failed on a full disk are not retried.
      if (hadFullDisk(world, machine)) continue;
      this.checked++;
      this.checkRollbackCopy(world, machine);
      const lost = findLost(machine);
      if (lost === null || this.reported.has(machine)) continue;
      this.reported.add(machine);
      this.violate(world, `${spec.name} differs from its disk about ${lost}`);
    }
  }
}

/**
 * Describes an update that the node did not apply, or returns null. Merging must keep the newest channel pointer, the
 * earliest withdrawal and any failed trial.
 */
function findMissed(machine: Machine, news: ModelNews): string | null {
  const { registry } = machine.node.models!;
  const known = new Set([...registry.entries.values()].map(({ signature }) => signature));
  if (news.entries.some(({ signature }) => !known.has(signature))) return 'of a version';
  for (const { name, sequence } of news.channels)
    if ((registry.channels.get(name)?.sequence ?? -1) < sequence) return `which version of ${name} is to run`;
  for (const { id, untilWallUs } of news.withdrawals)
    if ((registry.withdrawals.get(id)?.untilWallUs ?? Infinity) > untilWallUs)
      return 'that a version is withdrawn';
  const table = machine.node.membership?.table;
  for (const { id, judge, isGood } of news.verdicts) {
    const row = table?.find(judge) ?? -1;
    // Only verdicts of live members count.
    if (row < 0 || table!.stateAt(row) >= DEAD) continue;
    const known = registry.verdicts.get(id);
    if (known === undefined || (known.isGood && !isGood))
      return `that a version is ${isGood ? 'good' : 'bad'}`;
  }
  return null;
}

/** Describes state that the node would lose in a crash, or returns null. */
function findLost({ node, disk }: Machine): string | null {
  const recordOf = (key: string): ModelRecord | null => disk.records.get(`model/${key}`)?.model ?? null;
  const { currents, registry, held } = node.models!;
  for (const key of disk.records.keys()) {
    const [, id] = HELD.exec(key) ?? [];
    if (id !== undefined && registry.entries.has(id) && !held.has(id)) return 'a version that it has erased';
  }
  for (const [name, { id, previous, isTrial, isWanted }] of currents) {
    const kept = recordOf(`current/${name}`)?.current ?? {
      id: '',
      previous: '',
      isTrial: false,
      isWanted: true,
    };
    if (
      kept.id !== id ||
      kept.isTrial !== isTrial ||
      kept.isWanted !== isWanted ||
      (isTrial && kept.previous !== previous)
    )
      return `the version of ${name} that it runs`;
  }
  for (const [id, { isGood }] of registry.verdicts)
    if (recordOf(`verdict/${id}`)?.verdict?.isGood !== isGood) return 'the verdict on a version';
  for (const id of registry.entries.keys()) if (recordOf(`entry/${id}`) === null) return 'a version';
  for (const [id, { untilWallUs }] of registry.withdrawals)
    if (recordOf(`withdrawal/${id}`)?.withdrawal?.untilWallUs !== untilWallUs)
      return 'when a version is withdrawn';
  for (const [name, { sequence }] of registry.channels)
    if (recordOf(`channel/${name}`)?.channel?.sequence !== sequence)
      return `which version of ${name} is to run`;
  return null;
}
