/** Carries out a plan. Everything that can be prepared and tried comes first, while the node still serves its members. */
import { existsSync, mkdirSync, readFileSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { writeDurably } from '../base/durable-file.ts';
import { copyFile, copyNamedFile, copyTree, replaceFolder } from './copies.ts';
import { formatVariables } from './environment.ts';
import { moveFolder } from './folder-move.ts';
import { applyChanges } from './named-files.ts';
import { askNode, POLL_MS, stopNode, type PilotReport } from './pilot.ts';
import type { Plan } from './plan.ts';
import { copyProgram } from './program.ts';
import { placesOf, saveService, ServiceError, UNITS_FOLDER, unitsOf } from './installation.ts';
import { findAccount, giveTo, run } from './system.ts';
import { removeUnits } from './uninstall.ts';

const BOOTING = ['down', 'loading', 'storing', 'signing'];

/** Installs or updates a service, and returns once its node runs. If it throws, `uninstall` undoes what it has done. */
export async function install(plan: Plan): Promise<void> {
  const { service } = plan;
  const mask = process.umask(0o022);
  try {
    await prepare(plan);
    await handOver(plan);
  } finally {
    process.umask(mask);
    rmSync(placesOf(service.name).stagedProgram, { recursive: true, force: true });
  }
  await waitForStart(plan);
  saveService({ ...service, isInstalled: true });
}

async function prepare({ service, program, environment }: Plan): Promise<void> {
  const { name } = service;
  const places = placesOf(name);
  mkdirSync(places.settings, { recursive: true });
  saveService(service);
  if (findAccount(name) === null)
    run([
      'useradd',
      '--system',
      '--user-group',
      '--home-dir',
      places.state,
      '--shell',
      '/usr/sbin/nologin',
      name,
    ]);
  const account = findAccount(name)!;
  const { uid, gid } = account;

  const staged = placesOf(service.name).stagedProgram;
  rmSync(staged, { recursive: true, force: true });
  copyProgram(program, staged);
  const { node, script } = program.program;
  run([resolve(staged, node), resolve(staged, script), '--version'], { uid, gid });

  mkdirSync(places.state, { recursive: true });
  mkdirSync(places.hubHome, { recursive: true, mode: 0o700 });
  for (const change of service.changes) await copyNamedFile(change, name);
  for (const copy of environment.copies)
    if (statSync(copy.source).isDirectory()) copyTree(copy);
    else copyFile(copy, name);
  giveTo(account, places.hubHome);
  const present = existsSync(places.environment) ? readFileSync(places.environment, 'utf8') : '';
  const lines = present.replace(/[^\n]$/, '$&\n') + formatVariables(environment.variables);
  writeDurably(places.environment, lines, 0o600);
}

async function handOver({ service, units }: Plan): Promise<void> {
  const { name, origin, folder, isInstalled } = service;
  if (isInstalled) removeUnits(name);
  await stopNode(isInstalled ? folder : origin);
  replaceFolder(placesOf(service.name).stagedProgram, placesOf(name).program);
  if (!isInstalled && folder !== origin) {
    moveFolder(origin, folder);
    symlinkSync(folder, origin);
  }
  applyChanges(folder, service.changes);
  for (const [file, text] of Object.entries(units)) writeDurably(join(UNITS_FOLDER, file), text);
  run(['systemctl', 'daemon-reload']);
  const { node, timer } = unitsOf(name);
  run(['systemctl', 'enable', '--now', node, ...(timer in units ? [timer] : [])]);
}

/** Large models take minutes to load, so this waits for as long as the service's first process runs. */
async function waitForStart({ service, pilot }: Plan): Promise<void> {
  const pidOf = (): string =>
    run(['systemctl', 'show', '--property=MainPID', '--value', unitsOf(service.name).node]).trim();
  for (const first = pidOf(); first !== '0' && pidOf() === first; await sleep(POLL_MS)) {
    // A node that is loading its records may answer late.
    const report = await askNode(service.folder).catch(() => null);
    if (report === null || !hasBooted(report)) continue;
    const wasLoaded = (name: string): boolean =>
      pilot?.models.some((one) => one.name === name && one.state === 'loaded') === true;
    const lost = report.models.find(({ name, problem }) => problem !== null && wasLoaded(name));
    if (lost === undefined) return;
    throw new ServiceError(`the service cannot load ${lost.name}: ${lost.problem}`);
  }
  throw new ServiceError(`the service ended as it started; \`journalctl -u ${service.name}\` shows why`);
}

/** A node without a cluster has nothing to boot yet. */
function hasBooted({ cluster, readiness }: PilotReport): boolean {
  return readiness === null ? cluster === null : !BOOTING.includes(readiness.phase);
}
