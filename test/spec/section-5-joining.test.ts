import type { Join, Pending } from '../../core/membership/affiliation-bodies.ts';
import { expect } from 'chai';
import { certificateOf, DRAINING, GONE, SPREADING } from '../../core/membership/affiliation.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { nameOfKind } from '../../core/node/protocol.ts';
import type { Parameters } from '../../core/schema/parameters.ts';
import { CLUSTER_UNREACHABLE, ERROR_CODES, NOT_ADMITTED } from '../../core/schema/outcomes.ts';
import { admissionHash } from '../../core/trust/admission.ts';
import { NO_ADDRESS, type Certificate } from '../../core/schema/admission-documents.ts';
import { manifestFor, NodeDiscovery, type ClusterDiscovery } from '../../live/node/cluster-discovery.ts';
import { consoleOf } from '../../sim/conform/node-console.ts';
import { Simulation } from '../../sim/run/simulate.ts';
import { tinyNode, tinyScenario } from '../sim/support/tiny-scenario.ts';
import {
  certifyFor,
  countRefusals,
  envelopeOf,
  FEDERATION,
  Rig,
  SECOND_US,
  type NodeSpec,
} from '../support/rig.ts';
import { inEnglish } from '../support/reasons.ts';

const OPERATOR = 'operator 1 of france';
const NEWCOMER: NodeSpec = { ...FEDERATION[1], name: 'newcomer', isAdmitted: false };

/** Starts a cluster with a front node and a compute node, plus a newcomer that is not admitted. */
function france(changes: Partial<NodeSpec> = {}, operators = 1, parameters: Partial<Parameters> = {}): Rig {
  const specs = [{ ...FEDERATION[0], peered: [] }, FEDERATION[1], { ...NEWCOMER, ...changes }];
  return new Rig(specs.map((spec) => ({ ...spec, operators, parameters }))).start();
}

/** Sends an operator's command and returns the replies. */
function tell(rig: Rig, name: string, kind: number, body: unknown, from = OPERATOR): Envelope[] {
  const before = rig.mail.length;
  rig.wire.push(envelopeOf(kind, rig.peer(from), rig.peer(name), body, { n: before + 1 }));
  rig.pump();
  return rig.mail.slice(before);
}

function order(rig: Rig, name = 'newcomer', changes: Partial<Join> = {}, from = OPERATOR): Envelope[] {
  return tell(rig, name, kinds.JOIN, { application: null, certificate: null, seeds: [], ...changes }, from);
}

function approve(rig: Rig, ticket: string, operator = OPERATOR, sponsor = 'front'): Envelope[] {
  const signature = rig.cast.sign(rig.peer(operator), ticket);
  return tell(rig, sponsor, kinds.APPROVE, { ticket, signature }, operator);
}

function namesOf(envelopes: readonly Envelope[]): string[] {
  return envelopes.map(({ kind }) => nameOfKind(kind));
}

function refusalIn([envelope]: Envelope[]): string {
  const { code, detail } = envelope.body as kinds.Refused;
  return `${ERROR_CODES[code]}: ${inEnglish(detail)}`;
}

function membersOf(rig: Rig, name: string): string[] {
  const { membership } = rig.node(name);
  if (membership === null) return [];
  const rows = Array.from({ length: membership.table.count }, (_, row) => row);
  return rows
    .filter((row) => membership.table.isLiveAt(row))
    .map((row) => rig.cast.nameOf(membership.table.peerAt(row)))
    .sort((left, right) => (left < right ? -1 : 1));
}

function certificateFor(rig: Rig, name: string, changes: Partial<Certificate> = {}): Certificate {
  return certifyFor(rig.cast, rig.node('front').config.genesis, rig.peer(name), changes);
}

const ALL = ['compute-1', 'front', 'newcomer'];

