import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { POD_REQUESTS, REFUSED, type Refused } from '../../../../core/schema/kinds.ts';
import { codeOf } from '../../../../core/wording/reason.ts';
import type { World } from '../../../world/world.ts';
import { WhiteBoxGuarantee } from '../../support/invariant.ts';
import { worldPeerOf } from '../../support/node-conditions.ts';
import { keyOf } from '../support/envelopes.ts';

/** Checks that one caller cannot keep others out of a gateway's or host's table of open pod requests. */
export class SlotSharesCheck extends WhiteBoxGuarantee {
  readonly name = 'pod-slots-shared';
  override readonly subject = 'pods';
  readonly promise =
    'a pod request is not refused for lack of a slot while another caller holds more than half of the slots';
  readonly watches = { handled: POD_REQUESTS, sent: [REFUSED] } as const;
  /** The request being handled, and the refusals that would be unfair to it. */
  private current = { event: -1, key: '', unfair: [] as string[] };

  override onHandled(world: World, envelope: Envelope): void {
    const machine = world.machines[envelope.to];
    if (machine === undefined || machine.adversary !== null) return;
    const { podClient, pods, config } = machine.node;
    const tables = { 'gateway-pod-request-limit': podClient?.pending, 'host-request-limit': pods?.works };
    const unfair: string[] = [];
    for (const [code, table] of Object.entries(tables)) {
      const { maxPodRequests } = config.parameters;
      if (table === undefined || maxPodRequests < 2 || table.size < maxPodRequests) continue;
      this.checked++;
      // A value that fills more than half of a sorted list is its median.
      const callers = table
        .entries()
        .map(({ origin }) => origin)
        .sort((left, right) => left - right);
      const median = callers[callers.length >> 1];
      const isDominant = 2 * callers.filter((one) => one === median).length > callers.length;
      if (isDominant && worldPeerOf(world, machine, median) !== envelope.origin) unfair.push(code);
    }
    this.current = { event: world.events, key: keyOf(envelope), unfair };
  }

  override onSent(world: World, envelope: Envelope): void {
    const { event, key, unfair } = this.current;
    if (event !== world.events || key !== keyOf(envelope)) return;
    if (unfair.some((code) => code === codeOf((envelope.body as Refused).detail)))
      this.violate(
        world,
        `${world.machines[envelope.from].spec.name} refuses a pod request while another caller holds most of its slots`,
      );
  }
}
