/** Joins the signed admissions and peerings with the live members' service reports. The checks read only this view. */
import { relationsOf } from '../../core/board/relations.ts';
import { fingerprintOf, type Card } from '../../core/board/shapes.ts';
import type { Now } from '../../core/kernel/time.ts';
import type { Node } from '../../core/node/node-state.ts';
import { sideOf } from '../../core/peering/peering.ts';
import type { NodeType } from '../../core/schema/manifest.ts';
import { TRUST_LEVELS } from '../../core/trust/attestation.ts';
import { RENEW_COMMAND } from '../cluster/deadlines.ts';
import type { LiveNode } from '../node/live-node.ts';
import { grantedLevelOf, rosterOf, type RosterEntry } from '../node/roster.ts';
import { findMissingPaths } from './missing-paths.ts';
import { parseReply, PeerCalls } from './peer-calls.ts';
import { idsOf, listNames, shellWord } from './problem.ts';
import { serviceReportSchema, type ServiceReport } from './service-report.ts';

export const SERVICE_PATH = '/v1/reports/service';
const REPLY_MS = 3_000;
const MAX_ASKED = 64;

export interface MemberView extends RosterEntry {
  /** The local and upstream models on the node's signed card. */
  readonly pinned: readonly string[];
  readonly grantedLevel: number;
  /** Null if the node is down, was not asked or did not reply. */
  readonly report: ServiceReport | null;
}

export interface PeeringView {
  readonly name: string;
  /** `unknown`: a live bridge sent no report. */
  readonly state: 'up' | 'down' | 'unknown' | 'expired' | 'suspended';
  /** The models that the peering names, or that the partner last offered. */
  readonly imports: readonly string[];
}

export interface ClusterView {
  readonly node: Node;
  readonly now: Now;
  /** This node comes first. */
  readonly members: readonly MemberView[];
  /** The nodes that have applied, and await the operators' signatures. */
  readonly applicants: readonly Pick<Card, 'name' | 'roles'>[];
  /** The peerings that both sides have signed, and neither has ended. */
  readonly peerings: readonly PeeringView[];
  /** The pairs of running members that cannot reach each other. */
  readonly missingPaths: readonly (readonly [MemberView, MemberView])[];
}

export async function viewCluster(live: LiveNode, own: ServiceReport): Promise<ClusterView> {
  const { node } = live.driver;
  const roster = rosterOf(live);
  const asked = new Set(roster.filter(isUp).slice(1, 1 + MAX_ASKED));
  const members = await Promise.all(
    roster.map(async (member) => ({
      ...member,
      pinned: live.board?.cards.get(member.peer)?.models.map(({ name }) => name) ?? [],
      grantedLevel: grantedLevelOf(live, member.peer),
      report: member.peer === node.self ? own : asked.has(member) ? await fetchReport(live, member) : null,
    })),
  );
  // No network change would connect a member that is refused for its release.
  const compatible = members.filter(({ id }) => !live.transport.greetings.get(id)?.fault);
  return {
    node,
    now: live.driver.readClocks(),
    members,
    applicants: live.board?.applications ?? [],
    peerings: viewPeerings(live, members),
    missingPaths: findMissingPaths(compatible, ({ report }) => report?.unreached),
  };
}

export async function fetchReport(live: LiveNode, member: RosterEntry): Promise<ServiceReport | null> {
  const calls = new PeerCalls(live, member, { timeoutMs: REPLY_MS, mayTunnel: true });
  return parseReply(await calls.get(SERVICE_PATH).finally(() => calls.close()), serviceReportSchema);
}

function viewPeerings({ board, driver }: LiveNode, members: readonly MemberView[]): PeeringView[] {
  const bridges = withRole({ members }, 'bridge').filter(isUp);
  const sessions = bridges.flatMap(({ report }) => report?.sessions ?? []);
  const stateOf = (name: string): PeeringView['state'] => {
    if (driver.node.config.decided?.suspendedClusters.includes(name) === true) return 'suspended';
    if (sessions.some(({ cluster, isLive }) => cluster === name && isLive)) return 'up';
    return bridges.some(({ report }) => report === null) ? 'unknown' : 'down';
  };
  return (board === null ? [] : relationsOf(board)).flatMap((relation) => {
    const { name, genesis, peering, revocation, partner, isPeered } = relation;
    if (peering === null || revocation !== null) return [];
    const named = sideOf(peering, genesis)!.exports.filter((model) => model !== '*');
    // A session learns of a model before the partner's next report arrives.
    const offered = sessions.flatMap(({ cluster, isLive, models }) =>
      cluster === name && isLive ? models : [],
    );
    const imports = [...named, ...offered, ...partner.report.models.map((model) => model.name)];
    return { name, state: isPeered ? stateOf(name) : 'expired', imports };
  });
}

