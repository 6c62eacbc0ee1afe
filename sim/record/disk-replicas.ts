import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import type { Fact } from './frame.ts';

const POD = 'pod/';

/**
 * Tells of the copies of pods that come and go without a host's noting it: a disk is wiped, has lied or is put back from a
 * backup, or the power goes before the disk has answered.
 */
export class DiskCopies {
  private readonly tell: (fact: Fact) => void;
  /** By node: the pods that lie there, as far as facts have told. */
  private readonly told = new Map<string, Set<string>>();
  /** Of hosts that are down: their last loss of data that has been looked at. */
  private readonly lookedAt = new Map<Machine, number>();

  constructor(tell: (fact: Fact) => void) {
    this.tell = tell;
  }

  /** To be called with each fact of the run. */
  hear({ what, node, subject }: Fact): void {
    if (what === 'pod-kept') this.told.set(node, (this.told.get(node) ?? new Set<string>()).add(subject));
    else if (what === 'pod-gone') this.told.get(node)?.delete(subject);
  }

  onReady(world: World, name: string): void {
    const machine = world.machines[world.identities.find(name)!];
    this.lookedAt.delete(machine);
    if (machine.lives > 1) this.compare(world, machine);
  }

  /** To be called once a period. */
  look(world: World): void {
    for (const machine of world.machines) {
      if (machine.isUp || this.lookedAt.get(machine) === machine.diskLostUs) continue;
      this.lookedAt.set(machine, machine.diskLostUs);
      this.compare(world, machine);
    }
  }

  private compare({ podOwners, nowUs }: World, { spec, platter }: Machine): void {
    const there = new Set<string>();
    for (const key of platter.records.keys()) {
      if (!key.startsWith(POD) || platter.isRotten(key)) continue;
      const id = key.slice(POD.length);
      if ((platter.records.get(key)?.pod?.copy ?? null) !== null) there.add(podOwners.podOf(id)?.name ?? id);
    }
    const node = spec.name;
    const told = new Set(this.told.get(node));
    const fact = { timeUs: nowUs, node, sort: 'pod', level: 0, others: [] } as const;
    for (const subject of told)
      if (!there.has(subject))
        this.tell({ ...fact, what: 'pod-gone', subject, about: null, why: 'its disk has it no more' });
    for (const subject of there)
      if (!told.has(subject)) this.tell({ ...fact, what: 'pod-kept', subject, about: node, why: '' });
  }
}
