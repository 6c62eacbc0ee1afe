/** Collects the status of the node in a folder, whether or not it runs. diagnosis.ts turns the facts into problems. */
import { X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statfsSync, statSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { KeyError, readIdentity, type Identity } from '../base/identity.ts';
import { listDamagedLogs } from '../devices/record-log.ts';
import { AdminError, callAdmin, NodeNotRunning } from '../folder/admin-socket.ts';
import { diagnose, type Facts, type Problem, type ProbedMember } from './diagnosis.ts';
import type { Expiry } from './expiry.ts';
import { describeDeniedFiles, findDeniedFiles } from './file-access.ts';
import { addressOf, listenerOf } from '../folder/node-config.ts';
import { reportStored, type BillingReport, type NodeReport, type UpstreamReport } from './node-report.ts';
import type { GovernanceReport } from '../ops/governance-report.ts';
import type { ModelReport } from './pinned-models.ts';
import { probeNode, probePort, type Probe } from './probes.ts';
import { stopVerdictOf, type StopVerdict } from './stop-verdict.ts';
import {
  OLD_CONFIG_FILE,
  readSettings,
  SETTINGS_FILE,
  SettingsError,
  type NodeSettings,
} from '../folder/settings.ts';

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
  readonly expiries: readonly Expiry[];
  readonly disk: Facts['disk'];
  /** The cluster's open votes and governance warnings. Null unless the node runs as a member. */
  readonly governance: GovernanceReport | null;
  /** Null unless the node is a running pod host. */
  readonly pods: NonNullable<NodeReport['pods']> | null;
  /** Whether the node can be stopped now. Null if it is not running, or runs release 0.3.0 or earlier. */
  readonly stop: StopVerdict | null;
  /** Null unless the node runs and its cluster has a ledger. */
  readonly billing: BillingReport | null;
  readonly problems: readonly Problem[];
}

/** Throws SettingsError or KeyError if the folder is not a node's. */
export async function statusOf(folder: string): Promise<NodeStatus> {
  const problems: Problem[] = [];
  const fail = (area: Problem['area'], message: string, remedy: string): void =>
    void problems.push({ severity: 'error', area, message, remedy });
  const denied = findDeniedFiles(folder);
  if (denied !== null) {
    const { message, remedy } = describeDeniedFiles(folder, denied);
    // This command cannot go on without the node's key and contents.
    const isNeeded = (path: string): boolean =>
      path === folder || ['key.pem', 'contents'].includes(basename(path));
    if (process.geteuid?.() !== 0 && denied.paths.some(isNeeded)) throw new KeyError(`${message} ${remedy}`);
    fail('disk', message, remedy);
  }
  let settings: NodeSettings | null = null;
  try {
    // A folder of an earlier `watershed live` has no node.yaml until its next start.
    if (!existsSync(join(folder, OLD_CONFIG_FILE))) settings = readSettings(folder);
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
      fail('process', 'The node is not running.', `Start it: watershed node start ${folder}`);
    else {
      state = 'unresponsive';
      fail('process', error.message, 'Restart the node if this persists.');
    }
  }
  try {
    if (denied === null) report ??= reportStored(folder, identity);
  } catch (error) {
    fail('disk', (error as Error).message, 'Restore a backup, unless the message names another remedy.');
  }
  const address = settings === null ? null : addressOf(settings);
  const isListening = (report?.readiness ?? null) !== null;
  const [members, ownProbe, ports] = await Promise.all([
    probeMembers(identity, report),
    isListening && address !== null ? probeIfPossible(identity, identity.id, address) : null,
    state === 'down' && settings !== null ? probePorts(settings) : [],
  ]);
  const expiries = [...(report?.expiries ?? []), ...userCertificateOf(folder, settings, fail)];
  const disk = diskOf(folder);
  const isKeyExposed = process.platform !== 'win32' && (statSync(join(folder, 'key.pem')).mode & 0o077) !== 0;
  const damagedLogs = listDamagedLogs(folder);
  const facts = {
    folder,
    settings,
    report,
    members,
    ownProbe,
    ports,
    expiries,
    disk,
    isKeyExposed,
    damagedLogs,
  };
  return {
    name: report?.name ?? settings?.name ?? null,
    id: identity.id,
    release: report?.release ?? null,
    cluster: report?.cluster ?? null,
    pid: report?.pid ?? null,
    ...{ address, state, members, expiries, disk },
    models: report?.models ?? [],
    upstreams: report?.upstreams ?? [],
    governance: report?.governance ?? null,
    pods: report?.pods ?? null,
    stop: stopVerdictOf(report),
    billing: report?.billing ?? null,
    problems: [...problems, ...diagnose(facts)],
  };
}

function probeMembers(identity: Identity, report: NodeReport | null): Promise<ProbedMember[]> {
  const members = report?.members ?? [];
  const chosen = members
    .filter(({ state }) => state !== 'left')
    .sort((left, right) => +(left.state === 'alive') - +(right.state === 'alive'))
    .slice(0, MAX_PROBES);
  return Promise.all(
    members.map(async (member) => ({
      ...member,
      probe: chosen.includes(member) ? await probeIfPossible(identity, member.id, member.address) : null,
    })),
  );
}

async function probeIfPossible(identity: Identity, id: string, address: string): Promise<Probe | null> {
  return /^https?:\/\//.test(address) ? probeNode(identity, id, address) : null;
}

async function probePorts(settings: NodeSettings): Promise<Facts['ports']> {
  const { users, metrics, listen } = settings;
  const wanted = Object.entries({
    [listen === undefined ? 'address' : 'listen']: listenerOf(settings),
    users,
    metrics,
  });
  const probed = wanted.flatMap(([key, at]) => (at ? [{ key, host: at.host, port: at.port }] : []));
  return Promise.all(probed.map(async (one) => ({ ...one, failure: await probePort(one) })));
}

function userCertificateOf(
  folder: string,
  settings: NodeSettings | null,
  fail: (area: Problem['area'], message: string, remedy: string) => void,
): Expiry[] {
  const users = settings?.users;
  if (users === undefined) return [];
  const { certificateFile, proxy, plainHttp } = users;
  const file = resolve(folder, certificateFile ?? 'users-cert.pem');
  if (certificateFile === undefined && (proxy !== undefined || plainHttp === true || !existsSync(file)))
    return [];
  const remedy =
    certificateFile === undefined
      ? `delete ${file}, send the node SIGHUP, and give the new file to your users`
      : `renew ${file}; the node reloads it`;
  try {
    const untilMs = Date.parse(new X509Certificate(readFileSync(file)).validTo);
    // Public authorities issue certificates for 90 days, and their clients renew them with 30 days left.
    return [{ what: 'the certificate of the user port', untilMs, remedy, warnDays: 21 }];
  } catch {
    fail('settings', `${file} is not a readable PEM certificate.`, 'Correct users.certificateFile.');
    return [];
  }
}

function diskOf(folder: string): Facts['disk'] {
  const { bavail, blocks, bsize } = statfsSync(folder);
  const contents = join(folder, 'contents');
  const sizes = (existsSync(contents) ? readdirSync(contents) : []).map(
    (name) => statSync(join(contents, name), { throwIfNoEntry: false })?.size ?? 0,
  );
  return {
    freeBytes: bavail * bsize,
    totalBytes: blocks * bsize,
    dataBytes: sizes.reduce((sum, size) => sum + size, 0),
  };
}
