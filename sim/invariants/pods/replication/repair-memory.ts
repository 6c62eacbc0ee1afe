import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { POD_CHUNK } from '../../../../core/schema/kinds.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { Guarantee } from '../../support/invariant.ts';
import { parameterRangesOf } from '../../support/node-conditions.ts';

/** Repair is to blame for an overflow if it has more than this many of the buffer's 12 chunks. */
const MOST_CHUNKS = 8;

export class RepairMemoryCheck extends Guarantee {
  readonly name = 'repair-bounded';
  readonly holds = ALWAYS;
  override readonly subject = 'pods';
  readonly promise =
    'with a window of up to two chunks, repair never fills a host’s memory for pod data, however slow its disk is';
  readonly watches = { handled: [POD_CHUNK] } as const;
  private readonly reported = new Set<Machine>();

  override onHandled(world: World, { to }: Envelope): void {
    const host = world.machines[to];
    const { unitBytes, pulledAtOverflowBytes: bytes } = host.disk.podBuffer;
    if (parameterRangesOf(world)[1].podWindowBytes > 2 * unitBytes || this.reported.has(host)) return;
    this.checked++;
    if (bytes <= MOST_CHUNKS * unitBytes) return;
    this.reported.add(host);
    this.violate(
      world,
      `${host.spec.name} dropped a message because ${bytes} pulled bytes filled its buffer`,
    );
  }
}
