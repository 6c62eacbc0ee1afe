import { formatBytes } from '../../../formats/quantity-text.ts';
import { coversRegion } from '../../../core/schema/regions.ts';
import type { Problems } from '../problems.ts';
import type { Profile } from '../base/profile-schema.ts';
import { checkProfileUse } from '../models/profile-models.ts';
import type { ResolvedCosts, ResolvedNode } from '../resolved.ts';
import type { Cluster, Group, Model, Region, Template } from '../schema.ts';
import { TRUST_LEVELS, type TrustLevel } from '../base/domain-fields.ts';
import type { Item, SectionEntries } from '../sections.ts';
import type { SourcePath } from '../../../formats/source.ts';
import { checkSelector } from './resolve-network.ts';
import { acceleratorFields, memoryFields, type ResolvedAccelerator } from '../base/serving-schema.ts';

export const NODE_DEFAULTS = {
  slots: 1,
  queue: 16,
  bandwidthBytesPerSecond: 125_000_000,
  speedPpm: 1_000_000,
};
const MAX_NODES = 1_000_000;

/** Returns the numeric trust level, from 1 (experimental) to 4 (verified). */
export function trustOf(level: TrustLevel): number {
  return TRUST_LEVELS.indexOf(level) + 1;
}

interface Definitions {
  readonly templates: SectionEntries<Template>;
  readonly models: SectionEntries<Model>;
  readonly profiles: SectionEntries<Profile>;
  readonly regions: SectionEntries<Region>;
  readonly problems: Problems;
}

/** The fields of a node group merged with those of its template, with their source locations. */
class Fields {
  readonly all: Template;
  private readonly group: SourcePath;
  private readonly own: Group;
  private readonly template: Item<Template> | null;

  constructor(group: SourcePath, own: Group, template: Item<Template> | null) {
    this.group = group;
    this.own = own;
    this.template = template;
    this.all = { ...template?.value, ...own };
  }

  /** Returns the location of the field, or of the group if the field is not set. */
  placeOf(field: keyof Template): SourcePath {
    if (this.own[field] !== undefined) return this.group.at(field);
    return this.template?.value?.[field] === undefined ? this.group : this.template.place.at(field);
  }
}

/** Returns the nodes of each cluster, numbered within their groups, or null for a cluster with errors. */
export function resolveNodes(
  clusters: SectionEntries<Cluster>,
  definitions: Definitions,
): Map<string, ResolvedNode[] | null> {
  let count = 0;
  const nodes = new Map<string, ResolvedNode[] | null>();
  for (const cluster of clusters.values()) {
    const { name, place, value } = cluster;
    if (value === null) {
      nodes.set(name, null);
      continue;
    }
    const groups = Object.entries(value.nodes).map(([group, written]) => {
      const own: Group = typeof written === 'number' ? { count: written } : written;
      count += own.count ?? 1;
      return count > MAX_NODES
        ? []
        : resolveGroup(name, value.region, group, place.at('nodes', group), own, definitions);
    });
    nodes.set(name, groups.includes(null) ? null : (groups as ResolvedNode[][]).flat());
    if (count > MAX_NODES) {
      definitions.problems.add(place.at('nodes'), `the scenario has ${count} nodes`, `at most ${MAX_NODES}`);
      return nodes;
    }
  }
  return nodes;
}

function resolveGroup(
  cluster: string,
  region: string,
  group: string,
  place: SourcePath,
  own: Group,
  definitions: Definitions,
): ResolvedNode[] | null {
  const { templates, problems } = definitions;
  const template = templates.get(own.like ?? group) ?? null;
  if (template === null && (own.like !== undefined || own.types === undefined)) {
    if (own.like !== undefined) problems.addUnknown(place.at('like'), 'template', own.like, templates.keys());
    else if (Object.keys(own).every((key) => key === 'count'))
      problems.addUnknown(place, 'template', group, templates.keys(), true);
    else problems.addOfKey(place.at('types'), 'types is missing', 'types here, or a template of this name');
    return null;
  }
  if (template?.value === null) return null;
  const fields = new Fields(place, own, template);
  const before = problems.list.length;
  const node = resolveNode(fields, definitions);
  if (problems.list.length > before || node === null) return null;
  const where = own.region ?? region;
  if (!coversRegion(region, where)) {
    problems.add(
      place.at('region'),
      `${where} is not inside the cluster's region, ${region}`,
      `${region}, or a region in it`,
    );
    return null;
  }
  return Array.from({ length: own.count ?? 1 }, (_, i) => ({
    name: `${cluster}/${group}-${i + 1}`,
    cluster,
    region: where,
    ...node,
  }));
}

type Kind = Omit<ResolvedNode, 'name' | 'cluster' | 'region'>;

