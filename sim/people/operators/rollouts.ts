import type { Peer } from '../../../core/kernel/peers.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { MODEL, MODEL_NEWS, MODEL_STATE, REFUSED } from '../../../core/schema/kinds.ts';
import { previousOf, type Channel } from '../../../core/schema/model-documents.ts';
import { ORDER_REMOVE, type ModelNews } from '../../../core/schema/model-bodies.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { PublishedVersion } from '../../base/model-catalogue.ts';
import type { Machine } from '../../world/machine.ts';
import type { ResolvedRollout } from '../../scenario/resolved.ts';
import type { World } from '../../world/world.ts';

/** Number of nodes per cluster that the publisher notifies. The others learn by gossip. */
const NOTIFIED_NODES = 3;

/** Executes the scenario's model releases, withdrawals and orders. */
export class Rollouts {
  /** The nodes' replies to orders, in arrival order. */
  readonly answers: { readonly from: Peer; readonly kind: number; readonly body: unknown }[] = [];
  /** The earliest withdrawal time of each withdrawn version, in world time. */
  readonly withdrawn = new Map<string, number>();
  private readonly removed = new Set<string>();
  private readonly world: World;
  private readonly pointers = new Map<string, Pick<Channel, 'sequence' | 'id' | 'previous'>>();

  constructor(world: World) {
    this.world = world;
  }

  get list(): readonly ResolvedRollout[] {
    return this.world.scenario.rollouts ?? [];
  }

  pointedAt(model: string): PublishedVersion {
    const catalogue = this.world.library!;
    return catalogue.find(this.pointers.get(model)?.id ?? '') ?? catalogue.versionOf(model, 1);
  }

  sequenceOf(model: string): number {
    return this.pointers.get(model)?.sequence ?? 1;
  }

  act(place: number): void {
    this.carryOut(this.list[place]);
  }

  /** Returns the id of the channel's rollback version, or ''. */
  previousOf(model: string): string {
    return this.pointers.get(model)?.previous ?? '';
  }

  carryOut(rollout: ResolvedRollout): void {
    const { order, node, model } = rollout;
    if (order === null) {
      this.publish(rollout);
      return;
    }
    if (order === ORDER_REMOVE) this.removed.add(`${node} ${model}`);
    const machine = this.world.machines.find(({ spec }) => spec.name === node)!;
    this.world.operators.order(machine, MODEL, { order, model }, null);
  }

  /** Returns true if a node was ordered to remove a model and has not reported it as installed since. */
  isRemoved(node: string, model: string): boolean {
    return this.removed.has(`${node} ${model}`);
  }

  hear({ from, kind, body }: Envelope): void {
    if (kind === MODEL_STATE || kind === REFUSED) this.answers.push({ from, kind, body });
    if (kind !== MODEL_STATE) return;
    const { model, installed } = body;
    if (installed !== null) this.removed.delete(`${this.world.machines[from].spec.name} ${model}`);
  }

  private publish({ model, version, withdrawUs }: ResolvedRollout): void {
    const { nowUs } = this.world;
    const catalogue = this.world.library!;
    const published = catalogue.versionOf(model, version);
    const news: ModelNews = {
      entries: [published.entry],
      channels: [],
      withdrawals: [],
      verdicts: [],
      asks: false,
    };
    if (withdrawUs === null) {
      const first = { sequence: 1, id: catalogue.versionOf(model, 1).id, previous: '' };
      const before = this.pointers.get(model) ?? first;
      const channel = catalogue.pointTo(published, before.sequence + 1, previousOf(published.id, before));
      this.pointers.set(model, channel);
      this.tell({ ...news, channels: [channel] });
    } else {
      this.withdrawn.set(
        published.id,
        Math.min(nowUs + withdrawUs, this.withdrawn.get(published.id) ?? Infinity),
      );
      const withdrawal = catalogue.withdraw(published, WALL_EPOCH_US + nowUs + withdrawUs);
      this.tell({ ...news, withdrawals: [withdrawal] });
    }
  }

  /** Sends a publisher's news to the first running compute nodes of each cluster. */
  private tell(news: ModelNews): void {
    const { scenario, own, operators } = this.world;
    for (let cluster = 0; cluster < scenario.clusters.length; cluster++) {
      const isInformed = (machine: Machine): boolean =>
        machine.cluster === cluster && machine.isUp && machine.node.compute !== null;
      for (const machine of own.filter(isInformed).slice(0, NOTIFIED_NODES))
        operators.order(machine, MODEL_NEWS, news, null);
    }
  }
}
