import { forceCollide, forceSimulation, forceX, forceY, geoNaturalEarth1, type GeoProjection } from 'd3';
import type { FrameHeader } from '../../../../sim/record/frame.ts';
import { mainTypeRank, nodesOf } from '../../nodes.ts';

export interface Mark {
  readonly node: number;
  /** Offset from the cluster's centre, in px. */
  readonly dx: number;
  readonly dy: number;
}

/** A cluster's position. The anchor is its geographic location, and its centre is moved from there to avoid overlap. */
export interface ClusterPlace {
  readonly cluster: number;
  readonly anchorX: number;
  readonly anchorY: number;
  readonly x: number;
  readonly y: number;
  readonly radius: number;
  readonly marks: readonly Mark[];
  /** The size of the cluster's rectangle, if it is drawn as a panel. */
  readonly panel?: { readonly width: number; readonly height: number };
}

export interface MapLayout {
  readonly width: number;
  readonly height: number;
  /** Null if the clusters are drawn as panels, without geography. */
  readonly projection: GeoProjection | null;
  readonly places: readonly ClusterPlace[];
  /** Scale factor for markers and text; 1 on a small map. */
  readonly scale: number;
  /** True if there is no room for node markers, so that each cluster is drawn as one marker. */
  readonly isCompact: boolean;
  /** The space for each named node, if the clusters are drawn as panels. */
  readonly cell: { readonly width: number; readonly height: number } | null;
}

/** The margin around the outermost clusters, and the minimum extent of the map. */
const MARGIN_DEGREES = 12;
const LEAST_DEGREES = 40;
/** The northernmost latitude with land. */
const POLE_LATITUDE = 84;
/** Spacing between markers and between rings, in px at scale 1. */
const MARK_PITCH = 12.5;
const LABEL_HEIGHT = 15;
/** The map switches to compact mode if clusters would cover more than this share of it. */
const MOST_COVERED = 0.2;
/** Above this number of nodes, updating a marker for each one would slow down playback. */
const MAX_MARKS = 400;
/** The range of a cluster's radius in compact mode, in px at scale 1, and the share of the map that all may cover. */
const RING_RADII = [15, 44];
const RINGS_COVER = 0.11;

export function layOutMap(header: FrameHeader, width: number, height: number): MapLayout {
  const scale = Math.min(Math.max(Math.min(width / 940, height / 470), 0.8), 1.7);
  const projection = fitProjection(header, width, height, scale);
  const withMarks = header.clusters.map(({ name }) => {
    const nodes = nodesOf(header, name);
    return arrangeMarks(orderByType(header, nodes), scale);
  });
  const covered = withMarks.reduce((sum, { radius }) => sum + Math.PI * radius * radius, 0);
  const isCompact = covered > MOST_COVERED * width * height || header.nodes.length > MAX_MARKS;
  const rings = isCompact ? withoutMarks(withMarks, width * height, scale) : withMarks;
  const anchors = header.clusters.map(({ region }): [number, number] => {
    const place = header.regions.find(({ path }) => path === region);
    return projection([place?.longitude ?? 0, place?.latitude ?? 0]) ?? [width / 2, height / 2];
  });
  const middles = spread(anchors, rings, width, height, scale);
  const places = rings.map(({ radius, marks }, cluster) => ({
    cluster,
    anchorX: anchors[cluster][0],
    anchorY: anchors[cluster][1],
    x: middles[cluster].x,
    y: middles[cluster].y,
    radius,
    marks,
  }));
  return { width, height, projection, places, scale, isCompact, cell: null };
}

function fitProjection(header: FrameHeader, width: number, height: number, scale: number): GeoProjection {
  const longitudes = header.regions.map(({ longitude }) => longitude);
  const latitudes = header.regions.map(({ latitude }) => latitude);
  const [west, east] = widen(Math.min(...longitudes), Math.max(...longitudes), 180);
  const [south, north] = widen(Math.min(...latitudes), Math.max(...latitudes), 85);
  const middle = (south + north) / 2;
  const frame = {
    type: 'MultiPoint' as const,
    coordinates: [
      [west, middle],
      [east, middle],
      [(west + east) / 2, south],
      [(west + east) / 2, north],
    ],
  };
  const inset = 34 * scale;
  const projection = geoNaturalEarth1().fitExtent(
    [
      [inset, inset],
      [width - inset, height - inset],
    ],
    frame,
  );
  // Shift the map up to avoid empty space above the pole.
  const [x, y] = projection.translate();
  const sky = projection([(west + east) / 2, POLE_LATITUDE])?.[1] ?? 0;
  const room = (projection([(west + east) / 2, north])?.[1] ?? 0) - inset;
  return projection.translate([x, y - Math.max(0, Math.min(sky, room))]);
}

