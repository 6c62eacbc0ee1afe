/** Turns the facts about a node into problems, each with a remedy. It performs no I/O. */
import { join } from 'node:path';
import { counted } from '../../formats/quantity-text.ts';
import { checkUpstream } from '../ops/upstream-status.ts';
import { MAX_CLOCK_ERROR_MS } from '../base/signed-request.ts';
import { checkExpiries, type Expiry } from './expiry.ts';
import { checkHandovers } from './handover-checks.ts';
import { UPGRADE_ADVICE } from '../net/greeting.ts';
import { labelOf } from './node-report.ts';
import { explainOutages } from './outages.ts';
import { checkReachability, listDown, listOutages, type Probes } from './reachability.ts';
import { adviseRemovedNode, explainRefusal } from './refusal.ts';
import { stopVerdictOf } from './stop-verdict.ts';
import { formatEndpoint, type Endpoint } from '../folder/settings-schema.ts';
import type { NodeSettings } from '../folder/settings.ts';
import { HOST_TYPES } from '../../core/economy/api-keys/state.ts';
import { CLUSTER } from '../../core/governance/documents/documents.ts';
import { codeOf, explain, type Reason } from '../../core/wording/reason.ts';
import { isAdvice } from '../ops/governance-report.ts';
import { dueTo, error, warning, type Problem } from '../ops/problem.ts';

const WARN_CLOCK_MS = 2_000;
const UNCOUNTED_MS = 3_600_000;
const LOW_DISK_BYTES = 1e9;

export type { Problem };

export interface Facts extends Probes {
  readonly folder: string;
  readonly settings: NodeSettings | null;
  /** The ports that a stopped node will need, each with its key in node.yaml and the error code of listening there. */
  readonly ports: readonly (Endpoint & { readonly key: string; readonly failure: string | null })[];
  readonly expiries: readonly Expiry[];
  /** `dataBytes` is the size of the stored pods and published models. */
  readonly disk: { readonly freeBytes: number; readonly totalBytes: number; readonly dataBytes: number };
  readonly isKeyExposed: boolean;
  readonly damagedLogs: readonly string[];
}

/** Returns errors before warnings. */
export function diagnose(facts: Facts): Problem[] {
  const checks = [
    checkCopies,
    checkMembership,
    checkPorts,
    checkReachability,
    checkClocks,
    checkDisk,
    checkData,
    checkBilling,
    checkModels,
    checkUpstreams,
    checkExpiries,
    checkUpkeep,
    checkGovernance,
  ];
  const problems = [
    ...checks.flatMap((check) => [...check(facts)]),
    ...(facts.report?.service?.problems ?? []),
  ];
  problems.sort((left, right) => +(left.severity === 'warning') - +(right.severity === 'warning'));
  if (facts.report === null) return problems;
  return (
    explainRefusal(problems, facts, facts.report) ??
    explainOutages(problems, listOutages(facts), facts.report)
  );
}

/** Reports the effects of a copied folder: two processes with one key, and API keys that may have been revoked. */
function* checkCopies(facts: Facts): Generator<Problem> {
  const { report } = facts;
  for (const conflict of report?.keyConflicts ?? [])
    yield error(
      'membership',
      `Two running nodes use the key of ${labelOf(conflict)}, so one is a copy. The node at ${conflict.accepted} is accepted, and the one at ${conflict.refused} is refused.`,
      'Stop the copy and delete its folder. To add that machine, give it its own key with `watershed node init`.',
    );
  const count = report?.unverifiedApiKeys ?? 0;
  if (count > 0)
    yield dueTo(
      listDown(facts, HOST_TYPES),
      warning(
        'disk',
        `This gateway refuses ${count} API ${count === 1 ? 'key' : 'keys'}. Its folder is new, moved or restored, and no other node has confirmed that it knows all revocations.`,
        'Start all other nodes. If there are none or this persists, the owners must replace the keys with `watershed key revoke` and `watershed key create`.',
      ),
    );
}

