import { dataSections } from './data/data-schema.ts';
import { z } from 'zod';
import { NODE_TYPES } from '../../core/schema/manifest.ts';
import { DETECTORS } from '../../core/schema/config.ts';
import { MAX_CHUNK_BYTES } from '../../core/schema/model-documents.ts';
import { MAX_OPERATORS } from '../../core/schema/admission-documents.ts';
import { membersSchema } from './aggregate/members-schema.ts';
import { aggregateSchema, fidelityField } from './aggregate/aggregate-schema.ts';
import { exploreSchema } from './aggregate/explore-schema.ts';
import { agentsSchema } from './agents/agents-schema.ts';
import { computerSchema, costsField } from './places/computer-schema.ts';
import { billsSchema, economySchema } from './economy/economy-schema.ts';
import { podsSchema } from './pods/pods-schema.ts';
import { profileSchema } from './base/profile-schema.ts';
import { acceleratorFields, carbonField, objectiveSchema } from './base/serving-schema.ts';
import { recoveryPhaseSchema, expectSchema } from './expect/expect-schema.ts';
import {
  bandwidthField,
  probabilityField,
  choiceField,
  countField,
  durationField,
  flagField,
  listField,
  mapField,
  MODEL,
  EXACT_NAME,
  NAME,
  namedField,
  numberField,
  quantilesField,
  REGION,
  shareField,
  sizeField,
  textField,
  patternField,
  regionPath,
} from '../../formats/fields.ts';
import { faultSchema } from './faults/fault-schema.ts';
import { federationGovernanceSchema, governanceSchema } from './governance/governance-schema.ts';
import { adversarySchema } from './adversaries/adversary-schema.ts';
import { orderSchema } from './orders/order-schema.ts';
import { exportsField, peeringsSchema } from './places/peering-schema.ts';
import { usersSchema } from './users-schema.ts';
import { auditSchema } from './trust/audit-schema.ts';
import { vouchSchema } from './trust/vouch-schema.ts';
import { START_KINDS } from './resolved.ts';
import { rolloutSchema } from './models/rollout-schema.ts';
import { swarmSchema } from './adversaries/swarm-schema.ts';
import { modelName, TRUST_LEVELS, trustLevel, MAX_VOTERS } from './base/domain-fields.ts';
import { parametersSchema } from './base/parameters-schema.ts';
import { extensionUseField } from './base/extension-use.ts';
import { observerSchema } from './resolve-observers.ts';
import { scalingSchema } from './places/cluster-policies.ts';

/** The zod schemas of the scenario language. They validate single fields, and `resolve.ts` checks the rest. */

const text = (about: string) => textField(about);

export const regionSchema = mapField('A region of the world.', {
  label: text('The name shown on the map.'),
  latitude: numberField('Degrees north.', -90, 90),
  longitude: numberField('Degrees east.', -180, 180),
});

export const roundTripsSchema = namedField(
  'The 95th percentile of the round-trip time to each region. One-way latency is half of it.',
  REGION,
  durationField('95th percentile of the round trip.', 2, 120_000_000, 'a time from 2us to 2min'),
);

export const networkSchema = mapField('Network behaviour in the absence of faults.', {
  fixed: probabilityField(
    'Constant share of the 95th percentile latency. The rest is random. Default 90%.',
  ).optional(),
  loss: probabilityField('Probability that an envelope between two nodes is lost. Default 0%.').optional(),
  duplicate: probabilityField('Probability that an envelope is delivered twice. Default 0%.').optional(),
});

