/** The options with which `node start` also creates a node, and founds or joins a cluster. Repeating them is safe. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fingerprintOf } from '../../core/board/shapes.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import { LiveIds } from '../../live/base/identity.ts';
import { clusterOf } from '../../live/cluster/board-replica.ts';
import { applyToCluster } from '../../live/cluster/enrolment.ts';
import { MAX_INVITATIONS, parseInvitation } from '../../live/cluster/invitations.ts';
import { invite } from '../../live/cluster/operations.ts';
import { readDocuments } from '../../live/folder/documents.ts';
import { readSettings, SETTINGS_FILE, SettingsError, type NodeSettings } from '../../live/folder/settings.ts';
import type { NodeRuntime } from '../../live/host/runtime.ts';
import { foundIn, readFounding, type FoundOptions } from '../cluster/found.ts';
import { readLine } from '../cluster/membership.ts';
import {
  printStepsAfterAdmission,
  printStepsAfterApplication,
  printStepsAfterFounding,
} from '../terminal/next-steps.ts';
import { escapeControls, printError, printNote } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { listIgnoredOptions } from './ignored-options.ts';
import { createNode, type InitOptions } from './init.ts';
import { start } from './start.ts';
import { repairFiles } from '../../live/devices/spare-files.ts';

export interface StartOptions extends Partial<InitOptions>, Omit<FoundOptions, 'name' | 'region'> {
  readonly join?: string;
  readonly found?: string;
  readonly clusterRegion?: string;
  readonly invitations?: number;
}

const FOUNDING_OPTIONS: readonly string[] = [
  'operators',
  'threshold',
  'set',
  'key',
  'trust',
  'runBy',
  'clusterRegion',
  'invitations',
];

/** Returns the exit code. Messages go to stderr, because stdout carries the node's JSON log. */
export async function setUpAndStart(folder: string, options: StartOptions): Promise<number> {
  await setUp(folder, options);
  const isNew = readDocuments(folder, new LiveIds([]))?.certificate === null;
  return start(folder, async (runtime) => {
    if (isNew) await printNextSteps(runtime, options);
  });
}

/** `node start` without options. A node that still waits for its first admission repeats how to get it. */
export function startAgain(folder: string): Promise<number> {
  return start(folder, async (runtime) => {
    const { live } = runtime;
    const isAdmitted = clusterOf(live)?.board.grants.has(live.driver.node.self);
    if (!isAdmitted && readDocuments(folder, new LiveIds([]))?.certificate === null)
      await printNextSteps(runtime, {});
  });
}

async function setUp(folder: string, options: StartOptions): Promise<void> {
  const { found, clusterRegion, invitations = 0 } = options;
  const given = Object.keys(options).filter((name) => name !== 'join' && name !== 'found');
  const ofFounding = given.filter((name) => FOUNDING_OPTIONS.includes(name));
  if (found === undefined && ofFounding.length > 0)
    throw new UsageError(`${flagsOf(ofFounding)}: only for use with --found`);
  if (invitations > MAX_INVITATIONS) throw new UsageError(`--invitations: the limit is ${MAX_INVITATIONS}`);
  for (const name of repairFiles(folder))
    printNote(`${name} was damaged or missing, and has been repaired; check the disk`);
  const ids = new LiveIds([]);
  const held = readDocuments(folder, ids)?.genesis;
  // Check the arguments first, so that a mistake leaves no folder behind.
  const invitation =
    options.join === undefined ? null : parseInvitation(await readLine(options.join), 'join');
  const founding =
    found === undefined || found === held?.cluster
      ? null
      : readFounding({ ...options, name: found, region: clusterRegion }, ['--found', '--cluster-region']);
  createIfMissing(folder, options);
  if (found !== undefined && found === held?.cluster)
    printNote(`${found} is already founded, so its operators and parameters stay as they are.`);
  else if (founding !== null) foundIn(folder, founding, options, printError);
  if (invitation === null) return;
  if (held !== undefined && genesisHash(ids, held) === invitation.genesis)
    return printNote(`the node has already applied. To apply again: watershed node join ${folder} LINE`);
  const { cluster } = await applyToCluster(folder, invitation);
  printError(`Applied to the cluster ${escapeControls(cluster)} (${fingerprintOf(invitation.genesis)}).`);
}

function createIfMissing(folder: string, options: StartOptions): void {
  const { region, address } = options;
  const file = join(folder, SETTINGS_FILE);
  if (existsSync(file)) noteIgnoredOptions(folder, options);
  else if (region === undefined || address === undefined)
    throw new UsageError(`${folder} holds no node yet; give --region and --address to create one`);
  else
    printError(
      `Created the node ${createNode(folder, { ...options, region, address }).name}. Its settings are in ${file}.`,
    );
}

function noteIgnoredOptions(folder: string, options: StartOptions): void {
  let settings: NodeSettings;
  try {
    settings = readSettings(folder);
  } catch (error) {
    // The start reports an invalid file.
    if (error instanceof SettingsError) return;
    throw error;
  }
  const ignored = listIgnoredOptions(folder, settings, options);
  if (ignored.length === 0) return;
  printNote(
    `${join(folder, SETTINGS_FILE)} exists, so these options are ignored, although they differ from it:`,
  );
  for (const { option, setting } of ignored)
    printError(`  ${flagsOf([option])}: change ${setting} in ${SETTINGS_FILE} instead`);
}

function flagsOf(names: readonly string[]): string {
  return names
    .map((name) => `--${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`)
    .join(', ');
}

async function printNextSteps(
  { live, users }: NodeRuntime,
  { invitations = 0 }: StartOptions,
): Promise<void> {
  const replica = clusterOf(live);
  if (replica === null) return;
  if (users !== null) {
    console.error(`\nOperators and users give this line as --gateway:\n${users.invitation}`);
    if (users.addressWarning !== null) printError(`warning: ${users.addressWarning}`);
    printError('To save it with a key: watershed cluster key DIR --save-gateway LINE');
  }
  if (invitations > 0) printError('\nEach of these lines lets one node apply within an hour, with --join:');
  for (let i = 0; i < invitations; i++) console.error((await invite(replica, {})).line);
  const fingerprint = fingerprintOf(live.identity.id);
  printError(`\nThis node's fingerprint is ${fingerprint}.`);
  const { board } = replica;
  if (board.grants.has(live.driver.node.self))
    printStepsAfterAdmission(board, (node) => board.grants.get(node)!.trust);
  else if (replica.isFounding) printStepsAfterFounding(fingerprint);
  else printStepsAfterApplication(fingerprint);
}