describe('joining a cluster', () => {
  it('R5.1-2: a node that is not admitted stays outside the cluster and refuses work', () => {
    const rig = france();
    expect(membersOf(rig, 'front')).to.deep.equal(['compute-1', 'front']);
    expect(rig.node('newcomer').membership).to.equal(null);
    const run = envelopeOf(kinds.RUN, rig.peer('front'), rig.peer('newcomer'), rig.want());
    const [refused] = rig.deliver(run);
    expect([refused.kind, (refused.body as kinds.Refused).code]).to.deep.equal([kinds.REFUSED, NOT_ADMITTED]);
  });

  it('R5.1-2: a node with a certificate joins after the sponsor dials back, and stays a member after a restart', () => {
    const rig = france();
    const certificate = certificateFor(rig, 'newcomer');
    const received = order(rig, 'newcomer', { certificate });
    expect(namesOf(received)).to.deep.equal(['RESPONSE/joined']);
    const dial = rig.sent.find(({ kind }) => kind === kinds.DIAL)!;
    expect([rig.cast.nameOf(dial.from), (dial.body as kinds.Dial).address]).to.deep.equal([
      'front',
      'newcomer',
    ]);
    rig.advance(3 * SECOND_US);
    for (const name of ALL) expect(membersOf(rig, name), name).to.deep.equal(ALL);
    rig.crash('newcomer');
    rig.boot('newcomer');
    rig.pump();
    expect(certificateOf(rig.node('newcomer')), 'the certificate is restored from disk').to.deep.equal(
      certificate,
    );
    expect(rig.node('newcomer').membership).not.to.equal(null);
  });

  it('R5.1-2: joining twice is a no-op for both the applicant and the sponsor', () => {
    const rig = france();
    order(rig, 'newcomer', { certificate: certificateFor(rig, 'newcomer') });
    rig.advance(3 * SECOND_US);
    const dials = rig.sent.filter(({ kind }) => kind === kinds.DIAL).length;
    expect(namesOf(order(rig))).to.deep.equal(['RESPONSE/joined']);
    expect(rig.sent.filter(({ kind }) => kind === kinds.DIAL)).to.have.length(dials);
    expect(membersOf(rig, 'front')).to.deep.equal(ALL);
  });

  it('R5.1-2: an application without a certificate stays pending until enough operators sign its ticket', () => {
    const rig = france({}, 2);
    const [pending] = order(rig);
    expect(nameOfKind(pending.kind)).to.equal('RESPONSE/pending');
    const { ticket, terms, signed, needed } = pending.body as Pending;
    expect([signed, needed, rig.cast.nameOf(terms.subject)]).to.deep.equal([0, 2, 'newcomer']);
    expect(ticket, 'the ticket is the hash of the terms').to.equal(admissionHash(rig.cast, terms));
    expect(namesOf(approve(rig, ticket))).to.deep.equal(['RESPONSE/pending']);
    expect(namesOf(approve(rig, ticket)), 'the same operator twice').to.deep.equal(['RESPONSE/pending']);
    expect(rig.node('newcomer').membership).to.equal(null);
    const received = approve(rig, ticket, 'operator 2 of france');
    expect(namesOf(received)).to.have.members(['RESPONSE/joined', 'RESPONSE/joined']);
    rig.advance(3 * SECOND_US);
    for (const name of ALL) expect(membersOf(rig, name), name).to.deep.equal(ALL);
  });

  it('R5.1-2: an applicant polls again and joins if the JOINED message is lost', () => {
    const rig = france();
    const { ticket } = order(rig)[0].body as Pending;
    rig.drops = ({ kind, to }) => kind === kinds.JOINED && to === rig.peer('newcomer');
    approve(rig, ticket);
    expect(rig.node('newcomer').membership).to.equal(null);
    rig.drops = () => false;
    rig.advance(31 * SECOND_US);
    expect(membersOf(rig, 'front')).to.deep.equal(ALL);
  });

  it('R5.1-2: sponsor rejects an approval from a non-operator, for an unknown ticket or with a wrong signature', () => {
    const rig = france();
    const { ticket } = order(rig)[0].body as Pending;
    expect(refusalIn(approve(rig, ticket, 'mallory'))).to.match(/NOT_ADMITTED: only operators/);
    expect(refusalIn(approve(rig, 'another'))).to.match(/ticket has expired/);
    const signature = rig.cast.sign(rig.peer('mallory'), ticket);
    expect(refusalIn(tell(rig, 'front', kinds.APPROVE, { ticket, signature }))).to.match(
      /signature does not match/,
    );
    expect(rig.node('newcomer').membership).to.equal(null);
    for (const why of ['not admitted', 'too late', 'forged'] as const)
      expect(countRefusals(rig.node('front'), why), why).to.equal(1);
  });

  it('R5.1-2: sponsor rejects the approval of an expired ticket', () => {
    const rig = france({}, 1, { ticketUs: 20 * SECOND_US, pollTicketUs: 600 * SECOND_US });
    const { ticket } = order(rig)[0].body as Pending;
    rig.advance(21 * SECOND_US);
    expect(refusalIn(approve(rig, ticket))).to.match(/ticket has expired/);
  });

  it('R5.1-2: joining fails with a reason if the certificate is invalid or the node is unreachable', () => {
    const attempts: [RegExp, (rig: Rig) => Partial<Join>][] = [
      [
        /required operator signatures/,
        (rig) => ({ certificate: { ...certificateFor(rig, 'newcomer'), untilWallUs: 2 ** 50 } }),
      ],
      [/certificate belongs to another node/, (rig) => ({ certificate: certificateFor(rig, 'compute-1') })],
      [
        /certificate has expired/,
        (rig) => ({ certificate: certificateFor(rig, 'newcomer', { untilWallUs: 1 }) }),
      ],
      [
        /certificate belongs to another cluster/,
        (rig) => ({ certificate: certificateFor(rig, 'newcomer', { genesis: 'x' }) }),
      ],
    ];
    for (const [reason, changes] of attempts) {
      const rig = france();
      const refusal = refusalIn(order(rig, 'newcomer', changes(rig)));
      expect(refusal)
        .to.match(/^NOT_ADMITTED/)
        .and.to.match(reason);
      expect(membersOf(rig, 'front')).to.deep.equal(['compute-1', 'front']);
    }
    const rig = france();
    rig.unreachable.add('newcomer');
    expect(refusalIn(order(rig))).to.match(/NOT_ADMITTED: the node is unreachable at its advertised address/);
  });

  it('R5.1-2: admits an outbound-only compute node without dialling it, and no other role', () => {
    const rig = france({ address: NO_ADDRESS });
    rig.unreachable.add('newcomer');
    approve(rig, (order(rig)[0].body as Pending).ticket);
    rig.advance(5 * SECOND_US);
    expect(membersOf(rig, 'front')).to.deep.equal(ALL);
    const gateway = france({ address: NO_ADDRESS, types: ['compute', 'gateway'] });
    expect(refusalIn(order(gateway))).to.match(
      /NOT_ADMITTED: only a compute node may join without an address/,
    );
  });

  it('R5.1-2: sponsor rejects an application with a wrong address, signature, manifest or cluster', () => {
    const rig = france();
    const newcomer = rig.node('newcomer');
    const application = {
      manifest: newcomer.config.manifest,
      version: { epoch: newcomer.epoch, version: newcomer.manifestVersion },
      signature: newcomer.signature,
      address: 'compute-1',
    };
    const apply = (changes: object): string => {
      const body = { application: { ...application, ...changes }, certificate: null, seeds: [] };
      rig.deliver(envelopeOf(kinds.JOIN, newcomer.self, rig.peer('front'), body));
      const before = rig.sent.length;
      rig.pump();
      const all = rig.sent.slice(before - 1);
      return refusalIn(all.filter(({ kind }) => kind === kinds.REFUSED));
    };
    expect(apply({})).to.match(/another node answers/);
    expect(apply({ address: '' })).to.match(/no address/);
    expect(apply({ signature: 'x' })).to.match(/not signed its manifest/);
    expect(apply({ manifest: rig.node('compute-1').config.manifest })).to.match(
      /manifest belongs to another node/,
    );
    expect(apply({ manifest: { ...application.manifest, cluster: 'brazil' } })).to.match(
      /this is cluster france/,
    );
    const counted = (['not reached', 'forged', 'not for this node'] as const).map((why) =>
      countRefusals(rig.node('front'), why),
    );
    expect(counted, 'each is counted with its reason').to.deep.equal([2, 2, 1]);
  });

  it('R5.1-1: a node tries its seeds in order, also by address, and rejoins through stored peers after a restart', () => {
    const rig = france({ seeds: [] });
    const certificate = certificateFor(rig, 'newcomer');
    rig.crash('compute-1');
    const seeds = [
      { peer: null, address: 'nowhere' },
      { peer: rig.peer('compute-1'), address: 'compute-1' },
      { peer: null, address: 'front' },
    ];
    expect(order(rig, 'newcomer', { certificate, seeds })).to.deep.equal([]);
    rig.advance(11 * SECOND_US);
    expect(namesOf(rig.mail.slice(-1))).to.deep.equal(['RESPONSE/joined']);
    rig.boot('compute-1');
    rig.advance(40 * SECOND_US);
    rig.crash('newcomer');
    rig.crash('front');
    rig.boot('newcomer');
    rig.advance(5 * SECOND_US);
    expect(membersOf(rig, 'newcomer')).to.include('compute-1');
  });

  it('R5.1-1: joining fails with CLUSTER_UNREACHABLE after three unanswered rounds', () => {
    const rig = france();
    rig.crash('front');
    expect(order(rig)).to.deep.equal([]);
    rig.advance(61 * SECOND_US);
    const { code } = rig.mail.at(-1)!.body as kinds.Refused;
    expect(code).to.equal(CLUSTER_UNREACHABLE);
    expect(rig.node('newcomer').affiliation!.joining).to.equal(null);
  });

  it('R5.1-1: two nodes that start together as each other’s seeds form one cluster', () => {
    const one: NodeSpec = { ...FEDERATION[0], name: 'one', seeds: ['two'], peered: [] };
    const two: NodeSpec = { ...FEDERATION[1], name: 'two', seeds: ['one'] };
    const rig = new Rig([one, two]);
    for (const name of ['one', 'two']) rig.boot(name);
    rig.pump();
    rig.advance(2 * SECOND_US);
    for (const name of ['one', 'two']) expect(membersOf(rig, name)).to.deep.equal(['one', 'two']);
    expect(namesOf(order(rig, 'one'))).to.deep.equal(['RESPONSE/joined']);
  });

  it('R5.1-1: the first node of a cluster needs a certificate but no sponsor', () => {
    const rig = new Rig([{ ...FEDERATION[0], peered: [], seeds: [], isAdmitted: false }]).start();
    expect(refusalIn(order(rig, 'front'))).to.match(/CLUSTER_UNREACHABLE/);
    expect(namesOf(order(rig, 'front', { certificate: certificateFor(rig, 'front') }))).to.deep.equal([
      'RESPONSE/joined',
    ]);
    expect(membersOf(rig, 'front')).to.deep.equal(['front']);
  });

  it('a node accepts join and leave commands only from its operator', () => {
    const rig = france();
    expect(refusalIn(order(rig, 'newcomer', {}, 'mallory'))).to.match(/only the node’s operator/);
    expect(refusalIn(tell(rig, 'compute-1', kinds.LEAVE, {}, 'mallory'))).to.match(
      /only the node’s operator/,
    );
    expect(membersOf(rig, 'front')).to.deep.equal(['compute-1', 'front']);
  });

  it('sponsor limits the number of open applications', () => {
    const rig = france({}, 1, { maxTickets: 0, joinRounds: 1 });
    expect(
      refusalIn(order(rig)),
      'the applicant skips a sponsor that has too many open applications',
    ).to.match(/CLUSTER_UNREACHABLE/);
  });
});

