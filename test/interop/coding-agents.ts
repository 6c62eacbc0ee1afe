/** Runs Codex and opencode with the settings that `key create` printed, in a new home folder and without the internet. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { sectionOf, variablesAfter } from '../support/printed-settings.ts';

const MODULES = fileURLToPath(new URL('./node_modules/', import.meta.url));
const CODEX_OFFLINE = [
  'analytics.enabled=false',
  'check_for_update_on_startup=false',
  'feedback.enabled=false',
  'features.apps=false',
  'features.plugins=false',
];
const OPENCODE_OFFLINE = {
  OPENCODE_DISABLE_AUTOUPDATE: '1',
  OPENCODE_DISABLE_DEFAULT_PLUGINS: '1',
  OPENCODE_DISABLE_LSP_DOWNLOAD: '1',
  OPENCODE_DISABLE_MODELS_FETCH: '1',
  npm_config_offline: 'true',
};

const COMMANDS = {
  Codex: [
    join(MODULES, '.bin/codex'),
    'exec',
    '--skip-git-repo-check',
    ...CODEX_OFFLINE.flatMap((setting) => ['-c', setting]),
  ],
  // The package's own command needs an install script.
  opencode: [join(MODULES, `opencode-${process.platform}-${process.arch}/bin/opencode`), 'run'],
};

export type Agent = keyof typeof COMMANDS;

/** The agents are not dependencies. Install them with `npm ci --prefix test/interop`. */
export const areInstalled = Object.values(COMMANDS).every(([program]) => existsSync(program));

export interface AgentRun {
  /** The folder in which to create the agent's home. */
  readonly root: string;
  readonly key: string;
  readonly printed: string;
  /** Stops an agent that loops. */
  readonly signal: AbortSignal;
}

export interface AgentResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export async function sayHello(agent: Agent, { root, key, printed, signal }: AgentRun): Promise<AgentResult> {
  const home = mkdtempSync(join(root, 'home-'));
  const file = join(home, new RegExp(`^# ${agent}, in ~/(.+)`, 'm').exec(printed)![1]);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, sectionOf(printed, agent));
  const variables = variablesAfter(sectionOf(printed, 'All applications'), key);
  const env = { ...variables, ...OPENCODE_OFFLINE, PATH: process.env['PATH'], HOME: home, PWD: home };
  const [program, ...words] = COMMANDS[agent];
  const child = spawn(program, [...words, 'Say hello'], { env, cwd: home, signal });
  child.stdin.end();
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) child[name].on('data', (data) => (output[name] += data));
  const [code] = await once(child, 'close');
  return { code, ...output };
}
