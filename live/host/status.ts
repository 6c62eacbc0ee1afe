/** Collects the status of the node in a folder, whether or not it runs. diagnosis.ts turns the facts into problems. */
import { existsSync, readdirSync, statfsSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { KeyError, readIdentity, type Identity } from '../base/identity.ts';
import type { UpstreamReport } from '../ops/upstream-status.ts';
import { listDamagedLogs } from '../devices/record-log.ts';
import { AdminError, callAdmin, NodeNotRunning, OtherProtocol } from '../folder/admin-socket.ts';
import { checkCertificateSource, judgeCertificate } from './certificate-status.ts';
import { diagnose, type Facts, type Problem } from './diagnosis.ts';
import type { Expiry } from './expiry.ts';
import { describeDeniedFiles, findDeniedFiles } from './file-access.ts';
import { addressOf, portsOf } from '../folder/node-config.ts';
import { reportRunning, reportStored, type BillingReport, type NodeReport } from './node-report.ts';
import { UPGRADE_ADVICE } from '../net/greeting.ts';
import type { CapacityReport } from '../ops/capacity-log.ts';
import type { GovernanceReport } from '../ops/governance-report.ts';
import type { Diagnosis } from '../ops/service-check.ts';
import type { AdminHost } from './admin-host.ts';
import type { ModelReport } from './pinned-models.ts';
import { probeNode, probePort, probeRefusal, type Probe } from './probes.ts';
import { hasJoined, type ProbedMember } from './reachability.ts';
import { listRestoreNotes } from './restore-note.ts';
import type { Note } from '../ops/problem.ts';
import { findService } from '../systemd/installation.ts';
import { stopVerdictOf, type StopVerdict } from './stop-verdict.ts';
import { readSettings, SETTINGS_FILE, SettingsError, type NodeSettings } from '../folder/settings.ts';
import { findLosses } from '../devices/folder-inspection.ts';
import { describeLoss, readLoss } from '../devices/loss.ts';
import { findDamagedFiles } from '../devices/spare-files.ts';
import { QUICK_PAGES } from '../devices/usage-repair.ts';
import { hasConfigFile } from '../../migrations/nodes/pilots.ts';

const REPLY_MS = 10_000;
/** In a larger cluster, only this many members are contacted, unhealthy ones first. */
const MAX_PROBES = 32;

/** The output of `node status --json`. */
export interface NodeStatus extends Pick<NodeReport, 'pid'> {
  readonly name: string | null;
  readonly id: string;
  readonly release: string | null;
  readonly cluster: string | null;
  readonly address: string | null;
  /** `down`, `unresponsive`, `waiting` (for a cluster), or a phase of `Readiness`. */
  readonly state: string;
  readonly members: readonly ProbedMember[];
  readonly models: readonly ModelReport[];
  readonly upstreams: readonly UpstreamReport[];
  /** Whether an ordinary member's request for each model would be routed. */
  readonly routes: Diagnosis['routes'];
  /** The accounts that use the node. Null unless it runs as a member. */
  readonly capacity: CapacityReport | null;
  /** The pod hosts and key hosts that are refused because they have another protocol number. */
  readonly olderHosts: readonly string[];
  readonly expiries: readonly Expiry[];
  readonly disk: Facts['disk'];
  /** The cluster's open votes and governance warnings. Null unless the node runs as a member. */
  readonly governance: GovernanceReport | null;
  /** Null unless the node is a running pod host. */
  readonly pods: NonNullable<NodeReport['pods']> | null;
  /** Whether the node can be stopped now. Null if it is not running. */
  readonly stop: StopVerdict | null;
  /** Null unless the node runs and its cluster has a ledger. */
  readonly billing: BillingReport | null;
  readonly problems: readonly Problem[];
  readonly notes: readonly Note[];
}

/** Throws SettingsError or KeyError if the folder is not a node's. */
export async function statusOf(folder: string): Promise<NodeStatus> {
  const problems: Problem[] = [];
  const fail = failInto(problems);
  const denied = findDeniedFiles(folder);
  if (denied !== null) {
    const { message, remedy } = describeDeniedFiles(folder, denied);
    // This command cannot go on without the node's key and contents.
    const isNeeded = (path: string): boolean =>
      path === folder || ['key.pem', 'contents'].includes(basename(path));
    if (process.geteuid?.() !== 0 && denied.paths.some(isNeeded)) throw new KeyError(`${message} ${remedy}`);
    fail('disk', message, remedy);
  }
  const unreadable = (denied === null ? findDamagedFiles(folder) : []).find(
    (name) => name === 'key.pem' || name === SETTINGS_FILE,
  );
  if (unreadable !== undefined)
    throw new KeyError(
      `${join(folder, unreadable)} is damaged or missing; start or restart the node, which restores it from its spare copy`,
    );
  let settings: NodeSettings | null = null;
  try {
    if (!hasConfigFile(folder)) settings = readSettings(folder);
  } catch (error) {
    if (!(error instanceof SettingsError) || !existsSync(join(folder, SETTINGS_FILE))) throw error;
    fail('settings', error.message, 'Correct the file. The node cannot start with it.');
  }
  const identity = readIdentity(folder);
  let report: NodeReport | null = null;
  let state = 'down';
  try {
    report = await callAdmin<NodeReport>(folder, 'GET', '/status', undefined, REPLY_MS);
    state = report.readiness?.phase ?? (report.cluster === null ? 'waiting' : 'loading');
  } catch (error) {
    if (!(error instanceof AdminError)) throw error;
    if (error instanceof NodeNotRunning)
      fail('process', 'The node is not running.', `Start it: ${startCommandOf(folder)}`);
    else {
      state = 'unresponsive';
      if (error instanceof OtherProtocol) fail('release', error.message, UPGRADE_ADVICE);
      else fail('process', error.message, 'Restart the node if this persists.');
    }
  }
  try {
    // A running node has its records in memory, and reports what it cannot repair.
    const losses =
      state === 'down' && denied === null
        ? findLosses(folder, QUICK_PAGES)
        : describeLoss(folder, readLoss(folder));
    for (const { message, remedy } of losses) fail('data', message, remedy);
    if (denied === null) report ??= reportStored(folder, identity);
  } catch (error) {
    fail('disk', (error as Error).message, 'Restore a backup, unless the message names another remedy.');
  }
  const address = settings === null ? null : addressOf(settings);
  const ports = state === 'down' && settings !== null ? await probePorts(settings) : [];
  const disk = diskOf(folder, measureContents(folder));
  const facts = await completeFacts({ folder, settings, report, ports, disk }, identity, problems);
  const { members, expiries } = facts;
  return {
    name: report?.name ?? settings?.name ?? null,
    id: identity.id,
    release: report?.release ?? null,
    cluster: report?.cluster ?? null,
    pid: report?.pid ?? null,
    address,
    state,
    members,
    expiries,
    disk,
    models: report?.models ?? [],
    upstreams: report?.upstreams ?? [],
    routes: report?.service?.routes ?? [],
    capacity: report?.service?.capacity ?? null,
    olderHosts: report?.service?.olderHosts ?? [],
    governance: report?.governance ?? null,
    pods: report?.pods ?? null,
    stop: stopVerdictOf(report),
    billing: report?.billing ?? null,
    problems: [...problems, ...checkCertificateSource(folder), ...diagnose(facts)],
    notes: [
      ...(denied === null && report?.isClosed !== true ? listRestoreNotes(folder) : []),
      ...(report?.notes ?? []),
    ],
  };
}

/** Runs the same diagnosis inside the node, for its metrics and dashboard. */
export async function diagnoseRunning(host: AdminHost): Promise<Diagnosis> {
  const { folder, identity, settings } = host;
  const report = await reportRunning(host);
  // Measuring every file would block the node.
  const disk = diskOf(folder, report.pods?.bytes ?? 0);
  const problems: Problem[] = [];
  for (const { message, remedy } of describeLoss(folder, readLoss(folder)))
    failInto(problems)('data', message, remedy);
  const facts = await completeFacts({ folder, settings, report, ports: [], disk }, identity, problems);
  return { routes: report.service?.routes ?? [], problems: [...problems, ...diagnose(facts)] };
}

/** Probes the members and reads the folder. The certificate's problems are added to `problems`. */
async function completeFacts(
  known: Pick<Facts, 'folder' | 'settings' | 'report' | 'ports' | 'disk'>,
  identity: Identity,
  problems: Problem[],
): Promise<Facts> {
  const { folder, settings, report } = known;
  const [members, ownProbe] = await Promise.all([
    probeMembers(identity, report),
    report?.readiness && settings !== null
      ? probeIfPossible(identity, identity.id, addressOf(settings))
      : null,
  ]);
  const certificate = judgeCertificate(folder, settings, report);
  problems.push(...certificate.problems);
  return {
    ...known,
    members,
    ownProbe,
    expiries: [...(report?.expiries ?? []), ...certificate.expiries],
    isKeyExposed: process.platform !== 'win32' && (statSync(join(folder, 'key.pem')).mode & 0o077) !== 0,
    damagedLogs: listDamagedLogs(folder),
  };
}

function startCommandOf(folder: string): string {
  const service = findService(folder);
  return service?.isInstalled ? `sudo systemctl start ${service.name}` : `watershed node start ${folder}`;
}

function failInto(problems: Problem[]): (area: Problem['area'], message: string, remedy: string) => void {
  return (area, message, remedy) => void problems.push({ severity: 'error', area, message, remedy });
}

function probeMembers(identity: Identity, report: NodeReport | null): Promise<ProbedMember[]> {
  const members = report?.members ?? [];
  const chosen = members
    .filter(({ state }) => state !== 'left')
    .sort((left, right) => +(left.state === 'alive') - +(right.state === 'alive'))
    .slice(0, MAX_PROBES);
  const isJoined = hasJoined(report);
  return Promise.all(
    members.map(async (member) => {
      const { id, address, state, hasExpired } = member;
      const probe = chosen.includes(member) ? await probeIfPossible(identity, id, address) : null;
      const isSilent = probe?.failure === null && state !== 'alive' && !hasExpired;
      const isRefusing = isSilent && isJoined && (await probeRefusal(identity, id, address));
      return { ...member, probe, isRefusing };
    }),
  );
}

async function probeIfPossible(identity: Identity, id: string, address: string): Promise<Probe | null> {
  return /^https?:\/\//.test(address) ? probeNode(identity, id, address) : null;
}

async function probePorts(settings: NodeSettings): Promise<Facts['ports']> {
  return Promise.all(portsOf(settings).map(async (one) => ({ ...one, failure: await probePort(one) })));
}

function diskOf(folder: string, dataBytes: number): Facts['disk'] {
  const { bavail, blocks, bsize } = statfsSync(folder);
  return { freeBytes: bavail * bsize, totalBytes: blocks * bsize, dataBytes };
}

function measureContents(folder: string): number {
  const contents = join(folder, 'contents');
  const sizes = (existsSync(contents) ? readdirSync(contents) : []).map(
    (name) => statSync(join(contents, name), { throwIfNoEntry: false })?.size ?? 0,
  );
  return sizes.reduce((sum, size) => sum + size, 0);
}