const rate = (about: string) => countField(about, 1, 1_000_000_000);
export const modelSchema = mapField('A model of the registry.', {
  about: text('The purpose of the model.').optional(),
  source: patternField(
    'The Hugging Face repository that `watershed live` downloads it from. The simulator ignores it.',
    /^hf:[\w.-]+\/[\w.-]+(@[\w./-]+)?$/,
    'hf:OWNER/NAME or hf:OWNER/NAME@REVISION',
  ).optional(),
  file: text('The graph to use if the source has several, e.g. onnx/model_q4.onnx.').optional(),
  memory: sizeField('Accelerator memory that the model needs.', 1),
  reads: rate('Prompt tokens read per second, for one request.'),
  writes: rate('Answer tokens generated per second, for one request.'),
  perRequest: durationField('Fixed overhead per request. Default 0s.').optional(),
  size: sizeField(
    'Size on disk. A model with a size is published and distributed between nodes.',
    1,
  ).optional(),
  chunk: sizeField(
    'Chunk size for transfers. The default and maximum is 4 MiB.',
    1,
    MAX_CHUNK_BYTES,
    'a size of at most 4 MiB',
  ).optional(),
  licence: text('The licence of the model.').optional(),
  regions: listField(
    'Regions that may hold copies. Default: all.',
    regionPath('A region or a prefix of a region path.'),
    1,
  ).optional(),
  keptIn: listField(
    'Regions that must keep at least one copy.',
    regionPath('A region or a prefix of a region path.'),
  ).optional(),
  versions: listField(
    'The versions of the model, starting with version 1. Default: one version.',
    mapField('A version.', {
      size: sizeField("Size on disk, if it differs from the model's size.", 1).optional(),
      slow: shareField(
        "Compute time relative to the model's token rates. Default 100%.",
        10_000,
        100_000_000,
        'a share from 1% to 10000%',
      ).optional(),
      fails: probabilityField('Share of requests that fail. Default 0%.').optional(),
    }),
    1,
  ).optional(),
});

const quantiles = <T extends z.ZodType<number, unknown>>(about: string, item: T) =>
  quantilesField(about, item, 'a list of values at evenly spaced quantiles, from 0 to 1,');
const tokens = countField('Tokens.', 0, 10_000_000);
const lengths = (about: string) =>
  z
    .union([tokens, quantiles('Evenly spaced quantiles.', tokens)], {
      error: 'a whole number from 0 to 10000000, or a list of such numbers at evenly spaced quantiles',
    })
    .transform((value) => (typeof value === 'number' ? [value, value] : value))
    .meta({ description: about });
export const demandSchema = mapField('The distributions of request gaps and request lengths.', {
  about: text('The source of the data.').optional(),
  gaps: quantiles(
    'Time between two requests, as shares of the mean. Default: exponential gaps (Poisson arrivals).',
    shareField('Share of the mean.'),
  ).optional(),
  contextTokens: lengths('Tokens of the prompt: one number, or a list of quantiles.'),
  generatedTokens: lengths('Tokens of the answer: one number, or a list of quantiles.'),
  bytesPerToken: countField('Bytes of text per token. Default 4.', 1, 1_000).optional(),
});

const nodeFields = {
  types: listField('The roles of the node.', choiceField('A type of node.', NODE_TYPES), 1).optional(),
  trust: z
    .union(
      [
        trustLevel('The trust level that is both claimed and attested.'),
        mapField('The claimed and attested trust levels. The lower one applies.', {
          claims: trustLevel("The level that the node's manifest claims."),
          attested: trustLevel("The level that the cluster's attestor grants."),
        }),
      ],
      { error: `one of ${TRUST_LEVELS.join(', ')}, or a map of claims and attested` },
    )
    .meta({ description: 'The trust level of the node. Default experimental.' })
    .optional(),
  runBy: patternField(
    'The organisation that runs the node, according to its attestation. Default: undisclosed.',
    NAME,
    EXACT_NAME,
  ).optional(),
  defaultRegions: listField(
    "Regions that may process a live gateway's HTTP requests that name none. Default: its own region.",
    regionPath('A region or a prefix of a region path.'),
    1,
  ).optional(),
  gpuMemory: sizeField('Accelerator memory. Required for compute nodes.', 1).optional(),
  profile: patternField(
    "An accelerator profile. Its times depend on the batch, and replace the token rates of the node's models.",
    NAME,
    EXACT_NAME,
  ).optional(),
  modelProfiles: namedField(
    "Profiles for the models that `profile` does not describe. Each such model runs its own passes, and shares the node's memory.",
    MODEL,
    patternField('An accelerator profile.', NAME, EXACT_NAME),
  ).optional(),
  ...acceleratorFields,
  models: listField('Models that are installed and loaded at the start.', modelName('A model.')).optional(),
  follows: listField(
    'Models that the node downloads, in the version that their publisher has released.',
    modelName('A model.'),
  ).optional(),
  publishes: listField(
    "Models whose versions, including unreleased ones, are all on the node's disk for others to download.",
    modelName('A model.'),
  ).optional(),
  modelDisk: sizeField('Disk space for distributed models. Default: unlimited.', 1).optional(),
  slots: countField('Number of concurrent requests. Default 1.', 1, 4_096).optional(),
  queue: countField(
    'Maximum number of queued requests. Default: 16, and more while they are less than 20s of work.',
    0,
    4_096,
  ).optional(),
  podStorage: sizeField('Disk space for pods. Required for pod hosts.', 1).optional(),
  maxPod: sizeField('Maximum size of one pod. Default one tenth of podStorage.', 1).optional(),
  encryption: flagField(
    'Whether the node stores keys and can therefore hold encrypted pods. Default true.',
  ).optional(),
  bandwidth: bandwidthField('Network bandwidth. Default 1Gb/s.').optional(),
  speed: shareField(
    'Relative speed of the CPU and the accelerator. Default 100%.',
    10_000,
    100_000_000,
    'a speed from 1% to 10000%',
  ).optional(),
  costs: costsField.optional(),
  joins: durationField(
    'Time at which the node is ordered to join. Default: it is a member from the start.',
  ).optional(),
  leaves: durationField('Time at which the node is ordered to leave. Default never.').optional(),
  approvedAfter: durationField(
    'The node applies without a certificate, and operators approve its ticket after this delay. Default: approved in advance.',
  ).optional(),
  renewed: flagField(
    "Whether operators renew the node's admission before it expires. Default true.",
  ).optional(),
  unreachable: flagField('Whether inbound connections to the node fail. Default false.').optional(),
  admitted: flagField('Whether the node has an admission certificate. Default true.').optional(),
};

