import type { Peer } from '../../../core/kernel/peers.ts';
import type { SignedPeering } from '../../base/peerings.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { writtenRulings } from '../fault-model/written-rulings.ts';
import { VERIFIED } from '../support/constants.ts';
import { ownPeerOf, SECOND_US } from '../support/node-conditions.ts';

/** When a document was first seen on a disk, and since when it counts as known to the operators. */
interface Sighting {
  readonly firstUs: number;
  knownUs: number;
}

/** Operators read their cluster once a second. */
const READ_US = SECOND_US;

/** The rulings and the ends of peerings that have been on some disk, whether or not they still are. */
export class StoredTrust {
  /** The latest ruling on each node. */
  private readonly rulings = new Map<
    Peer,
    Sighting & { readonly wallUs: number; readonly ceiling: number }
  >();
  private readonly endings = new Map<SignedPeering, Sighting>();

  note(world: World, machine: Machine): void {
    if (!machine.isUp) return;
    this.noteRulings(world, machine);
    this.noteEndings(world, machine);
  }

  private noteRulings(world: World, machine: Machine): void {
    for (const { subject, wallUs, ceiling, audit } of writtenRulings(machine)) {
      const { peer } = world.machines.find((one) => ownPeerOf(world, machine, one.peer) === subject)!;
      const latest = this.rulings.get(peer);
      if (audit || wallUs < (latest?.wallUs ?? 0)) continue;
      if (wallUs === latest?.wallUs) confirm(latest, world.nowUs);
      else this.rulings.set(peer, { wallUs, ceiling, firstUs: world.nowUs, knownUs: Infinity });
    }
  }

  private noteEndings({ boards, nowUs }: World, { index }: Machine): void {
    for (const { terms, isComplete } of boards?.replicas[index].stored.batches ?? [])
      for (const hash of isComplete ? terms.revocations : []) {
        const peering = boards!.signers.endings.get(hash);
        if (peering === undefined) continue;
        if (!this.endings.has(peering)) this.endings.set(peering, { firstUs: nowUs, knownUs: Infinity });
        confirm(this.endings.get(peering)!, nowUs);
      }
  }

  /** Returns the ceiling of the latest ruling on a node, if the operators knew that ruling before `atUs`. */
  ceilingOf(peer: Peer, atUs: number): number {
    const latest = this.rulings.get(peer);
    return latest !== undefined && latest.knownUs < atUs ? latest.ceiling : VERIFIED;
  }

  /** Returns true if a cluster had ended its latest peering with a partner before `atUs`. */
  hasEnded({ peerings, nowUs }: World, cluster: string, partner: string, atUs: number): boolean {
    const latest = peerings.latestOf(cluster, nowUs).get(partner);
    return latest?.withdrawnBy === cluster && (this.endings.get(latest)?.knownUs ?? Infinity) < atUs;
  }
}

function confirm(sighting: Sighting, nowUs: number): void {
  if (nowUs > sighting.firstUs + READ_US) sighting.knownUs = Math.min(sighting.knownUs, nowUs);
}
