/** Reads the sites and links of a network from GraphML, as yEd, Gephi, NetworkX and the Internet Topology Zoo write it. */
import { possibleNumbersOf } from '../../../formats/numbers.ts';
import { unitOfLatency, US_PER_UNIT } from '../../../formats/csv/csv-times.ts';
import { nameKey } from '../../../formats/csv/csv.ts';
import { DataError, listed, quoted } from '../../../formats/csv/data-error.ts';
import { MAX_LINK_US, MAX_LINKS, MAX_SITES, type Topology } from './data-schema.ts';
import { LINE, parseGraphml, type Graph } from './graphml.ts';
import { LATENCY_NAMES, measureInName } from './resolve-latencies.ts';
import type { ResolvedLink, ResolvedSite } from './resolved-data.ts';

type Attributes = Readonly<Record<string, string>>;

export interface Network {
  readonly sites: readonly ResolvedSite[];
  readonly links: readonly ResolvedLink[];
  readonly notes: readonly string[];
}

const EARTH_RADIUS_KM = 6371;
/** Light in optical fibre travels about 200 km per millisecond. */
const US_PER_KM = 5;
const LATENCY_KEYS = LATENCY_NAMES.map(nameKey);

/** Throws DataError. */
export function readTopology(content: Uint8Array | string, options: Topology): Network {
  const graph = parseGraphml(content);
  dropFederation(graph);
  if (graph.order > MAX_SITES || graph.size > MAX_LINKS)
    throw new DataError(
      0,
      `this graph has ${graph.order} nodes and ${graph.size} edges; the limits are ${MAX_SITES} and ${MAX_LINKS}`,
    );
  if (graph.size === 0) throw new DataError(0, 'this graph has no links between sites; add edges');
  const indexes = new Map(graph.nodes().map((id, i) => [id, i]));
  const sites = readSites(graph);
  const attribute = latencyAttribute(graph, options);
  const estimated = { distance: 0, default: 0 };
  const links = graph.mapEdges((_, data: Attributes, source, target): ResolvedLink => {
    const between = [indexes.get(source)!, indexes.get(target)!] as const;
    const [a, b] = between.map((i) => sites[i]);
    const stated = source === target ? 0 : statedUs(data, attribute, options);
    if (stated !== undefined) return { between, oneWayP95Us: stated };
    const byDistance = distanceUs(a, b);
    const oneWayP95Us = byDistance ?? options.defaultLatency;
    estimated[byDistance === undefined ? 'default' : 'distance']++;
    if (oneWayP95Us !== undefined) return { between, oneWayP95Us };
    const others = Object.keys(data).filter((name) => name !== LINE && !/graphics$/.test(name));
    const remedy =
      others.length > 0
        ? `name its attribute (${listed(others, 4)}) with "latency: NAME"`
        : 'add the edge attribute "latency_ms"';
    const cause = `the link between ${quoted(a.name)} and ${quoted(b.name)} has no latency, and its ends lack coordinates`;
    throw new DataError(Number(data[LINE]), `${cause}; ${remedy}, or set "defaultLatency" in the scenario`);
  });
  const some = (count: number, how: string): string[] =>
    count === 0 ? [] : [`the latency of ${count} of ${links.length} links is ${how}`];
  return {
    sites,
    links,
    notes: [
      ...some(estimated.distance, 'estimated from distance, which is a lower bound'),
      ...some(estimated.default, '"defaultLatency"'),
    ],
  };
}

/** The graph that `watershed tables` exports also has clusters and their nodes, which are not sites. */
function dropFederation(graph: Graph): void {
  for (const id of graph.filterNodes((_, { sort }) => sort === 'cluster' || sort === 'node'))
    graph.dropNode(id);
}

/** Returns the first of these attributes that is not empty. */
function textIn(data: Attributes, names: readonly string[]): string | undefined {
  const texts = names.flatMap((name) =>
    Object.keys(data)
      .filter((key) => nameKey(key) === name)
      .map((key) => data[key].replace(/\s+/g, ' ').trim()),
  );
  return texts.find((text) => text !== '');
}