describe('leaving a cluster', () => {
  it('R5.1-3: a leaving node finishes its jobs, refuses new ones and is never suspected', () => {
    const rig = france();
    rig.isInferring = false;
    rig.ask('ann', 'front', 1);
    rig.pump();
    expect(tell(rig, 'compute-1', kinds.LEAVE, {})).to.deep.equal([]);
    rig.advance(2 * SECOND_US);
    expect(rig.node('front').index!.directory.get(rig.peer('compute-1'))!.load!.draining).to.equal(true);
    const late = rig.deliver(
      envelopeOf(kinds.RUN, rig.peer('front'), rig.peer('compute-1'), rig.want(), { n: 9 }),
    );
    expect(refusalIn(late)).to.match(/NOT_READY: the node is leaving/);
    expect(rig.node('compute-1').membership!.isLeaving).to.equal(false);
    rig.isInferring = true;
    rig.pump();
    expect(namesOf(rig.outcomes('ann', 1))).to.deep.equal(['RESPONSE/answer']);
    rig.advance(3 * SECOND_US);
    expect(namesOf(rig.mail.slice(-1))).to.deep.equal(['RESPONSE/left']);
    expect(membersOf(rig, 'front')).to.deep.equal(['front']);
    rig.advance(30 * SECOND_US);
    const notes = rig.notes.map(({ body }) => (body as kinds.Noted).note);
    expect(notes).not.to.include(kinds.NOTE_SUSPECTED);
    expect(rig.node('compute-1').affiliation!.leaving!.stage).to.equal(GONE);
  });

  it('R5.1-3: a node that drains for a shutdown finishes its jobs, refuses new ones and stays a member', () => {
    const rig = france();
    const isAnnounced = () => rig.node('front').index!.directory.get(rig.peer('compute-1'))!.load!.draining;
    tell(rig, 'compute-1', kinds.DRAIN, {}, 'mallory');
    rig.isInferring = false;
    rig.ask('ann', 'front', 1);
    rig.advance(2 * SECOND_US);
    expect(isAnnounced(), 'after the command of a stranger').to.equal(false);
    tell(rig, 'compute-1', kinds.DRAIN, {});
    rig.advance(SECOND_US / 10);
    expect(isAnnounced()).to.equal(true);
    const late = envelopeOf(kinds.RUN, rig.peer('front'), rig.peer('compute-1'), rig.want(), { n: 9 });
    expect(refusalIn(rig.deliver(late))).to.match(/NOT_READY: the node is shutting down/);
    rig.isInferring = true;
    rig.pump();
    expect(namesOf(rig.outcomes('ann', 1))).to.deep.equal(['RESPONSE/answer']);
    rig.advance(30 * SECOND_US);
    expect(membersOf(rig, 'front')).to.deep.equal(['compute-1', 'front']);
  });

  it('R5.1-3: a stuck job delays leaving only for a bounded time', () => {
    const rig = france();
    rig.isInferring = false;
    rig.ask('ann', 'front', 1, { timeLeftUs: 60 * SECOND_US });
    rig.pump();
    tell(rig, 'compute-1', kinds.LEAVE, {});
    rig.advance(59 * SECOND_US);
    expect(membersOf(rig, 'front')).to.include('compute-1');
    rig.advance(8 * SECOND_US);
    expect(membersOf(rig, 'front')).to.deep.equal(['front']);
  });

  it('R5.1-3: leaving twice is a no-op, and a node rejoins on a join command but not on a restart', () => {
    const rig = france();
    tell(rig, 'compute-1', kinds.LEAVE, {});
    rig.advance(10 * SECOND_US);
    expect(namesOf(tell(rig, 'compute-1', kinds.LEAVE, {}))).to.deep.equal(['RESPONSE/left']);
    rig.crash('compute-1');
    rig.boot('compute-1');
    rig.advance(5 * SECOND_US);
    expect(rig.node('compute-1').membership).to.equal(null);
    expect(membersOf(rig, 'front')).to.deep.equal(['front']);
    expect(namesOf(order(rig, 'compute-1'))).to.deep.equal(['RESPONSE/joined']);
    rig.advance(5 * SECOND_US);
    expect(membersOf(rig, 'front')).to.deep.equal(['compute-1', 'front']);
    expect(rig.node('compute-1').presence.nextBeatUs).to.be.lessThan(1e12);
  });

  it('R5.1-3: a node rejoins with a higher incarnation even after the others have forgotten it', () => {
    const rig = france({}, 1, { forgetUs: 60 * SECOND_US });
    const incarnationOf = (name: string): number =>
      rig
        .node(name)
        .membership!.table.incarnationAt(rig.node(name).membership!.table.find(rig.peer('compute-1')));
    tell(rig, 'compute-1', kinds.LEAVE, {});
    rig.advance(10 * SECOND_US);
    const left = incarnationOf('front');
    rig.advance(60 * SECOND_US);
    expect(rig.node('front').membership!.table.count).to.equal(1);
    order(rig, 'compute-1');
    expect(incarnationOf('front')).to.be.above(left);
  });

  it('R5.1-3: a join command during draining cancels the leave', () => {
    const rig = france();
    rig.isInferring = false;
    rig.ask('ann', 'front', 1);
    rig.pump();
    tell(rig, 'compute-1', kinds.LEAVE, {});
    rig.advance(SECOND_US);
    const received = order(rig, 'compute-1');
    expect(namesOf(received)).to.deep.equal(['RESPONSE/refused', 'RESPONSE/joined']);
    expect(refusalIn(received)).to.match(/told to join again/);
    rig.isInferring = true;
    rig.advance(90 * SECOND_US);
    expect(membersOf(rig, 'front')).to.deep.equal(['compute-1', 'front']);
    rig.ask('ann', 'front', 2);
    rig.pump();
    expect(namesOf(rig.outcomes('ann', 2)), 'the node accepts work again').to.deep.equal(['RESPONSE/answer']);
  });

  it('R5.1-3: a node rejoins if a join command arrives after it has announced its departure', () => {
    const rig = france();
    tell(rig, 'compute-1', kinds.LEAVE, {});
    while (rig.node('compute-1').affiliation!.leaving!.stage === DRAINING) rig.advance(10_000);
    expect(rig.node('compute-1').affiliation!.leaving!.stage).to.equal(SPREADING);
    expect(namesOf(order(rig, 'compute-1'))).to.deep.equal(['RESPONSE/refused', 'RESPONSE/joined']);
    rig.advance(30 * SECOND_US);
    expect(membersOf(rig, 'front')).to.deep.equal(['compute-1', 'front']);
    expect(membersOf(rig, 'compute-1')).to.deep.equal(['compute-1', 'front']);
  });

  it('R5.1-3: a leave command cancels a pending application', () => {
    const rig = france();
    const { ticket } = order(rig)[0].body as Pending;
    expect(namesOf(tell(rig, 'newcomer', kinds.LEAVE, {}))).to.deep.equal([
      'RESPONSE/refused',
      'RESPONSE/left',
    ]);
    approve(rig, ticket);
    rig.advance(40 * SECOND_US);
    expect(rig.node('newcomer').membership).to.equal(null);
    expect(membersOf(rig, 'front')).to.deep.equal(['compute-1', 'front']);
  });

  it('a gateway that has left refuses users’ requests with NOT_READY', () => {
    const rig = france();
    tell(rig, 'front', kinds.LEAVE, {});
    rig.advance(10 * SECOND_US);
    rig.ask('ann', 'front', 1);
    rig.pump();
    expect(refusalIn(rig.outcomes('ann', 1))).to.match(/NOT_READY: this node is in no cluster/);
  });
});

