import type { Machine } from './machine.ts';
import type { ResolvedComputer } from '../scenario/resolved.ts';

/** A model at work on the processor of a computer. */
interface Work {
  /** Whose it is, by its place among the machines of the world. */
  readonly machine: number;
  /** What it needs yet with a core of its own, µs. */
  leftUs: number;
  /** −1: it has not been begun. */
  begunUs: number;
}

/**
 * The cores of a computer on which several nodes run. Their steps take turns, first come, first served. Models that run on the processor
 * share evenly what steps leave, and none has more than one core: operating systems prefer whoever wakes for a moment to whoever
 * computes on and on.
 */
export class Computer {
  /** By core: when the last step that has been given to it ends, µs. */
  private readonly freeAtUs: number[];
  /** Whether models run on it, and not on accelerators of the nodes' own. */
  readonly runsModels: boolean;
  /** By the slot of their answers. */
  private readonly works = new Map<number, Work>();
  /** What models have done up to then is counted. */
  private countedUs = 0;
  private core = 0;

  constructor(cores: number, runsModels: boolean) {
    this.freeAtUs = Array<number>(cores).fill(-Infinity);
    this.runsModels = runsModels;
  }

  /** Gives a step the core that is free first, until `endStep`. @returns when it begins, µs */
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

  /** Takes over a model's work that needs so long with a core of its own; false: it is done elsewhere. */
  takeWork(slot: number, machine: number, neededUs: number): boolean {
    if (this.runsModels) this.works.set(slot, { machine, leftUs: neededUs, begunUs: -1 });
    return this.runsModels;
  }

  /**
   * To be asked when a work is to begin, and whenever it may be done. With others on the same cores it takes longer than it
   * needs, so the time to ask again may come several times.
   * @returns how long it needs at least, µs; 0: it is done, or nothing is known of it
   */
  workOn(slot: number, nowUs: number): number {
    const work = this.works.get(slot);
    if (work === undefined) return 0;
    this.count(nowUs);
    if (work.begunUs < 0) work.begunUs = nowUs;
    return Math.max(0, Math.ceil(work.leftUs - ROUNDING_US));
  }

  /** Forgets a work that is done. @returns how long it took, µs; −1: it was none */
  finishWork(slot: number, nowUs: number): number {
    const work = this.works.get(slot);
    this.works.delete(slot);
    return work === undefined ? -1 : nowUs - work.begunUs;
  }

  /** A node has lost its power: its models are not at work any more. */
  dropWorks(machine: number, nowUs: number): void {
    this.count(nowUs);
    for (const [slot, work] of this.works) if (work.machine === machine) this.works.delete(slot);
  }

  /** Counts what models have done since it was last counted: a share of the cores on which no step was. */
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

/** Shares are fractions: what is left of a µs by rounding is nothing. */
const ROUNDING_US = 1e-3;

/** Has machines share computers as a scenario says. */
export function placeOnComputers(machines: readonly Machine[], computers: readonly ResolvedComputer[]): void {
  const byName = new Map(machines.map((machine) => [machine.spec.name, machine]));
  for (const { nodes, cores, models } of computers) {
    const computer = new Computer(cores, models === 'cpu');
    for (const name of nodes) byName.get(name)!.computer = computer;
  }
}
