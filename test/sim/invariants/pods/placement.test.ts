import { expect } from 'chai';
import { Envelope } from '../../../../core/kernel/envelope.ts';
import {
  POD_WRITE,
  REFUSED,
  LEASED,
  POD_COPY,
  POD_DELETE,
  POD_DELETED,
  POD_FOUND,
  POD_KEPT,
  POD_LAW_KEPT,
  POD_OFFER,
  POD_READ,
  STORE,
} from '../../../../core/schema/kinds.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { simulate } from '../../../../sim/explore/simulate.ts';
import { OwnerErrorsCheck } from '../../../../sim/invariants/pods/replication/owner-errors.ts';
import { PrimaryRoutingCheck } from '../../../../sim/invariants/pods/replication/primary-routing.ts';
import { podScenario } from '../../support/pod-scenario.ts';
import { DISK } from '../../../../core/kernel/peers.ts';
import { recordOf } from '../../../../core/schema/disk-records.ts';
import { misplacedReplicas } from '../../../../sim/checks/unmet-pods.ts';
import { DeletionProtocolCheck } from '../../../../sim/invariants/pods/policy/deletion-protocol.ts';
import { copyOn } from '../../../../sim/invariants/pods/support/record-order.ts';
import { PolicyEnforcementCheck } from '../../../../sim/invariants/pods/policy/policy-enforcement.ts';
import { ReadResultsCheck } from '../../../../sim/invariants/pods/access/read-results.ts';
import { UsagePrivacyCheck } from '../../../../sim/invariants/pods/access/usage-privacy.ts';

const FRONT = 0;
const HOSTS = [1, 2, 3];
const ABROAD = 4;
const [NO_CAPABLE_NODE, OVERLOADED] = [1, 3];
const DEAD = 2;
const [SOON_US, MINUTE_US] = [500_000, 60_000_000];
type Refusal = readonly [code: number, retryAfterUs: number];

/** Builds a world with one written pod, and helpers that replay the write. */
function setPod() {
  const { world, checker } = simulate(podScenario({ people: 1 }));
  const [pod] = world.podOwners.pods;
  const write = pod.requests.find(({ act }) => act === 'write')!;
  const say = (kind: number, from: number, to: number, body: object, attempt = 0): Envelope => {
    const { person: origin, n } = write;
    return Object.assign(new Envelope(), { kind, from, to, body, origin, originBoot: 0, n, attempt });
  };
  /** Starts a gateway's search for a host. */
  const ask = () => {
    const invariant = new OwnerErrorsCheck(new Lineage());
    let attempt = 0;
    const question = (host: number): void =>
      invariant.onSent(world, say(POD_WRITE, FRONT, host, { timeLeftUs: 9_000_000 }, ++attempt));
    const refuse = (host: number, [code, retryAfterUs]: Refusal): void => {
      question(host);
      invariant.onHandled(world, say(REFUSED, host, FRONT, { code, retryAfterUs }, attempt));
    };
    const end = (code: number, retryAfterUs: number): void =>
      invariant.onSent(world, say(REFUSED, FRONT, write.person, { code, retryAfterUs }));
    return { invariant, question, refuse, end };
  };
  return { world, checker, pod, say, ask };
}

const told = ({ breaches }: { breaches: readonly { what: string }[] }): string =>
  breaches.map(({ what }) => what).join('\n');