describe('non-members', () => {
  it('have their members-only messages rejected and counted, without effect', () => {
    const rig = france();
    const front = rig.node('front');
    const before = front.index!.directory.size;
    const mallory = rig.peer('mallory');
    const find = envelopeOf(kinds.FIND, mallory, front.self, {
      model: 'a',
      withBridges: true,
      minTrust: 1,
      allowedRegions: [],
    });
    const [refused] = rig.deliver(find);
    expect(refusalIn([refused])).to.match(/NOT_ADMITTED: only cluster members/);
    rig.deliver(envelopeOf(kinds.RUN, mallory, rig.peer('compute-1'), rig.want()));
    const manifest = { ...rig.node('compute-1').config.manifest, id: mallory };
    const body = { manifest, version: { epoch: 9, version: 9 }, signature: 'x', attestations: [] };
    expect(rig.deliver(envelopeOf(kinds.MANIFEST, mallory, front.self, body))).to.deep.equal([]);
    expect([front.index!.directory.size, front.refusals[0]]).to.deep.equal([before, 2]);
    expect([rig.node('compute-1').refusals[0], rig.node('compute-1').compute!.jobs.length]).to.deep.equal([
      1, 0,
    ]);
    rig.ask('ann', 'front', 1);
    rig.pump();
    expect(namesOf(rig.outcomes('ann', 1)), 'users need no membership').to.deep.equal(['RESPONSE/answer']);
  });
});

