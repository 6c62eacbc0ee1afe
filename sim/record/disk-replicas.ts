import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import type { Fact } from './frame.ts';

const POD = 'pod/';

/** Emits facts for replica changes that hosts do not report: disk wipes, lost writes, restores and crashes during a write. */
export class DiskReplicas {
  private readonly tell: (fact: Fact) => void;
  /** The pods on each node, according to the facts emitted so far. */
  private readonly reported = new Map<string, Set<string>>();
  /** For each stopped host, the time of the last data loss already processed. */
  private readonly lookedAt = new Map<Machine, number>();

  constructor(tell: (fact: Fact) => void) {
    this.tell = tell;
  }

  /** Must be called with every fact of the run. */
  hear({ what, node, subject }: Fact): void {
    if (what === 'pod-kept')
      this.reported.set(node, (this.reported.get(node) ?? new Set<string>()).add(subject));
    else if (what === 'pod-gone') this.reported.get(node)?.delete(subject);
  }

  onReady(world: World, name: string): void {
    const machine = world.machines[world.identities.find(name)!];
    this.lookedAt.delete(machine);
    if (machine.startCount > 1) this.compare(world, machine);
  }

  /** Must be called once per frame period. */
  look(world: World): void {
    for (const machine of world.machines) {
      if (machine.isUp || this.lookedAt.get(machine) === machine.diskLostUs) continue;
      this.lookedAt.set(machine, machine.diskLostUs);
      this.compare(world, machine);
    }
  }

  private compare({ podOwners, nowUs }: World, { spec, disk }: Machine): void {
    const there = new Set<string>();
    for (const key of disk.records.keys()) {
      if (!key.startsWith(POD) || disk.isRotten(key)) continue;
      const id = key.slice(POD.length);
      if ((disk.records.get(key)?.pod?.copy ?? null) !== null) there.add(podOwners.podOf(id)?.name ?? id);
    }
    const node = spec.name;
    const reported = new Set(this.reported.get(node));
    const fact = { timeUs: nowUs, node, sort: 'pod', level: 0, others: [] } as const;
    for (const subject of reported)
      if (!there.has(subject))
        this.tell({ ...fact, what: 'pod-gone', subject, about: null, why: 'its disk has it no more' });
    for (const subject of there)
      if (!reported.has(subject)) this.tell({ ...fact, what: 'pod-kept', subject, about: node, why: '' });
  }
}