function resolveNode(fields: Fields, definitions: Definitions): Kind | null {
  const { all } = fields;
  const { problems, models } = definitions;
  const { types, trust } = all;
  if (types === undefined) {
    problems.addOfKey(
      fields.placeOf('types').at('types'),
      'types is missing',
      'a list of node types, e.g. [gateway]',
    );
    return null;
  }
  checkTypes(fields, types, problems);
  if (all.approvedAfter !== undefined && (all.joins === undefined || all.admitted === false))
    problems.addOfKey(
      fields.placeOf('approvedAfter'),
      'approvedAfter has no effect here',
      'a node that has "joins" and does not have "admitted: false"',
    );
  const listed = all.models ?? [];
  const follows = all.follows ?? [];
  checkModels(fields, listed, definitions);
  checkMoving(fields, 'follows', definitions);
  checkMoving(fields, 'publishes', definitions);
  const doesMove = (name: string): boolean => models.get(name)?.value?.size !== undefined;
  const stocked = listed.filter(doesMove);
  const wanted = [...new Set([...stocked, ...follows])];
  const installed = listed.filter((name) => !doesMove(name));
  const { claims, attested } =
    typeof trust === 'object'
      ? trust
      : { claims: trust ?? 'experimental', attested: trust ?? 'experimental' };
  const gpuMemoryBytes = all.gpuMemory ?? 0;
  const supported = [...models.values()].filter(
    ({ value }) => value !== null && value.memory <= gpuMemoryBytes,
  );
  const availableBytes = all.podStorage ?? 0;
  return {
    types,
    claimedTrust: trustOf(claims),
    attestedTrust: trustOf(attested),
    ...(all.runBy === undefined ? {} : { runBy: all.runBy }),
    podStorage: types.includes('pod-host')
      ? {
          availableBytes,
          maxPodBytes: all.maxPod ?? Math.floor(availableBytes / 10),
          encryption: all.encryption ?? true,
        }
      : null,
    compute: types.includes('compute')
      ? { gpuMemoryBytes, supportedModels: supported.map(({ name }) => name) }
      : null,
    installedModels: [...installed].sort((left, right) => (left < right ? -1 : 1)),
    ...(wanted.length === 0 ? {} : { stockedModels: stocked, wantedModels: wanted }),
    ...(all.publishes === undefined ? {} : { publishedModels: all.publishes }),
    ...(all.modelDisk === undefined ? {} : { modelDiskBytes: all.modelDisk }),
    slots: all.slots ?? NODE_DEFAULTS.slots,
    queueLimit: all.queue ?? NODE_DEFAULTS.queue,
    isQueueElastic: all.queue === undefined,
    bandwidthBytesPerSecond: all.bandwidth ?? NODE_DEFAULTS.bandwidthBytesPerSecond,
    speedPpm: all.speed ?? NODE_DEFAULTS.speedPpm,
    ...profileOf(fields, definitions),
    ...acceleratorOf(fields, definitions),
    ...defaultRegionsOf(fields, definitions),
    ...(all.costs === undefined ? {} : { costs: costsOf(all.costs) }),
    ...(all.joins === undefined ? {} : { joinsUs: all.joins }),
    ...(all.leaves === undefined ? {} : { leavesUs: all.leaves }),
    ...(all.approvedAfter === undefined ? {} : { approvedAfterUs: all.approvedAfter }),
    ...(all.renewed === false ? { isRenewed: false as const } : {}),
    ...(all.unreachable === true ? { isUnreachable: true as const } : {}),
    ...(all.admitted === false ? { isAdmitted: false as const } : {}),
  };
}

function profileOf(
  fields: Fields,
  { profiles, models, problems }: Definitions,
): Pick<ResolvedNode, 'profile' | 'modelProfiles'> {
  const { profile: main, modelProfiles, types } = fields.all;
  const place = fields.placeOf('profile');
  const placeOfOthers = fields.placeOf('modelProfiles');
  if (main === undefined) {
    if (modelProfiles)
      problems.addOfKey(placeOfOthers, 'modelProfiles on a node without a profile', '"profile" as well');
    return {};
  }
  if (!types!.includes('compute'))
    problems.addOfKey(place, 'profile on a node that is not of type compute', 'compute among its types');
  const find = (name: string, at: SourcePath): NonNullable<ResolvedNode['profile']>[] => {
    if (!profiles.has(name)) problems.addUnknown(at, 'profile', name, profiles.keys());
    const found = profiles.get(name)?.value ?? null;
    if (found === null) return [];
    const {
      prefill,
      decode,
      decodePer1000Tokens = 0,
      prefillPerMillionPairs = 0,
      cacheLayers,
      estimate,
    } = found;
    return [
      {
        name,
        prefill,
        decode,
        ...(decodePer1000Tokens > 0 && { decodePer1000Tokens }),
        ...(prefillPerMillionPairs > 0 && { prefillPerMillionPairs }),
        ...(cacheLayers !== undefined && { cacheLayers }),
        ...(estimate !== undefined && { estimate }),
      },
    ];
  };
  const others = Object.entries(modelProfiles ?? {}).flatMap(([model, name]) => {
    if (!models.has(model)) problems.addUnknown(placeOfOthers.at(model), 'model', model, models.keys(), true);
    return find(name, placeOfOthers.at(model)).map((one) => [model, one] as const);
  });
  for (const key of ['models', 'follows'] as const)
    for (const model of fields.all[key] ?? []) {
      const paired = new Map(Object.entries(modelProfiles ?? {})).get(model);
      const use = {
        model,
        profile: paired ?? main,
        isPaired: paired !== undefined,
        place: fields.placeOf(key),
      };
      checkProfileUse(use, { profiles, models, problems });
    }
  const profile = find(main, place).at(0);
  return {
    ...(profile && { profile }),
    ...(others.length > 0 && { modelProfiles: Object.fromEntries(others) }),
  };
}

