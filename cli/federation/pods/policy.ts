/** `watershed pod policy`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { GatewayRefused, type PodOwner, type ReplicaState } from '../../../live/client/pod-owner.ts';
import type { PodRecords, RecordedPod } from '../../../live/client/pod-records.ts';
import { awaitEncrypted, encryptContents } from '../../../live/client/pod-encryption.ts';
import { confirmExpiry } from './deletion.ts';
import {
  hasPolicyOptions,
  describeTerms,
  describeEncryptionAndRetention,
  describeRegions,
  policyOf,
  printWithTerms,
  type PolicyOptions,
} from './policy-options.ts';
import { endProgress, SHOW_PROGRESS, warnOfStaleRead } from './transfers.ts';
import { checkPodIsKnown } from '../../connection/owner.ts';
import { EXIT_TEMPORARY_FAILURE } from '../../terminal/usage.ts';
import type { YesOption } from '../../terminal/confirm.ts';
import { printJson, refuseJson, type JsonOption } from '../../terminal/json.ts';
import { policyToJson } from './pod-json.ts';

/** Long enough for a restarting host to confirm a policy. */
const CONFIRM_MS = 8_000;

/** Shows the policy, or changes the terms given in `options`. */
export async function showOrSetPolicy(
  owner: PodOwner,
  records: PodRecords,
  name: string,
  options: PolicyOptions & JsonOption & YesOption,
): Promise<number> {
  if (hasPolicyOptions(options)) refuseJson(options, 'options that change the policy');
  const pod = records.find(name);
  const placed = await owner.where(pod.number);
  if (placed.some(({ isDeleted }) => isDeleted))
    throw GatewayRefused.definitely('DELETED', `${name} has been deleted`);
  if (hasPolicyOptions(options)) checkPodIsKnown(pod, placed);
  const { terms } = await currentPolicy(owner, records, pod, placed);
  if (!hasPolicyOptions(options)) {
    const { homeRegion, policy, version } = terms;
    if (options.json) printJson(policyToJson(terms));
    else
      printWithTerms(
        `${name} is stored ${describeRegions(homeRegion, policy)} (policy ${version})`,
        describeTerms(terms),
      );
    const known = Math.max(0, ...placed.map(({ policyVersion }) => policyVersion));
    if (known > 0 && known < version)
      console.error(
        `This policy was set in another cluster, or a restore has lost it. The hosts here use policy ${known}.`,
      );
    return 0;
  }
  const home = options.home ?? terms.homeRegion;
  const places = policyOf(home, options, terms.policy);
  const next = owner.signPolicy(pod.number, terms.version + 1, home, places, terms.sinceWallUs);
  await confirmExpiry(owner, name, next.terms, options);
  let open = placed.filter(({ isOpen }) => isOpen).map(({ host }) => host);
  const isHolding = places.retention.legalHold && !terms.policy.retention.legalHold;
  if (open.length > 0 && isHolding && places.encryptionRequired && terms.policy.encryptionRequired) {
    console.error(`waiting for ${open.join(', ')} to erase a plaintext replica …`);
    open = await awaitEncrypted(owner, pod.number);
    if (open.length > 0)
      console.error(`${open.join(', ')} still has the plaintext, and keeps it until the hold is lifted`);
  }
  if (options.encrypt === true && open.length > 0) {
    const vector = await encryptContents(owner, next, { ...SHOW_PROGRESS, onStale: warnOfStaleRead }).finally(
      endProgress,
    );
    records.update(pod.number, { vector: [...vector] });
  }
  const unconfirmed = await setPolicy(owner, next);
  const missing = unconfirmed.filter(({ isFormer }) => !isFormer).map(({ host }) => host);
  const former = unconfirmed.filter(({ isFormer }) => isFormer).map(({ host }) => host);
  records.update(pod.number, { policy: next as RecordedPod['policy'], isBegun: true });
  const where = describeRegions(home, places);
  if (missing.length === 0)
    printWithTerms(
      `${name} is stored ${where}: confirmed by every ${former.length > 0 ? 'current ' : ''}pod host`,
      describeEncryptionAndRetention(places),
    );
  else {
    printWithTerms(
      `${name} will be stored ${where}: ${missing.join(', ')} has not confirmed`,
      describeEncryptionAndRetention(places),
    );
    console.log('A replica that remains where the policy forbids it will not be served.');
  }
  if (former.length > 0) {
    console.log('These former hosts did not confirm, and may still hold a copy:');
    for (const host of former) console.log(`  ${host}`);
  }
  return missing.length === 0 ? 0 : EXIT_TEMPORARY_FAILURE;
}

/** Sets a policy, and waits briefly for unreachable hosts. Returns the hosts that have not confirmed it. */
async function setPolicy(
  owner: PodOwner,
  policy: RecordedPod['policy'],
): ReturnType<PodOwner['applyPolicy']> {
  const untilMs = performance.now() + CONFIRM_MS;
  for (;;) {
    const missing = await owner.applyPolicy(policy);
    if (missing.every(({ isFormer }) => isFormer) || performance.now() > untilMs) return missing;
    await sleep(CONFIRM_MS / 8);
  }
}

/** Returns the current policy. Hosts may have a newer one than this device, if it was set from another device. */
async function currentPolicy(
  owner: PodOwner,
  records: PodRecords,
  pod: RecordedPod,
  placed: readonly ReplicaState[],
): Promise<RecordedPod['policy']> {
  const known = Math.max(0, ...placed.map(({ policyVersion }) => policyVersion));
  if (known <= pod.policy.terms.version) return pod.policy;
  const { policy } = await owner.look(pod.number);
  if (policy.terms.version <= pod.policy.terms.version) return pod.policy;
  records.update(pod.number, { policy: policy as RecordedPod['policy'] });
  return policy as RecordedPod['policy'];
}
