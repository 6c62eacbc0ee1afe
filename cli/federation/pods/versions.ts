/** `watershed pod history` and `pod where`. */
import type { PodOwner } from '../../../live/client/pod-owner.ts';
import type { ReplicaState } from '../../../live/client/pod-responses.ts';
import { currentVersionsOf } from '../../../core/schema/pod-version.ts';
import { isoTime, printJson } from '../../terminal/json.ts';
import { EXIT_TEMPORARY_FAILURE } from '../../terminal/usage.ts';
import { dateOf } from './access-log.ts';
import { HASH_DIGITS } from './contents.ts';
import { printDetails, warnOfStaleRead } from './transfers.ts';
import { counted } from '../../../formats/quantity-text.ts';
import { alignLeft, widthOf } from '../../terminal/lines.ts';

export async function showHistory(owner: PodOwner, number: number, json: boolean): Promise<number> {
  const { versions, names, mayBeStale } = await owner.look(number, owner.id, null, 'all');
  const last = currentVersionsOf(versions);
  const rows = versions.map((version) => {
    const host = owner.ids.idOf(version.dot.host);
    return {
      hash: version.content.hash,
      sizeBytes: version.content.sizeBytes,
      wallUs: version.wallUs,
      host: names[host] ?? host.slice(0, HASH_DIGITS),
      isCurrent: last.includes(version),
      file: version.file ?? null,
    };
  });
  if (json)
    printJson({
      mayBeStale,
      versions: rows.map(({ wallUs, ...row }) => ({ ...row, written: isoTime(wallUs) })),
    });
  else
    for (const { hash, sizeBytes, wallUs, host, isCurrent, file } of rows) {
      const kept = isCurrent ? '' : '  overwritten; kept under legal hold';
      console.log(
        `${hash.slice(0, HASH_DIGITS)}  ${counted(sizeBytes, 'byte')}  ${dateOf(wallUs)}  ${host}${kept}`,
      );
      printDetails(file);
    }
  if (mayBeStale) warnOfStaleRead();
  if (last.length > 1 && !json)
    console.log('These versions are concurrent. Read each with --version, then write the merge.');
  return 0;
}

export async function showReplicas(owner: PodOwner, number: number, json: boolean): Promise<number> {
  const places = await owner.where(number);
  if (json) printJson({ hosts: places.map(replicaToJson) });
  else printReplicas(places);
  const silent = places.filter(({ isSilent }) => isSilent).map(({ host }) => host);
  if (places.length > 0 && silent.length === 0) return 0;
  console.error(
    places.length === 0
      ? 'The gateway knows of no pod host yet.'
      : `The list is incomplete: ${silent.join(', ')} ${silent.length === 1 ? 'has' : 'have'} not answered.`,
  );
  return EXIT_TEMPORARY_FAILURE;
}

function replicaToJson(place: ReplicaState): object {
  const { host: name, region, sizes, isDeleted, isQuarantined = false, isDamaged = false } = place;
  if (place.isSilent) return { name, isReachable: false };
  return { name, isReachable: true, region, versionBytes: sizes, isDeleted, isQuarantined, isDamaged };
}

function printReplicas(places: readonly ReplicaState[]): void {
  const width = widthOf(places.map(({ host }) => host)) + 2;
  for (const { host, isSilent, region, sizes, isQuarantined, isDamaged } of places) {
    const bytes = sizes.reduce((sum, size) => sum + size, 0);
    const held =
      sizes.length === 0 ? 'nothing' : `${counted(sizes.length, 'version')}, ${counted(bytes, 'byte')}`;
    const state = isQuarantined === true ? '  in quarantine' : isDamaged === true ? '  damaged' : '';
    console.log(`${alignLeft(host, width)}${isSilent ? 'does not answer' : `${region}  ${held}${state}`}`);
  }
  if (places.some(({ isQuarantined }) => isQuarantined === true))
    console.log(
      'A host in quarantine keeps its replica but does not serve it.\nFor details, run: watershed pod hosts',
    );
  if (places.some(({ isDamaged }) => isDamaged === true))
    console.log('A host repairs a damaged replica as soon as it reaches an intact one.');
}
