import type { ApiKeys } from '../../../core/economy/api-keys/state.ts';
import { nameOfKind } from '../../../core/node/protocol.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { Testers } from '../../people/operators/testers.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { WhiteBoxGuarantee } from '../support/invariant.ts';
import { ownPeerOf } from '../support/node-conditions.ts';

/** The kinds that describe only nodes and published models. */
const IMPERSONAL: readonly number[] = [
  ...[kinds.JOINED, kinds.REFUSED, kinds.PING, kinds.FIND_MEMBERS, kinds.MEMBERS],
  ...[kinds.BEAT, kinds.MANIFEST, kinds.FOUND, kinds.MODEL_NEWS, kinds.HOLDER],
];

/** Checks what the testers of `inviteTester` orders receive, and the lists from which majorities are computed (R9-2). */
export class TesterIsolationCheck extends WhiteBoxGuarantee {
  readonly name = 'tester-isolated';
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

function findRole({ node }: Machine, tester: number): string | null {
  if ((node.membership?.table.find(tester) ?? -1) >= 0) return 'a member';
  if (node.index?.directory.has(tester) === true) return 'a candidate for requests';
  if ((node.pods ?? node.podClient)?.circle.includes(tester) === true) return 'a pod host';
  const keys = node.features['api-keys'] as ApiKeys | null;
  return keys?.hosts.some(({ host }) => host === tester) === true ? 'a host of API keys' : null;
}
