import { expect } from 'chai';
import {
  REFUSED,
  LEASED,
  POD_DELETE,
  POD_DELETED,
  POD_FOUND,
  POD_METADATA_STORED,
  POD_READ,
  STORE,
} from '../../../../core/schema/kinds.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { testEnvelope, type TestEnvelope } from '../../../support/test-envelope.ts';
import { podScenario } from '../../support/pod-scenario.ts';
import { DISK } from '../../../../core/kernel/peers.ts';
import {
  misplacedReplicas,
  divergentMetadata,
  divergentReplicas,
} from '../../../../sim/checks/unmet-pods.ts';
import { DeletionProtocolCheck } from '../../../../sim/invariants/pods/policy/deletion-protocol.ts';
import { ReadResultsCheck } from '../../../../sim/invariants/pods/access/read-results.ts';
import { UsagePrivacyCheck } from '../../../../sim/invariants/pods/access/usage-privacy.ts';
import { recordOf } from '../../../../core/schema/disk-records.ts';
import { copyOn } from '../../../../sim/invariants/support/stored-data.ts';

const FRONT = 0;
const HOSTS = [1, 2, 3];
const ABROAD = 4;
const NO_CAPABLE_NODE = 1;
const SOON_US = 500_000;

/** Builds a world with one written pod, and helpers that replay the write. */
function setPod() {
  const { world, checker } = simulate(podScenario({ people: 1 }));
  const [pod] = world.podOwners.pods;
  const write = pod.requests.find(({ act }) => act === 'write')!;
  const say = (kind: number, from: number, to: number, body: object, attempt = 0): TestEnvelope => {
    const { person: origin, n } = write;
    return testEnvelope({ kind, from, to, body, origin, originBoot: 0, n, attempt });
  };
  return { world, checker, pod, say };
}

const reported = ({ breaches }: { breaches: readonly { what: string }[] }): string =>
  breaches.map(({ what }) => what).join('\n');

