/** Corrects the local clock by each gateway's time, because gateways check signed expiry times against their own clocks. */
import { memberIdIn } from '../base/relay-path.ts';

/** A gateway could otherwise obtain signatures that are valid far in the future. */
export const MAX_CORRECTION_MS = 15 * 60_000;
/** A measurement is void once the local clock has been set by more than this. */
const MAX_JUMP_MS = 5_000;

/** Measurements by origin. `epochMs` is the wall clock minus the monotonic clock. */
const measured = new Map<string, { readonly offsetMs: number; readonly epochMs: number }>();

/**
 * Adopts the time in a response of `GET /v1/node`. Returns false if it is too far from the local time.
 * @param sentMs when the request was sent, by the monotonic clock
 */
export function adoptTime(url: string, wallMs: unknown, sentMs: number): boolean {
  // A relayed node does not speak for its gateway.
  if (memberIdIn(url) !== null) return true;
  const nowMs = Date.now();
  const monotonicMs = performance.now();
  const aheadMs = Number.isSafeInteger(wallMs) ? (wallMs as number) - nowMs : 0;
  // The gateway read its clock during the round trip. The smallest correction that fits leaves a right clock unchanged.
  const offsetMs = aheadMs >= 0 ? aheadMs : Math.min(0, Math.ceil(aheadMs + monotonicMs - sentMs));
  if (Math.abs(offsetMs) > MAX_CORRECTION_MS) return false;
  measured.set(originOf(url), { offsetMs, epochMs: nowMs - monotonicMs });
  return true;
}

/** Returns true if the local clock was set, or the machine slept, since the gateway last stated its time. */
export function hasClockJumped(url: string): boolean {
  const last = measured.get(originOf(url));
  return last !== undefined && Math.abs(Date.now() - performance.now() - last.epochMs) > MAX_JUMP_MS;
}

/** Returns the time at the first of these gateways that has stated it, or else the local time. */
export function gatewayNowMs(...urls: readonly string[]): number {
  return Date.now() + (urls.map((url) => measured.get(originOf(url))).find(Boolean)?.offsetMs ?? 0);
}

function originOf(url: string): string {
  return url.split('/', 3).join('/');
}