export const templateSchema = mapField('A template for nodes.', nodeFields);

const MOST_ALIKE = 100_000;
const groupSchema = mapField('A group of identical nodes. Its fields override those of its template.', {
  like: patternField('Name of the template; the group’s own name by default.', NAME, EXACT_NAME).optional(),
  count: countField('Number of nodes. Default 1.', 0, MOST_ALIKE).optional(),
  region: regionPath(
    "The region of the nodes, inside the cluster's region. Default: the cluster's region.",
  ).optional(),
  ...nodeFields,
});

export const clusterSchema = mapField('A cluster.', {
  label: text('The display name.').optional(),
  region: regionPath('The region of the cluster.'),
  carbon: carbonField.optional(),
  exports: exportsField('Models offered to peered clusters: all, or a list. Default none.').optional(),
  seedClusters: listField(
    'Clusters whose bridges are known at start-up, besides peered ones. The rest are discovered.',
    patternField('A cluster.', NAME, EXACT_NAME),
  ).optional(),
  operators: mapField('The operators, who admit nodes to the cluster.', {
    count: countField(
      `Number of operators. Default 1. At most ${MAX_OPERATORS} at the message level.`,
      1,
      MAX_VOTERS,
    ).optional(),
    threshold: countField(
      'Number of operators needed to admit a node. Default 1.',
      1,
      MAX_OPERATORS,
    ).optional(),
    term: durationField('Lifetime of an admission. Default one year.', 1_000_000).optional(),
    renewBefore: durationField(
      'Time before expiry at which an admission is renewed. Default a quarter of the term.',
      1,
    ).optional(),
  }).optional(),
  governance: governanceSchema.optional(),
  economy: economySchema.optional(),
  auditors: listField(
    'The auditors that the cluster accepts. Default none.',
    patternField('An auditor.', NAME, EXACT_NAME),
  ).optional(),
  detector: choiceField(
    'The failure detector: swim (members probe each other) or heartbeat (members report to index nodes, for very large clusters). Default swim.',
    DETECTORS,
  ).optional(),
  routing: extensionUseField(
    'The routing policy of gateways and bridges: least-work (default), random, round-robin, least-in-flight, or one from an extension.',
  ).optional(),
  scaling: scalingSchema.optional(),
  nodes: namedField(
    'Node groups by name. Each value is a number of nodes from the template of that name, or a map of fields.',
    NAME,
    z.union([countField('Number of nodes.', 0, MOST_ALIKE), groupSchema], {
      error: `a number of nodes from 0 to ${MOST_ALIKE}, or a map`,
    }),
  ),
});

/** A year, the longest run at the message level. */
export const MAX_DURATION_US = 31_536_000_000_000;

export const MAX_INCLUDED = 32;

/** The sections that are allowed in an included file. */
const shared = {
  regions: namedField('Regions, by path.', REGION, regionSchema).optional(),
  roundTrips: namedField('Round trips from each region.', REGION, roundTripsSchema).optional(),
  insideRegion: durationField(
    '95th percentile of the round trip inside a region. Default 2ms.',
    2,
  ).optional(),
  models: namedField('Models, by name.', MODEL, modelSchema).optional(),
  demands: namedField('Demands, by name.', NAME, demandSchema).optional(),
  profiles: namedField('Accelerator profiles, by name.', NAME, profileSchema).optional(),
  templates: namedField('Node templates, by name.', NAME, templateSchema).optional(),
};

