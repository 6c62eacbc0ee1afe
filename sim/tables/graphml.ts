import { TRUST_LEVELS } from '../../core/trust/attestation.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';

/** The attributes of clusters and nodes, with their GraphML types. */
const NODE_KEYS = {
  sort: 'string',
  name: 'string',
  label: 'string',
  region: 'string',
  latitude: 'double',
  longitude: 'double',
  types: 'string',
  trust: 'string',
} as const;

type Attributes = Partial<Record<keyof typeof NODE_KEYS, string | number>>;

export function graphmlOf({ clusters, nodes, peerings, regions }: ResolvedScenario): string {
  const places = new Map(regions.map((region) => [region.path, region]));
  // GraphML ids are XML name tokens, which cannot contain the slash in `france/gateway-1`.
  const ids = new Map([...clusters, ...nodes].map(({ name }, i) => [name, `n${i}`]));
  const idOf = (name: string): string => ids.get(name)!;
  const keys = Object.entries(NODE_KEYS).map(
    ([name, type]) => `<key id="${name}" for="node" attr.name="${name}" attr.type="${type}"/>`,
  );
  const lines = [
    ...keys,
    '<key id="link" for="edge" attr.name="link" attr.type="string"/>',
    '<graph edgedefault="undirected">',
    ...clusters.map(({ name, label, region }) => {
      const { latitude, longitude } = places.get(region)!;
      return nodeOf(idOf(name), { sort: 'cluster', name, label, region, latitude, longitude });
    }),
    ...nodes.map(({ name, region, types, claimedTrust, attestedTrust }) => {
      const trust = TRUST_LEVELS[Math.min(claimedTrust, attestedTrust)];
      return nodeOf(idOf(name), { sort: 'node', name, label: name, region, types: types.join('+'), trust });
    }),
    ...nodes.map(({ name, cluster }) => edgeOf(idOf(cluster), idOf(name), 'member')),
    ...peerings.map(({ between: [left, right] }) => edgeOf(idOf(left), idOf(right), 'peering')),
    '</graph>',
  ];
  const namespace = 'http://graphml.graphdrawing.org/xmlns';
  return `<?xml version="1.0" encoding="UTF-8"?>\n<graphml xmlns="${namespace}">\n${lines.join('\n')}\n</graphml>\n`;
}

function nodeOf(id: string, attributes: Attributes): string {
  const data = Object.entries(attributes).map(
    ([key, value]) => `<data key="${key}">${escape(String(value))}</data>`,
  );
  return `<node id="${id}">${data.join('')}</node>`;
}

function edgeOf(from: string, to: string, link: string): string {
  return `<edge source="${from}" target="${to}"><data key="link">${link}</data></edge>`;
}

/** Also replaces control characters, which XML cannot represent even with escapes. */
function escape(text: string): string {
  const named: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };
  return text.replace(/[\p{Cc}\uFFFE\uFFFF]/gu, ' ').replace(/[&<>"]/g, (one) => named[one]);
}
