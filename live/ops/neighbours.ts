/** What one node knows about itself, the members of its cluster and the peered clusters. */
import { z } from 'zod';
import { trustAt } from '../../core/directory/trust-reports.ts';
import { loadOf } from '../../core/inference/load.ts';
import { READY } from '../../core/node/node-state.ts';
import { agreementWith, peeredKeys } from '../../core/peering/agreements.ts';
import { recordOf } from '../../core/peering/cluster-directory.ts';
import { sideOf } from '../../core/peering/peering.ts';
import { NODE_TYPES, type Load, type Manifest } from '../../core/schema/manifest.ts';
import { ownTrust } from '../../core/trust/attestation.ts';
import type { LiveNode } from '../node/live-node.ts';
import type { Contact } from '../net/peer-tls.ts';
import { rosterOf } from '../node/roster.ts';

export const idSchema = z.string().regex(/^[0-9a-f]{64}$/);
export const textSchema = z.string().max(512);
export const amountSchema = z.number().nonnegative().max(Number.MAX_SAFE_INTEGER);

const profileSchema = z.object({
  id: idSchema,
  region: textSchema,
  types: z.array(z.enum(NODE_TYPES)),
  trust: z.int().min(1).max(4),
  models: z.array(textSchema).max(64),
  memoryBytes: amountSchema,
  podBytes: amountSchema,
  slots: amountSchema,
  /** Null if the node was described by an index node. */
  queue: amountSchema.nullable(),
});
/** A node's roles and capacity. */
export type Profile = z.output<typeof profileSchema>;

const partnerSchema = z.object({
  cluster: textSchema,
  region: textSchema,
  /** The models that the peered cluster currently offers to this cluster. */
  imports: z.array(textSchema),
  /** The models that the peered cluster may request, or `*`. */
  exports: z.array(textSchema),
  maxInFlight: amountSchema,
  bridges: z.array(
    z.object({
      id: idSchema,
      region: textSchema,
      address: textSchema,
      isUp: z.boolean(),
      rttUs: amountSchema,
    }),
  ),
});
/** A peered cluster, as far as it discloses itself to a bridge. */
export type Partner = z.output<typeof partnerSchema>;

export const descriptionSchema = z.object({
  own: profileSchema,
  /** An index node's directory. */
  listed: z.array(profileSchema),
  partners: z.array(partnerSchema),
});
export type Description = z.output<typeof descriptionSchema>;

export interface Neighbour extends Contact {
  readonly isAlive: boolean;
  readonly types: Profile['types'];
  /** The smoothed round trip of the failure detector's probes, or 0 if unknown. */
  readonly rttUs: number;
}

/** Returns the other members that have not left. */
export function membersOf(live: LiveNode): Neighbour[] {
  return rosterOf(live)
    .slice(1)
    .map(({ id, address, state, types, rttUs }) => ({
      id,
      address,
      isAlive: state !== 'dead',
      types,
      rttUs,
    }));
}

/** Empty unless the node is a bridge. */
export function partnersOf({ driver: { node }, ids }: LiveNode): Partner[] {
  if (node.bridge === null) return [];
  const { agreements, directory, sessions } = node.bridge;
  return peeredKeys(agreements).flatMap((key) => {
    const agreement = agreementWith(node, agreements, key, wallNow());
    const record = recordOf(directory, key);
    if (agreement === null || record === null) return [];
    const open = sessions.sessions.filter(({ genesis }) => genesis === key);
    return {
      cluster: record.genesis.cluster,
      region: record.region,
      imports: [...new Set(open.flatMap(({ models }) => models))].sort(),
      exports: [...sideOf(agreement.peering, agreements.own)!.exports],
      maxInFlight: agreement.peering.maxInFlight,
      bridges: record.bridges.map(({ peer, region, address }) => {
        const { isUp = false, rttUs = 0 } = open.find((session) => session.peer === peer) ?? {};
        return { id: ids.idOf(peer), region, address, isUp, rttUs };
      }),
    };
  });
}

export function describe(live: LiveNode): Description {
  const { node } = live.driver;
  const { config, index } = node;
  const now = wallNow();
  const profileOf = (manifest: Manifest, load: Load | null, trust: number): Profile => ({
    id: live.ids.idOf(manifest.id),
    region: manifest.region,
    types: NODE_TYPES.filter((type) => manifest.types.includes(type)),
    trust: Math.max(1, trust),
    models: [...(load?.installedModels ?? [])],
    memoryBytes: manifest.compute?.gpuMemoryBytes ?? 0,
    podBytes: manifest.podStorage?.availableBytes ?? 0,
    slots: load?.slots ?? 0,
    queue: null,
  });
  const own = profileOf(config.manifest, loadOf(node, now), node.phase === READY ? ownTrust(node, now) : 1);
  const listed = (index?.directory.slots() ?? []).map((slot) =>
    profileOf(
      index!.directory.at(slot).manifest,
      index!.directory.loadAt(slot),
      trustAt(node, index!, now, slot),
    ),
  );
  return {
    own: { ...own, slots: config.slots, queue: config.isQueueElastic === true ? null : config.queueLimit },
    listed,
    partners: partnersOf(live),
  };
}

function wallNow(): { monoUs: number; wallUs: number } {
  return { monoUs: 0, wallUs: Date.now() * 1_000 };
}
