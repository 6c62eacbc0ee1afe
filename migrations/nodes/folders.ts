/** What differs in the node folders of earlier releases. Stored formats 1 and 2 (0.1.0) are both labelled 1. */
import { DEFAULT_PARAMETERS } from '../../core/schema/parameters.ts';

/** Releases before 0.5.0 maintain neither high-water marks nor spare files, so those are stale after such a release has run. */
export function hasMarksAndSpares(format: number): boolean {
  return format >= 6;
}

/**
 * Written to the boot file to stop release 0.1.0, which ignores format numbers and would overwrite newer records. If
 * `bootCount` is not a number, 0.1.0 prints the value and exits before it opens the log.
 */
export const BOOT_FILE_GUARD = {
  bootCount:
    'This folder needs Watershed 0.2.0 or later. Do not edit or delete this file: 0.1.0 would erase the records.',
};

/** Returns the field of a boot file that has the count of boots. */
export function bootCounterOf(fields: Readonly<Record<string, unknown>> | null): string {
  return fields?.['boots'] === undefined ? 'bootCount' : 'boots';
}

/** The default of `maxPods` in releases up to 0.5.0, which had no `maxTombstones`. */
const EARLIER_MAX_PODS = 65_536;

/** Adds the parameters that are newer than a cluster, and replaces a stored default that its operators never chose. */
export function upgradeParameters(stored: Readonly<Record<string, unknown>>): object {
  const parameters = { ...DEFAULT_PARAMETERS, ...stored };
  if (stored['maxTombstones'] === undefined && stored['maxPods'] === EARLIER_MAX_PODS)
    parameters.maxPods = DEFAULT_PARAMETERS.maxPods;
  return parameters;
}
