import { nameOfKind } from '../../../core/node/protocol.ts';
import type { Kind } from '../../../core/kernel/payload.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { Testers } from '../../people/operators/testers.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { Guarantee } from '../support/invariant.ts';
import { ownPeerOf } from '../support/node-conditions.ts';

/** The kinds that describe only nodes and published models. A node that took a tester for a host would send it others. */
const IMPERSONAL: readonly Kind[] = [
  kinds.JOINED,
  kinds.REFUSED,
  kinds.PING,
  kinds.FIND_MEMBERS,
  kinds.MEMBERS,
  kinds.BEAT,
  kinds.MANIFEST,
  kinds.FOUND,
  kinds.MODEL_NEWS,
  kinds.HOLDER,
];

/** Checks what the testers of `inviteTester` orders receive, and the lists of members and pod hosts on the nodes' disks (R9-2). */
export class TesterIsolationCheck extends Guarantee {
  readonly name = 'tester-isolated';
  readonly holds = ALWAYS;
  readonly promise = 'a conformance tester counts towards no majority and receives no users’ data';
  readonly watches = { ticks: true } as const;
  private seen = 0;

  override onTick(world: World): void {
    const { received, testNodes } = world.populations.find((one): one is Testers => 'testNodes' in one)!;
    if (this.seen === received.length) return;
    for (const machine of world.own) {
      const role = findRole(machine, ownPeerOf(world, machine, testNodes[machine.cluster]));
      if (role !== null) this.violate(world, `${machine.spec.name} counts a tester as ${role}`);
    }
    for (const { from, kind } of received.slice(this.seen)) {
      this.checked++;
      if (!IMPERSONAL.includes(kind))
        this.violate(world, `${world.machines[from].spec.name} sends ${nameOfKind(kind)} to a tester`);
    }
    this.seen = received.length;
  }
}

function findRole({ disk: { records } }: Machine, tester: number): string | null {
  if (records.get('membership')?.membership?.known.some(({ peer }) => peer === tester)) return 'a member';
  return records.get('pods')?.knownHosts?.hosts.includes(tester) ? 'a pod host' : null;
}
