import { expect } from 'chai';
import { SECOND_US } from '../../../../core/kernel/time.ts';
import { recordOf } from '../../../../core/schema/disk-records.ts';
import { POD_CHUNK, POD_FOUND, STORE, VERIFY, VERIFY_RECORDS } from '../../../../core/schema/kinds.ts';
import type { Version } from '../../../../core/schema/pod-version.ts';
import { admitPodData } from '../../../../sim/devices/pod-buffer.ts';
import { FreshReadsCheck } from '../../../../sim/invariants/pods/access/fresh-reads.ts';
import { DataResidencyCheck } from '../../../../sim/invariants/pods/policy/data-residency.ts';
import { RepairMemoryCheck } from '../../../../sim/invariants/pods/replication/repair-memory.ts';
import { VerifiedErasuresCheck } from '../../../../sim/invariants/pods/replication/verified-erasures.ts';
import { WholeVersionsCheck } from '../../../../sim/invariants/pods/replication/whole-versions.ts';
import type { Invariant } from '../../../../sim/invariants/support/invariant.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { testEnvelope, type TestEnvelope } from '../../../support/test-envelope.ts';
import { podScenario } from '../../support/pod-scenario.ts';
import { copyOn } from '../../../../sim/invariants/support/stored-data.ts';

const FRONT = 0;
const HOST = 1;
const ABROAD = 4;
const DISK = -1;

function setUp() {
  const { world, checker } = simulate(podScenario({ chunkBytes: 300, abandonedPpm: 300_000 }));
  const [pod] = world.podOwners.pods;
  const copy = copyOn(world.machines[HOST], pod.id)!;
  const say = (kind: number, from: number, to: number, body: object, more = {}): TestEnvelope =>
    testEnvelope({ kind, from, to, origin: from, body }, more);
  return { world, lineage: checker.lineage, pod, copy, version: copy.versions[0], say };
}

const violationsOf = ({ breaches }: Invariant): string => breaches.map(({ what }) => what).join('\n');

