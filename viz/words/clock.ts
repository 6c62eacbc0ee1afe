/** Formats 83_400_000 µs as `1:23`, or `1:23.4` with tenths. Times of an hour or more look like `1:02:03`. */
export function formatClock(timeUs: number, withTenths = false): string {
  const unitUs = withTenths ? 100_000 : 1_000_000;
  const units = Math.max(0, Math.floor(timeUs / unitUs));
  const seconds = withTenths ? Math.floor(units / 10) : units;
  const parts = [Math.floor(seconds / 60) % 60, seconds % 60].map((part) => String(part).padStart(2, '0'));
  const hours = Math.floor(seconds / 3_600);
  const text = hours > 0 ? `${hours}:${parts.join(':')}` : `${Number(parts[0])}:${parts[1]}`;
  return withTenths ? `${text}.${units % 10}` : text;
}

export { formatSpan } from '../../core/wording/base/values.ts';

export function formatSpokenTime(timeUs: number): string {
  const seconds = Math.max(0, Math.floor(timeUs / 1_000_000));
  const minutes = Math.floor(seconds / 60);
  return minutes > 0 ? `${minutes} minutes ${seconds % 60} seconds` : `${seconds} seconds`;
}
