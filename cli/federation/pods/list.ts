/** `watershed pod list`. */
import type { Library, LibraryPod } from '../../../live/client/pod-library.ts';
import type { FileState } from '../../../live/client/pod-listing.ts';
import { GatewayRefused, type PodOwner } from '../../../live/client/pod-owner.ts';
import type { PodRecords, RecordedPod } from '../../../live/client/pod-records.ts';
import { gapsToJson } from '../../../live/portability/takeout.ts';
import { printJson } from '../../terminal/json.ts';
import { escapeControls, printError } from '../../terminal/lines.ts';
import { EXIT_TEMPORARY_FAILURE } from '../../terminal/usage.ts';
import { dateOf } from './access-log.ts';
import { fetchLibrary } from './library.ts';
import { policyToJson, stateOfPod } from './pod-json.ts';
import {
  describeEncryptionAndRetention,
  describeRegions,
  findExpiry,
  printWithTerms,
} from './policy-options.ts';
import { printDetails } from './transfers.ts';
import { formatBytes } from '../../../formats/quantity-text.ts';

const PROBLEMS: Partial<Record<FileState | 'missing', string>> = {
  concurrent: 'has concurrent versions; see pod history',
  unconfirmed: 'unconfirmed: a host that may have a later version is unavailable',
  damaged: 'DAMAGED on every reachable host; upload it again',
  unreadable: 'UNREADABLE: no reachable host has its key; upload it again',
  empty: 'no contents are stored',
  unavailable: 'no reachable host has contents',
  missing: 'no host of this cluster lists it',
};

interface Row {
  readonly pod: RecordedPod;
  readonly name: string;
  readonly state: string;
  readonly fileState: FileState | 'missing' | null;
  readonly listed: LibraryPod | undefined;
}

export async function listPods(owner: PodOwner, records: PodRecords, json: boolean): Promise<number> {
  const library = await fetchLibrary(owner, records).catch((error: unknown) => {
    if (!(error instanceof GatewayRefused)) throw error;
    console.error(`${escapeControls(error.message)}; showing only the pods known on this device`);
    return null;
  });
  const rows = rowsOf(records, library);
  const isComplete = library?.silentHosts.length === 0;
  if (json)
    printJson({
      owner: owner.id,
      isComplete,
      missing: gapsToJson(library?.gaps ?? []),
      usedBytes: library?.usedBytes ?? null,
      pods: rows.map(rowToJson),
    });
  else printRows(owner, sortByName(rows), library);
  if (library !== null && !isComplete)
    printError(`The list may be incomplete: no answer from ${library.silentHosts.join(', ')}.`);
  return isComplete ? 0 : EXIT_TEMPORARY_FAILURE;
}

function rowsOf(records: PodRecords, library: Library | null): Row[] {
  const byNumber = new Map(library?.pods.map((pod) => [pod.number, pod]));
  const deleted = new Set(library?.pods.filter(({ policy }) => policy === null).map(({ number }) => number));
  const missing = new Set(library?.gaps.map(({ number }) => number));
  return records.pods.map((pod) => {
    const listed = byNumber.get(pod.number);
    const state = stateOfPod(pod, deleted, library?.erased ?? new Set());
    const fileState = listed?.state ?? (missing.has(pod.number) ? 'missing' : null);
    return { pod, name: records.nameOf(pod), state, fileState, listed };
  });
}

function sortByName(rows: readonly Row[]): Row[] {
  const collator = new Intl.Collator('en', { numeric: true });
  return rows.toSorted((one, other) => collator.compare(one.name, other.name));
}

function rowToJson({ pod: { number, policy }, name, state, fileState, listed }: Row): object {
  return { name, number, state, fileState, policy: policyToJson(policy.terms), file: listed?.file ?? null };
}

function printRows(owner: PodOwner, rows: readonly Row[], library: Library | null): void {
  const living = rows.filter(({ pod }) => pod.goneWallUs === 0);
  for (const row of living) printRow(owner, row);
  if (living.length === 0 && library?.silentHosts.length === 0)
    console.log('You have no pods. To create one: watershed pod create NAME --home REGION');
  for (const { name, pod } of rows) {
    const hosts = pod.isQualified === true ? 'all but the former pod hosts' : 'every pod host';
    if (pod.goneWallUs > 0) console.log(`${name}  deleted from ${hosts}, ${dateOf(pod.goneWallUs)}`);
  }
  if (library !== null && library.usedBytes > 0) console.log(`Used space: ${formatBytes(library.usedBytes)}`);
}

function printRow(owner: PodOwner, { pod, name, state, fileState, listed }: Row): void {
  const { homeRegion, policy, version } = pod.policy.terms;
  if (state === 'deleted') console.log(`${name}  deleted`);
  else if (state === 'erased') console.log(`${name}  erased by the operators`);
  else if (state === 'expired') console.log(`${name}  expired on ${findExpiry(pod.policy.terms)}`);
  else
    printWithTerms(
      `${name}  ${describeRegions(homeRegion, policy)} (policy ${version})`,
      describeEncryptionAndRetention(policy),
    );
  if (!pod.isBegun) console.log('  creation was not confirmed; repeat pod create');
  const size = listed?.versions.length ? formatBytes(listed.sizeBytes) : '';
  if (state !== 'expired') printDetails(listed?.file, size);
  console.log(`  ${owner.id}/${pod.number}`);
  const problem = state === 'active' && fileState !== null && PROBLEMS[fileState];
  if (problem) console.log(`  ${problem}`);
}
