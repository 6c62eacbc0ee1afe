import type { Machine } from './machine.ts';
import type { ResolvedComputer } from '../scenario/resolved.ts';

interface Work {
  readonly machine: number;
  /** Remaining CPU time. */
  leftUs: number;
  /** −1 until the job starts. */
  begunUs: number;
}

/**
 * The CPU cores that several nodes share.
 *
 * Node steps run first come, first served. Inference jobs share the remaining capacity equally, using at most one core
 * each. This models an OS scheduler that favours short tasks over CPU-bound ones.
 */
export class Computer {
  /** The end of the last step assigned to each core. */
  private readonly freeAtUs: number[];
  /** True if inference runs on these cores instead of on separate accelerators. */
  readonly runsModels: boolean;
  /** Jobs, keyed by the pool slot of their reply. */
  private readonly works = new Map<number, Work>();
  /** Job progress is accounted up to this time. */
  private countedUs = 0;
  private core = 0;

  constructor(cores: number, runsModels: boolean) {
    this.freeAtUs = Array<number>(cores).fill(-Infinity);
    this.runsModels = runsModels;
  }

  /** Reserves the earliest free core until `endStep`, and returns the step's start time. */
  beginStep(nowUs: number): number {
    this.count(nowUs);
    const { freeAtUs } = this;
    this.core = 0;
    for (let i = 1; i < freeAtUs.length; i++) if (freeAtUs[i] < freeAtUs[this.core]) this.core = i;
    return Math.max(nowUs, freeAtUs[this.core]);
  }

  endStep(atUs: number): void {
    this.freeAtUs[this.core] = atUs;
  }

  /** Registers a job that needs `neededUs` of CPU time, unless jobs run on accelerators instead. */
  takeWork(slot: number, machine: number, neededUs: number): void {
    if (this.runsModels) this.works.set(slot, { machine, leftUs: neededUs, begunUs: -1 });
  }

  /**
   * Starts or polls a job. Returns its remaining CPU time, or 0 if it is finished or unknown. Contention slows jobs
   * down, so the caller must poll again after that time.
   */
  workOn(slot: number, nowUs: number): number {
    const work = this.works.get(slot);
    if (work === undefined) return 0;
    this.count(nowUs);
    if (work.begunUs < 0) work.begunUs = nowUs;
    return Math.max(0, Math.ceil(work.leftUs - ROUNDING_US));
  }

  /** Removes a job and returns its elapsed time, or −1 if it is unknown. */
  finishWork(slot: number, nowUs: number): number {
    const work = this.works.get(slot);
    this.works.delete(slot);
    return work === undefined ? -1 : nowUs - work.begunUs;
  }

  dropWorks(machine: number, nowUs: number): void {
    this.count(nowUs);
    for (const [slot, work] of this.works) if (work.machine === machine) this.works.delete(slot);
  }

  /** Credits each running job with its share of the idle cores since `countedUs`. */
  private count(nowUs: number): void {
    const { freeAtUs } = this;
    const begun = this.works.size === 0 ? [] : [...this.works.values()].filter(({ begunUs }) => begunUs >= 0);
    for (let fromUs = this.countedUs; begun.length > 0 && fromUs < nowUs;) {
      const untilUs = Math.min(nowUs, ...freeAtUs.filter((atUs) => atUs > fromUs));
      const idle = freeAtUs.filter((atUs) => atUs <= fromUs).length;
      const doneUs = (untilUs - fromUs) * Math.min(1, idle / begun.length);
      for (const work of begun) work.leftUs -= doneUs;
      fromUs = untilUs;
    }
    this.countedUs = nowUs;
  }
}

/** Tolerance for floating-point error in the shares. */
const ROUNDING_US = 1e-3;

export function placeOnComputers(machines: readonly Machine[], computers: readonly ResolvedComputer[]): void {
  const byName = new Map(machines.map((machine) => [machine.spec.name, machine]));
  for (const { nodes, cores, models } of computers) {
    const computer = new Computer(cores, models === 'cpu');
    for (const name of nodes) byName.get(name)!.computer = computer;
  }
}