function* checkMembership(facts: Facts): Generator<Problem> {
  const { report, folder, settings } = facts;
  if (report === null) return;
  const { cluster, admittedMs, standing, readiness } = report;
  const join = `watershed node join ${folder} INVITATION`;
  if (cluster === null)
    yield error(
      'membership',
      'The node belongs to no cluster.',
      `Run \`watershed cluster found\`, or: ${join}`,
    );
  else if (standing === 'removed')
    yield error(
      'membership',
      'The operators have removed this node.',
      `A new node needs a new key. As for this one, ${adviseRemovedNode(report)}.`,
    );
  else if (standing === 'leaving')
    yield warning(
      'membership',
      `The node is handing over its data to leave ${cluster}.`,
      'Wait for `watershed node leave` to finish, or restart the node to cancel.',
    );
  else if (report.joining !== undefined) yield describeJoinError(report.joining.fault, settings);
  else if (standing === 'left')
    yield error('membership', `The node has left ${cluster}.`, `To return, run: ${join}`);
  else if (admittedMs === null)
    yield error(
      'membership',
      `The node is not admitted to ${cluster} yet.`,
      'Ask the operators to run `watershed cluster sign`.',
    );
  else if (readiness?.phase === 'refused')
    yield error(
      'membership',
      'The other members refuse this node. The operators have probably removed it.',
      `Ask them to check \`watershed decisions\`. If this node was removed, ${adviseRemovedNode(report)}.`,
    );
  else if (readiness?.phase === 'isolated')
    yield describeIsolation(facts, `The node is alone: ${readiness.reason}.`);
  else if (readiness !== null && !readiness.isReady && !['recovering', 'stalled'].includes(readiness.phase))
    yield error('process', `The node is not ready: ${readiness.reason}.`, 'If this persists, read its log.');
}

function describeIsolation(facts: Facts, message: string): Problem {
  if (facts.members.some(({ probe, incompatibility }) => probe?.failure === null && !incompatibility))
    return error(
      'membership',
      message,
      'Members accept connections but do not answer this node. Check their logs, the clocks, and that they can reach its address.',
    );
  return dueTo(
    listDown(facts),
    error('membership', message, 'Restore the connection to at least one member.'),
  );
}

function describeJoinError(problem: Reason | null, settings: NodeSettings | null): Problem {
  if (problem === null)
    return error(
      'membership',
      'The node is admitted, but has not joined yet.',
      'Let it run for a minute, and check again.',
    );
  if (codeOf(problem) !== 'address-unreachable' || !settings?.address)
    return error(
      'membership',
      `The node is admitted, but cannot join: ${explain(problem)}.`,
      'Check that a member is running, and that the two nodes can reach each other. The node keeps trying.',
    );
  const { address, listen = address, roles } = settings;
  const alternative = roles.every((role) => role === 'compute')
    ? ' With `address: none`, a compute node needs no open port.'
    : '';
  return error(
    'membership',
    `The node is admitted, but the cluster cannot connect to it at ${formatEndpoint(address)}. The port is closed, or the address is wrong.`,
    `Forward TCP port ${address.port} on the router to port ${listen.port} of this machine, and allow it in the firewall. The node then joins automatically. Otherwise, correct \`address\` in node.yaml and restart.${alternative}`,
  );
}

export function describeListenFailure(code: string, key: string): string {
  const isSection = key === 'users' || key === 'metrics';
  const host = isSection ? `${key}.host` : key;
  const port = isSection ? `${key}.port` : key;
  const remedies: Readonly<Record<string, string>> = {
    EADDRINUSE: `Stop the program that uses the port, or change \`${port}\` in node.yaml.`,
    EADDRNOTAVAIL: `This machine does not have that address. Correct \`${host}\` in node.yaml.`,
    EACCES: `Ports below 1024 need privileges. Choose a higher one for \`${port}\` in node.yaml.`,
  };
  return remedies[code] ?? `Correct \`${key}\` in node.yaml.`;
}

