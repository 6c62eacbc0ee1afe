import { expect } from 'chai';
import { EMPTY_COPY, KEPT } from '../../../../core/schema/pod-records.ts';
import { POD_COPY, POD_KEPT } from '../../../../core/schema/kinds.ts';
import { mountDisk } from '../../../../sim/devices/disk.ts';
import { PodAcknowledgementsCheck } from '../../../../sim/invariants/pods/replication/acknowledgements.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { podScenario } from '../../support/pod-scenario.ts';

describe('pods-confirmed', () => {
  it('expects a corrupt replica at the receiver only if the sender still has it in memory', () => {
    const { world } = simulate(podScenario({ untilUs: 15e6 }, { durationUs: 20e6 }));
    const holdersOf = (id: string) => world.machines.filter(({ disk }) => disk.records.has(`pod/${id}`));
    const { id } = world.podOwners.pods.find((pod) => holdersOf(pod.id).length > 1)!;
    const [sender, receiver] = holdersOf(id);
    const key = `pod/${id}`;
    const record = receiver.disk.records.get(key)!;
    receiver.disk.records.set(key, { ...record, pod: { ...record.pod!, copy: EMPTY_COPY } } as never);

    function acknowledgeEmptyCopy(): string {
      const violations: string[] = [];
      const check = Object.assign(new PodAcknowledgementsCheck(new Lineage()), {
        violate: (_: unknown, what: string) => violations.push(what),
      } as object);
      const request = { origin: sender.peer, originBoot: 1, n: 1 };
      const body = { policy: record.pod!.policy, copy: EMPTY_COPY, listing: null };
      const sent = { ...request, kind: POD_COPY, from: sender.peer, to: receiver.peer, body };
      check.onSent(world, sent as never);
      check.onHandled(world, sent as never);
      const kept = { pod: id, keeping: KEPT, keys: [] };
      check.onSent(world, {
        ...request,
        kind: POD_KEPT,
        from: receiver.peer,
        to: sender.peer,
        body: kept,
      } as never);
      return violations.join();
    }

    sender.disk.rotten.add(key);
    expect(acknowledgeEmptyCopy()).to.contain('its disk lacks the write');
    mountDisk(sender);
    expect(acknowledgeEmptyCopy()).to.equal('');
  });
});
