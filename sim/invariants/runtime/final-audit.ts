import { POD_WRITE } from '../../../core/schema/kinds.ts';
import type { CodedReason } from '../../../core/wording/reason.ts';
import type { BillTask, ModelTask, PodTask } from '../../people/final-audit.ts';
import type { OwnedPod } from '../../people/pods/owned-pod.ts';
import type { SharingAudit } from '../../people/pods/sharing-audit.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { mayLackMajority } from '../fault-model/pod-hosts.ts';
import { isSettled } from '../fault-model/settled.ts';
import { hasConsentRoom, isDue } from '../pods/replication/expected-service.ts';
import { knowsWrite } from '../pods/support/record-order.ts';
import { allows, applicablePolicies } from '../support/pod-policies.ts';
import { COMMUNITY, PEER } from '../support/constants.ts';
import { Guarantee, isCovered, OK } from '../support/invariant.ts';
import { isMemberOnDisk } from '../support/written-membership.ts';
import { surelyHasTrust } from '../trust/attested-trust.ts';
import { mayBeSuspended } from '../fault-model/restrictions.ts';
import { podHostsOf, canRead, copyOn, hasLostChunk, storedVersionsOf } from '../support/stored-data.ts';
import { mayBeExpired, mayLackRoom } from '../fault-model/replicas.ts';
import { isDrained } from '../fault-model/orders.ts';

/** The reason for rejecting a candidate that was tried and failed. */
const REJECTED_REFUSED = 8;

/** Judges the final audit. A task is excused only if the disks and the nodes still in service cannot fulfil it. */
export class FinalAuditCheck extends Guarantee {
  readonly name = 'final-audit';
  readonly holds = onceSettled();
  readonly promise =
    'within five minutes after every fault has ended, each gateway serves every model and pod that it may, owners can write, share and revoke, the gateways that keep an account list all its receipts, and no reply is marked as stale or incomplete';
  readonly watches = { ticks: true } as const;
  /** True until every task is done or excused, or the deadline has passed. */
  isWaiting = false;
  private isOver = false;

  override onTick(world: World): void {
    const { fromUs, untilUs, models, pods, bills, sharings } = world.finalAudit;
    this.isWaiting = fromUs < Infinity && !this.isOver;
    if (!this.isWaiting || world.nowUs < fromUs) return;
    const errors = [
      ...models.map((task) => findModelError(world, task)),
      ...pods.map((task) => findPodError(world, task)),
      ...bills.map((task) => findBillError(world, task)),
      ...[...sharings.values()].map((sharing) => findSharingError(world, sharing)),
    ];
    const open = errors.filter((error) => typeof error === 'string');
    const isPending = open.length > 0 || world.finalAudit.isSharing;
    if (isPending && world.nowUs < untilUs) return;
    this.isOver = true;
    this.isWaiting = false;
    this.checked += errors.filter((error) => error !== undefined).length;
    for (const error of open) this.violate(world, error);
  }
}

/** A description of the failure, null if the task succeeded, or undefined if it is excused. */
type Failure = string | null | undefined;

function isAble(world: World, machine: Machine, trust: number): boolean {
  return (
    machine.isUp &&
    isMemberOnDisk(world, machine) &&
    !isDrained(world, machine) &&
    surelyHasTrust(world, machine.peer, trust)
  );
}

function findModelError(world: World, task: ModelTask): Failure {
  const { gateway, ask, last } = task;
  if (last?.code === OK) return null;
  const server = world.machines.find((one) => hasModel(world, one, ask.model) && mayServe(world, task, one));
  // `debtors-warned` judges whether a refusal for debts is justified.
  if (server === undefined || citesDebts(last?.refused?.reason)) return undefined;
  if (
    last?.refused?.reason?.code === 'guest-quota' &&
    world.faultModel.isExceeded(['accounts'], { by: gateway.spec.cluster })
  )
    return undefined;
  if (metDefectiveVersion(world, task)) return undefined;
  const outcome = last?.refused?.detail ?? 'no answer';
  return `${gateway.spec.name} does not serve model ${ask.model}, although ${server.spec.name} can run it (${outcome})`;
}

/**
 * Returns true if every attempt failed at a node, and the publisher has released a version that always fails. Nodes keep
 * running it if no copy of the stable version is left. The recovery conditions judge which version they should run.
 */