describe('invariants of chunked pods', () => {
  it('pods-at-home detects a chunk that is sent to a forbidden region', () => {
    const { world, lineage, pod, version, say } = setUp();
    const invariant = new DataResidencyCheck(lineage);
    const [chunk] = version.chunks!;
    invariant.onSent(world, say(POD_CHUNK, HOST, ABROAD, { pod: pod.id, hash: chunk.hash, chunk }));
    expect(violationsOf(invariant)).to.match(/which its policy forbids/);
  });

  it('reads-fresh detects an overwritten version in a read that is not marked', () => {
    const { world, lineage, pod, copy, version, say } = setUp();
    const { n } = world.podOwners.probe(pod, 'read', 0);
    const read = (listed: Version, mayBeStale: true | null): string => {
      const invariant = new FreshReadsCheck(lineage);
      const body = { copy: { ...copy, versions: [] }, listed: [listed], mayBeStale };
      invariant.onHandled(world, say(POD_FOUND, FRONT, pod.owner, body, { origin: pod.owner, n }));
      return violationsOf(invariant);
    };
    const old = { ...version, n: world.podOwners.writeOf(version)!.parents[0].n };
    expect([read(version, null), read(old, true)]).to.deep.equal(['', '']);
    expect(read(old, null)).to.match(/lacks the acknowledged write/);
  });

  it('versions-whole detects missing and reordered chunks, and bytes that a host never received', () => {
    const { world, lineage, pod, copy, version, say } = setUp();
    const store = (host: number, chunks: Version['chunks']): string => {
      const invariant = new WholeVersionsCheck(lineage);
      const record = recordOf({
        pod: { pod: pod.id, copy: { ...copy, versions: [{ ...version, chunks: chunks! }] } },
      });
      invariant.onSent(world, say(STORE, host, DISK, { writes: [{ key: `pod/${pod.id}`, record }] }));
      return violationsOf(invariant);
    };
    expect(store(HOST, version.chunks)).to.equal('');
    expect(store(HOST, version.chunks!.slice(1))).to.match(/not a finished upload/);
    expect(store(HOST, version.chunks!.toReversed())).to.match(/not a finished upload/);
    expect(store(ABROAD, version.chunks)).to.match(/without the bytes/);
  });

  it('versions-whole detects an abandoned upload that outlives its time limit', () => {
    const { world, lineage } = setUp();
    const invariant = new WholeVersionsCheck(lineage);
    const after = (seconds: number): string => {
      world.nowUs += seconds * SECOND_US;
      invariant.onTick(world);
      return violationsOf(invariant);
    };
    expect([after(0), after(600)]).to.deep.equal(['', '']);
    expect(after(60)).to.match(/still stores an abandoned upload/);
  });

  it('erasures-verified detects the erasure of the last intact chunk, unless another was just read intact', () => {
    const { world, lineage, pod, version, say } = setUp();
    const invariant = new VerifiedErasuresCheck(lineage);
    const erase = (): string => {
      invariant.onSent(world, say(STORE, HOST, DISK, { writes: [{ key: `pod/${pod.id}`, record: null }] }));
      return violationsOf(invariant);
    };
    const chunk = version.chunks![1];
    for (const other of [HOST + 1, HOST + 2]) {
      invariant.onSent(world, say(VERIFY, other, DISK, { pod: pod.id, chunk }));
      world.machines[other].disk.damaged.add(chunk.hash);
    }
    expect(erase()).to.equal('');
    world.nowUs += 60 * SECOND_US;
    expect(erase()).to.match(/host-1 erases the last intact copy/);
  });

  it('erasures-verified detects a handover that leaves one intact copy beside two eligible hosts', () => {
    const { world, lineage, pod, version, say } = setUp();
    const invariant = new VerifiedErasuresCheck(lineage);
    world.machines[HOST + 1].disk.damaged.add(version.chunks![1].hash);
    invariant.onSent(world, say(STORE, HOST, DISK, { writes: [{ key: `pod/${pod.id}`, record: null }] }));
    expect(violationsOf(invariant)).to.match(/host-1 leaves one copy/);
  });

  it('erasures-verified detects an erasure while the other records are corrupt, unless one was just read back', () => {
    const { world, lineage, pod, say } = setUp();
    const invariant = new VerifiedErasuresCheck(lineage);
    const key = `pod/${pod.id}`;
    const erase = (): string => {
      invariant.onSent(world, say(STORE, HOST, DISK, { writes: [{ key, record: null }] }));
      return violationsOf(invariant);
    };
    invariant.onSent(world, say(VERIFY_RECORDS, HOST + 1, DISK, { pod: pod.id }));
    for (const other of [HOST + 1, HOST + 2]) world.machines[other].disk.rotten.add(key);
    expect(erase()).to.equal('');
    world.nowUs += 60 * SECOND_US;
    expect(erase()).to.match(/no other host has an intact record/);
  });

  it('repair-bounded detects pulled chunks that overflow the buffer', () => {
    const { world, lineage, pod, say } = setUp();
    const invariant = new RepairMemoryCheck(lineage);
    const host = world.machines[HOST];
    const pull = (hash: string): boolean => {
      const envelope = say(POD_CHUNK, HOST + 1, HOST, {
        pod: pod.id,
        hash,
        chunk: { hash, sizeBytes: 4 * 2 ** 20, keyId: 0 },
      });
      const isAdmitted = admitPodData(world, host, envelope);
      invariant.onHandled(world, envelope);
      return isAdmitted;
    };
    for (let i = 0; i < 12; i++) expect(pull(`chunk-${i}`)).to.equal(true);
    expect(violationsOf(invariant)).to.equal('');
    expect(pull('one more')).to.equal(false);
    expect(violationsOf(invariant)).to.match(/pulled bytes filled its buffer/);
  });
});
