import { expect } from 'chai';
import { FEATURES } from '../../../core/node/features.ts';
import fc from 'fast-check';
import { typeOfKind, STORE } from '../../../core/schema/kinds.ts';
import { KINDS, nameOfKind } from '../../../core/node/protocol.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { foldNode } from '../../../core/node/node-state.ts';
import { AGENT_USE, COMPUTE_USE, READING_USE } from '../../../core/schema/consent-documents.ts';
import type { PodRead } from '../../../core/schema/pod-records.ts';
import { NOT_ADMITTED, NOT_READY } from '../../../core/schema/outcomes.ts';
import { ALL_KINDS, envelopesOfKind } from '../../support/arbitraries.ts';
import { poolOf } from '../../support/random-steps.ts';
import { countRefusals, envelopeOf, FEDERATION, Rig, type NodeSpec } from '../../support/rig.ts';

/**
 * Kinds that only members may send. Users may also send the starred ones to a gateway, on their own behalf.
 */
const MEMBERS_ONLY = [
  'DISCOVER/find',
  'DISCOVER/offers',
  'DISCOVER/directory',
  'DISCOVER/agents *',
  'DISCOVER/lease',
  'DISCOVER/pod-check',
  'ANNOUNCE/pod-check',
  'DISCOVER/models',
  'DISCOVER/holders',
  'DISCOVER/canary',
  'DISCOVER/handover',
  'ANNOUNCE/handover',
  'ANNOUNCE/canary',
  'ANNOUNCE/canary-waiting',
  'ANNOUNCE/manifest',
  'ANNOUNCE/wanted',
  'ANNOUNCE/evidence',
  'ANNOUNCE/testimony',
  'ANNOUNCE/level',
  'ANNOUNCE/testimony-sum',
  'REQUEST/ask *',
  'REQUEST/run',
  'REQUEST/agent *',
  'REQUEST/agent-stop *',
  'REQUEST/step *',
  'REQUEST/pod-write *',
  'REQUEST/pod-read *',
  'REQUEST/pod-delete *',
  'REQUEST/pod-policy *',
  'REQUEST/pod-consent *',
  'REQUEST/pod-key',
  'REQUEST/model-page',
  'REQUEST/chunk',
  'RESPONSE/lease',
  'RESPONSE/pod-key',
  'RESPONSE/pod-working',
  'RESPONSE/offered',
  'RESPONSE/agent',
  'RESPONSE/agents',
  'RESPONSE/step',
  'REPLICATE/directory',
  'REPLICATE/pod',
  'REPLICATE/pod-offer',
  'REPLICATE/pod-kept',
  'REPLICATE/pod-law',
  'REPLICATE/pod-law-kept',
  'REPLICATE/pod-key',
  'REPLICATE/pod-chunk-wanted',
  'REPLICATE/pod-chunk',
  'DISCOVER/pod-inventory',
  'ANNOUNCE/pod-inventory',
  'DISCOVER/pod-versions',
  'ANNOUNCE/pod-versions',
  'HEARTBEAT/beat',
];
/** Kinds that non-members may send, each with the check that protects it. */
const OPEN: Readonly<Record<string, string>> = {
  'DISCOVER/members': 'the sender’s certificate is verified',
  'DISCOVER/clusters': 'cluster records are public',
  'ANNOUNCE/exports': 'the sender needs a bridge session',
  'ANNOUNCE/cluster': 'that cluster’s operators must have signed it',
  'ANNOUNCE/peering': 'operators of both sides must have signed it',
  'ANNOUNCE/models': 'a publisher must have signed it',
  'REQUEST/model': 'only the operator of the node may send it',
  'REQUEST/cross': 'the sender must be a peered bridge or a member',
  'REQUEST/join': 'the sponsor checks applications; only the operator of the node may order a join',
  'REQUEST/leave': 'only the operator of the node may send it',
  'REQUEST/drain': 'only the operator of the node may send it',
  'REQUEST/pod-override': 'only the operator of the node may send it',
  'ANNOUNCE/pod-override': 'only operators receive it',
  'REQUEST/reset-majority': 'only the operator of the node may send it',
  'RESPONSE/reset-majority': 'only operators receive it',
  'REQUEST/approve': 'an operator must have signed it',
  'RESPONSE/found': 'it must match a pending request',
  'RESPONSE/working': 'it must match a pending request',
  'REQUEST/cancel': 'the receiver obeys only the peer that made the request',
  'REQUEST/resend': 'the receiver obeys only the peer that made the request',
  'REQUEST/inquire': 'the receiver tells only the peer that made the request',
  'RESPONSE/waiting': 'it prolongs only the sender’s own requests',
  'RESPONSE/stalled': 'it must match a pending request',
  'RESPONSE/piece': 'it must match a pending request',
  'RESPONSE/answer': 'it must match a pending request',
  'RESPONSE/refused': 'it must match a pending request',
  'RESPONSE/clusters': 'gateways accept it only from their bridges',
  'RESPONSE/joined': 'it must match a pending request and carry a certificate',
  'RESPONSE/pending': 'it must match a pending request',
  'RESPONSE/pod-written': 'it must match a pending pod request',
  'RESPONSE/pod-uploaded': 'it must match a pending pod request',
  'RESPONSE/pod': 'it must match a pending pod request',
  'RESPONSE/pod-deleted': 'it must match a pending pod request',
  'RESPONSE/pod-policy': 'it must match a pending pod request',
  'RESPONSE/pod-consent': 'it must match a pending pod request',
  'RESPONSE/holder': 'it must match a pending request',
  'RESPONSE/model': 'only operators receive it',
  'REPLICATE/model-page': 'it must match a pending request and the expected hash',
  'REPLICATE/chunk': 'it must match a pending request and the expected hash',
  'REPLICATE/model-stock': 'only publishers may send it, and the signature is verified',
  'RESPONSE/left': 'only operators receive it',
  'REPLICATE/members': 'the sender’s certificate is verified',
  'HEARTBEAT/session': 'the sender must be a peered bridge',
  'HEARTBEAT/ping': 'it is answered, but only updates on certified new members are accepted',
  'HEARTBEAT/ping-req': 'it triggers a bounded number of probes',
  'HEARTBEAT/ack': 'it must match a pending probe',
  'HEARTBEAT/nack': 'it must match a pending probe',
  'HEARTBEAT/gossip': 'only updates on certified new members are accepted',
};

