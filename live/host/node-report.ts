/** What a node knows about itself and its cluster: from the running core, or from its folder while it is down. */
import { join, resolve } from 'node:path';
import { countKeysBeforeDisk } from '../../core/economy/api-keys/key-status.ts';
import { billingStatusOf } from '../../core/economy/usage/completeness.ts';
import { bitOfType, type MEMBER_STATES } from '../../core/membership/member.ts';
import { certificateOf, hasLeft, isDeparting } from '../../core/membership/affiliation.ts';
import { isStarted } from '../../core/membership/members.ts';
import { areHostsChanging, isNeededForKeys } from '../../core/node/majorities.ts';
import { VERSION } from '../../core/node/version.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Certificate, Seed } from '../../core/schema/admission-documents.ts';
import { AFFILIATION_KEY, MEMBERSHIP_KEY } from '../../core/schema/disk-records.ts';
import { NODE_TYPES } from '../../core/schema/manifest.ts';
import { isRemoved } from '../../core/trust/genesis.ts';
import { LiveIds, type Identity } from '../base/identity.ts';
import { RecordLog } from '../devices/record-log.ts';
import { RECORDS_FILE } from '../devices/stored-format.ts';
import type { ServedCertificate } from '../http/access/user-listener.ts';
import { describeGap, type DescribedGap } from '../http/economy/billing-gap.ts';
import type { KeyConflict } from '../net/instances.ts';
import { podHealthOf, type PodHealth } from '../node/pod-health.ts';
import { readinessOf, type Readiness } from '../node/readiness.ts';
import { governanceWarningsOf, openVotesOf, type GovernanceReport } from '../ops/governance-report.ts';
import { listDebtProblems } from '../ops/debt-checks.ts';
import { listRollbackNotes } from '../ops/rollback-checks.ts';
import { listMajorityNotes } from '../ops/majority-checks.ts';
import { listClockNotes, listEndedNotices } from '../ops/notice-notes.ts';
import type { Note, Problem } from '../ops/problem.ts';
import { listRecordNotes } from '../ops/record-notes.ts';
import { listReplicaNotes } from '../ops/replica-notes.ts';
import { listUpstreamNotes, reportUpstream, type UpstreamReport } from '../ops/upstream-status.ts';
import { listAwaitedMembers, rosterOf } from '../node/roster.ts';
import type { Diagnosis } from '../ops/service-check.ts';
import type { AdminHost } from './admin-host.ts';
import { readDocuments } from '../folder/documents.ts';
import { expiriesOf, expiriesOfNode, type Expiry } from './expiry.ts';
import type { ModelReport } from './pinned-models.ts';
import { readState } from '../cluster/state-file.ts';
import { clusterOf } from '../cluster/board-replica.ts';
import { liveBoard } from '../cluster/live-board.ts';
import { validCertificateOf } from '../../core/board/supply.ts';
import type { Reason } from '../../core/wording/reason.ts';

export interface MemberReport {
  readonly id: string;
  readonly name: string | null;
  readonly roles: readonly string[];
  readonly address: string;
  /** `unknown` for a seed or a former contact that the node has not heard of since it started. */
  readonly state: (typeof MEMBER_STATES)[number] | 'unknown';
  /** Set if the member's admission has expired. */
  readonly hasExpired?: true;
  /** Null until the nodes have exchanged their versions. */
  readonly release: string | null;
  /** Why this member's release cannot work with this node's, or null. */
  readonly incompatibility: string | null;
}

export interface BillingReport {
  /** Why this gateway marks its bills as possibly incomplete, or null. */
  readonly gap: DescribedGap | null;
  /** True if other gateways have all of this node's usage records. */
  readonly isReplicated: boolean;
}

