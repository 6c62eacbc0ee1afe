/** The checksums by which hosts compare their replicas. */
import { hashDocument } from '../../kernel/document-codec.ts';
import { list, record, type Of } from '../../kernel/shape.ts';
import { podCopyShape, type PodCopy } from '../../schema/pod-records.ts';
import { MAX_VERSIONS, versionShape } from '../../schema/pod-version.ts';
import type { Node } from '../node.ts';

const contentsShape = record({ versions: list(versionShape, MAX_VERSIONS) });

/** Returns a checksum of a replica's versions and receipts. Equal checksums mean equal replicas. */
export function fingerprintOf(node: Node, copy: PodCopy | null): string {
  if (copy === null) return '';
  const withoutRecent = { ...copy, recent: [] } as Of<typeof podCopyShape>;
  return hashDocument(node.pure, podCopyShape, withoutRecent);
}

export function contentsFingerprintOf(node: Node, copy: PodCopy | null): string {
  if (copy === null) return '';
  const { versions } = copy as Of<typeof podCopyShape>;
  return hashDocument(node.pure, contentsShape, { versions });
}

/** Returns a replica without its files' details, for readers other than the owner and those that asked for no list. */
export function withoutDetails(copy: PodCopy): PodCopy {
  if (copy.versions.every(({ details }) => !details)) return copy;
  return { ...copy, versions: copy.versions.map((version) => ({ ...version, details: null })) };
}