function* checkPorts({ ports }: Facts): Generator<Problem> {
  for (const { key, failure, ...at } of ports)
    if (failure !== null)
      yield error(
        'port',
        `The node cannot listen on ${formatEndpoint(at)} (${failure}).`,
        describeListenFailure(failure, key),
      );
}

function* checkGovernance({ report }: Facts): Generator<Problem> {
  for (const found of report?.governance?.warnings ?? [])
    if (!isAdvice(found)) yield warning('governance', found.message, found.remedy);
  const validators = report?.service?.removal?.beforeVote?.lost ?? [];
  for (const { id, scope, closesMs } of report?.governance?.votes ?? [])
    if (Date.now() > closesMs + UNCOUNTED_MS)
      yield dueTo(
        scope === CLUSTER ? validators : [],
        warning(
          'governance',
          `Proposal ${id.slice(0, 8)} has waited over an hour for its count.`,
          `Start the validators that this command names: watershed decisions${scope === CLUSTER ? '' : ' --scope council'}`,
        ),
      );
}

function* checkClocks({ members, report }: Facts): Generator<Problem> {
  const remedy = 'Turn on time synchronisation (NTP), e.g. with `timedatectl set-ntp true`';
  const admittedMs = report?.admittedMs ?? 0;
  if (admittedMs > Date.now())
    yield error(
      'clock',
      `The clock is behind the start of the node's admission, ${new Date(admittedMs).toISOString()}.`,
      `${remedy}.`,
    );
  const offsets = members.flatMap((member) => {
    const { probe } = member;
    return probe?.failure === null && probe.clockOffsetMs !== null
      ? [{ member, offsetMs: probe.clockOffsetMs }]
      : [];
  });
  const skewed = offsets.filter(({ offsetMs }) => Math.abs(offsetMs) >= WARN_CLOCK_MS);
  const problemOf = (whose: string, offsetMs: number, others: string, where: string): Problem => {
    const gap = `${Math.round(Math.abs(offsetMs) / 1_000)} s ${offsetMs > 0 ? 'ahead of' : 'behind'}`;
    const make = Math.abs(offsetMs) >= MAX_CLOCK_ERROR_MS ? error : warning;
    return make('clock', `The clock of ${whose} is ${gap} ${others}.`, `${remedy}, on ${where}.`);
  };
  // If several members' clocks agree with each other but not with this machine's, the local clock is wrong.
  const isOwn =
    offsets.length > 1 &&
    offsets.every(({ offsetMs }) => Math.abs(offsetMs - offsets[0]!.offsetMs) < WARN_CLOCK_MS);
  if (isOwn && skewed.length === offsets.length)
    yield problemOf('this machine', -offsets[0]!.offsetMs, 'the other members', 'this machine');
  else
    for (const { member, offsetMs } of skewed)
      yield problemOf(labelOf(member), offsetMs, "this machine's", 'both machines');
}

function* checkDisk({ disk, report, settings, damagedLogs }: Facts): Generator<Problem> {
  const free = `${Math.floor(disk.freeBytes / 1e6)} MB`;
  const remedy = 'Free some space or enlarge the disk. Old journal-*.jsonl files are safe to delete.';
  const promised = (settings?.podStorage?.size ?? 0) - disk.dataBytes;
  if (report?.isDiskFull === true || disk.freeBytes < 1e6)
    yield error('disk', 'The disk is full, so the node refuses writes.', remedy);
  else if (disk.freeBytes < LOW_DISK_BYTES) yield warning('disk', `The disk has only ${free} free.`, remedy);
  else if (disk.freeBytes < promised)
    yield warning(
      'disk',
      `The node offers more space for pods than the ${free} that are free.`,
      'Lower `podStorage.size` in node.yaml, or enlarge the disk.',
    );
  const stalledMs = report?.diskStalledMs ?? null;
  if (stalledMs !== null)
    yield error(
      'disk',
      `The disk is stalled: a write has waited for ${Math.round(stalledMs / 1_000)} s.`,
      'Check the disk, its load and the kernel log. The node continues by itself once the disk responds.',
    );
  for (const problem of report?.diskFaults ?? [])
    yield error(
      'disk',
      `The node cannot repair its folder (${problem}).`,
      'Correct the cause, and check the disk. The node tries again, and only it can rewrite its records from memory.',
    );
  for (const path of damagedLogs)
    yield warning(
      'disk',
      `The node found a damaged record log, and kept it as ${path}.`,
      'Check the disk and your data, then delete that file. The next start then erases the chunks that have no record.',
    );
}

