import type { Frame, FrameHeader } from '../../sim/record/frame.ts';

/** The directions that a failure affects. `onward` is from `left` to `right`. */
type Direction = 'none' | 'onward' | 'back' | 'both';

/** The state and traffic of a peering between two clusters at one time. */
export interface LinkState {
  readonly left: number;
  readonly right: number;
  /** The directions that are partitioned. */
  cut: Direction;
  /** The directions in which the receiving cluster has no session with any bridge of the sender. */
  silence: Direction;
  /** Envelope rates, summed over both directions. */
  sentPerSecond: number;
  lostPerSecond: number;
}

/** Traffic is averaged over this many frames, so that links do not flicker. */
export const SMOOTHED_FRAMES = 8;

/** Returns an initial state for each peering, in header order. */
export function linkStatesOf({ clusters, peerings }: FrameHeader): LinkState[] {
  const indexOf = (name: string): number => clusters.findIndex((cluster) => cluster.name === name);
  return peerings.map(([left, right]) => ({
    left: indexOf(left),
    right: indexOf(right),
    cut: 'none',
    silence: 'none',
    sentPerSecond: 0,
    lostPerSecond: 0,
  }));
}

/** Returns the initial state of the named peering. */
export function findLink(header: FrameHeader, name: string): LinkState | undefined {
  return linkStatesOf(header).find((link) => nameOfLink(header, link) === name);
}

/** Returns a peering's id, as used in the DOM and the URL. */
export function nameOfLink({ clusters }: FrameHeader, { left, right }: LinkState): string {
  return `${clusters[left].name}|${clusters[right].name}`;
}

export function titleOfLink({ clusters }: FrameHeader, { left, right }: LinkState): string {
  return `${clusters[left].label} – ${clusters[right].label}`;
}

/** Sets each link's `cut` and `silence` from a frame. A null frame clears them. */
export function markPartitions(links: readonly LinkState[], frame: Frame | null): void {
  const cuts = new Set(frame?.cuts.map(([from, to]) => `${from} ${to}`));
  const silent = new Set(frame?.silent?.map(([by, of]) => `${of} ${by}`));
  for (const link of links) {
    link.cut = directionOf(link, cuts);
    link.silence = directionOf(link, silent);
  }
}

function directionOf({ left, right }: LinkState, pairs: ReadonlySet<string>): Direction {
  const onward = pairs.has(`${left} ${right}`);
  const back = pairs.has(`${right} ${left}`);
  return onward && back ? 'both' : onward ? 'onward' : back ? 'back' : 'none';
}

/** Sets each link's traffic rates, averaged over the frames that end at `index`. */
export function measureTraffic(
  links: readonly LinkState[],
  { periodUs }: FrameHeader,
  frames: readonly Frame[],
  index: number,
): void {
  const first = Math.max(0, index + 1 - SMOOTHED_FRAMES);
  const recent = frames.slice(first, index + 1);
  const beganUs = first > 0 ? frames[first - 1].timeUs : (recent[0]?.timeUs ?? 0) - periodUs;
  const seconds = Math.max(1, ((recent.at(-1)?.timeUs ?? 0) - beganUs) / 1_000_000);
  const sent = new Map<string, [number, number]>();
  for (const frame of recent) {
    for (const [from, to, count, lost] of frame.traffic) {
      const key = from < to ? `${from} ${to}` : `${to} ${from}`;
      const sum = sent.get(key) ?? [0, 0];
      sent.set(key, [sum[0] + count, sum[1] + lost]);
    }
  }
  for (const link of links) {
    const { left, right } = link;
    const [count, lost] = sent.get(left < right ? `${left} ${right}` : `${right} ${left}`) ?? [0, 0];
    link.sentPerSecond = count / seconds;
    link.lostPerSecond = lost / seconds;
  }
}

export function describeLink({ clusters }: FrameHeader, link: LinkState): string[] {
  const { left, right, cut, silence, sentPerSecond, lostPerSecond } = link;
  const a = clusters[left].label;
  const b = clusters[right].label;
  const lines = [`${sentPerSecond.toFixed(1)} messages per second`];
  if (lostPerSecond > 0) lines.push(`${lostPerSecond.toFixed(1)} of them lost`);
  if (cut === 'both') lines.push('partitioned in both directions');
  if (cut === 'onward') lines.push(`partitioned: no traffic reaches ${b}`);
  if (cut === 'back') lines.push(`partitioned: no traffic reaches ${a}`);
  if (silence === 'both') lines.push('no session in either direction');
  if (silence === 'onward') lines.push(`no session: ${b} receives nothing from the bridges of ${a}`);
  if (silence === 'back') lines.push(`no session: ${a} receives nothing from the bridges of ${b}`);
  return lines;
}