describe('pod invariants while hosts are down or full', () => {
  it('primaries-found detects hosts that redirect to each other or to a dead host', () => {
    const { world, say } = setPod();
    const refuse = (...hosts: number[]): string => {
      const invariant = new PrimaryRoutingCheck(new Lineage());
      for (const host of hosts)
        invariant.onSent(world, say(REFUSED, host, FRONT, { code: NO_CAPABLE_NODE, retryAfterUs: 0 }));
      expect(invariant.checked).to.equal(hosts.length);
      return told(invariant);
    };
    expect(refuse(1, 2), 'the third host may accept the write').to.equal('');
    expect(refuse(1, 2, 3)).to.match(/redirects the write: france\/host-1, france\/host-2, france/);
    for (const host of [1, 2]) {
      const { membership, pure } = world.machines[host].node;
      membership!.table.setState(membership!.table.find(3), pure.rank(3), 0, DEAD);
    }
    expect(refuse(1)).to.equal('');
    expect(refuse(1, 2)).to.match(/redirects the write: france\/host-1, france\/host-2$/);
  });

  it('owners-advised detects an error that hides a more specific one or that no host returned', () => {
    const { ask } = setPod();
    const end = (code: number, retryAfterUs: number, ...refusals: Refusal[]): string => {
      const { invariant, refuse, end } = ask();
      refusals.forEach((refusal, i) => refuse(HOSTS[i], refusal));
      end(code, retryAfterUs);
      expect(invariant.checked).to.equal(1);
      return told(invariant);
    };
    const [referred, full]: Refusal[] = [
      [NO_CAPABLE_NODE, SOON_US],
      [OVERLOADED, MINUTE_US],
    ];
    expect(end(...referred, referred, referred, referred)).to.equal('');
    expect(end(...full, full, referred, referred)).to.equal('');
    expect(end(...referred, full, referred, referred)).to.match(
      /redirect error although a host gave a real reason/,
    );
    expect(end(OVERLOADED, SOON_US, full, referred, referred)).to.match(/which no host gave/);
    expect(end(...full, full, referred)).to.match(/without trying france\/host-3/);
  });

  it('owners-advised detects a gateway that keeps waiting for full or unresponsive hosts', () => {
    const { world, ask } = setPod();
    const askTwice = (retryAfterUs: number): string => {
      const { invariant, refuse } = ask();
      refuse(1, [OVERLOADED, retryAfterUs]);
      refuse(2, [NO_CAPABLE_NODE, SOON_US]);
      refuse(1, [OVERLOADED, retryAfterUs]);
      return told(invariant);
    };
    expect(askTwice(SOON_US)).to.equal('');
    expect(askTwice(MINUTE_US)).to.match(/retries hosts of which none will have room in time/);
    const later = ask();
    later.refuse(1, [OVERLOADED, MINUTE_US]);
    world.events++;
    later.question(2);
    expect(told(later.invariant), 'a newly available host').to.equal('');
    const { invariant, question } = ask();
    question(1);
    for (let i = 0; i < 10; i++, world.nowUs += 1_000_000) invariant.onTick(world);
    expect(told(invariant)).to.match(/timed-out host instead of trying france\/host-2/);
  });
});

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
      return told(invariant);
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
      return told(invariant);
    };
    expect(turnAfter(901, SOON_US)).to.equal('');
    expect(turnAfter(902, 6_000_000)).to.match(/front takes 6000000 µs for a read/);
  });

  it('pods-guarded detects a duplicate or expired write, and a replica accepted in a forbidden region', () => {
    const { world, pod, say } = stage;
    const copy = copyOn(world.machines[1], pod.id)!;
    const [last] = copy.versions;
    const { body } = world.podOwners.requestOf({ origin: pod.owner, originBoot: 0, n: last.n })!;
    const write = (n: number, notAfterWallUs: number): string => {
      const invariant = new PolicyEnforcementCheck(new Lineage());
      invariant.onHandled(
        world,
        Object.assign(say(POD_WRITE, FRONT, 1, { ...(body as object), notAfterWallUs }), { n }),
      );
      const versions = [{ ...last, n, dot: { ...last.dot, n: last.dot.n + 1 } }];
      const record = recordOf({ pod: { pod: pod.id, copy: { ...copy, versions } } });
      invariant.onSent(world, say(STORE, 1, DISK, { writes: [{ key: `pod/${pod.id}`, record }] }));
      return told(invariant);
    };
    expect(write(901, 2 ** 52)).to.equal('');
    expect(write(901, 0)).to.match(/host-1 accepts an expired write/);
    expect(write(last.n, 2 ** 52)).to.match(/host-1 accepts a write a second time/);
    const offer = (host: number): string => {
      const invariant = new PolicyEnforcementCheck(new Lineage());
      invariant.onHandled(world, say(POD_OFFER, 1, host, { pod: pod.id }));
      invariant.onSent(world, say(POD_KEPT, host, 1, { pod: pod.id, keeping: 0 }));
      return told(invariant);
    };
    expect(offer(2)).to.equal('');
    expect(offer(ABROAD)).to.match(/abroad accepts a replica that it knows is forbidden/);
  });

  it('pods-guarded detects a replica sent to a host whose trust level is too low', () => {
    const { world, pod, say } = stage;
    const bring = (attestedTrust: number): string => {
      const invariant = new PolicyEnforcementCheck(new Lineage());
      Object.assign(world.machines[2].spec, { attestedTrust });
      const copy = copyOn(world.machines[1], pod.id);
      invariant.onSent(world, say(POD_COPY, 1, 2, { policy: pod.policies[0].document, copy }));
      return told(invariant);
    };
    expect(bring(2)).to.match(
      /host-1 sends a replica of a pod to france\/host-2, which is not trusted enough/,
    );
    expect(bring(4)).to.equal('');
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
      invariant.onHandled(world, say(POD_LAW_KEPT, host, 1, { pod: pod.id, isDeleted: true }));
    for (const host of [2, 3]) confirm(host);
    expect(certify()).to.equal(1);
    expect(told(invariant)).to.match(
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
        say(STORE, 1, DISK, { writes: [{ key: 'pods', record: { circle: { hosts } } }] }),
      );
      invariant.onHandled(world, say(POD_DELETE, pod.owner, FRONT, {}));
      invariant.onSent(world, say(POD_DELETE, FRONT, 1, { circle: hosts }));
      return told(invariant);
    };
    expect(judge([...HOSTS, ABROAD])).to.equal('');
    expect(judge(HOSTS)).to.match(
      /host-1 forgets that france\/abroad was a pod host\n.*front omits france\/abroad/,
    );
  });

  it('pods-told detects a gateway that returns altered contents', () => {
    const { world, pod, say } = stage;
    const [last] = copyOn(world.machines[1], pod.id)!.versions;
    const show = (hash: string): string => {
      const invariant = new ReadResultsCheck(new Lineage());
      const copy = { versions: [{ ...last, content: { ...last.content, hash } }] };
      invariant.onSent(world, say(POD_FOUND, FRONT, pod.owner, { copy, keys: [] }));
      return told(invariant);
    };
    expect(show(last.content.hash)).to.equal('');
    expect(show('another')).to.match(/front returns a pod with altered contents/);
  });

  it('uses-private detects an error that reveals a pod’s status to a reader without consent', () => {
    const { world, pod, say } = stage;
    const read = pod.requests.find(({ act }) => act === 'read')!;
    const refuse = (code: number, isConsented: boolean): string => {
      const invariant = new UsagePrivacyCheck(new Lineage());
      Object.assign(read, { isConsented });
      invariant.onSent(world, Object.assign(say(REFUSED, 1, FRONT, { code }), { n: read.n }));
      return told(invariant);
    };
    expect(refuse(NO_CAPABLE_NODE, false)).to.match(/host-1 reveals its status/);
    expect(refuse(NO_CAPABLE_NODE, true)).to.equal('');
  });

  it('the recovery check reports a replica that remains in a forbidden region', () => {
    const { world, pod } = stage;
    const key = `pod/${pod.id}`;
    const { records } = world.machines[ABROAD].platter;
    expect(misplacedReplicas(world, world.machines)).to.deep.equal([]);
    records.set(key, world.machines[1].platter.records.get(key)!);
    expect(misplacedReplicas(world, world.machines).join()).to.match(
      /is still stored on france\/abroad, which its policy forbids/,
    );
    records.delete(key);
  });
});
