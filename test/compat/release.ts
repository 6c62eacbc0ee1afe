/** Runs the command line and the library of this checkout, or of an earlier release that is built from git history. */
import { execFile, execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { VERSION } from '../../core/node/version.ts';
import type * as LiveLibrary from '../../live/index.ts';
import type { Ran } from '../live/hosts.ts';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** The working directory of a command, and its additional environment variables. */
export interface Shell {
  readonly cwd: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** A command that runs until it is stopped. */
export class Daemon {
  log = '';
  private readonly child: ChildProcess;

  constructor(child: ChildProcess) {
    this.child = child;
    for (const stream of [child.stdout!, child.stderr!])
      stream.on('data', (data: Buffer) => (this.log += data.toString()));
  }

  private get hasExited(): boolean {
    return this.child.exitCode !== null || this.child.signalCode !== null;
  }

  async waitFor(text: string): Promise<void> {
    for (const endMs = Date.now() + 120_000; !this.log.includes(text); await sleep(100))
      if (this.hasExited || Date.now() > endMs)
        throw new Error(`the command did not print ${text}:\n${this.log.slice(-3_000)}`);
  }

  /** Resolves to the exit code. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    if (!this.hasExited && this.child.kill(signal)) await once(this.child, 'exit');
    return this.child.exitCode;
  }
}

export class Release {
  readonly version: string;
  private readonly commit: string | null;

  constructor(version: string, commit: string | null) {
    this.version = version;
    this.commit = commit;
  }

  protected get root(): string {
    return this.commit === null ? ROOT : buildCommit(this.commit);
  }

  get program(): string {
    return join(this.root, 'cli/watershed.js');
  }

  /** Loads the release's `watershed/live`. */
  library(): Promise<typeof LiveLibrary> {
    return import(pathToFileURL(join(this.root, 'dist/live/index.js')).href);
  }

  /** Runs `watershed LINE`. Double quotes group words. */
  run(line: string, shell: Shell): Promise<Ran> {
    return new Promise((resolve) =>
      execFile(process.execPath, this.argumentsOf(line), optionsOf(shell), (error, out, errors) => {
        const code = error === null ? 0 : Number(error.code ?? -1);
        resolve({ code, out, output: `${out} ${errors}`.replace(/\s+/g, ' ') });
      }),
    );
  }

  /** Like `run`, but throws unless the command succeeds. */
  async must(line: string, shell: Shell): Promise<Ran> {
    const ran = await this.run(line, shell);
    if (ran.code !== 0)
      throw new Error(`${this.version}: watershed ${line} exited ${ran.code}: ${ran.output}`);
    return ran;
  }

  start(line: string, shell: Shell): Daemon {
    return new Daemon(spawn(process.execPath, this.argumentsOf(line), optionsOf(shell)));
  }

  private argumentsOf(line: string): string[] {
    const words = line.match(/"[^"]*"|\S+/g)!.map((word) => word.replaceAll('"', ''));
    return [this.program, ...words];
  }
}

export const CURRENT = new Release(VERSION, null);
export const RELEASE_0_6 = new Release('0.6.0', '68192ef9');
export const RELEASE_0_5 = new Release('0.5.0', '0cd9cb0c');
export const RELEASE_0_4 = new Release('0.4.0', 'a8d93e5a');
export const RELEASE_0_3 = new Release('0.3.0', 'b23ea472');
export const RELEASE_0_2 = new Release('0.2.0', 'aedcc328');

function optionsOf({ cwd, env }: Shell): { cwd: string; env: NodeJS.ProcessEnv } {
  // The commands use only loopback, and Node would read the extra certificates at every start.
  return { cwd, env: { ...process.env, NODE_EXTRA_CA_CERTS: undefined, ...env } };
}

/** Compiles a commit once, without its web pages. The result is below this checkout, so it uses the same packages. */
function buildCommit(commit: string): string {
  const cache = join(ROOT, '.cache/releases');
  const folder = join(cache, commit);
  if (existsSync(folder)) return folder;
  try {
    execFileSync('git', ['cat-file', '-e', commit], { cwd: ROOT, stdio: 'pipe' });
  } catch (cause) {
    throw new Error(`this checkout lacks commit ${commit}; run git fetch --unshallow`, { cause });
  }
  mkdirSync(cache, { recursive: true });
  const draft = mkdtempSync(`${folder}-`);
  try {
    const paths = [':!test', ':!docs', ':!bench'];
    const input = execFileSync('git', ['archive', commit, ...paths], { cwd: ROOT, maxBuffer: Infinity });
    execFileSync('tar', ['-x', '-C', draft], { input });
    execFileSync(join(ROOT, 'node_modules/.bin/tsc'), ['-b', 'tsconfig.build.json', '--noCheck'], {
      cwd: draft,
      stdio: 'inherit',
    });
    // Since 0.3.0, the command line runs from a bundle.
    if (existsSync(join(draft, 'cli/bundle.ts'))) {
      const script = "import { bundle } from './cli/bundle.ts'; await bundle('dist');";
      execFileSync(process.execPath, ['--import', 'tsx/esm', '--input-type=module', '--eval', script], {
        cwd: draft,
        stdio: 'inherit',
      });
    }
    // Another test process may have finished first.
    if (!existsSync(folder)) renameSync(draft, folder);
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
  return folder;
}
