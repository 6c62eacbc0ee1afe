import { expect } from 'chai';
import { POD_FOUND, POD_READ } from '../../../../core/schema/kinds.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { PodReceiptsCheck } from '../../../../sim/invariants/pods/access/receipts.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import type { ResolvedFault } from '../../../../sim/scenario/resolved.ts';
import { testEnvelope } from '../../../support/test-envelope.ts';
import { podScenario } from '../../support/pod-scenario.ts';

const FRONT = 0;
const HOST = 1;

/** Lets the first host serve a visitor with the receipt on its own disk alone, and returns the violations. */
function serveWithOneReceipt(faults: ResolvedFault[]): string[] {
  const { world } = simulate(podScenario({}, { faults }));
  const { pods, requests } = world.podOwners;
  const { pod, content } = requests.findLast(({ act, code }) => act === 'write' && code === 0)!;
  const reader = pods.find(({ owner }) => owner !== pod.owner)!.owner;
  const { n } = requests.find(({ act }) => act === 'read')!;
  const dot = { host: HOST, epoch: 1, n: 1 };
  const use = { use: 0, purpose: 'care' };
  const grounds = { authorisation: 0, pattern: '', permission: null };
  const receipt = { dot, reader, asker: reader, askerBoot: 0, n, ...grounds, ...use, versions: [] };
  const copy = { versions: [{ dot, content }], receipts: [receipt] };
  world.machines[HOST].disk.records.set(`pod/${pod.id}`, { pod: { pod: pod.id, copy } } as never);

  const terms = { proposer: reader, ...use, pods: [pod.id] };
  const read = { owner: pod.owner, permission: { proposal: { terms }, pattern: null } };
  const id = { origin: reader, originBoot: 0, n };
  const invariant = new PodReceiptsCheck(new Lineage());
  invariant.onSent(world, testEnvelope(id, { kind: POD_READ, from: reader, to: FRONT, body: read }));
  const found = { copy: { versions: [] } };
  invariant.onSent(world, testEnvelope(id, { kind: POD_FOUND, from: HOST, to: FRONT, body: found }));
  expect(invariant.checked).to.be.above(0);
  return invariant.breaches.map(({ what }) => what);
}

describe('receipts-true across a missing path', () => {
  // The path goes missing once every host has a replica.
  const atUs = 30_000_000;
  const cutFrom = (from: string, to: string[]): ResolvedFault => ({
    kind: 'cut',
    atUs,
    untilUs: null,
    from: [from],
    to,
    bothWays: true,
  });

  it('accepts a receipt on one disk if the host cannot reach the other hosts', () => {
    const others = ['france/host-2', 'france/host-3', 'france/abroad'];
    expect(serveWithOneReceipt([cutFrom('france/host-1', others)])).to.deep.equal([]);
  });

  it('still demands two disks if the missing path is between other hosts', () => {
    const violations = serveWithOneReceipt([cutFrom('france/host-2', ['france/host-3'])]);
    expect(violations.join()).to.match(/with the receipt on only one disk/);
  });
});
