/** Checksums by which a key folder and a node find the documents in which they differ, without listing them all. */
export const GROUP_COUNT = 256;
/** Hexadecimal digits of one checksum. */
export const SUM_DIGITS = 12;
const MODULUS = 16 ** SUM_DIGITS;

/** Returns the group of a document's hash. */
export function groupOf(name: string): number {
  return Number.parseInt(name.slice(0, 2), 16);
}

/** Returns a checksum of distinct hashes that does not depend on their order. */
export function sumOf(names: Iterable<string>): string {
  let sum = 0;
  for (const name of names) sum = (sum + Number.parseInt(name.slice(-SUM_DIGITS), 16)) % MODULUS;
  return sum.toString(16).padStart(SUM_DIGITS, '0');
}

/** Returns the checksum of each group. */
export function groupSumsOf(names: Iterable<string>): string[] {
  const groups = Array.from({ length: GROUP_COUNT }, (): string[] => []);
  for (const name of names) groups[groupOf(name)]!.push(name);
  return groups.map(sumOf);
}

/** A document as JSON, with its hash. */
export interface NamedEntry {
  readonly name: string;
  readonly entry: unknown;
}

/** The response of `GET /v1/cluster/kept`. */
export interface KeptDifference {
  /** The cluster's latest rollback. */
  readonly rollback: { readonly wallUs: number; readonly state: 'waiting' | 'closed' | 'open' } | null;
  /** True if the cluster wants this operator's resubmission. */
  readonly isAwaited: boolean;
  /** The checksum of the node's charter, chosen decisions and settlements. */
  readonly logSum: string;
  /** The node's rulings and peering batches, or null if their checksum equals the caller's. */
  readonly trust: readonly NamedEntry[] | null;
  /** The groups whose checksums differ from the caller's. The lists below cover only these. */
  readonly groups: readonly number[];
  /** The entries that the operator should keep. */
  readonly entries: readonly NamedEntry[];
  /** If the operator is awaited: the entries that still collect signatures, which may repeat its lost ones. */
  readonly drafts: readonly NamedEntry[];
  /** The hashes of entries that contain a cleared name. */
  readonly cleared: readonly string[];
}
