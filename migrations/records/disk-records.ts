/** Version 1 of a node's disk records, which releases up to 0.6.0 wrote. */
import { addedField, flag, list, peer, record, type Shape } from '../../core/kernel/shape.ts';
import type { EarlierVersion } from '../../core/kernel/versions.ts';

/** Pod hosts of 0.6.0 stored which other hosts were upgraded. That record becomes an empty one. */
const hostReleasesShape = list(record({ host: peer, isUpgraded: flag }), 4_096);

/** @param kinds the kinds of record that version 2 has kept */
export function diskRecordVersion1<T extends object>(
  kinds: Record<string, Shape>,
): EarlierVersion<T, T & { podReleases: unknown }> {
  return {
    shape: record({ ...kinds, podReleases: addedField(hostReleasesShape) }),
    upgrade: ({ podReleases: _, ...kept }) => kept as T,
  };
}
