/** Runs the host's own tools. Arguments never pass through a shell. */
import { spawnSync, type SpawnSyncOptions } from 'node:child_process';
import { ServiceError, type Owner } from './installation.ts';

export interface Account extends Owner {
  readonly name: string;
  readonly home: string;
}

/** Returns the standard output. Throws ServiceError. */
export function run(words: readonly string[], options: SpawnSyncOptions = {}): string {
  const [program, ...rest] = words;
  const { status, stdout, stderr, error } = spawnSync(program!, rest, {
    cwd: '/',
    env: toolEnvironment(),
    ...options,
    encoding: 'utf8',
  });
  if (status === 0) return stdout;
  throw new ServiceError(`\`${words.join(' ')}\` failed: ${error?.message ?? stderr.trim()}`);
}

/** Returns the standard output, or null if the command fails. */
export function attempt(words: readonly string[]): string | null {
  try {
    return run(words);
  } catch {
    return null;
  }
}

/** An ordinary user's PATH, which `su` and `sudo env` keep, lacks `useradd`. */
function toolEnvironment(): NodeJS.ProcessEnv {
  return { ...process.env, PATH: `${process.env['PATH']}:/usr/sbin:/sbin:/usr/bin:/bin` };
}

export function findAccount(user: string | number): Account | null {
  const fields = attempt(['getent', 'passwd', String(user)])?.split(':');
  return fields
    ? { name: fields[0]!, uid: Number(fields[2]), gid: Number(fields[3]), home: fields[5]! }
    : null;
}

export function hasGroup(name: string): boolean {
  return attempt(['getent', 'group', name]) !== null;
}

/** Changes the owner of a tree, without following its links. */
export function giveTo({ uid, gid }: Owner, path: string): void {
  run(['chown', '-R', '-h', `+${uid}:+${gid}`, path]);
}