describe('the specification’s discovery interface', () => {
  it('R5.1-4: ClusterDiscovery joins, announces, discovers and leaves as specified', async () => {
    const nodes = [
      tinyNode('france/front', 'france', 'eu/fr', ['gateway', 'index', 'bridge']),
      { ...tinyNode('france/newcomer', 'france', 'eu/fr', ['gateway']), joinsUs: 3_600e6 },
    ];
    const [first] = tinyScenario().clusters;
    const clusters = { clusters: [first], peerings: [], workloads: [], faults: [] };
    const { world } = new Simulation(tinyScenario({ nodes, ...clusters }));
    const [front, newcomer] = world.machines;
    const certificate = world.operators.certificateFor(newcomer);
    const discovery: ClusterDiscovery = new NodeDiscovery(consoleOf(world, newcomer), { certificate });
    world.run(2e6);
    const manifest = manifestFor(newcomer.node.config.manifest, world.identities.idOf(newcomer.peer));
    const joined = discovery.joinCluster('france', manifest);
    world.run(4e6);
    await joined;
    expect(front.node.membership!.table.liveCount).to.equal(2);
    await discovery.announceCapabilities(['gateway']);
    const found = discovery.discoverClusters();
    const left = discovery.leaveCluster('france');
    world.run(30e6);
    await left;
    expect(await found).to.be.an('array');
    expect(front.node.membership!.table.liveCount).to.equal(1);
  });
});
