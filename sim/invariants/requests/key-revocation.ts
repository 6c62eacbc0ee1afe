import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { Guarantee } from '../support/invariant.ts';

/** The promised 30 seconds, plus the drift of a monotonic clock. */
const LIMIT_US = 30_010_000;
/** Faults that make a disk lose data without the node noticing. */
const SILENT_LOSSES: readonly string[] = ['lostWrite', 'bitRot', 'tornWrite'];

export class KeyRevocationCheck extends Guarantee {
  readonly name = 'api-key-revocation';
  readonly promise =
    'no gateway accepts an API key more than 30 seconds after its revocation was confirmed, even if the gateway was partitioned, down or restored from a backup';
  readonly watches = { ticks: true } as const;

  override onTick(world: World): void {
    const { keyOwners } = world.orders;
    for (const { id, cluster, grant, revokedUs } of keyOwners.keys) {
      if (revokedUs === null || world.nowUs < revokedUs + LIMIT_US) continue;
      const machines = world.machines.filter((machine) => machine.cluster === cluster);
      if (isBeyondModel(world, machines)) continue;
      for (const machine of machines) {
        if (!machine.isUp || machine.node.gateway === null) continue;
        this.checked++;
        if (keyOwners.isAcceptedAt(machine, id))
          this.violate(world, `${machine.spec.name} still accepts the revoked API key "${grant.label}"`);
      }
    }
  }
}

/** Returns true if the guarantee does not apply. It assumes honest key hosts, durable writes and at most one lost disk. */
function isBeyondModel({ scenario }: World, machines: readonly Machine[]): boolean {
  const names = machines.map(({ spec }) => spec.name);
  const losesSilently = scenario.faults.some(
    (fault) =>
      SILENT_LOSSES.includes(fault.kind) &&
      'nodes' in fault &&
      fault.nodes.some((name) => names.includes(name)),
  );
  return (
    losesSilently ||
    machines.some(({ adversary }) => adversary !== null) ||
    machines.filter(({ diskLostUs }) => diskLostUs >= 0).length > 1
  );
}
