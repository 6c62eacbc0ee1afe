/** Merges the members' descriptions into one picture of the cluster and its partners. */
import { coversRegion } from '../../core/schema/regions.ts';
import type { LiveNode } from '../node/live-node.ts';
import { describe, membersOf, type Description, type Partner, type Profile } from './neighbours.ts';

export interface Member extends Profile {
  /** E.g. `france/paris`. */
  readonly name: string;
  /** `self`: the node described itself. `index`: an index node described it. `none`: only its roles are known. */
  readonly source: 'self' | 'index' | 'none';
}

export interface Topology {
  readonly cluster: string;
  /** The smallest region that contains all members; empty if there is none. */
  readonly region: string;
  readonly members: readonly Member[];
  readonly partners: readonly Partner[];
  /** The known names of the partners' nodes, by id. */
  readonly names: Readonly<Record<string, string>>;
}

/** @param descriptions by the id of the member that sent each */
export function topologyOf(live: LiveNode, descriptions: ReadonlyMap<string, Description>): Topology {
  const { own } = describe(live);
  const { cluster } = live.driver.node.config.manifest;
  const all = [...descriptions].sort(([left], [right]) => left.localeCompare(right)).map(([, one]) => one);
  const listed = new Map(all.flatMap(({ listed }) => listed.map((profile) => [profile.id, profile])));
  const unknown = {
    trust: 1,
    models: [],
    memoryBytes: 0,
    podBytes: 0,
    slots: 1,
    queue: null,
  };
  const members = [own, ...membersOf(live)].map(({ id, types }): Member => {
    const name = nodeName(live.names.get(id), cluster, id);
    const description = id === own.id ? own : descriptions.get(id)?.own;
    const indexed = listed.get(id);
    // Index nodes route by their own view of a node's trust, which includes vouches.
    if (description !== undefined)
      return { ...description, trust: indexed?.trust ?? description.trust, id, name, source: 'self' };
    return indexed === undefined
      ? {
          ...unknown,
          region: live.board?.cards.get(live.ids.peerOf(id))?.region ?? own.region,
          id,
          types,
          name,
          source: 'none',
        }
      : { ...indexed, name, source: 'index' };
  });
  members.sort((left, right) => left.name.localeCompare(right.name));
  const partners = mergePartners(all.flatMap((one) => one.partners));
  const names = partners.flatMap((partner) =>
    partner.bridges.map(({ id }): [string, string] => [
      id,
      nodeName(live.names.get(id), partner.cluster, id),
    ]),
  );
  const region = commonRegion(members.map((member) => member.region));
  return { cluster, region, members, partners, names: Object.fromEntries(names) };
}

export function commonRegion(regions: readonly string[]): string {
  const steps = regions[0]!.split('/');
  while (steps.length > 0 && !regions.every((region) => coversRegion(steps.join('/'), region))) steps.pop();
  return steps.join('/');
}

export function nodeName(known: string | undefined, cluster: string, id: string): string {
  return known?.startsWith(`${cluster}/`) === true ? known : `${cluster}/${known ?? id.slice(0, 8)}`;
}

/** Merges all local bridges' reports. A partner's bridge is up if any local bridge has a session with it. */
function mergePartners(reports: readonly Partner[]): Partner[] {
  return [...new Set(reports.map(({ cluster }) => cluster))].sort().map((cluster) => {
    const same = reports.filter((one) => one.cluster === cluster);
    const up = new Set(same.flatMap(({ bridges }) => bridges.filter(({ isUp }) => isUp).map(({ id }) => id)));
    return {
      ...same[0]!,
      imports: [...new Set(same.flatMap(({ imports }) => imports))].sort(),
      bridges: same[0]!.bridges.map((bridge) => ({ ...bridge, isUp: up.has(bridge.id) })),
    };
  });
}
