/** Deletes pods, checks deletion certificates, and confirms policies that would delete a pod immediately. */
import type { PolicyTerms } from '../../../core/schema/pod-terms.ts';
import type { PodOwner } from '../../../live/client/pod-owner.ts';
import type { PodRecords, RecordedPod } from '../../../live/client/pod-records.ts';
import { dateOf } from './access-log.ts';
import { findExpiry } from './policy-options.ts';
import { checkPodIsKnown } from '../../connection/owner.ts';
import { confirmDestruction, type YesOption } from '../../terminal/confirm.ts';
import { printNote } from '../../terminal/lines.ts';
import { EXIT_TEMPORARY_FAILURE, REFUSED } from '../../terminal/usage.ts';
import { isoTime, printJson } from '../../terminal/json.ts';

export const BACKUP_LIMIT =
  "the certificate does not cover operators' backups. An encrypted pod becomes unreadable in them once each host has made its next backup.";

/** Deletes a pod. Repeating the command is safe, and reports the progress of the deletion. */
export async function deletePod(
  owner: PodOwner,
  records: PodRecords,
  name: string,
  isForced: boolean,
): Promise<number> {
  const pod = records.find(name);
  if (!isForced)
    checkPodIsKnown(pod, await owner.where(pod.number), ', or use --force if that cluster no longer exists');
  return sendDeletion(owner, records, pod, { force: isForced });
}

async function sendDeletion(
  owner: PodOwner,
  records: PodRecords,
  { name, number }: RecordedPod,
  { json = false, force = false },
): Promise<number> {
  const { isCertified, isQualified, missing, by, atWallUs } = await owner.remove(number, undefined, {
    force,
  });
  if (isCertified || isQualified)
    records.update(number, { goneWallUs: atWallUs, isQualified: isQualified || null });
  if (json) {
    const isSigned = isCertified || isQualified;
    printJson({
      state: isCertified ? 'certified' : isQualified ? 'qualified' : 'pending',
      missing,
      certificate: isSigned ? { by, time: isoTime(atWallUs) } : null,
    });
    if (isSigned) printNote(BACKUP_LIMIT);
    return isSigned ? 0 : EXIT_TEMPORARY_FAILURE;
  }
  if (isCertified) {
    console.log(`${name} is deleted from every pod host`);
    console.log(`certified by ${by}, ${dateOf(atWallUs)}`);
    printNote(BACKUP_LIMIT);
    return 0;
  }
  if (isQualified) {
    console.log(`${name} is deleted from every pod host that is still in the cluster`);
    console.log('These former hosts did not confirm, and may still hold a copy:');
    for (const host of missing) console.log(`  ${host}`);
    console.log(`qualified certificate by ${by}, ${dateOf(atWallUs)}`);
    printNote(BACKUP_LIMIT);
    return 0;
  }
  const cause =
    missing.length > 0
      ? `${missing.join(', ')} has not confirmed`
      : 'a job may still be using it; repeat the command in a few seconds';
  console.log(`${name} is deleted; not certified yet: ${cause}`);
  return EXIT_TEMPORARY_FAILURE;
}

/** Hosts return a certificate only in reply to a deletion, so resend it if a host proves that the owner signed it. */
export async function showCertificate(
  owner: PodOwner,
  records: PodRecords,
  name: string,
  json: boolean,
): Promise<number> {
  const pod = records.find(name);
  // Query the hosts first. Otherwise a host that recovers between the two queries could make "not deleted" look
  // certain.
  const places = await owner.where(pod.number);
  if (records.heed(await owner.pods()).has(pod.number)) return sendDeletion(owner, records, pod, { json });
  checkPodIsKnown(pod, places);
  const silent = places.filter(({ isSilent }) => isSilent).map(({ host }) => host);
  if (json)
    printJson({ state: silent.length > 0 ? 'unknown' : 'not deleted', missing: silent, certificate: null });
  if (silent.length > 0) {
    console.error(
      `no reachable pod host knows of a deletion of ${name}; no answer from ${silent.join(', ')}`,
    );
    return EXIT_TEMPORARY_FAILURE;
  }
  const expiry = findExpiry(records.pods.find(({ number }) => number === pod.number)!.policy.terms);
  console.error(
    expiry === null
      ? `no pod host knows of a deletion of ${name}; to delete it, use pod delete`
      : `${name} expired on ${expiry}; for a certificate, use pod delete`,
  );
  return REFUSED;
}

/** Treats a policy that deletes the pod at once, as `--days 30` does to an older pod, like a deletion. */
export async function confirmExpiry(
  owner: PodOwner,
  name: string,
  terms: PolicyTerms,
  { yes }: YesOption,
): Promise<void> {
  if (findExpiry(terms) === null) return;
  const description = [
    `${name} was created ${dateOf(terms.sinceWallUs)},`,
    'so this policy deletes it now, permanently.',
  ];
  await confirmDestruction({ description, yes });
  await owner.checkDeletable(terms.number);
}