const SUBJECT: NodeSpec = {
  ...FEDERATION[0],
  name: 'all',
  types: ['gateway', 'index', 'bridge', 'compute', 'pod-host'],
  models: ['a'],
};
const MESSAGES = FEATURES.flatMap(({ messages = [] }) => messages).map(({ kind }) => KINDS[kind]!);
const bare = (name: string): string => name.replace(' *', '');

describe('sender authorisation', () => {
  const rig = new Rig([...FEDERATION, SUBJECT]).start();
  const { node } = rig.station('all');
  const stranger = rig.peer('mallory');

  it('is defined for every kind in the protocol table', () => {
    // Features declare the allowed senders with each message. Nodes never accept messages meant for users.
    const declared = new Map(MESSAGES.map(({ kind, sentBy = 'nobody' }) => [nameOfKind(kind), sentBy]));
    const settled = [...MEMBERS_ONLY.map(bare), ...Object.keys(OPEN), ...declared.keys()];
    const named = ALL_KINDS.filter(({ kind }) => KINDS[kind]!.type !== 'DEVICE').map(({ name }) => name);
    expect(new Set(settled)).to.deep.equal(new Set(named));
    expect(settled).to.have.length(new Set(settled).size);
    for (const { name, kind, isForMembers, isOfUsers } of ALL_KINDS) {
      const sentBy = declared.get(name);
      const isOpen =
        sentBy === undefined
          ? OPEN[name] !== undefined && kind !== kinds.CROSS
          : !['members', 'bridges', 'users'].includes(sentBy);
      if (KINDS[kind]!.type !== 'DEVICE') expect(isForMembers, name).to.equal(!isOpen);
      expect(isOfUsers, name).to.equal(sentBy === 'users' || MEMBERS_ONLY.includes(`${name} *`));
    }
  });

  for (const entry of ALL_KINDS.filter(
    ({ kind, isForMembers }) => KINDS[kind]!.type !== 'DEVICE' && isForMembers,
  )) {
    it(`refuses and counts ${entry.name} from a non-member acting for another user, without changing state`, () => {
      const reported = fc.sample(envelopesOfKind(entry, poolOf(rig)), { seed: entry.kind, numRuns: 10 });
      for (const envelope of reported) {
        Object.assign(envelope, { from: stranger, to: node.self, origin: rig.peer('ann') });
        if (entry.kind === kinds.CROSS)
          Object.assign(envelope, { body: { ...(envelope.body as object), path: [], waitUs: null } });
        // Suppress the occasional identity query to unknown senders.
        node.membership!.nextStrangerUs = Number.MAX_SAFE_INTEGER;
        const before = countRefusals(node);
        const strangers = countRefusals(node, 'of no member');
        const state = foldNode({ ...node, refusals: [] }).hex();
        for (const { kind, body } of rig.deliver(envelope))
          expect([nameOfKind(kind), (body as kinds.Refused).code]).to.deep.equal([
            'RESPONSE/refused',
            NOT_ADMITTED,
          ]);
        expect([countRefusals(node) - before, countRefusals(node, 'of no member') - strangers]).to.deep.equal(
          [1, 1],
        );
        expect(foldNode({ ...node, refusals: [] }).hex()).to.equal(state);
      }
    });
  }

  it('refuses operator commands from other senders, and user-bound messages from all senders', () => {
    for (const { kind, sentBy = 'nobody' } of MESSAGES) {
      if (sentBy !== 'operators' && sentBy !== 'nobody') continue;
      const why = sentBy === 'nobody' ? 'not for this node' : 'not admitted';
      for (const from of ['mallory', 'ann', 'front', 'operator 1 of brazil']) {
        const [reported] = fc.sample(envelopesOfKind(KINDS[kind]!, poolOf(rig)), { seed: 1, numRuns: 1 });
        Object.assign(reported, { from: rig.peer(from), to: node.self, origin: rig.peer(from) });
        const state = foldNode({ ...node, refusals: [] }).hex();
        const before = countRefusals(node, why);
        expect(rig.deliver(reported)).to.deep.equal([]);
        expect(countRefusals(node, why) - before, nameOfKind(kind)).to.equal(1);
        expect(foldNode({ ...node, refusals: [] }).hex()).to.equal(state);
      }
    }
  });

  it('returns NOT_READY instead of NOT_ADMITTED until a restarted node knows the members', () => {
    const young = new Rig([...FEDERATION, SUBJECT]).start();
    young.crash('all');
    young.advance(1_000_000);
    young.boot('all');
    // Drop all traffic between nodes, so that the node learns of no members.
    young.drops = ({ from, to }) => from >= 0 && to >= 0 && from !== to;
    young.pump();
    const codeAfter = (us: number, asker: string): number => {
      young.advance(us);
      const from = young.peer(asker);
      const read = envelopesOfKind(
        ALL_KINDS.find(({ kind }) => kind === kinds.POD_READ)!,
        poolOf(young),
      );
      const [envelope] = fc.sample(read, { seed: 1, numRuns: 1 });
      Object.assign(envelope, { from, to: young.peer('all'), origin: young.peer('ann') });
      return (young.deliver(envelope)[0].body as kinds.Refused).code;
    };
    expect([codeAfter(100_000, 'front'), codeAfter(3_000_000, 'front')]).to.deep.equal([
      NOT_READY,
      NOT_READY,
    ]);
    young.drops = () => false;
    expect(codeAfter(10_000_000, 'mallory')).to.equal(NOT_ADMITTED);
  });

  it('lets a member retry at a restarted node that has lost its member list and met only one member', () => {
    const cluster = new Rig(FEDERATION).start();
    const [front, greeter, caller] = ['front', 'compute-1', 'compute-2'].map((name) => cluster.peer(name));
    const greeting = cluster.sent.find(({ kind, from }) => kind === kinds.FIND_MEMBERS && from === greeter)!;
    for (const name of ['front', 'compute-1', 'compute-2']) cluster.crash(name);
    cluster.station('front').disk.clear();
    cluster.boot('front');
    cluster.pump();
    cluster.deliver(greeting);
    expect(cluster.node('front').membership!.table.liveCount).to.equal(2);
    const body = { model: 'a', withBridges: false, minTrust: 1, allowedRegions: ['eu'] };
    const replies = cluster.deliver(envelopeOf(kinds.FIND, caller, front, body));
    expect(replies.find(({ kind }) => kind === kinds.REFUSED)!.body).to.include({ code: NOT_READY });
  });

  it('keeps its stored contacts, and lets them retry, while a restarted node waits for a member list', () => {
    const names = ['seed', 'restarted', 'unheard'];
    const cluster = new Rig(
      names.map((name) => ({ name, cluster: 'town', region: 'eu/fr', types: ['index'], seeds: ['seed'] })),
    ).start();
    const [, restarted, unheard] = names.map((name) => cluster.peer(name));
    cluster.advance(60_000_000);
    cluster.crash('unheard');
    cluster.crash('restarted');
    cluster.advance(60_000_000);
    cluster.drops = ({ kind, to }) => kind === kinds.MEMBERS && to === restarted;
    cluster.boot('restarted');
    cluster.pump();
    const codeAfter = (us: number): number => {
      cluster.advance(us);
      const body = { model: 'a', withBridges: false, minTrust: 1, allowedRegions: ['eu'] };
      const replies = cluster.deliver(envelopeOf(kinds.FIND, unheard, restarted, body));
      return (replies.find(({ kind }) => kind === kinds.REFUSED)!.body as kinds.Refused).code;
    };
    expect(codeAfter(120_000_000)).to.equal(NOT_READY);
    expect(cluster.node('restarted').membership!.table.liveCount).to.equal(2);
    expect(codeAfter(cluster.node('restarted').config.parameters.forgetUs)).to.equal(NOT_ADMITTED);
  });

  it('accepts users’ own requests only at a gateway', () => {
    const compute = rig.node('compute-1');
    for (const { kind, isOfUsers, name } of ALL_KINDS) {
      if (!isOfUsers) continue;
      const [sample] = fc.sample(envelopesOfKind(KINDS[kind]!, poolOf(rig)), { seed: 1, numRuns: 1 });
      Object.assign(sample, { from: rig.peer('ann'), origin: rig.peer('ann') });
      if (kind === kinds.POD_READ) sample.body = { ...(sample.body as PodRead), use: READING_USE };
      const before = [node, compute].map((one) => countRefusals(one, 'of no member'));
      rig.deliver(Object.assign(sample, { to: node.self }));
      rig.deliver(Object.assign(sample, { to: compute.self }));
      const after = [node, compute].map((one) => countRefusals(one, 'of no member'));
      expect(after, name).to.deep.equal([before[0], before[1] + 1]);
    }
  });

  it('lets only members read a pod for a model or agent, even at a gateway', () => {
    const [read] = fc.sample(envelopesOfKind(KINDS[kinds.POD_READ]!, poolOf(rig)), { seed: 1, numRuns: 1 });
    const ann = rig.peer('ann');
    for (const use of [AGENT_USE, COMPUTE_USE]) {
      const body = { ...(read.body as PodRead), use };
      const [refused] = rig.deliver(Object.assign(read, { from: ann, origin: ann, to: node.self, body }));
      expect((refused.body as kinds.Refused).code).to.equal(NOT_ADMITTED);
    }
  });

  it('refuses and counts device messages that come from another node', () => {
    for (const entry of ALL_KINDS.filter(({ kind }) => typeOfKind(kind) === typeOfKind(STORE))) {
      const [reported] = fc.sample(envelopesOfKind(entry, poolOf(rig)), { seed: 1, numRuns: 1 });
      Object.assign(reported, { from: rig.peer('front'), to: node.self, origin: node.self });
      const before = countRefusals(node, 'of no device');
      expect(rig.deliver(reported)).to.deep.equal([]);
      expect(countRefusals(node, 'of no device'), entry.name).to.equal(before + 1);
    }
  });
});
