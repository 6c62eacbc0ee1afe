/** The end of a pod at the terminal: deleting it, asking how far that has come, and a policy that would end it at once. */
import { createInterface } from 'node:readline';
import type { PolicyTerms } from '../../../core/schema/pod-terms.ts';
import type { PodOwner } from '../../../live/client/pod-owner.ts';
import type { PodRecords, RecordedPod } from '../../../live/client/pod-records.ts';
import { dateOf } from './access-log.ts';
import { findExpiry } from './policy-options.ts';
import { checkIsHere } from '../owner.ts';
import { AGAIN } from '../../terminal/usage.ts';

const REFUSED = 1;

/** Repeated, it tells how far the deletion has come. */
export async function deletePod(
  owner: PodOwner,
  records: PodRecords,
  name: string,
  isForced: boolean,
): Promise<number> {
  const pod = records.find(name);
  if (!isForced) checkIsHere(pod, await owner.where(pod.number), ', or say --force if that is no more');
  return sendDeletion(owner, records, pod);
}

async function sendDeletion(
  owner: PodOwner,
  records: PodRecords,
  { name, number }: RecordedPod,
): Promise<number> {
  const { isCertified, missing, by, atWallUs } = await owner.remove(number);
  if (isCertified) {
    records.update(number, { goneWallUs: atWallUs });
    console.log(`${name} is gone from every pod host`);
    console.log(`certified by ${by}, ${dateOf(atWallUs)}`);
    return 0;
  }
  console.log(`${name} is deleted; not certified yet: ${missing.join(', ')} has not confirmed`);
  return AGAIN;
}

/** Hosts certify only in answer to a deletion, so it is sent again, but only if a host shows that the owner has signed it before. */
export async function showCertificate(owner: PodOwner, records: PodRecords, name: string): Promise<number> {
  const pod = records.find(name);
  // Asked first: a host that comes back between the two questions must not make "not deleted" certain.
  const places = await owner.where(pod.number);
  if (records.heed(await owner.pods()).has(pod.number)) return sendDeletion(owner, records, pod);
  checkIsHere(pod, places);
  const silent = places.filter(({ isSilent }) => isSilent).map(({ host }) => host);
  if (silent.length > 0) {
    console.error(`no pod host that answers knows of a deletion of ${name}; silent: ${silent.join(', ')}`);
    return AGAIN;
  }
  const expiry = findExpiry(records.pods.find(({ number }) => number === pod.number)!.policy.terms);
  console.error(
    expiry === null
      ? `no pod host knows of a deletion of ${name}; pod delete would delete it`
      : `the days of ${name} ended on ${expiry}; for a certificate, use pod delete`,
  );
  return REFUSED;
}

/**
 * Days count from the beginning of a pod, so `--days 30` deletes an older one. A person is asked first; a program, which cannot answer, is
 * only told. False: the policy is not to be set.
 */
export async function confirmEnd(
  name: string,
  terms: PolicyTerms,
  input: NodeJS.ReadableStream & { readonly isTTY?: boolean } = process.stdin,
  output: NodeJS.WritableStream = process.stderr,
): Promise<boolean> {
  if (findExpiry(terms) === null) return true;
  output.write(`${name} began ${dateOf(terms.sinceWallUs)}: this policy deletes it now, for good.\n`);
  if (input.isTTY !== true) return true;
  output.write('Go on? [y/N] ');
  for await (const line of createInterface({ input })) return /^y(es)?$/i.test(line.trim());
  return false;
}
