/** The pilot of the operator's guide on shifted clocks, with the actions of its operators and the checks of its members. */
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import type { Problem } from '../../../live/ops/problem.ts';
import { eventually } from '../../live/hosts.ts';
import { sectionOf, type Step } from './guide.ts';
import { Machines, ROOT, type Job } from './machines.ts';
import type { Member } from './member.ts';

const DAY_MS = 86_400_000;
export const LAST_DAY = 400;
export const LETTER = 'A letter to the river.';
/** Operators look at the status at least this often. */
const CHECK_DAYS = 28;
/** How long the pilot may take to settle after a change, in real time. */
const SETTLE_MS = 120_000;

export const soon = <T>(what: string, check: () => T | Promise<T>) => eventually(what, check, SETTLE_MS);

export class Year {
  readonly machines = new Machines();
  /** The values of the guide's variables. */
  readonly variables: Record<string, string> = {};
  readonly nodes = new Map<string, { machine: string; job: Job }>();
  readonly followed = new Set<string>();
  readonly renewalDays: number[] = [];
  vic!: Member;
  day = 0;
  private section = { text: '', steps: [] as Step[] };
  private readonly clockFile = this.machines.path('Clock', 'clock.json');

  constructor() {
    this.writeClock(0, {});
    Object.assign(this.machines.environment, {
      PILOT_CLOCK: this.clockFile,
      NODE_OPTIONS: `--require "${join(ROOT, 'test/real/pilot/shifted-clock.cjs')}"`,
    });
  }

  /** The year ends today, because TLS checks the dates of certificates against the real clock. */
  private writeClock(day: number, errorsMs: Record<string, number>): number {
    const [beforeMs, afterMs] = [this.day, day].map((one) => (one - LAST_DAY) * DAY_MS);
    const clock = { beforeMs, afterMs, errorsMs, jumpAtMs: Date.now() + 1_500 };
    writeFileSync(`${this.clockFile}.new`, JSON.stringify(clock));
    renameSync(`${this.clockFile}.new`, this.clockFile);
    this.day = day;
    return afterMs!;
  }

  /** Lets days pass in which nobody looks at the pilot. `errorsMs` is keyed by a machine's home folder. */
  async skip(days: number, errorsMs: Record<string, number> = {}): Promise<void> {
    const offsetMs = this.writeClock(this.day + days, errorsMs);
    await sleep(3_000);
    await this.vic.page.clock.setSystemTime(Date.now() + offsetMs);
  }

  /** Lets time pass under routine care. Members must be served before the operators react to any warning. */
  async liveUntil(day: number): Promise<void> {
    while (this.day < day) {
      await this.skip(Math.min(CHECK_DAYS, day - this.day));
      await this.expectHealthy();
    }
  }

  /** Turns to a section of the guide, after all commands of the previous one have been run. */
  open(heading: string): void {
    expect(this.section.steps).to.deep.equal([]);
    this.section = sectionOf(heading);
    this.followed.add(heading);
  }

  /** Returns the section's remaining commands without running them, for a reader who adapts its example. */
  dropSteps(): Step[] {
    return this.section.steps.splice(0);
  }

  /** Returns a function that runs the section's next command, which must contain `hint`. */
  take(hint: string): (code?: number) => Promise<Job> {
    expect(this.section.steps[0]?.line).to.contain(hint);
    const { machine, line } = this.section.steps.shift()!;
    return (code) => this.run(machine, line, code);
  }

  async step(...hints: string[]): Promise<Job> {
    const job = await this.take(hints[0]!)();
    return hints.length > 1 ? this.step(...hints.slice(1)) : job;
  }

  /** Repeats the next command until it succeeds with this output. */
  async until(hint: string, pattern: RegExp): Promise<void> {
    const command = this.take(hint);
    await soon(hint, async () => void expect((await command()).output).to.match(pattern));
  }

  /** Runs a command that the section quotes in its prose, with values for the words in capitals. */
  quoted(machine: string, line: string, values: Record<string, string> = {}): Promise<Job> {
    expect(this.section.text).to.contain(`\`${line}\``);
    return this.run(
      machine,
      line.replace(/\b[A-Z_]+\b/g, (word) => values[word]!),
    );
  }

  async run(machine: string, line: string, code?: number): Promise<Job> {
    const name = /^watershed node start \.\/(\w+)/.exec(line)?.[1];
    if (name === undefined) return this.machines.run(machine, line, this.variables, code);
    const job = this.machines.start(machine, line, this.variables);
    this.nodes.set(name, { machine, job });
    const awaited = line.includes('--region') ? '=verified' : '"msg"';
    await soon(`${name} starts`, () => void expect(job.output).to.contain(awaited));
    return job;
  }

  stop(name: string, signal: NodeJS.Signals = 'SIGKILL'): Promise<number> {
    const { job } = this.nodes.get(name)!;
    this.nodes.delete(name);
    return job.stop(signal);
  }

  async problemsOf(name: string): Promise<Problem[]> {
    const job = this.machines.start(this.nodes.get(name)!.machine, `watershed node status ./${name} --json`);
    await job.ended;
    return (JSON.parse(job.out) as { problems: Problem[] }).problems;
  }

  /** Waits for a problem that names the cause, and returns its remedy. */
  expectProblem(name: string, cause: RegExp): Promise<string> {
    return soon(`day ${this.day}: ${name} reports ${cause}`, async () => {
      const problems = await this.problemsOf(name);
      const found = problems.find(({ message }) => cause.test(message));
      expect(found, JSON.stringify(problems, null, 2)).to.be.an('object');
      return found!.remedy;
    });
  }

  /** Checks that a member's action keeps failing, and that the gateway names the cause. Returns the remedy. */
  async expectOutage(action: () => Promise<unknown>, cause: RegExp): Promise<string> {
    const fails = () =>
      action().then(
        () => false,
        () => true,
      );
    await soon('the outage', fails);
    const remedy = await this.expectProblem('paris', cause);
    expect(await fails(), 'the outage lasts').to.equal(true);
    return remedy;
  }

  async expectServed(): Promise<void> {
    for (const model of ['europe/chat', 'lab/chat'])
      await soon(`day ${this.day}: ${model}`, () => this.vic.chat(model));
    expect(await soon(`day ${this.day}: the download`, () => this.vic.download())).to.equal(LETTER);
  }

  /** Members are served, and no node reports a problem once the operators have acted on the gateways' deadlines. */
  async expectHealthy(): Promise<void> {
    await this.expectServed();
    await this.renewIfWarned();
    for (const name of this.nodes.keys())
      await soon(`day ${this.day}: ${name}`, async () => {
        const problems = await this.problemsOf(name);
        expect(problems, JSON.stringify(problems, null, 2)).to.have.length(0);
      });
  }

  /** Each cluster renews when its own gateway warns. A peering needs the partner's signatures afterwards. */
  private async renewIfWarned(): Promise<void> {
    const { steps } = sectionOf('Routine work');
    const isWarned = async (name: string) =>
      (await this.problemsOf(name)).some(({ remedy }) => remedy.includes(steps[0]!.line));
    if (await isWarned('paris')) {
      for (const { machine, line } of steps) await this.run(machine, line);
      this.renewalDays.push(this.day);
    }
    await soon('the renewal of lab', async () => {
      if (!(await isWarned('gpu'))) return true;
      await this.run('Dora', steps[0]!.line);
      return false;
    });
    if (await isWarned('paris')) for (const { machine, line } of steps) await this.run(machine, line);
  }
}
