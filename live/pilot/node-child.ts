/** The launcher's handle on one node process. */
import { fork, type ChildProcess } from 'node:child_process';
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findProgram } from '../base/programs.ts';
import { USAGE_FILE } from '../devices/stored-format.ts';
import { draftOf } from '../devices/usage-database.ts';
import type { FromNode, ToNode } from './process-messages.ts';
import type { PreparedNode } from './layout.ts';

/** Startup timeout, not counting the loading of models. Many nodes may start at once on a small machine. */
const START_MS = 90_000;
/** A process that has not stopped within this time is killed. */
const STOP_MS = 4_000;

export class NodeChild {
  readonly pid: number;
  /** Resolves when the process exits, to true if it exited cleanly. */
  readonly exited: Promise<boolean>;
  private readonly name: string;
  private readonly folder: string;
  private readonly child: ChildProcess;
  private failure: string | null = null;
  private isGone = false;
  private hasListened = false;
  private hasBeenReady = false;

  constructor({ spec: { name }, folder, launch }: PreparedNode, onMessage: (message: FromNode) => void) {
    this.name = name;
    this.folder = folder;
    const errors = openSync(join(folder, 'stderr.log'), 'w');
    const program = findProgram('pilot/node-process');
    this.child = fork(fileURLToPath(program), [folder, name], {
      execArgv: [],
      stdio: ['ignore', errors, errors, 'ipc'],
    });
    closeSync(errors);
    this.pid = this.child.pid ?? 0;
    this.child.on('message', (message: FromNode) => {
      if (message.type === 'failed') this.failure = message.message;
      if (message.type === 'listening') this.hasListened = true;
      if (message.type === 'ready') this.hasBeenReady = true;
      onMessage(message);
    });
    this.exited = new Promise((resolve) => {
      this.child.once('error', (error) => {
        this.failure ??= error.message;
      });
      this.child.once('exit', (code) => {
        this.isGone = true;
        resolve(code === 0);
      });
    });
    this.send({ type: 'open', launch });
  }

  get isRunning(): boolean {
    return !this.isGone;
  }

  get wasReady(): boolean {
    return this.hasBeenReady;
  }

  /** The failure that the node reported, or null. */
  get reason(): string | null {
    return this.failure;
  }

  /** Resolves to the next message of this type. Rejects if the process exits first or the timeout expires. */
  waitFor<T extends FromNode['type']>(type: T): Promise<Extract<FromNode, { type: T }>> {
    return new Promise((resolve, reject) => {
      const timer = setInterval(() => {
        // Migrating many usage records takes minutes, and would start over after a timeout.
        if (!existsSync(draftOf(join(this.folder, USAGE_FILE))))
          end(new Error(`${this.name}: not ${type} within ${START_MS} ms`));
      }, START_MS);
      const onMessage = (message: FromNode): void => {
        if (message.type === type) end(message as Extract<FromNode, { type: T }>);
        else if (message.type === 'loading') timer.refresh();
      };
      const onExit = (): void =>
        end(new Error(`${this.name} did not start: ${this.failure ?? this.stderrTail()}`));
      const end = (result: Error | Extract<FromNode, { type: T }>): void => {
        clearInterval(timer);
        this.child.off('message', onMessage).off('exit', onExit);
        if (result instanceof Error) reject(result);
        else resolve(result);
      };
      if (this.isGone) return onExit();
      this.child.on('message', onMessage).on('exit', onExit);
    });
  }

  send(message: ToNode): void {
    if (this.child.connected) this.child.send(message, () => undefined);
  }

  /** Asks the process to stop, and kills it after a timeout. */
  async stop(): Promise<void> {
    if (this.isGone) return;
    // Before the node listens, it has nothing to shut down cleanly.
    if (!this.hasListened) return this.kill();
    this.send({ type: 'stop' });
    const timer = setTimeout(() => this.child.kill('SIGKILL'), STOP_MS);
    await this.exited;
    clearTimeout(timer);
  }

  async kill(): Promise<void> {
    this.child.kill('SIGKILL');
    await this.exited;
  }

  private stderrTail(): string {
    let text: string;
    try {
      text = readFileSync(join(this.folder, 'stderr.log'), 'utf8').trim();
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      return `its process ended, and its folder ${this.folder} is missing or unreadable (${code})`;
    }
    return text === '' ? 'its process ended' : text.split('\n').slice(-12).join('\n');
  }
}
