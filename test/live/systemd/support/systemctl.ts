/**
 * A stand-in for `systemctl`. It runs a unit's own commands as the unit's user, with its environment, but has no sandbox,
 * restarts nothing and fires no timer. STAND_IN_STATE names the folder for its marks, process ids and logs.
 */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { existsSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const stateOf = (unit: string, kind: string) => join(process.env['STAND_IN_STATE']!, `${unit}.${kind}`);

function valuesOf(unit: string, key: string): string[] {
  const lines = readFileSync(join('/etc/systemd/system', unit), 'utf8').split('\n');
  return lines.filter((line) => line.startsWith(`${key}=`)).map((line) => line.slice(key.length + 1));
}

const unquote = (word: string) => word.replace(/^"(.*)"$/s, '$1').replace(/\\(.)/g, '$1');

function wordsOf(line: string): [string, ...string[]] {
  const expand = (word: string) =>
    word.replace(/%(.)|\$(\$|\{\w+\})/g, (all) => (all[0] === all[1] ? all[0]! : ''));
  return line.match(/"(\\.|[^"\\])*"|\S+/g)!.map((word) => expand(unquote(word))) as [string, ...string[]];
}

function pidOf(unit: string): number {
  try {
    const pid = Number(readFileSync(stateOf(unit, 'pid'), 'utf8'));
    return /^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'utf8')) ? 0 : pid;
  } catch {
    return 0;
  }
}

function runAsRoot(line: string): void {
  const [program, ...words] = wordsOf(line.replace(/^\+/, ''));
  execFileSync(program, words, { env: { PATH } });
}

function start(unit: string): void {
  if (unit.endsWith('.timer') || pidOf(unit) !== 0) return;
  if (valuesOf(unit, 'Type')[0] === 'oneshot') return valuesOf(unit, 'ExecStart').forEach(runAsRoot);
  for (const wanted of wordsOf(valuesOf(unit, 'Wants')[0]!)) if (wanted.endsWith('.service')) start(wanted);
  valuesOf(unit, 'ExecStartPre').forEach(runAsRoot);
  const [, , uid, gid, , HOME] = execFileSync('getent', ['passwd', valuesOf(unit, 'User')[0]!])
    .toString()
    .split(':');
  const file = readFileSync(valuesOf(unit, 'EnvironmentFile')[0]!, 'utf8');
  const env: NodeJS.ProcessEnv = { PATH, HOME };
  for (const line of [...valuesOf(unit, 'Environment'), ...file.split('\n').filter(Boolean)]) {
    const [name, value] = line.split(/=(.*)/s);
    env[name!] = unquote(value!);
  }
  const [program, ...words] = wordsOf(valuesOf(unit, 'ExecStart')[0]!);
  const log = openSync(stateOf(unit, 'log'), 'a');
  process.umask(Number.parseInt(valuesOf(unit, 'UMask')[0]!, 8));
  const child = spawn(program, words, {
    uid: Number(uid),
    gid: Number(gid),
    env,
    cwd: '/',
    detached: true,
    stdio: ['ignore', log, log],
  });
  child.unref();
  writeFileSync(stateOf(unit, 'pid'), String(child.pid));
}

async function stop(unit: string): Promise<void> {
  const pid = pidOf(unit);
  if (pid !== 0) process.kill(pid, 'SIGTERM');
  while (pidOf(unit) !== 0) await sleep(50);
  // As with KillMode=mixed, the node's helper processes end before the unit has stopped.
  while (
    pid !== 0 &&
    spawnSync('pkill', ['-KILL', '--pgroup', `${pid}`, '--runstates', 'R,S,D']).status === 0
  )
    await sleep(50);
  rmSync(stateOf(unit, 'pid'), { force: true });
}

const [verb, ...names] = process.argv.slice(2).filter((word) => !word.startsWith('--'));
// A test makes a command fail by creating its mark.
if (existsSync(stateOf(verb!, 'fails'))) {
  console.error(`Failed to ${verb} unit.`);
  process.exit(1);
}
for (const name of names) {
  const unit = /\.(service|timer)$/.test(name) ? name : `${name}.service`;
  if (verb === 'enable') writeFileSync(stateOf(unit, 'enabled'), '');
  if (verb === 'disable') rmSync(stateOf(unit, 'enabled'), { force: true });
  if (['stop', 'disable', 'restart'].includes(verb!)) await stop(unit);
  if (['start', 'enable', 'restart'].includes(verb!)) start(unit);
  if (verb === 'reload' && pidOf(unit) !== 0) process.kill(pidOf(unit), 'SIGHUP');
  if (verb === 'show') console.log(pidOf(unit));
}
