import { DESTROY_KEYS, STORE, VERIFY, VERIFY_KEYS, VERIFY_RECORDS } from '../../../../core/schema/kinds.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hasUnnoticedLoss } from '../../fault-model/history.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { hasTwoHeirs, policiesKnownTo } from '../../fault-model/pod-hosts.ts';
import { Guarantee, type Sent } from '../../support/invariant.ts';
import { parameterRangesOf } from '../../support/node-conditions.ts';
import { allows, nameOf } from '../../support/pod-policies.ts';
import { isSeenBy } from '../support/record-order.ts';
import { copyOn, podHostsOf, partsOf, storesIntact } from '../../support/stored-data.ts';
import { mayBeExpired } from '../../fault-model/replicas.ts';

/** Compares the disks whenever a host erases a replica or its keys (R6.1-9). */
export class VerifiedErasuresCheck extends Guarantee {
  readonly name = 'erasures-verified';
  readonly holds = ALWAYS;
  override readonly subject = 'pods';
  readonly promise =
    'unless a pod is deleted or expired, a host erases an intact chunk or key only if another host has it and the replica’s record intact, or has just read them; outside a forbidden region, two hosts must have it if two are eligible';
  readonly watches = { sent: [STORE, DESTROY_KEYS, VERIFY, VERIFY_KEYS, VERIFY_RECORDS] } as const;
  /** When each host last read each chunk or key intact. Damage may strike between that read and the erasure. */
  private readonly readUs = new Map<string, number>();

  override onSent(world: World, { kind, from, body }: Sent<VerifiedErasuresCheck>): void {
    const host = world.machines[from];
    if (host.spec.podStorage === null) return;
    if (kind === VERIFY_RECORDS) this.readUs.set(`${from} pod/${body.pod}`, world.nowUs);
    else if (kind === VERIFY || kind === VERIFY_KEYS) {
      for (const part of kind === VERIFY ? [body.chunk.hash] : body.keys)
        if (storesIntact(host, part)) this.readUs.set(`${from} ${part}`, world.nowUs);
    } else if (kind === DESTROY_KEYS) this.check(world, host, body.pod, 'number');
    else
      for (const { key, record } of body.writes)
        if (record === null && key.startsWith('pod/')) this.check(world, host, key.slice(4), 'string');
  }

  /** `sort` is the type of the erased parts' names: a key has a number, and a chunk a hash. */
  private check(world: World, host: Machine, id: string, sort: 'number' | 'string'): void {
    const pod = world.podOwners.podOf(id);
    const copy = copyOn(host, id);
    if (pod === undefined || copy === null || host.adversary !== null) return;
    const others = podHostsOf(world, host.cluster).filter((other) => other !== host);
    if (pod.deletedUs < Infinity || mayBeExpired(world, pod)) return;
    const sinceUs = world.nowUs - parameterRangesOf(world)[1].podRepairAfterUs;
    const wasRead = (other: Machine, part: string | number): boolean =>
      (this.readUs.get(`${other.index} ${part}`) ?? -Infinity) >= sinceUs;
    const record = `pod/${id}`;
    const hasRecord = ({ disk }: Machine): boolean => disk.records.has(record) && !disk.isRotten(record);
    if (!others.some((other) => hasRecord(other) || wasRead(other, record)))
      this.violate(
        world,
        `${nameOf(pod)}: ${host.spec.name} erases it although no other host has an intact record of it`,
      );
    if (host.disk.isRotten(record) || hasUnnoticedLoss(world, others)) return;
    this.checked++;
    const later = others.flatMap((other) => copyOn(other, id)?.versions ?? []);
    const needed = copy.versions.filter(({ dot }) => !later.some(({ context }) => isSeenBy(context, dot)));
    const isAllowed = policiesKnownTo(host, pod).every((policy) => allows(policy, host.spec.region));
    const least = isAllowed && hasTwoHeirs(world, host, pod) ? 2 : 1;
    for (const part of partsOf(needed)) {
      if (typeof part !== sort || !storesIntact(host, part)) continue;
      const copies = others.filter((other) => storesIntact(other, part) || wasRead(other, part)).length;
      if (copies >= least) continue;
      const what = sort === 'number' ? 'a key' : part;
      const error =
        copies === 0
          ? `erases the last intact copy of ${what}`
          : `leaves one copy of ${what}, although two hosts are eligible`;
      return this.violate(world, `${nameOf(pod)}: ${host.spec.name} ${error}`);
    }
  }
}