export const librarySchema = mapField('Definitions that scenarios can include.', shared);

export const scenarioSchema = mapField(
  'A scenario: a federation, its workloads, its faults and the expected results.',
  {
    scenario: patternField('The name of the scenario.', NAME, EXACT_NAME),
    about: text('A description for readers.').optional(),
    seed: countField('The random seed. Default 1.', 0, Number.MAX_SAFE_INTEGER).optional(),
    fidelity: fidelityField.optional(),
    duration: z
      .union([
        durationField(
          'A time.',
          1,
          100 * MAX_DURATION_US,
          'a time from 1us to 365d, or to 100y in aggregate mode',
        ),
        z.literal('auto'),
      ])
      .meta({
        description:
          "The simulated duration, at most 365d at the message level. `auto` fits it to the users' answers, with the defaults of `warmUp` and `until`.",
      }),
    measure: durationField(
      'With `duration: auto`, the time for which users send requests after the warm-up. Default: enough for their answers.',
      1,
    ).optional(),
    warmUp: durationField(
      'The request and serving metrics exclude this much time at the start of the run. Default 0s, unless `duration` is `auto`.',
    ).optional(),
    start: choiceField(
      'cold: nodes boot at time 0. settled: nodes have already run for 10 s. Default cold; `fuzz` uses both.',
      START_KINDS,
    ).optional(),
    boards: flagField(
      'Whether operators sign admissions, renewals and peerings on a board that the nodes replicate, as in a pilot. Otherwise nodes receive them already signed. Default false, unless a proposal removes a node, changes the operators or the threshold, or requires audits.',
    ).optional(),
    sharedAccounts: flagField(
      "Whether a cluster's first users also own its agents and pods, with one account for all. Default false: each group has its own people.",
    ).optional(),
    startsWithin: durationField(
      'Spreads node starts over this duration, in random order. Default 0s.',
      0,
      5_000_000,
      'a time of at most 5s',
    ).optional(),
    include: listField('Files to include.', text('A file.'))
      .max(MAX_INCLUDED, { error: `a list of at most ${MAX_INCLUDED} files` })
      .meta({
        description:
          'Files with shared definitions such as regions and models. Paths are relative to this file.',
      })
      .optional(),
    network: networkSchema.optional(),
    ...shared,
    clusters: namedField('Clusters, by name.', NAME, clusterSchema),
    computers: listField(
      'Computers on which several nodes run. Default: each node has its own.',
      computerSchema,
    ).optional(),
    governance: federationGovernanceSchema.optional(),
    economy: economySchema.optional(),
    aggregate: aggregateSchema.optional(),
    peerings: peeringsSchema.optional(),
    rollouts: listField('Releases, withdrawals and orders for distributed models.', rolloutSchema).optional(),
    users: listField('Inference workloads.', usersSchema).optional(),
    members: listField('Aggregate mode: tables of members.', membersSchema).optional(),
    vouches: listField('Vouches between nodes.', vouchSchema).optional(),
    audits: listField('Audits of nodes.', auditSchema).optional(),
    agents: listField('Agent workloads.', agentsSchema).optional(),
    pods: listField('Pod workloads.', podsSchema).optional(),
    orders: listField('Timed commands from operators, publishers and owners.', orderSchema).optional(),
    ...dataSections,
    faults: listField('Scripted faults.', faultSchema).optional(),
    malice: listField('Byzantine nodes.', adversarySchema).optional(),
    swarm: swarmSchema.optional(),
    objective: objectiveSchema.optional(),
    bills: billsSchema.optional(),
    expect: expectSchema.optional(),
    calm: recoveryPhaseSchema.optional(),
    metrics: listField(
      'Metrics that an extension must provide, and their parameters.',
      observerSchema,
    ).optional(),
    invariants: listField(
      'Invariants that an extension must provide, and their parameters.',
      observerSchema,
    ).optional(),
    parameters: parametersSchema.optional(),
    explore: exploreSchema.optional(),
  },
);

export const LIBRARY_SECTIONS = Object.keys(shared) as (keyof typeof shared)[];
export type Region = z.output<typeof regionSchema>;
export type Model = z.output<typeof modelSchema>;
export type Demand = z.output<typeof demandSchema>;
export type Template = z.output<typeof templateSchema>;
export type Group = z.output<typeof groupSchema>;
export type Cluster = z.output<typeof clusterSchema>;
