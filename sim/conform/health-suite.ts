import { ALIVE } from '../../core/membership/member.ts';
import { SECOND_US } from '../../core/kernel/time.ts';
import { hashManifest } from '../../core/schema/manifest-hash.ts';
import { ACK, NACK, PING, PING_REQ } from '../../core/schema/kinds.ts';
import { failed, passed, untested, type Check, type Suite } from './test-session.ts';
import { until } from './test-client.ts';

const PROBES = 5;
const BEATS = 3;

const answersProbes: Check = {
  what: 'answers probes',
  rule: 'R5.2-2',
  isForMembers: true,
  async find({ node, wire }) {
    const beganUs = wire.wallUs();
    for (let i = 0; i < PROBES; i++) {
      const reply = await node.ask(PING, { items: [] }, [ACK], SECOND_US);
      if (reply === null) return failed(`probe ${i + 1} of ${PROBES} timed out after 1 s`);
    }
    return passed(`${PROBES} of ${PROBES} in ${Math.round((wire.wallUs() - beganUs) / 1_000)} ms`);
  },
};

const probesMembers: Check = {
  what: 'probes its members',
  rule: 'R5.2-2',
  isForMembers: true,
  async find({ node, wire }) {
    const withinUs = 20 * SECOND_US;
    const isProbed = await until(wire, () => node.pings > 0, withinUs);
    return isProbed ? passed() : failed(`the test node was not probed in ${withinUs / SECOND_US} s`);
  },
};

const probesForOthers: Check = {
  what: 'relays indirect probes',
  rule: 'R5.2-2',
  isForMembers: true,
  async find(exam) {
    const { node, wire } = exam;
    const others = [...node.members.values()].filter(
      ({ peer, state }) => state === ALIVE && peer !== wire.target,
    );
    if (others.length === 0) return untested('there is no third member');
    for (const { peer } of others.slice(0, 3)) {
      const reply = await node.ask(PING_REQ, { target: peer }, [ACK, NACK], 3 * SECOND_US);
      if (reply !== null)
        return passed(
          reply.kind === ACK ? 'the target replied' : 'the node reported that the target did not reply',
        );
    }
    return failed('no reply');
  },
};

const beats: Check = {
  what: 'reports its load to index nodes in heartbeats',
  rule: 'R5.2-2',
  isForMembers: true,
  async find(exam) {
    const { node, wire } = exam;
    const count = (): number => node.beats.get(wire.target)?.count ?? 0;
    if (!(await until(wire, () => count() >= BEATS, 20 * SECOND_US)))
      return failed(`${count()} heartbeats in 20 s`);
    const { load } = node.beats.get(wire.target)!.last;
    if (load.running > load.slots && exam.is('compute'))
      return failed(`${load.running} running jobs in ${load.slots} slots`);
    if (exam.is('compute') && load.slots === 0) return failed('the compute node reports no slots');
    const models = load.installedModels.length;
    return passed(
      `${load.running} running, ${load.queued} queued, ${models} ${models === 1 ? 'model' : 'models'}`,
    );
  },
};

const announces: Check = {
  what: 'publishes a signed manifest',
  rule: 'R4-3',
  isForMembers: true,
  async find({ node, wire }) {
    const isAsked = node.beats.has(wire.target);
    if (isAsked) await until(wire, () => node.manifests.has(wire.target), 10 * SECOND_US);
    const announced = node.manifests.get(wire.target);
    if (announced === undefined)
      return isAsked
        ? failed('no manifest within 10 s, although the tester requested it after each heartbeat')
        : untested('the node sent no heartbeat, so the tester could not request its manifest');
    const { manifest, version, signature } = announced;
    if (manifest.cluster !== node.cluster) return failed(`the manifest names cluster ${manifest.cluster}`);
    const isSigned = wire.pure.verify(wire.target, hashManifest(wire, manifest, version), signature);
    return isSigned
      ? passed(`${manifest.types.join(', ')} in ${manifest.region}`)
      : failed("the manifest's signature is invalid");
  },
};

/** A Prometheus sample: a name, optional labels and a number. Prometheus ignores the case of NaN and Inf. */
const SAMPLE = /^[a-zA-Z_:][\w:]*(\{[^}]*\})? [-+]?(\d|NaN|Inf)/i;

const hasMetrics: Check = {
  what: 'exposes Prometheus metrics',
  rule: 'R9-1',
  async find({ wire }) {
    if (wire.metrics === null)
      return untested(
        wire.driver === 'live'
          ? 'only operators may read metrics; pass a key with --operator'
          : 'a simulated node has no HTTP',
      );
    const first = await wire.metrics();
    const samples = first.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
    const broken = samples.find((line) => !SAMPLE.test(line));
    if (samples.length === 0) return failed('the node exposes no metrics');
    return broken === undefined
      ? passed(`${samples.length} samples`)
      : failed(`invalid sample: ${broken.slice(0, 80)}`);
  },
};

export const HEALTH: Suite = {
  name: 'heartbeat-and-metrics',
  requirement: 'Reports health: heartbeat and metrics',
  checks: [answersProbes, probesMembers, probesForOthers, beats, announces, hasMetrics],
  core: { of: 'all', checks: [answersProbes, beats] },
  closing: [],
};
