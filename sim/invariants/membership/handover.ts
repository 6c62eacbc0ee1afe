import type { Envelope } from '../../../core/kernel/envelope.ts';
import { JOIN, LEAVE, LEFT, STORE } from '../../../core/schema/kinds.ts';
import { codeOf, type ReasonCode } from '../../../core/wording/reason.ts';
import type { PublishedVersion } from '../../base/model-catalogue.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { hasLostPart, hasLostData } from '../fault-model/history.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { isWholeOn } from '../models/last-copy.ts';
import { Guarantee, type Sent } from '../support/invariant.ts';

/** The disk keys of records that are never deleted everywhere, and the reason with which a node reports each kind. */
const KINDS: readonly (readonly [RegExp, ReasonCode])[] = [
  [/^usage\//, 'unmoved-usage'],
  [/^ledger\//, 'unmoved-ledger'],
  [/^api-keys\/(?!own$)/, 'unmoved-keys'],
  [/^governance\/cluster\/(charter|decision)/, 'unmoved-decisions'],
  [/^settlement\/[^/]+\/(statement|remittance)\//, 'unmoved-debts'],
  [/^pod-law\//, 'unmoved-pod-rules'],
];

interface ModelCopy {
  readonly version: PublishedVersion;
  /** The sequence number of the channel pointer that the node had stored. */
  readonly sequence: number;
}

interface Order {
  readonly startCount: number;
  readonly atUs: number;
  /** The keys on the node's disk when it was told to leave, except those that it has deleted since. */
  readonly keys: Set<string>;
  /** The models that it had to hand over then, except those of which any complete copy has changed since. */
  readonly models: Set<ModelCopy>;
}

/** Compares the disk of a node that has left with the disks of the other members (R5.1-3). */
export class HandoverCheck extends Guarantee {
  readonly name = 'state-handed-over';
  readonly holds = ALWAYS;
  readonly promise =
    'when a node has left, a node that has not left stores its usage records, ledger, API keys, decisions, settlements, pod policies and current or unreleased models, unless they were reported as remaining';
  readonly watches = { handled: [JOIN, LEAVE], sent: [LEFT, STORE] } as const;
  private readonly orders = new Map<Machine, Order>();
  /** The nodes that have left, with the kinds of records that they reported. */
  private readonly gone = new Map<
    Machine,
    { readonly atUs: number; readonly reported: readonly unknown[] }
  >();
  /** The model versions that have failed a trial, and so need not be kept. */
  private readonly failed = new Set<string>();
  private orderEvent = -1;

  override onHandled(world: World, { kind, from, to }: Envelope): void {
    const { machines, operators, nowUs, events } = world;
    if (!operators.holds(from)) return;
    const machine = machines[to];
    this.orderEvent = events;
    if (kind === JOIN) for (const table of [this.orders, this.gone]) table.delete(machine);
    else if (this.orders.get(machine)?.startCount !== machine.startCount)
      this.orders.set(machine, {
        startCount: machine.startCount,
        atUs: nowUs,
        keys: new Set(machine.disk.records.keys()),
        models: new Set(modelsOn(world, machine)),
      });
  }

  override onSent(world: World, { kind, from, body }: Sent<HandoverCheck>): void {
    const leaver = world.machines[from];
    const order = this.orders.get(leaver);
    if (kind === STORE) {
      // A stalled disk may still hold a deleted record, such as a decision that a fork has undone.
      for (const { key, record } of body.writes) {
        if (record === null) order?.keys.delete(key);
        if (record?.model?.verdict?.isGood === false) this.failed.add(record.model.verdict.id);
        if (key.startsWith('model/held/')) this.noteChangedCopy(leaver, key);
      }
      return;
    }
    this.orders.delete(leaver);
    // A node that replies at once was not a member.
    if (order?.startCount !== leaver.startCount || this.orderEvent === world.events) return;
    this.gone.set(leaver, { atUs: world.nowUs, reported: (body.remaining ?? []).map(codeOf) });
    const cluster = world.machines.filter((one) => one.cluster === leaver.cluster);
    if (leaver.adversary !== null || hasLostPart(leaver)) return;
    // A member may have confirmed a record and then lost its disk.
    if (cluster.some((one) => hasLostData(one, order.atUs))) return;
    for (const [pattern, code] of KINDS) {
      const keys = [...order.keys].filter((key) => pattern.test(key) && leaver.disk.records.has(key));
      const heirs = this.heirsIn(cluster, order, code);
      if (heirs.includes(leaver)) continue;
      this.checked += keys.length;
      const lost = keys.find((key) => !heirs.some(({ disk }) => disk.records.has(key)));
      if (lost !== undefined) this.reportLoss(world, leaver, lost);
    }
    const heirs = this.heirsIn(cluster, order, 'unmoved-model');
    if (heirs.includes(leaver)) return;
    for (const { version } of [...order.models].filter((one) => this.isNeeded(world, one))) {
      this.checked++;
      if (!heirs.some((heir) => isWholeOn(heir, version)))
        this.reportLoss(world, leaver, `version ${version.version} of ${version.model}`);
    }
  }

  /** A node that has left since the order accounts for a record only by reporting it. */
  private heirsIn(cluster: readonly Machine[], order: Order, code: ReasonCode): Machine[] {
    return cluster.filter((one) => {
      const left = this.gone.get(one);
      return (
        left === undefined ||
        (left.atUs >= order.atUs && left.reported.includes(code)) ||
        hasLostData(one, left.atUs)
      );
    });
  }

  /** A member may confirm its copy of a model, and then remove it or find it damaged. */
  private noteChangedCopy(holder: Machine, key: string): void {
    for (const { models } of this.orders.values())
      for (const copy of models)
        if (key.startsWith(`model/held/${copy.version.id}/`) && isWholeOn(holder, copy.version))
          models.delete(copy);
  }

  private isNeeded({ rollouts }: World, { version: { id, model }, sequence }: ModelCopy): boolean {
    return sequence === rollouts.sequenceOf(model) && !rollouts.withdrawn.has(id) && !this.failed.has(id);
  }

  private reportLoss(world: World, { spec }: Machine, what: string): void {
    this.violate(world, `${spec.name} has left with the only copy of ${what}, without reporting it`);
  }
}

/** Lists the complete copies on a disk of each model's released version, and of the later versions that await release. */
function modelsOn({ scenario, library }: World, machine: Machine): ModelCopy[] {
  const { disk, spec } = machine;
  return scenario.models.flatMap(({ name, moves }) => {
    const channel = disk.records.get(`model/channel/${name}`)?.model?.channel;
    const current = disk.records.get(`model/current/${name}`)?.model?.current;
    const released = library?.find(channel?.id ?? '');
    if (!channel || released === undefined) return [];
    const later = moves!.versions
      .map((_, i) => library!.versionOf(name, i + 1))
      .filter(
        ({ id, version }) => version > released.version && id !== current?.id && id !== current?.previous,
      );
    // A bridge may have only cached the versions that it does not run.
    return [released, ...later]
      .filter(({ id }) => !spec.types.includes('bridge') || id === current?.id)
      .filter((version) => isWholeOn(machine, version))
      .map((version) => ({ version, sequence: channel.sequence }));
  });
}
