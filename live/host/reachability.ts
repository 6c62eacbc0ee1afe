/** Interprets the probes of this node and the other members. It performs no I/O. */
import type { NodeType } from '../../core/schema/manifest.ts';
import { RENEW_COMMAND } from '../cluster/deadlines.ts';
import { dueTo, idsOf, warning, type Problem } from '../ops/problem.ts';
import { labelOf, type MemberReport, type NodeReport } from './node-report.ts';
import type { Outage } from './outages.ts';
import type { Probe } from './probes.ts';

export interface ProbedMember extends MemberReport {
  /** Null if the member was not contacted. */
  readonly probe: Probe | null;
  /** True if the member runs, but refuses this node's key. */
  readonly isRefusing?: boolean;
}

export interface Probes {
  readonly report: NodeReport | null;
  readonly members: readonly ProbedMember[];
  /** The result of connecting to the node's own announced address. */
  readonly ownProbe: Probe | null;
}

const FAILURES = {
  refused: [
    'refuses connections',
    'Start the node there, or check that it listens on that port and that its router forwards it.',
  ],
  timeout: [
    'does not answer',
    'Check that the machine is up, that its router forwards that TCP port, and that the firewalls on both sides allow it.',
  ],
  dns: ['has a name that does not resolve', "Correct the DNS record, or `address` in that node's node.yaml."],
  'wrong-key': [
    'answers with another key',
    'Check that the address leads to that node, and that no proxy terminates TLS on the way.',
  ],
  other: ['does not complete a connection', "Check that the address leads to that node's peer port."],
} as const;

export function* checkReachability({ members, ownProbe, report }: Probes): Generator<Problem> {
  if (ownProbe !== null && ownProbe.failure !== null)
    yield warning(
      'reachability',
      `This node's own address ${FAILURES[ownProbe.failure][0]} from this machine (${ownProbe.detail}).`,
      'Check `address` and `listen` in node.yaml, and the port forwarding. Some routers fail this test although other machines get through.',
    );
  for (const member of members) yield* checkMember(member, report);
}

function* checkMember(member: ProbedMember, report: NodeReport | null): Generator<Problem> {
  const { id, probe, address } = member;
  const name = labelOf(member);
  const absent = isDown(member, report) ? [id] : [];
  if (probe !== null && probe.failure !== null)
    yield dueTo(
      absent,
      warning('reachability', `${name} at ${address} ${FAILURES[probe.failure][0]}.`, adviseReturn(member)),
    );
  else if (member.hasExpired)
    yield warning(
      'reachability',
      `${name} is outside the cluster, because its admission has expired.`,
      `The operators run: ${RENEW_COMMAND}`,
    );
  else if (absent.length > 0 && !member.incompatibility)
    yield dueTo(absent, warning('reachability', `${name} is declared dead.`, adviseReturn(member)));
}

function isDown(member: ProbedMember, report: NodeReport | null): boolean {
  const { state, probe, hasExpired, isRefusing, incompatibility } = member;
  if (isRefusing || (hasExpired && !probe?.failure)) return false;
  if (incompatibility && state !== 'left') return true;
  if (state !== 'unknown') return state === 'dead';
  // A node that has been alone since its start never declares the others dead.
  if (probe === null) return report?.readiness?.phase === 'isolated';
  return probe.failure !== null && hasJoined(report);
}

/** Returns true if the reporting node runs, and has joined its cluster. */
export function hasJoined(report: NodeReport | null): boolean {
  return ['isolated', 'recovering', 'stalled', 'ready'].includes(report?.readiness?.phase ?? '');
}

function adviseReturn({ probe }: ProbedMember): string {
  return probe?.failure ? FAILURES[probe.failure][1] : 'Run `watershed node status` on its machine.';
}

/** Returns the ids of the members that are down, or of those among them that have one of these roles. */
export function listDown({ members, report }: Probes, roles?: readonly NodeType[]): string[] {
  return idsOf(
    members.filter(
      (one) => isDown(one, report) && (roles === undefined || roles.some((role) => one.roles.includes(role))),
    ),
  );
}

export function listOutages({ members, report }: Probes): Outage[] {
  return members
    .filter((member) => isDown(member, report))
    .map((member) => ({ member, remedy: adviseReturn(member) }));
}