/** A site's name is its label, or else its id. Equal labels get the id as a suffix, as in `London#7`. */
function readSites(graph: Graph): ResolvedSite[] {
  const labels = graph.mapNodes((id, data) =>
    (textIn(data, ['label', 'name', 'yedlabel']) ?? id).replace(/\p{Cc}/gu, ' '),
  );
  return graph.nodes().map((id, i) => {
    const data: Attributes = graph.getNodeAttributes(id);
    const name =
      labels.indexOf(labels[i]) === labels.lastIndexOf(labels[i]) ? labels[i] : `${labels[i]}#${id}`;
    const degrees = (names: readonly string[], most: number): number | undefined => {
      const text = textIn(data, names);
      const value = Number(text?.replace(',', '.').replace('−', '-'));
      if (text === undefined || /^(nan|none)$/i.test(text)) return undefined;
      if (Math.abs(value) <= most) return value;
      throw new DataError(
        Number(data[LINE]),
        `the ${names[0]} of ${quoted(name)} is ${quoted(text)}; expected degrees from -${most} to ${most}`,
      );
    };
    const latitude = degrees(['latitude', 'lat'], 90);
    const longitude = degrees(['longitude', 'lon', 'lng', 'long'], 180);
    return latitude === undefined || longitude === undefined ? { name } : { name, latitude, longitude };
  });
}

/** Returns the name of the edge attribute that holds the latency, if there is one. */
function latencyAttribute(graph: Graph, { latency }: Topology): string | undefined {
  const names = [...new Set(graph.mapEdges((_, data) => Object.keys(data)).flat())].filter(
    (name) => name !== LINE,
  );
  const wanted = latency === undefined ? LATENCY_KEYS : [nameKey(latency)];
  const found = wanted.flatMap((key) => names.filter((name) => nameKey(name) === key))[0];
  if (found !== undefined || latency === undefined) return found;
  throw new DataError(
    0,
    `no edge has the attribute ${quoted(latency)}; set "latency" to one of ${listed(names)}`,
  );
}

/** Returns the latency that an edge states, in its attribute or in a label such as `12 ms`. */
function statedUs(
  data: Attributes,
  attribute: string | undefined,
  { unit, measures }: Topology,
): number | undefined {
  const label = textIn(data, ['label', 'edgelabel', 'yedlabel']) ?? '';
  const text = (data[attribute ?? '']?.trim() || (/^[\d.,]+ ?[mµμu]s$/.test(label) ? label : '')).normalize(
    'NFKC',
  );
  if (text === '') return undefined;
  const [, digits = '', exponent = '', suffix = ''] =
    /^([\d.,]+)(e[-+]?\d+)? ?(\p{L}*)$/u.exec(text.toLowerCase()) ?? [];
  // GraphML numbers always use a decimal point. Only text that people type can have a comma.
  const readings = digits.includes(',') ? possibleNumbersOf(digits) : [digits];
  const plainUs = unitOfLatency(attribute ?? '', unit);
  const isRoundTrip = (measures ?? measureInName(attribute ?? '')) === 'round-trip';
  const us =
    (Number(readings[0] + exponent) * (suffix === '' ? plainUs : US_PER_UNIT[suffix])) /
    (isRoundTrip ? 2 : 1);
  if (digits !== '' && readings.length === 1 && us <= MAX_LINK_US) return Math.round(us);
  throw new DataError(
    Number(data[LINE]),
    `the latency of this edge is ${quoted(text)}; expected a time from 0 to 60 s with a decimal point, e.g. 12.5`,
  );
}

/** Returns the time that light in fibre needs for the great-circle distance, if both sites have coordinates. */
function distanceUs(a: ResolvedSite, b: ResolvedSite): number | undefined {
  if (a.latitude === undefined || b.latitude === undefined) return undefined;
  const [latA, latB, apart] = [a.latitude, b.latitude, a.longitude! - b.longitude!].map(
    (degrees) => (degrees * Math.PI) / 180,
  );
  const haversine =
    Math.sin((latA - latB) / 2) ** 2 + Math.cos(latA) * Math.cos(latB) * Math.sin(apart / 2) ** 2;
  return Math.round(2 * EARTH_RADIUS_KM * Math.asin(Math.sqrt(Math.min(1, haversine))) * US_PER_KM);
}
