import type { Peer } from '../kernel/peers.ts';
import { SECOND_US, type Now } from '../kernel/time.ts';
import type { Node } from './node.ts';
import { integer, list, peer, record, type Of } from '../kernel/shape.ts';
import { PROBED_NO_REPLY, PROBED_INDIRECTLY, PROBED_LATE, PROBED_NEVER } from './probe-results.ts';
import { isLiveState, MEMBER_STATES } from './member.ts';

/** Adjusts the node's Lifeguard local health score, within [0, most]. A higher score means less healthy. */
export function changeScore(score: number, change: number, most: number): number {
  return Math.min(most, Math.max(0, score + change));
}

/** Returns a failed probe's health penalty: 1 per missing NACK (the prober is probably slow), or 1 if no NACK was due. */
export function scoreOfFailure(nacksExpected: number, nacks: number): number {
  return nacksExpected > 0 ? Math.max(0, nacksExpected - nacks) : 1;
}

/** Scales the probe interval by the health score. The probe timeout is not scaled. */
export function probeIntervalUs(probeUs: number, score: number): number {
  return probeUs * (score + 1);
}

/** A period in which a member was down, as seen by this node. */
const outageShape = record({
  peer,
  fromUs: integer,
  /** 0 while the outage continues. */
  untilUs: integer,
  /** The member's boot number before the outage, or 0 if unknown. */
  boot: integer,
});
export type Outage = Of<typeof outageShape>;
/** Beyond this limit the oldest outages are dropped, and so count as uptime. */
export const MAX_OUTAGES = 512;
export const outagesShape = list(outageShape, MAX_OUTAGES);

export function beginOutage(outages: Outage[], peer: Peer, fromUs: number, boot: number): void {
  if (outages.length >= MAX_OUTAGES) outages.shift();
  outages.push({ peer, fromUs, untilUs: 0, boot });
}

export function endOutage(outages: Outage[], peer: Peer, nowUs: number): void {
  for (let i = outages.length - 1; i >= 0; i--) {
    if (outages[i].peer !== peer) continue;
    if (outages[i].untilUs === 0) outages[i].untilUs = nowUs;
    return;
  }
}

/** The window over which uptime is measured. */
const UPTIME_US = 30 * 24 * 3_600 * SECOND_US;

/** Returns a member's uptime in ppm since `sinceUs`, over at most 30 days. */
export function uptimePpm(outages: readonly Outage[], peer: Peer, sinceUs: number, nowUs: number): number {
  const fromUs = Math.max(sinceUs, nowUs - UPTIME_US);
  if (nowUs <= fromUs) return 1_000_000;
  let awayUs = 0;
  for (const outage of outages) {
    if (outage.peer !== peer) continue;
    const untilUs = outage.untilUs === 0 ? nowUs : outage.untilUs;
    awayUs += Math.max(0, untilUs - Math.max(fromUs, outage.fromUs));
  }
  return Math.floor(((nowUs - fromUs - awayUs) / (nowUs - fromUs)) * 1_000_000);
}

/** A member's observed condition. `one-way` means that it answers only indirect probes, or sends but does not answer. */
type Sign = 'well' | 'slow' | 'one-way' | 'silent' | 'unknown';

const LIGHT_KM_PER_US = 0.299792458;

/**
 * Returns the maximum distance of a peer with this round-trip time. This is the only evidence about a node's claimed
 * region. A long round trip proves nothing, and a peer can defeat the bound by replying before it is asked.
 */
export function maxDistanceKm(rttUs: number): number {
  return Math.ceil((rttUs / 2) * LIGHT_KM_PER_US);
}

/** The health of a member. It is computed on demand from this node's observations, and never self-reported. */
export interface Health {
  readonly state: (typeof MEMBER_STATES)[number];
  readonly sign: Sign;
  /** The smoothed round-trip time, or null if unknown. */
  readonly rttUs: number | null;
  /** An upper bound on the member's distance, or null if unknown. */
  readonly withinKm: number | null;
  /** The time since the last direct message from the member, or null if there was none. */
  readonly lastSeenAgoUs: number | null;
  readonly uptimePpm: number;
  /** The cause of the last outage: `crash` if the boot number changed, `pause` if not, null if none or unknown. */
  readonly lastOutage: 'crash' | 'pause' | null;
}

/** Returns the health of a peer, or null if it is not a known member. */
export function healthOf(node: Node, now: Now, peer: Peer): Health | null {
  const { membership } = node;
  const row = membership === null ? -1 : membership.table.find(peer);
  if (membership === null || row < 0) return null;
  const { table, outages } = membership;
  const seenUs = table.seenUsAt(row);
  const rttUs = table.rttUsAt(row);
  const leastRttUs = table.leastRttUsAt(row);
  const last = outages.filter((outage) => outage.peer === peer).at(-1);
  const isKnown = last !== undefined && last.untilUs > 0 && last.boot > 0 && table.bootAt(row) > 0;
  return {
    state: MEMBER_STATES[table.stateAt(row)],
    sign: signOf(node, now, table.stateAt(row), table.probedAt(row), seenUs),
    rttUs: rttUs === 0 ? null : rttUs,
    withinKm: leastRttUs === 0 ? null : maxDistanceKm(leastRttUs),
    lastSeenAgoUs: seenUs === 0 ? null : now.monoUs - seenUs,
    uptimePpm: uptimePpm(outages, peer, membership.startedUs, now.monoUs),
    lastOutage: !isKnown ? null : table.bootAt(row) === last.boot ? 'pause' : 'crash',
  };
}

function signOf(node: Node, now: Now, state: number, probed: number, seenUs: number): Sign {
  // Members are probed in turn, so in a large cluster even a healthy member may be silent for this long.
  const isRecent = seenUs > 0 && now.monoUs - seenUs < 3 * node.config.parameters.probeUs;
  switch (probed) {
    case PROBED_NEVER:
      return isLiveState(state) ? 'unknown' : 'silent';
    case PROBED_LATE:
      return 'slow';
    case PROBED_INDIRECTLY:
      return 'one-way';
    case PROBED_NO_REPLY:
      return isRecent ? 'one-way' : 'silent';
    default:
      return 'well';
  }
}