function metDefectiveVersion({ scenario }: World, { ask, last }: ModelTask): boolean {
  const versions = scenario.models.find(({ name }) => name === ask.model)?.moves?.versions ?? [];
  const failures = last?.refused?.rejected.filter(({ reason }) => reason === REJECTED_REFUSED) ?? [];
  return (
    failures.length > scenario.parameters.retries && versions.some(({ failsPpm }) => failsPpm === 1_000_000)
  );
}

const DEBTS = ['unpaid-bills', 'rejected-debt'];

function citesDebts(reason: CodedReason['args'][number] | undefined): boolean {
  return typeof reason === 'object' && (DEBTS.includes(reason.code) || reason.args.some(citesDebts));
}

/** A distributed model may have been withdrawn or removed, so it counts only where it has answered the audit. */
function hasModel({ scenario, finalAudit }: World, { spec, peer }: Machine, model: string): boolean {
  const { moves, requiredMemoryBytes = Infinity } = scenario.models.find(({ name }) => name === model) ?? {};
  if (moves !== undefined)
    return finalAudit.models.some(({ ask, last }) => ask.model === model && last?.answer?.servedBy === peer);
  return spec.installedModels.includes(model) && (spec.compute?.gpuMemoryBytes ?? -1) >= requiredMemoryBytes;
}

function mayServe(world: World, { gateway, ask }: ModelTask, server: Machine): boolean {
  const { machines, peerings, writtenDecisions, nowUs } = world;
  const { model, minTrust, allowedRegions } = ask;
  const { region, cluster } = server.spec;
  // Routers below the level `community` may forward only tests (R8.1-2).
  const routerTrust = minTrust < PEER ? minTrust : COMMUNITY;
  const has = (of: Machine, type: 'index' | 'bridge', regions?: readonly string[]): boolean =>
    machines.some(
      (one) =>
        one.cluster === of.cluster &&
        one.spec.types.includes(type) &&
        (regions === undefined || isCovered(one.spec.region, regions)) &&
        isAble(world, one, routerTrust),
    );
  if (!isCovered(region, allowedRegions) || !isAble(world, server, minTrust)) return false;
  if (!isAble(world, gateway, routerTrust) || !has(gateway, 'index')) return false;
  if (server.cluster === gateway.cluster) return true;
  const home = gateway.spec.cluster;
  const peering = peerings.inForce(home, cluster, nowUs);
  return (
    peering?.exports[peering.between.indexOf(cluster)].some((one) => one === '*' || one === model) === true &&
    !writtenDecisions.isWithheld(cluster, model, nowUs) &&
    !writtenDecisions.isSuspended(home, cluster, nowUs) &&
    !writtenDecisions.isSuspended(cluster, home, nowUs) &&
    has(gateway, 'bridge') &&
    has(server, 'bridge', allowedRegions) &&
    has(server, 'index')
  );
}

function findPodError(world: World, { gateway, pod, last }: PodTask): Failure {
  const through = `through ${gateway.spec.name}`;
  if (last !== null && last.askedUs > pod.certifiedUs && last.code >= OK)
    return last.found.length === 0 ? null : `pod ${pod.name} is read ${through} after its certified deletion`;
  // A read need not return a write that was acknowledged after the read began.
  const writes = world.finalAudit.latestWrites(pod, last?.askedUs);
  if (pod.deletedUs < Infinity || mayBeExpired(world, pod) || writes.length === 0) return undefined;
  const hosts = podHostsOf(world, gateway.cluster);
  const mayHandle = (one: Machine): boolean =>
    isAble(world, one, COMMUNITY) &&
    applicablePolicies(world, pod).every((policy) => allows(policy, one.spec.region));
  if (writes.some(({ content }) => last?.found.includes(content!.hash))) {
    // A host that is out of service may have a write that the others lack.
    const isSure = hosts.every((host) => isAble(world, host, 1)) && !hasLostChunk(world, pod, hosts);
    if (!last!.mayBeStale) return null;
    if (cannotCatchUp(world, pod, hosts.filter(mayHandle))) return undefined;
    return isSure ? `reads of pod ${pod.name} ${through} are still marked as possibly stale` : undefined;
  }
  // `writes-survive` judges whether the loss of every replica was acceptable.
  const holder = world.machines.find(
    (one) =>
      mayHandle(one) &&
      !one.disk.isRotten(`pod/${pod.id}`) &&
      writes.some((write) => canRead(world, [one], write)),
  );
  if (holder === undefined || !mayHandle(gateway) || hasLostChunk(world, pod, hosts.filter(mayHandle)))
    return undefined;
  const outcome = last?.code === OK ? 'an older version' : `error ${last?.code}`;
  return `pod ${pod.name} cannot be read ${through}, although ${holder.spec.name} has its last write (${outcome})`;
}

