/** The machines of the pilot test. Each has its own home folder and environment, and runs shell commands. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { openNetwork, type Network } from './network.ts';

export const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const PLACES: Record<string, number> = { 'Host A': 1, 'Host B': 2, 'Host C': 3 };
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** A running command. It has its own process group, so that a signal also reaches its children. */
export class Job {
  out = '';
  /** Both output streams. */
  output = '';
  readonly ended: Promise<number>;
  private isRunning = true;
  readonly child: ChildProcess;

  constructor(child: ChildProcess) {
    this.child = child;
    child.stdout!.setEncoding('utf8').on('data', (text: string) => (this.out += text));
    for (const stream of [child.stdout!, child.stderr!])
      stream.setEncoding('utf8').on('data', (text: string) => (this.output += text));
    child.on('exit', () => (this.isRunning = false));
    this.ended = once(child, 'close').then(([code]) => code ?? -1);
  }

  stop(signal: NodeJS.Signals): Promise<number> {
    if (this.isRunning) process.kill(-this.child.pid!, signal);
    return this.ended;
  }
}

export class Machines {
  readonly network: Network;
  private readonly places: Record<string, number>;
  /** Variables that every machine has. */
  readonly environment: Record<string, string> = {};
  private readonly root = mkdtempSync(join(tmpdir(), 'pilot-'));
  private readonly exported = new Map<string, Record<string, string>>();
  private readonly jobs: Job[] = [];

  /** `places` gives each machine's place in the network. The default place is 0. */
  constructor(network = openNetwork(), places = PLACES) {
    this.network = network;
    this.places = places;
    mkdirSync(join(this.root, 'bin'));
    symlinkSync(join(ROOT, 'cli/watershed.js'), join(this.root, 'bin/watershed'));
    process.on('exit', this.abort);
    for (const signal of SIGNALS) process.on(signal, this.interrupt);
  }

  /** Returns a path in a machine's home folder. */
  path(machine: string, ...names: string[]): string {
    const home = join(this.root, machine.replace(' ', '-'));
    mkdirSync(home, { recursive: true });
    return join(home, ...names);
  }

  spawn(machine: string, words: string[], variables: Record<string, string> = {}): Job {
    const [program, ...rest] = this.network.at(this.places[machine] ?? 0, words);
    const PATH = [join(this.root, 'bin'), dirname(process.execPath), process.env['PATH']].join(':');
    const env = {
      PATH,
      HOME: this.path(machine),
      ...this.environment,
      ...this.exported.get(machine),
      ...variables,
    };
    const options = { cwd: env.HOME, env, detached: true };
    this.jobs.push(new Job(spawn(program!, rest, { ...options, stdio: ['ignore', 'pipe', 'pipe'] })));
    return this.jobs.at(-1)!;
  }

  /** Starts a line of shell. An unset variable is an error. */
  start(machine: string, line: string, variables?: Record<string, string>): Job {
    const words = ['bash', '--norc', '-euo', 'pipefail', '-c', this.network.localise(line)];
    return this.spawn(machine, words, variables);
  }

  /**
   * Runs a line of shell, and throws unless it exits with `code`. Later lines see the variables that it exports.
   * PILOT_TRANSCRIPT names a file that receives every line and its output.
   */
  async run(machine: string, line: string, variables?: Record<string, string>, code = 0): Promise<Job> {
    const isExport = line.startsWith('export ');
    const job = this.start(machine, isExport ? `${line}; env -0` : line, variables);
    const ended = await job.ended;
    const report = `${machine}$ ${line}\n${isExport ? job.output.replace(job.out, '') : job.output}`;
    const transcript = process.env['PILOT_TRANSCRIPT'];
    if (transcript !== undefined) appendFileSync(transcript, `${new Date().toISOString()} ${report}`);
    if (ended !== code) throw new Error(`expected exit code ${code}, but got ${ended}:\n${report}`);
    if (isExport) {
      const pairs = job.out.split('\0').flatMap((pair) => (pair === '' ? [] : [pair.split(/=(.*)/s, 2)]));
      this.exported.set(machine, Object.fromEntries(pairs));
    }
    return job;
  }

  async close(): Promise<void> {
    await Promise.all(this.jobs.map((job) => job.stop('SIGKILL')));
    this.abort();
    process.off('exit', this.abort);
    for (const signal of SIGNALS) process.off(signal, this.interrupt);
  }

  private readonly interrupt = () => process.exit(1);

  private readonly abort = () => {
    for (const job of this.jobs) void job.stop('SIGKILL');
    this.network.close();
    rmSync(this.root, { recursive: true, force: true, maxRetries: 5 });
  };
}