export function isUp({ state }: RosterEntry): boolean {
  return state !== 'dead';
}

export function withRole({ members }: Pick<ClusterView, 'members'>, role: NodeType): MemberView[] {
  return members.filter(({ types }) => types.includes(role));
}

/** Returns the remedy for nodes that are down. */
export function adviseStart(down: readonly MemberView[]): string {
  const expired = down.filter(({ hasExpired }) => hasExpired);
  return expired.length > 0
    ? `Renew the admission of ${listNames(expired)}: ${RENEW_COMMAND}`
    : `Start ${listNames(down)}, or restore the connection.`;
}

export function adviseInvitation(folder: string, applicants: ClusterView['applicants'] = []): string {
  if (applicants.length > 0)
    return `The admission of ${listNames(applicants)} awaits signatures. Operators compare the fingerprint and sign, each with their --key: watershed cluster sign --folder ${shellWord(folder)}`;
  return `Start the new node with this invitation, and sign its admission: watershed cluster invite ${shellWord(folder)}`;
}

/** Sorts nodes in the same way everywhere, so that each status suggests the same ones. */
export function sortByName(members: readonly RosterEntry[]): RosterEntry[] {
  return members.toSorted((left, right) => (left.name < right.name ? -1 : 1));
}

/** Returns the remedy for a node whose trust level is below `needed`. */
export function advisePromotion({ name, report, grantedLevel }: MemberView, needed: number): string {
  if (report !== null && report.maxTrust < needed)
    return `Set \`maxTrust: ${TRUST_LEVELS[needed]}\` in the node.yaml of ${name}, and restart it.`;
  // An attestation is also a ceiling, so suggesting less than a lapsed level would demote the node.
  const level = TRUST_LEVELS[Math.max(needed, grantedLevel)];
  return `If the operators trust that node, run: watershed trust attest ${shellWord(name)} --level ${level}`;
}

/** Returns the cause and the remedy for each bridge of a peered cluster that is refused because of its release. */
export function explainRefusedBridges(view: ClusterView, name: string): [cause: string, remedy: string][] {
  const refused = new Map<string, [string, string]>();
  for (const { id, cluster, incompatible } of view.members.flatMap(({ report }) => report?.sessions ?? [])) {
    if (cluster !== name || incompatible === null) continue;
    const cause = `bridge ${fingerprintOf(id)} of ${name}: ${incompatible}`;
    refused.set(id, [
      cause,
      `The peering resumes once both clusters have upgraded. Tell the operators of ${name}.`,
    ]);
  }
  return [...refused.values()];
}

/** Returns the cause and the remedy for a peering that carries no requests. */
export function explainPeering(
  view: ClusterView,
  { name, state }: PeeringView,
): [cause: string, remedy: string, absent?: string[]] {
  if (state === 'expired')
    return [`the peering with ${name} has expired`, `The operators of both clusters run: ${RENEW_COMMAND}`];
  if (state === 'suspended')
    return [
      `a decision has suspended the peering with ${name}`,
      `To resume it, pass this proposal: watershed propose Resume --peering ${shellWord(`${name}=on`)}`,
    ];
  const bridges = withRole(view, 'bridge');
  if (!bridges.some(isUp))
    return [
      `this cluster has no live bridge to ${name}`,
      bridges.length > 0 ? adviseStart(bridges) : 'Admit a node with the role `bridge`.',
      idsOf(bridges),
    ];
  const [refused] = explainRefusedBridges(view, name);
  if (refused !== undefined) return refused;
  return [
    `no bridge of ${name} answers`,
    `Check the firewalls, and ask its operators to run \`watershed node status\`. If both clusters have replaced their bridges, peer again with a new line from its \`watershed cluster peer --invite\`. If it is permanently gone, run: watershed cluster peer ${shellWord(name)} --end`,
  ];
}