function widen(least: number, most: number, limit: number): [number, number] {
  const margin = Math.max(MARGIN_DEGREES, (LEAST_DEGREES - (most - least)) / 2);
  return [Math.max(least - margin, -limit), Math.min(most + margin, limit)];
}

export function orderByType(header: FrameHeader, nodes: readonly number[]): number[] {
  const rank = (node: number): number => mainTypeRank(header.nodes[node].types);
  return [...nodes].sort((left, right) => rank(left) - rank(right) || left - right);
}

/** Arranges markers in concentric rings. Above 150 nodes the spacing shrinks, to limit the cluster's size. */
function arrangeMarks(nodes: readonly number[], scale: number): { radius: number; marks: Mark[] } {
  const pitch = MARK_PITCH * scale * Math.min(1, Math.sqrt(150 / Math.max(nodes.length, 1)));
  const marks: Mark[] = [];
  let ringRadius = Math.max(17 * scale, Math.min((nodes.length * pitch) / (2 * Math.PI), 30 * scale));
  let placed = 0;
  while (placed < nodes.length) {
    const room = Math.floor((2 * Math.PI * ringRadius) / pitch);
    const count = Math.min(room, nodes.length - placed);
    for (let i = 0; i < count; i++) {
      const angle = (2 * Math.PI * i) / count - Math.PI / 2;
      marks.push({
        node: nodes[placed + i],
        dx: ringRadius * Math.cos(angle),
        dy: ringRadius * Math.sin(angle),
      });
    }
    placed += count;
    ringRadius += pitch;
  }
  return { radius: ringRadius - pitch + 10 * scale, marks };
}

/** Sizes each cluster by its node count, and puts all nodes at its centre so that request routes still have end points. */
function withoutMarks(
  clusters: readonly { marks: readonly Mark[] }[],
  area: number,
  scale: number,
): { radius: number; marks: Mark[] }[] {
  const sizes = clusters.map(({ marks }) => marks.length);
  const total = sizes.reduce((sum, size) => sum + size, 0);
  const [least, most] = RING_RADII.map((radius) => radius * Math.max(scale, 1));
  const unit = Math.min(
    most / Math.sqrt(Math.max(...sizes)),
    Math.sqrt((RINGS_COVER * area) / (Math.PI * total)),
  );
  return clusters.map(({ marks }) => ({
    radius: Math.max(least, unit * Math.sqrt(marks.length)),
    marks: marks.map(({ node }) => ({ node, dx: 0, dy: 0 })),
  }));
}

/** Moves overlapping clusters apart with a deterministic force simulation. */
function spread(
  anchors: readonly (readonly [number, number])[],
  rings: readonly { radius: number }[],
  width: number,
  height: number,
  scale: number,
): { x: number; y: number }[] {
  const label = LABEL_HEIGHT * scale;
  const bodies = anchors.map(([x, y], i) => ({
    // A small offset gives clusters at the same location a direction in which to separate.
    x: x + (i % 2 === 0 ? -0.5 : 0.5),
    y: y + label / 2,
    anchorX: x,
    anchorY: y + label / 2,
    radius: rings[i].radius + label * 0.7 + 3,
  }));
  const simulation = forceSimulation(bodies)
    .force('x', forceX<(typeof bodies)[number]>((body) => body.anchorX).strength(0.12))
    .force('y', forceY<(typeof bodies)[number]>((body) => body.anchorY).strength(0.12))
    .force('apart', forceCollide<(typeof bodies)[number]>((body) => body.radius).iterations(4))
    .stop();
  for (let i = 0; i < 240; i++) {
    simulation.tick();
    for (const body of bodies) {
      const edge = body.radius + 4;
      body.x = Math.min(Math.max(body.x, edge), width - edge);
      body.y = Math.min(Math.max(body.y, edge), height - edge);
    }
  }
  return bodies.map(({ x, y }) => ({ x, y: y - label / 2 }));
}