function* checkData(facts: Facts): Generator<Problem> {
  const { report } = facts;
  const { damaged = 0, keyless = 0, unrepairable = 0 } = report?.pods ?? {};
  if (damaged > 0)
    yield error(
      'data',
      `The replicas of ${counted(damaged, 'pod')} are damaged.`,
      "Other hosts that have these pods repair them. Check this machine's disk.",
    );
  if (keyless > 0)
    yield warning(
      'data',
      `The node lacks the keys of ${counted(keyless, 'pod')}.`,
      'Other hosts that have these keys send them again.',
    );
  if (unrepairable > 0)
    yield error(
      'data',
      `No live host is known to have the missing data or keys of ${counted(unrepairable, 'pod')}.`,
      'Start the other pod hosts. If that does not help, restore a backup with its key file, or have the owners write these pods again. `watershed node backup` names them.',
    );
  yield* checkHandovers(report);
  for (const { message, remedy, needsHosts } of stopVerdictOf(report)?.reasons ?? [])
    if (remedy !== null)
      yield dueTo(needsHosts ? listDown(facts, ['pod-host']) : [], warning('data', message, remedy));
}

const GAP_REMEDIES = {
  'catching-up':
    'Wait before you stop another gateway. If this persists, run `watershed node status` on the others.',
  unreachable: 'Restore the connection, or have the operators remove a gateway that is permanently lost.',
} as const;

function* checkBilling(facts: Facts): Generator<Problem> {
  yield* facts.report?.debts ?? [];
  const gap = facts.report?.billing?.gap;
  const absent = gap?.cause === 'unreachable' ? listDown(facts, ['gateway']) : [];
  // A departure is a problem of its own.
  if (gap?.cause === 'catching-up' || gap?.cause === 'unreachable')
    yield dueTo(
      absent,
      warning('billing', `Bills may be incomplete: ${gap.message}. Refunds wait.`, GAP_REMEDIES[gap.cause]),
    );
}

function* checkModels({ folder, report }: Facts): Generator<Problem> {
  for (const { name, state, problem } of report?.models ?? []) {
    if (state === 'loading')
      yield warning(
        'model',
        `Model ${name} is still downloading or loading.`,
        "If this persists, read the node's log.",
      );
    if (problem === null) continue;
    yield error(
      'model',
      `Model ${name} is unavailable: ${problem.replace(/\s*\n\s*/g, ' ')}`,
      state === 'missing'
        ? 'The node keeps trying. Restart it if you change node.yaml or its environment.'
        : `Correct node.yaml and restart, or repair the model and run: watershed node update-model ${folder} ${name}`,
    );
  }
}

function checkUpstreams({ report }: Facts): Problem[] {
  return (report?.upstreams ?? []).flatMap((upstream) => [...checkUpstream(upstream)]);
}

function* checkUpkeep({ folder, report, members, isKeyExposed }: Facts): Generator<Problem> {
  if (isKeyExposed)
    yield warning(
      'settings',
      "Other users may be able to read the node's key.",
      `Run: chmod 600 ${join(folder, 'key.pem')}`,
    );
  if (report !== null && report.staleSettings.length > 0)
    yield warning(
      'settings',
      `Changes to node.yaml are not in effect: ${report.staleSettings.join(', ')}.`,
      'Restart the node.',
    );
  for (const member of members)
    if (member.incompatibility !== null)
      yield dueTo(
        [member.id],
        error('release', `${labelOf(member)}: ${member.incompatibility}`, UPGRADE_ADVICE),
      );
}
