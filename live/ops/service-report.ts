/** The facts that each node sends the others for their diagnosis. They describe no user, request or single pod. */
import { z } from 'zod';
import { logHealthOf } from '../../core/governance/log-health.ts';
import { loadOf } from '../../core/inference/load.ts';
import type { Now } from '../../core/kernel/time.ts';
import { isSessionLive } from '../../core/peering/sessions.ts';
import { isAlive } from '../../core/pods/base/placement.ts';
import type { PodHost } from '../../core/pods/base/state.ts';
import { isMajority } from '../../core/pods/metadata/majority.ts';
import { mayForward } from '../../core/requests/bridge-choice.ts';
import { COMMUNITY, ownTrust } from '../../core/trust/attestation.ts';
import type { LiveNode } from '../node/live-node.ts';
import { countReplicas, countShortfall } from '../node/pod-counts.ts';
import { listAdmittedHosts } from '../node/roster.ts';
import { listUnreached, unreachedSchema } from './missing-paths.ts';
import { abilitiesOfModel, modelAbilitiesSchema } from './model-abilities.ts';
import { amountSchema, textSchema } from './neighbours.ts';
import { billingSumOf } from '../../core/economy/ledger/billing-sum.ts';
import { archiveOf, councilArchiveOf } from './decision-height.ts';
import { majoritiesOf } from '../../core/node/majorities.ts';
import { podUsageOf } from '../node/pod-usage.ts';

/** The trust level that the member page asks for. It names no regions, so the gateway's defaults apply. */
export const MEMBER_TRUST = COMMUNITY;

const names = z.array(textSchema).max(256);
const level = z.int().min(0).max(4);
const limitSchema = z.object({
  counts: z.enum(['living', 'deleted']),
  most: amountSchema,
  used: amountSchema,
  mostOfOneOwner: amountSchema,
});
const spaceSchema = limitSchema.omit({ counts: true }).extend({ maxPodBytes: amountSchema });

export const serviceReportSchema = z.object({
  region: textSchema,
  trust: level,
  maxTrust: level,
  isDraining: z.boolean(),
  defaultRegions: names,
  /** False if `defaultRegions` is only the node's own region by default. */
  hasChosenRegions: z.boolean(),
  memoryBytes: amountSchema,
  /** The models that the node serves now, and those that its owner has configured or pulled. */
  offered: names,
  configured: names,
  /** One entry for each offered model. */
  abilities: z.array(modelAbilitiesSchema).max(256),
  upstreams: z.array(z.object({ model: textSchema, region: textSchema, state: textSchema })).max(256),
  /** A bridge's sessions with the bridges of peered clusters. */
  sessions: z.array(
    z.object({
      id: textSchema,
      cluster: textSchema,
      region: textSchema,
      isLive: z.boolean(),
      isTrusted: z.boolean(),
      /** Set if the other bridge's release cannot work with this one's. */
      incompatible: textSchema.nullable(),
      models: names,
    }),
  ),
  pods: z
    .object({
      lacking: amountSchema,
      unserved: amountSchema,
      unrepairable: amountSchema,
      hasMajority: z.boolean(),
      isQuarantined: z.boolean(),
      isDiskFull: z.boolean(),
      usage: z.object({
        space: spaceSchema,
        limits: z.array(limitSchema).max(2),
        heapPercent: amountSchema,
      }),
    })
    .nullable(),
  /** Tells a node that has lost records when it has caught up. */
  records: z.object({ ledgerSum: z.number(), decisions: amountSchema, isRecovering: z.boolean() }),
  unreached: unreachedSchema,
  /** True if the node is a validator that may have forgotten its votes. */
  isValidatorRecovering: z.boolean(),
});
export type ServiceReport = z.output<typeof serviceReportSchema>;

/** The node's settings in effect that its core does not know. */
export interface ServiceSettings {
  readonly defaultRegions: readonly string[] | undefined;
  /** The hub and local models in node.yaml, including those that cannot be loaded. */
  readonly models: readonly string[];
}

export function reportService(live: LiveNode, settings: ServiceSettings): ServiceReport {
  const { node } = live.driver;
  const { manifest, installedModels, upstreams } = node.config;
  const now = live.driver.readClocks();
  const load = loadOf(node, now);
  return {
    region: manifest.region,
    trust: ownTrust(node, now),
    maxTrust: manifest.claimedTrust,
    isDraining: load.draining,
    defaultRegions: [...(settings.defaultRegions ?? [manifest.region])],
    hasChosenRegions: settings.defaultRegions !== undefined,
    memoryBytes: manifest.compute?.gpuMemoryBytes ?? 0,
    offered: node.compute === null ? [] : [...load.installedModels],
    configured: [
      ...new Set([...settings.models, ...installedModels, ...(node.models?.currents.keys() ?? [])]),
    ],
    abilities: load.installedModels.map((model) => abilitiesOfModel(live, model)),
    upstreams: (upstreams ?? []).map(({ model, region }) => ({
      model,
      region,
      state: live.upstreams.get(model)?.health.report.state ?? 'down',
    })),
    sessions: (node.bridge?.sessions.sessions ?? []).map((session) => ({
      id: live.ids.idOf(session.peer),
      cluster: session.cluster,
      region: session.region,
      isLive: isSessionLive(node, session, now),
      isTrusted: mayForward(node, session, { minTrust: MEMBER_TRUST }),
      incompatible: live.transport.greetings.get(live.ids.idOf(session.peer))?.fault ?? null,
      models: [...session.models],
    })),
    pods: node.pods && reportPods(live, node.pods, now),
    records: summariseRecords(live),
    unreached: listUnreached(live),
    isValidatorRecovering: logHealthOf(node)?.isRecovering === true,
  };
}

export function summariseRecords(live: LiveNode): NonNullable<ServiceReport['records']> {
  const logs = [archiveOf(live), councilArchiveOf(live)].flatMap((log) => log ?? []);
  return {
    ledgerSum: billingSumOf(live.driver.node),
    // A charter counts as one.
    decisions: logs.reduce((sum, { chain }) => sum + 1 + chain.height, 0),
    isRecovering: live.isRecovering,
  };
}

function reportPods(live: LiveNode, pods: PodHost, now: Now): ServiceReport['pods'] {
  const { node } = live.driver;
  const admitted = listAdmittedHosts(live);
  const alive = pods.knownHosts.filter((peer) => isAlive(node, peer));
  const isStarting = majoritiesOf(node, now) === null && alive.length === pods.knownHosts.length;
  return {
    ...countShortfall(node, pods, admitted, now),
    unrepairable: countReplicas(node, live.names, now).unrepairable,
    hasMajority: isStarting || isMajority(node, pods, alive),
    isQuarantined: pods.isQuarantined,
    isDiskFull: live.room.isFull,
    usage: podUsageOf(node, pods),
  };
}