function acceleratorOf(fields: Fields, { profiles, problems }: Definitions): Pick<Kind, 'accelerator'> {
  const { profile, types } = fields.all;
  const merged = { ...profiles.get(profile ?? '')?.value, ...fields.all };
  const keys = (Object.keys(acceleratorFields) as (keyof ResolvedAccelerator)[]).filter(
    (key) => key in merged,
  );
  for (const key of keys.filter((one) => one in fields.all)) {
    const place = fields.placeOf(key);
    if (!types!.includes('compute'))
      problems.addOfKey(place, `${key} on a node that is not of type compute`, 'compute among its types');
    else if (key in memoryFields && profile === undefined)
      problems.addOfKey(place, `${key} on a node without a profile`, 'a profile, e.g. one from gpus.yaml');
  }
  return keys.length === 0 ? {} : { accelerator: Object.fromEntries(keys.map((key) => [key, merged[key]])) };
}

function defaultRegionsOf(fields: Fields, { regions, problems }: Definitions): Pick<Kind, 'defaultRegions'> {
  const { defaultRegions, types } = fields.all;
  if (defaultRegions === undefined) return {};
  const place = fields.placeOf('defaultRegions');
  if (!types!.includes('gateway'))
    problems.addOfKey(place, 'defaultRegions on a node that is not a gateway', 'gateway among its types');
  defaultRegions.forEach((region, i) => checkSelector(place.at(i), region, regions, problems));
  return { defaultRegions };
}

function costsOf({ message = 0, request = 0, framing = 0 }: NonNullable<Template['costs']>): ResolvedCosts {
  return { messageUs: message, requestUs: request, framingBytes: framing };
}

/** Checks that compute nodes and no others declare GPU memory, and that pod hosts and no others declare storage (R4-2). */
function checkTypes(fields: Fields, types: readonly string[], problems: Problems): void {
  const { all } = fields;
  const place = fields.placeOf('types');
  if (new Set(types).size < types.length) problems.add(place, 'a type is listed twice', 'each type once');
  for (const [type, field, example] of [
    ['compute', 'gpuMemory', '24GB'],
    ['pod-host', 'podStorage', '2TB'],
  ] as const) {
    if (types.includes(type) && all[field] === undefined)
      problems.add(place, `a ${type} node without ${field}`, `${field} with its unit, e.g. ${example}`);
    if (!types.includes(type) && all[field] !== undefined)
      problems.addOfKey(
        fields.placeOf(field),
        `${field} on a node that is not of type ${type}`,
        `${type} among its types`,
      );
  }
  if (!types.includes('compute') && (all.models ?? []).length > 0)
    problems.addOfKey(
      fields.placeOf('models'),
      'models on a node that is not of type compute',
      'compute among its types',
    );
  if (all.maxPod !== undefined && all.podStorage === undefined)
    problems.addOfKey(fields.placeOf('maxPod'), 'maxPod without podStorage', 'podStorage');
  if (all.encryption !== undefined && all.podStorage === undefined)
    problems.addOfKey(fields.placeOf('encryption'), 'encryption without podStorage', 'podStorage');
  if (all.maxPod !== undefined && all.podStorage !== undefined && all.maxPod > all.podStorage)
    problems.add(
      fields.placeOf('maxPod'),
      `maxPod (${formatBytes(all.maxPod)}) is larger than a node's podStorage (${formatBytes(all.podStorage)})`,
      'at most podStorage',
    );
}

function checkMoving(
  fields: Fields,
  field: 'follows' | 'publishes',
  { models, problems }: Definitions,
): void {
  for (const [i, name] of (fields.all[field] ?? []).entries()) {
    const place = fields.placeOf(field).at(i);
    const model = models.get(name);
    if (model === undefined) problems.addUnknown(place, 'model', name, models.keys());
    else if (model.value !== null && model.value.size === undefined)
      problems.add(place, `${name} has no size, so it cannot be distributed`, 'a model with a size');
  }
}

function checkModels(fields: Fields, installed: readonly string[], { models, problems }: Definitions): void {
  let needed = 0;
  for (const [i, name] of installed.entries()) {
    const place = fields.placeOf('models').at(i);
    if (installed.indexOf(name) < i) problems.add(place, `${name} is listed twice`, 'each model once');
    const model = models.get(name);
    if (model === undefined) problems.addUnknown(place, 'model', name, models.keys());
    needed += model?.value?.memory ?? 0;
  }
  const has = fields.all.gpuMemory;
  if (has !== undefined && needed > has) {
    const found = `these models need ${needed / 1e9}GB of memory, the node has ${has / 1e9}GB`;
    problems.add(fields.placeOf('models'), found, 'fewer models or more gpuMemory');
  }
}
