import type { Ref } from '../../../../core/kernel/shape.ts';
import { POD_FOUND, STORE } from '../../../../core/schema/kinds.ts';
import type { Version } from '../../../../core/schema/pod-version.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { healthyForUs } from '../../fault-model/settled.ts';
import { Guarantee, type Sent, type Handled } from '../../support/invariant.ts';
import { LATE_US, parameterRangesOf } from '../../support/node-conditions.ts';
import { versionsIn } from '../support/envelopes.ts';
import { chunksOf } from '../../support/stored-data.ts';

/** Compares the versions that hosts store and readers get with the chunks that their owners sent (R6.1-6). */
export class WholeVersionsCheck extends Guarantee {
  readonly name = 'versions-whole';
  readonly holds = ALWAYS;
  override readonly subject = 'pods';
  readonly promise =
    'a version is stored and read only with exactly the chunks of a finished upload, and the chunks of an unfinished one are erased in time';
  readonly watches = { sent: [STORE], handled: [POD_FOUND], ticks: true } as const;
  /** When each record of staged chunks was first seen. */
  private readonly stagedUs = new WeakMap<object, number>();

  override onSent(world: World, { from, body }: Sent<WholeVersionsCheck>): void {
    const host = world.machines[from];
    if (host.spec.podStorage === null || host.adversary !== null) return;
    const { disk } = host;
    for (const { record } of body.writes)
      for (const version of record?.pod?.copy.versions ?? []) {
        this.checkVersion(world, host, 'stores', version);
        const absent = chunksOf(version).find(({ hash }) => !disk.holds(hash) && !disk.podBuffer.has(hash));
        if (absent !== undefined)
          this.violate(world, `${host.spec.name} stores a version without the bytes of ${absent.hash}`);
      }
  }

  override onHandled(world: World, envelope: Handled<WholeVersionsCheck>): void {
    const { from, to, n, body } = envelope;
    const read = to < world.machines.length ? null : world.podOwners.requestOf(envelope);
    const gateway = world.machines[from];
    if (read === null || gateway.adversary !== null) return;
    const versions = versionsIn(body);
    const call = read.transfer?.call;
    if (!world.podOwners.isChunkCall(envelope))
      for (const one of versions) this.checkVersion(world, gateway, 'returns', one);
    else if (call?.n === n) {
      const write = world.podOwners.writeOf(call.version!);
      if (write !== null && versions.at(0)?.content.hash !== chunksOf(write)[call.index]?.hash)
        this.violate(
          world,
          `${gateway.spec.name} returns a wrong chunk ${call.index} of ${write.content!.hash}`,
        );
    }
  }

  private checkVersion(world: World, { spec }: Machine, does: string, version: Version): void {
    const write = world.podOwners.writeOf(version);
    if (write === null) return;
    this.checked++;
    const plainOf = ({ hash }: Ref): string => world.sealedContents.sealed.get(hash)?.plain.hash ?? hash;
    if (write.attempt === 0 || chunksOf(version).map(plainOf).join() !== chunksOf(write).map(plainOf).join())
      this.violate(
        world,
        `${spec.name} ${does} a version that is not a finished upload of ${write.content?.hash}`,
      );
  }

  override onTick(world: World): void {
    const [, { podUploadUs, podRepairUs }] = parameterRangesOf(world);
    for (const host of world.machines) {
      if (host.spec.podStorage === null) continue;
      for (const { id, name } of world.podOwners.pods) {
        const staged = host.disk.records.under('pod-staged', id)?.podStaged;
        if (!staged) continue;
        if (!this.stagedUs.has(staged)) this.stagedUs.set(staged, world.nowUs);
        const idleUs = Math.min(world.nowUs - this.stagedUs.get(staged)!, healthyForUs(world, host));
        if (idleUs <= podUploadUs + 2 * podRepairUs + LATE_US) continue;
        this.stagedUs.set(staged, world.nowUs);
        const isUnfinished = ({ hash }: Ref): boolean =>
          this.lineage.writeOf(world.sealedContents.sealed.get(hash)?.plain.hash ?? hash)?.attempt === 0;
        if (staged.chunks.some(isUnfinished))
          this.violate(world, `pod ${name}: ${host.spec.name} still stores an abandoned upload`);
      }
    }
  }
}