describe('pod invariants in a healthy cluster', () => {
  let stage: ReturnType<typeof setPod>;
  before(() => {
    stage = setPod();
  });

  it('pods-served detects a rejected read, unless its deadline was too short', () => {
    const { world, checker, pod, say } = stage;
    // Use the run's own instance, which has tracked the hosts' uptime.
    const invariant = checker.invariants.find(({ name }) => name === 'pods-served')!;
    const { body } = pod.requests.find(({ act }) => act === 'read')!;
    const end = (n: number, kind: number, changes: object = {}): string => {
      const asked = say(POD_READ, pod.owner, FRONT, { ...(body as object), ...changes });
      invariant.onHandled!(world, Object.assign(asked, { n }), 0);
      invariant.onSent!(world, Object.assign(say(kind, FRONT, pod.owner, { code: NO_CAPABLE_NODE }), { n }));
      invariant.onTick!(world);
      return reported(invariant);
    };
    expect(end(901, POD_FOUND)).to.equal('');
    expect(end(902, REFUSED, { timeLeftUs: SOON_US })).to.equal('');
    expect(end(903, REFUSED)).to.match(
      /front ends a read with error 1, requested at \d+ µs in a healthy cluster/,
    );
  });

  it('pods-served detects a slow read when the owner retries at another gateway', () => {
    const { world, checker, pod, say } = setPod();
    const invariant = checker.invariants.find(({ name }) => name === 'pods-served')!;
    const { body } = pod.requests.find(({ act }) => act === 'read')!;
    const turnAfter = (n: number, waitUs: number): string => {
      invariant.onHandled!(world, Object.assign(say(POD_READ, pod.owner, FRONT, body as object), { n }), 0);
      world.nowUs += waitUs;
      invariant.onHandled!(world, Object.assign(say(POD_READ, pod.owner, 1, body as object, 2), { n }), 0);
      // Rewind the clock, or the hosts' leases would have expired.
      world.nowUs -= waitUs;
      invariant.onTick!(world);
      return reported(invariant);
    };
    expect(turnAfter(901, SOON_US)).to.equal('');
    expect(turnAfter(902, 6_000_000)).to.match(/front takes 6000000 µs for a read/);
  });

  it('deletions-confirmed detects a certificate with a confirmation that is missing or from a previous boot', () => {
    const { world, pod, say } = stage;
    const { node } = world.machines[1];
    const invariant = new DeletionProtocolCheck(new Lineage());
    const certify = (): number => {
      const body = { pod: pod.id, by: 1, isCertified: true, missing: [], atWallUs: 2 ** 52 };
      invariant.onSent(world, say(POD_DELETED, 1, FRONT, body));
      return invariant.violated;
    };
    const confirm = (host: number): void =>
      invariant.onHandled(world, say(POD_METADATA_STORED, host, 1, { pod: pod.id, isDeleted: true }));
    for (const host of [2, 3]) confirm(host);
    expect(certify()).to.equal(1);
    expect(reported(invariant)).to.match(
      /host-1 certifies its deletion without a confirmation from france\/abroad/,
    );
    confirm(ABROAD);
    expect(certify()).to.equal(1);
    world.events++;
    const awaited = { originBoot: node.bootCount, n: node.pods!.peerHosts.get(2)!.askedN };
    invariant.onHandled(world, Object.assign(say(LEASED, 2, 1, { boot: 2 }), awaited));
    expect(certify()).to.equal(2);
    confirm(2);
    expect(certify()).to.equal(2);
  });

  it('deletions-confirmed detects a pod host that another host forgets or a gateway omits', () => {
    const { world, pod, say } = stage;
    const judge = (hosts: number[]): string => {
      const invariant = new DeletionProtocolCheck(new Lineage());
      invariant.onSent(
        world,
        say(STORE, 1, DISK, { writes: [{ key: 'pods', record: { knownHosts: { hosts } } }] }),
      );
      invariant.onHandled(world, say(POD_DELETE, pod.owner, FRONT, {}));
      invariant.onSent(world, say(POD_DELETE, FRONT, 1, { knownHosts: hosts }));
      return reported(invariant);
    };
    expect(judge([...HOSTS, ABROAD])).to.equal('');
    expect(judge(HOSTS)).to.match(
      /host-1 forgets that france\/abroad was a pod host\n.*front omits france\/abroad/,
    );
  });

  it('pod-read-results detects a gateway that returns altered contents', () => {
    const { world, pod, say } = stage;
    const [last] = copyOn(world.machines[1], pod.id)!.versions;
    const show = (hash: string): string => {
      const invariant = new ReadResultsCheck(new Lineage());
      const copy = { versions: [{ ...last, content: { ...last.content, hash } }] };
      invariant.onSent(world, say(POD_FOUND, FRONT, pod.owner, { copy, keys: [] }));
      return reported(invariant);
    };
    expect(show(last.content.hash)).to.equal('');
    expect(show('another')).to.match(/front returns a pod with altered contents/);
  });

  it('uses-private detects an error that reveals a pod’s status to a reader without consent', () => {
    const { world, pod, say } = stage;
    const read = pod.requests.find(({ act }) => act === 'read')!;
    const refuse = (code: number, isConsented: boolean): string => {
      const invariant = new UsagePrivacyCheck(new Lineage());
      Object.assign(read, { isConsented, pod: { ...pod, owner: pod.owner + 1 } });
      invariant.onSent(world, Object.assign(say(REFUSED, 1, FRONT, { code }), { n: read.n }));
      return reported(invariant);
    };
    expect(refuse(NO_CAPABLE_NODE, false)).to.match(/host-1 reveals its status/);
    expect(refuse(NO_CAPABLE_NODE, true)).to.equal('');
  });

  it('the recovery check reports hosts that differ in a pod’s metadata or versions', () => {
    const { world, pod } = setPod();
    const find = () =>
      [divergentMetadata, divergentReplicas].flatMap((check) => check(world, world.machines));
    expect(find()).to.deep.equal([]);
    const { records } = world.machines[1].disk;
    const copy = { ...copyOn(world.machines[1], pod.id)!, versions: [] } as never;
    records.delete(`pod-law/${pod.id}`);
    records.set(`pod/${pod.id}`, recordOf({ pod: { pod: pod.id, copy } }));
    expect(find().join()).to.match(/host-1 lacks the metadata.*host-1 lacks the write/);
  });

  it('the recovery check reports a replica that remains in a forbidden region', () => {
    const { world, pod } = stage;
    const key = `pod/${pod.id}`;
    const { records } = world.machines[ABROAD].disk;
    expect(misplacedReplicas(world, world.machines)).to.deep.equal([]);
    records.set(key, world.machines[1].disk.records.get(key)!);
    expect(misplacedReplicas(world, world.machines).join()).to.match(
      /is still stored on france\/abroad, which its policy forbids/,
    );
    records.delete(key);
  });
});
