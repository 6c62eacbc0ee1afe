import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { POD_WRITTEN, STORE, type Store } from '../../../../core/schema/kinds.ts';
import type { PodWritten } from '../../../../core/schema/pod-records.ts';
import type { Dot, Vector, Version } from '../../../../core/schema/pod-version.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { keyOf } from '../support/envelopes.ts';
import { InternalCheck } from '../../support/invariant.ts';
import { copyOn } from '../support/record-order.ts';
import { nameOf } from '../support/policies.ts';

/** Checks the version vector returned to a writer, which decides which versions its next write replaces (R6.1-6). */
export class WriteContextCheck extends InternalCheck {
  readonly name = 'writes-seen';
  override readonly subject = 'pods';
  readonly promise =
    'the version vector returned for a write covers that write and nothing else that the writer had not seen';
  readonly watches = { sent: [POD_WRITTEN, STORE] } as const;
  /** Writes that a host numbered after a concurrent write, i.e. one that the writer had not seen. */
  private readonly beside = new Set<string>();

  override onSent(world: World, envelope: Envelope): void {
    const machine = world.machines[envelope.from];
    if (envelope.kind === STORE) {
      if (machine !== undefined) this.noteBeside(machine, envelope.body as Store);
      return;
    }
    const request = world.podOwners.requestOf(envelope);
    if (machine === undefined || machine.adversary !== null || request?.act !== 'write') return;
    this.checked++;
    const { context } = request.body as { readonly context: Vector };
    const { vector, primary } = envelope.body as PodWritten;
    const added = vector.filter((dot) => dot.n > countIn(context, dot));
    // A version vector has no gaps, so it includes the write only if that is the host's next number.
    const isOwnWrite =
      added.length === 0 || (added.length === 1 && added[0].n === countIn(context, added[0]) + 1);
    if (!isOwnWrite)
      this.violate(
        world,
        `${nameOf(request.pod)}: ${machine.spec.name} returns a version vector that covers writes the writer has not seen`,
      );
    const isNext = primary === machine.peer && !this.beside.has(keyOf(envelope));
    if (added.length === 0 && isNext && isOnDisk(machine, request.pod.id, envelope))
      this.violate(
        world,
        `${nameOf(request.pod)}: ${machine.spec.name} returns a version vector that omits the writer’s own write`,
      );
  }

  private noteBeside({ peer }: Machine, { writes }: Store): void {
    for (const { record } of writes)
      for (const version of (record?.pod?.copy.versions ?? []) as readonly Version[])
        if (version.dot.host === peer && version.dot.n > countIn(version.context, version.dot) + 1)
          this.beside.add(requestOf(version));
  }
}

function requestOf({ writer: origin, writerBoot: originBoot, n }: Version): string {
  return keyOf({ origin, originBoot, n });
}

/** Returns true if the host has the request's write on disk and no disk write is pending. */
function isOnDisk(machine: Machine, pod: string, envelope: Envelope): boolean {
  const versions = (copyOn(machine, pod)?.versions ?? []) as readonly Version[];
  const isWritten = versions.some((version) => requestOf(version) === keyOf(envelope));
  return isWritten && machine.node.pods?.entries.get(pod)?.storing === 0;
}

function countIn(vector: Vector, { host, epoch }: Dot): number {
  return vector.find((dot) => dot.host === host && dot.epoch === epoch)?.n ?? 0;
}
