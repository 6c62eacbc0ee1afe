/** What one node knows about models and trust levels, for the dashboard's Models and Trust lists. */
import { z } from 'zod';
import { trustAt } from '../../core/directory/trust-reports.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Now } from '../../core/kernel/time.ts';
import { approvedPinnedModels } from '../../core/models/approval.ts';
import { managedModels } from '../../core/models/model-host.ts';
import { entryOf, keysInOrder, stableVersionOf, type ModelHost } from '../../core/models/model-state.ts';
import { READY, type Node } from '../../core/node/node-state.ts';
import { ownTrust, VERIFIED } from '../../core/trust/attestation.ts';
import { currentAuditOf } from '../../core/trust/ruled-levels.ts';
import { isInForce } from '../../core/trust/standing.ts';
import type { LiveNode } from '../node/live-node.ts';
import { amountSchema, idSchema, textSchema } from '../ops/neighbours.ts';

/** Only the newest versions of a model are reported, in addition to the stable one. */
const MAX_VERSIONS = 5;

const levelSchema = z.int().min(1).max(4);
const trustSchema = z.object({
  id: idSchema,
  level: levelSchema,
  claimed: levelSchema,
  /** The nodes whose vouches are in force. Only index nodes know them. */
  vouchers: z.array(idSchema),
  /** Absent if the node has no audit in force. */
  audit: z.object({ untilDay: z.iso.date() }).optional(),
});
export type ReportedTrust = z.output<typeof trustSchema>;

const releaseSchema = z.object({
  model: textSchema,
  version: amountSchema,
  /** The sequence number of the stable pointer if it points to this version, and otherwise null. */
  stableAt: amountSchema.nullable(),
  hasFailed: z.boolean(),
  withdrawnWallMs: amountSchema.nullable(),
});
export type ReportedRelease = z.output<typeof releaseSchema>;

export const standingSchema = z.object({
  own: trustSchema,
  /** An index node's directory. */
  listed: z.array(trustSchema),
  /** The nodes on which an attestor has ruled, with the highest level that each may have. */
  ceilings: z.array(z.tuple([idSchema, levelSchema])),
  /** The models that the node serves. A preinstalled model has no version. */
  models: z.array(z.tuple([textSchema, amountSchema.nullable()])),
  /** Null if the node has no model registry. */
  releases: z.array(releaseSchema).nullable(),
});
export type StandingReport = z.output<typeof standingSchema>;

/** Returns null until the node is ready. The report is sorted, so equal states have equal JSON. */
export function standingOf({ driver, ids }: LiveNode): StandingReport | null {
  const { node } = driver;
  if (node.phase !== READY) return null;
  const now = driver.readClocks();
  const { config, index } = node;
  const vouchers = new Map<Peer, Set<string>>();
  for (const { vouches } of index?.trustLog?.speakers.values() ?? [])
    for (const { subject, voucher } of vouches.filter((one) => isInForce(one, now.wallUs)))
      vouchers.set(subject, (vouchers.get(subject) ?? new Set<string>()).add(ids.idOf(voucher)));
  const auditOf = (peer: Peer): Pick<ReportedTrust, 'audit'> => {
    const audit = currentAuditOf(config.ruled?.get(peer), now.wallUs);
    if (audit === null) return {};
    const untilDay = new Date(audit.untilWallUs / 1_000).toISOString().slice(0, 10);
    return { audit: { untilDay } };
  };
  const trustOf = ({ id, claimedTrust }: typeof config.manifest, level: number): ReportedTrust => ({
    id: ids.idOf(id),
    level: Math.max(1, level),
    claimed: Math.max(1, claimedTrust),
    vouchers: [...(vouchers.get(id) ?? [])].sort(),
    ...auditOf(id),
  });
  const listed = (index?.directory.slots() ?? []).map((slot) =>
    trustOf(index!.directory.at(slot).manifest, trustAt(node, index!, now, slot)),
  );
  return {
    own: trustOf(config.manifest, ownTrust(node, now)),
    listed: listed.sort((left, right) => (left.id < right.id ? -1 : 1)),
    ceilings: [...(config.ruled ?? [])]
      .filter(([, { grant, ceiling }]) => grant !== null || ceiling < VERIFIED)
      .map(([peer, { ceiling }]): [string, number] => [ids.idOf(peer), ceiling])
      .sort(([left], [right]) => (left < right ? -1 : 1)),
    models: listServedModels(node, now),
    releases: node.models === null ? null : listReleases(node.models),
  };
}

function listServedModels(node: Node, now: Now): StandingReport['models'] {
  const models = new Map<string, number | null>(approvedPinnedModels(node.config).map((one) => [one, null]));
  for (const name of managedModels(node, now).installed)
    models.set(name, entryOf(node.models!, node.models!.currents.get(name)!.id)?.version ?? null);
  return [...models];
}

function listReleases(host: ModelHost): ReportedRelease[] {
  const { entries, channels, verdicts, withdrawals } = host.registry;
  const releases = keysInOrder(entries).map((id): ReportedRelease => {
    const { name, version } = entries.get(id)!;
    const untilUs = withdrawals.get(id)?.untilWallUs;
    return {
      model: name,
      version,
      stableAt: stableVersionOf(host, name) === id ? channels.get(name)!.sequence : null,
      hasFailed: verdicts.get(id)?.isGood === false,
      withdrawnWallMs: untilUs === undefined ? null : Math.floor(untilUs / 1_000),
    };
  });
  const counts = new Map<string, number>();
  return releases
    .sort((left, right) => right.version - left.version)
    .filter(({ model, stableAt }) => {
      counts.set(model, (counts.get(model) ?? 0) + 1);
      return counts.get(model)! <= MAX_VERSIONS || stableAt !== null;
    });
}