export interface NodeReport {
  /** Null unless the core is running. */
  readonly name: string | null;
  readonly release: string;
  /** Null while the node is down. */
  readonly pid: number | null;
  /** Null until the node has founded or joined a cluster. */
  readonly cluster: string | null;
  /** Null unless the core is running. */
  readonly readiness: Readiness | null;
  /** The start of the node's admission, or null if it has none. */
  readonly admittedMs: number | null;
  /** Present while the operators have admitted the node and it has not joined. `fault` is why its latest attempt failed. */
  readonly joining?: { readonly fault: Reason | null };
  readonly standing: 'leaving' | 'left' | 'removed' | null;
  /** The other members. */
  readonly members: readonly MemberReport[];
  readonly expiries: readonly Expiry[];
  /** Null if the node serves no HTTPS to users. It is absent if the core is not running. */
  readonly certificate?: ServedCertificate | null;
  /** The hub and local models, and the upstreams. Both are absent if the node is down. */
  readonly models?: readonly ModelReport[];
  readonly upstreams?: readonly UpstreamReport[];
  /** Absent unless the node has started as a member. */
  readonly governance?: GovernanceReport;
  /** Keys that two processes use, and API keys that predate this gateway's disk. Both are absent like `models`. */
  readonly keyConflicts?: readonly (KeyConflict & Pick<MemberReport, 'name'>)[];
  readonly unverifiedApiKeys?: number;
  /** Null unless the node is a pod host. It is absent if the core is not running. */
  readonly pods?: (PodHealth & { readonly damageFound: number }) | null;
  /** True while the set of hosts that count towards a majority is changing. Absent like `pods`. */
  readonly areHostsChanging?: boolean;
  /** True if a key host is down, and the others have no majority without this node. Absent like `pods`. */
  readonly isNeededForKeys?: boolean;
  /** Overdue debts between this cluster and others. */
  readonly debts?: readonly Problem[];
  /** Absent unless the node runs and its cluster has a ledger. */
  readonly billing?: BillingReport;
  /** Whether the cluster serves its members. Absent like `pods`. */
  readonly service?: Diagnosis;
  /** The damage that the scrub could not repair. Absent like `pods`. */
  readonly diskFaults?: readonly string[];
  /** Absent like `pods`. */
  readonly notes?: readonly Note[];
  readonly isDiskFull: boolean;
  /** How long the oldest unfinished write has waited, or null unless the disk is stalled. */
  readonly diskStalledMs: number | null;
  /** True while the node waits for its peers after a restore, or its cluster is closed. */
  readonly isClosed?: boolean;
  /** The keys of node.yaml that have changed since the node read them. */
  readonly staleSettings: readonly string[];
}

const NO_CLUSTER: NodeReport = {
  release: VERSION,
  pid: null,
  cluster: null,
  readiness: null,
  admittedMs: null,
  standing: null,
  name: null,
  members: [],
  expiries: [],
  isDiskFull: false,
  diskStalledMs: null,
  staleSettings: [],
};

export async function reportRunning(host: AdminHost): Promise<NodeReport> {
  const service = await host.runtime?.operations.service.run();
  const { runtime, folder, identity } = host;
  const own = {
    ...(service && { service }),
    pid: process.pid,
    models: host.models?.report() ?? [],
    staleSettings: host.findStaleSettings(),
  };
  if (runtime === null) return { ...reportStored(folder, identity), ...own };
  const { live } = runtime;
  const mismatch = runtime.users?.nameMismatch;
  const { node } = live.driver;
  const { config, membership } = node;
  const members = new Map<Peer, MemberReport>();
  const add = (
    peer: Peer,
    address: string,
    state: MemberReport['state'],
    roles: readonly string[] = [],
  ): void => {
    const id = live.ids.idOf(peer);
    const greeting = live.transport.greetings.get(id);
    const versions = {
      release: greeting?.release ?? null,
      incompatibility: greeting?.fault ?? null,
    };
    members.set(peer, { id, name: live.names.get(id) ?? null, roles, address, state, ...versions });
  };
  const table = membership?.table;
  const roster = rosterOf(live).slice(1);
  for (const { peer, address } of listAwaitedMembers(live)) add(peer, address, 'unknown');
  // Nodes that have left stay listed until the gossip table forgets them.
  for (let row = 1; table !== undefined && row < table.count; row++) {
    const roles = NODE_TYPES.filter((type) => (table.typesAt(row) & bitOfType(type)) !== 0);
    add(table.peerAt(row), table.addressAt(row), 'left', roles);
  }
  for (const { peer, address, state, types, hasExpired } of roster) {
    add(peer, address, !isStarted(node) || members.get(peer)?.state === 'unknown' ? 'unknown' : state, types);
    if (hasExpired) members.set(peer, { ...members.get(peer)!, hasExpired });
  }
  const pods = podHealthOf(node, live.names, live.driver.readClocks());
  const billing = billingStatusOf(node, live.driver.readClocks());
  const readiness = readinessOf(live);
  const departure = hasLeft(node) ? 'left' : isDeparting(node) ? 'leaving' : null;
  const replica = clusterOf(live);
  const isJoining =
    replica !== null &&
    !replica.hasLeft &&
    readiness.phase === 'outside' &&
    validCertificateOf(replica.board, node.self) !== null;
  return {
    name: live.config.name,
    release: VERSION,
    cluster: config.genesis.cluster,
    readiness,
    admittedMs: startOf(certificateOf(node)),
    ...(isJoining && { joining: { fault: replica.joinFault } }),
    standing: isRemoved(config.genesis, node.self) ? 'removed' : departure,
    members: [...members.values()],
    expiries: expiriesOfNode(live),
    certificate: runtime.users?.servedCertificate ?? null,
    upstreams: [...live.upstreams.values()].map(reportUpstream),
    ...(isStarted(node) && {
      governance: { votes: openVotesOf(live), warnings: governanceWarningsOf(live) },
    }),
    keyConflicts: live.transport.instances.conflicts.map((one) => ({
      ...one,
      name: live.names.get(one.id) ?? null,
    })),
    unverifiedApiKeys: node.gateway === null ? 0 : countKeysBeforeDisk(node, live.driver.readClocks()),
    pods: pods && { ...pods, damageFound: live.damageFound },
    areHostsChanging: areHostsChanging(node),
    isNeededForKeys: isNeededForKeys(node),
    debts: listDebtProblems(node, live.driver.readClocks().wallUs),
    ...(billing && { billing: { gap: describeGap(live), isReplicated: billing.isReplicated } }),
    diskFaults: [...(live.disk.scrub?.faults.values() ?? [])],
    notes: [
      ...listMajorityNotes(node, live.driver.readClocks()),
      ...listRollbackNotes(live),
      ...listReplicaNotes(live, pods?.confined ?? 0),
      ...listEndedNotices(node, live.driver.readClocks()),
      ...listClockNotes(node, live.driver.readClocks(), resolve(folder)),
      ...listRecordNotes(live),
      ...listUpstreamNotes(live.upstreams.values(), live.config.unusedSlots),
      ...(mismatch ? [{ code: 'certificate-name', ...mismatch } as const] : []),
    ],
    isDiskFull: live.room.isFull,
    diskStalledMs: live.disk.stalledMs,
    isClosed: node.config.isClosed === true,
    ...own,
  };
}

