import type { Peer } from '../../core/kernel/peers.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { MODEL, MODEL_NEWS, MODEL_STATE, REFUSED } from '../../core/schema/kinds.ts';
import { previousOf, type Channel } from '../../core/schema/model-documents.ts';
import { ORDER_REMOVE, type ModelNews, type ModelState } from '../../core/schema/model-bodies.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import type { PublishedVersion } from '../base/model-catalogue.ts';
import type { Machine } from '../world/machine.ts';
import type { ResolvedRollout } from '../scenario/resolved.ts';
import type { World } from '../world/world.ts';

/** Nodes of each cluster that a publisher tells; the others hear from these. */
const TOLD = 3;

/** What publishers and operators do with models, at the times of the scenario. */
export class Rollouts {
  /** What nodes have answered to orders, in order. */
  readonly answers: { readonly from: Peer; readonly kind: number; readonly body: unknown }[] = [];
  /** Versions that are withdrawn, and when their earliest bounds are by the world's time. */
  readonly withdrawn = new Map<string, number>();
  private readonly removed = new Set<string>();
  private readonly world: World;
  /** How often the channel of a model has been moved, and what it points at. */
  private readonly pointers = new Map<string, Pick<Channel, 'sequence' | 'id' | 'previous'>>();

  constructor(world: World) {
    this.world = world;
  }

  get list(): readonly ResolvedRollout[] {
    return this.world.scenario.rollouts ?? [];
  }

  /** What the stable channel of a model points at. */
  pointedAt(model: string): PublishedVersion {
    const catalogue = this.world.library!;
    return catalogue.find(this.pointers.get(model)?.id ?? '') ?? catalogue.versionOf(model, 1);
  }

  /** How often it has pointed at something. */
  sequenceOf(model: string): number {
    return this.pointers.get(model)?.sequence ?? 1;
  }

  act(place: number): void {
    this.carryOut(this.list[place]);
  }

  /** What it is to point back to, if what it points at comes to nothing; '' nothing. */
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

  /** Whether a node was told to do without a model, and has not said since that it has it again: it may refuse to. */
  isRemoved(node: string, model: string): boolean {
    return this.removed.has(`${node} ${model}`);
  }

  /** What an operator is told by a node. */
  hear({ from, kind, body }: Envelope): void {
    if (kind === MODEL_STATE || kind === REFUSED) this.answers.push({ from, kind, body });
    if (kind !== MODEL_STATE) return;
    const { model, installed } = body as ModelState;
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

  /** A publisher tells whoever answers; nobody who is down does. */
  private tell(news: ModelNews): void {
    const { scenario, own, operators } = this.world;
    for (let cluster = 0; cluster < scenario.clusters.length; cluster++) {
      const isTold = (machine: Machine): boolean =>
        machine.cluster === cluster && machine.isUp && machine.node.compute !== null;
      for (const machine of own.filter(isTold).slice(0, TOLD))
        operators.order(machine, MODEL_NEWS, news, null);
    }
  }
}