/** Returns true if every holder among these hosts lacks a write and may have no room for it. Any reply is then stale. */
function cannotCatchUp(world: World, pod: OwnedPod, hosts: readonly Machine[]): boolean {
  const versions = storedVersionsOf(world, pod);
  const holders = hosts.filter((host) => copyOn(host, pod.id) !== null);
  const isBehind = (host: Machine): boolean =>
    versions.some(({ dot }) => !knowsWrite(copyOn(host, pod.id)!, dot));
  return holders.length > 0 && holders.every((host) => isBehind(host) && mayLackRoom(world, host, pod));
}

function findSharingError(world: World, { pod, offset, step, write, flow, visit }: SharingAudit): Failure {
  if (step === 'done') return null;
  if (step === 'revisit' && visit!.code === OK) return `pod ${pod.name} is read under a revoked grant`;
  const { nowUs, podOwners, client, machines, finalAudit } = world;
  const cluster = podOwners.clusterOf(pod.owner);
  const gateway = client.gatewayOf(pod.owner, cluster, offset);
  const up = podHostsOf(world, cluster);
  const gateways = machines.filter((one) => one.cluster === cluster && one.spec.types.includes('gateway'));
  // Every step stores something on the hosts, so it is due only where a write is.
  const operation = { gateway, pod, kind: POD_WRITE, origin: pod.owner, body: write!.body, atUs: nowUs };
  const isPossible =
    up.every((host) => isAble(world, host, 1)) &&
    gateways.every((one) => isAble(world, one, COMMUNITY)) &&
    (step !== 'visit' || !mayBeSuspended(world, pod, finalAudit.fromUs)) &&
    !mayLackMajority(world, cluster) &&
    isDue(world, operation, { up, isWhole: true }) &&
    (flow === null || hasConsentRoom(world, pod, [flow.proposer]));
  if (!isPossible || (nowUs >= finalAudit.untilUs && !isSettled(world, cluster, nowUs))) return undefined;
  const failed = pod.requests.findLast(({ code, askedUs }) => code > OK && askedUs >= finalAudit.fromUs);
  const cause = failed === undefined ? '' : ` (last error: ${failed.code})`;
  return `pod ${pod.name} ${SHARING_FAILURES[step]}${cause}`;
}

const SHARING_FAILURES = {
  write: 'cannot be written',
  share: 'cannot be shared',
  visit: 'is shared, but the reader does not get its last write',
  revoke: 'has a grant that cannot be revoked',
  revisit: 'has a revoked grant, but the reader is not told so',
};

function findBillError(world: World, { gateway, user, missing, isKeeper, isMarked }: BillTask): Failure {
  if (!isAble(world, gateway, 1)) return undefined;
  const who = world.identities.names[user];
  if (isKeeper === null) return `${gateway.spec.name} does not send ${who} a bill`;
  const mayBeAway = (one: Machine): boolean =>
    one.cluster === gateway.cluster && one.spec.types.includes('gateway') && !isAble(world, one, 1);
  // Without a member list, gateways do not exchange usage records.
  if (isMarked && gateway.node.given.detector === 'swim' && !world.machines.some(mayBeAway))
    return `${gateway.spec.name} still marks the bill of ${who} as possibly incomplete`;
  // `uses-kept` judges whether the loss of every copy was acceptable.
  const stored = [...missing].filter((id) =>
    world.machines.some(
      (one) =>
        one.cluster === gateway.cluster &&
        one.disk.records.has(`usage/${id}`) &&
        !one.disk.isRotten(`usage/${id}`) &&
        isAble(world, one, 1),
    ),
  );
  if (!isKeeper || stored.length === 0) return null;
  return `${gateway.spec.name} keeps the account of ${who}, but its bill lacks ${stored.length} receipts`;
}