/** Throws if documents.json or the record log is unreadable. It writes nothing. */
export function reportStored(folder: string, identity: Identity): NodeReport {
  const ids = new LiveIds([]);
  const documents = readDocuments(folder, ids);
  if (documents === null) return NO_CLUSTER;
  const { records } = new RecordLog(join(folder, RECORDS_FILE), ids);
  const affiliation = records.get(AFFILIATION_KEY)?.record.affiliation;
  const certificates = [documents.certificate, affiliation?.certificate].flatMap((one) => one ?? []);
  const [certificate = null] = certificates.sort((left, right) => right.untilWallUs - left.untilWallUs);
  const contacts: readonly Seed[] = [
    ...documents.seeds,
    ...(records.get(MEMBERSHIP_KEY)?.record.membership?.known ?? []),
  ];
  const addresses = new Map(
    contacts.flatMap(({ peer, address }) => (peer === null ? [] : [[ids.idOf(peer), address]])),
  );
  const state = readState(folder, ids);
  const isJoining =
    certificate === null &&
    state?.hasLeft === false &&
    validCertificateOf(
      liveBoard(ids, () => documents.genesis).adopt(state.board),
      ids.peerOf(identity.id),
    ) !== null;
  const cards = new Map(state?.board.cards.map((card) => [ids.idOf(card.node), card]));
  const nameOf = (id: string): string | null =>
    cards.has(id) ? `${documents.genesis.cluster}/${cards.get(id)!.name}` : null;
  addresses.delete(identity.id);
  const unknown = { roles: [], state: 'unknown', release: null, incompatibility: null } as const;
  return {
    ...NO_CLUSTER,
    cluster: documents.genesis.cluster,
    admittedMs: startOf(certificate),
    ...(isJoining && { joining: { fault: null } }),
    standing: affiliation?.hasLeft === true ? 'left' : null,
    members: [...addresses].map(([id, address]) => ({ id, name: nameOf(id), address, ...unknown })),
    expiries: expiriesOf({ ...documents, certificate }, ids),
  };
}

function startOf(certificate: Certificate | null): number | null {
  return certificate === null ? null : Math.floor(certificate.fromWallUs / 1_000);
}

export function labelOf({ name, id }: Pick<MemberReport, 'name' | 'id'>): string {
  return name ?? `node ${id.slice(0, 12)}`;
}
