import { expect } from 'chai';
import fc from 'fast-check';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { hasKind } from '../../../core/kernel/payload.ts';
import { RULINGS_GOSSIP, RULINGS_SYNC } from '../../../core/rulings/replication.ts';
import { MAX_GRANT_US } from '../../../core/rulings/ruling.ts';
import { RULE, VOUCH } from '../../../core/rulings/rulings.ts';
import { DISK_FULL } from '../../../core/schema/disk-conditions.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { TRUST_TOO_LOW } from '../../../core/schema/outcomes.ts';
import { ownTrust } from '../../../core/trust/attestation.ts';
import { trustCeilingOf } from '../../../core/trust/ruled-levels.ts';
import { itProperty } from '../../support/property.ts';
import { AT_HOME, holdersOf, podCluster, PodOwner, signPolicy } from '../../support/pods.ts';
import { envelopeOf, FEDERATION, Rig, SECOND_US, type NodeSpec } from '../../support/rig.ts';
import { vouchFor } from '../../support/vouches.ts';
import { listedLevel, restart, send, signRuling, submit } from './attestors.ts';
import { hostsSharingLimits } from '../../../core/pods/base/placement.ts';
import { compilePolicy } from '../../../core/schema/location-policy.ts';

const FRANCE = FEDERATION.slice(0, 3).map((spec) => ({ ...spec, peered: [] }));
const withChanges = (specs: readonly NodeSpec[], changes: Record<string, Partial<NodeSpec>>): NodeSpec[] =>
  specs.map((spec) => ({ ...spec, ...changes[spec.name] }));

/** The node ignores all rulings, and so keeps presenting its old attestation and level. */
function makeUncooperative(rig: Rig, name: string): void {
  rig.drops = ({ kind, to }) => to === rig.peer(name) && hasKind({ kind }, [RULINGS_GOSSIP, RULINGS_SYNC]);
}

let asked = 0;
/** Sends twelve requests one after another. Returns the nodes that saw a prompt, and the number of answers. */
function probe(rig: Rig, minTrust: number, model = 'a'): { reached: string[]; answers: number } {
  const start = rig.sent.length;
  const first = asked + 1;
  for (let i = 0; i < 12; i++) {
    rig.ask('ann', 'front', ++asked, { minTrust, model });
    rig.pump();
  }
  const sent = rig.sent.slice(start).filter(({ kind }) => kind === kinds.RUN || kind === kinds.CROSS);
  const reached = [...new Set(sent.map(({ to }) => rig.stations.get(to)!.name))].sort();
  return { reached, answers: rig.mail.filter(({ kind, n }) => kind === kinds.ANSWER && n >= first).length };
}

describe('rulings on trust levels', () => {
  it('R8.1-5: promote a running node until they expire', () => {
    const rig = new Rig(withChanges(FRANCE, { 'compute-1': { attestedTrust: 0 } })).start();
    expect(probe(rig, 3).reached).to.deep.equal(['compute-2']);
    const untilWallUs = rig.nowUs + rig.wallOffsetUs + 20 * SECOND_US;
    expect(submit(rig, 'front', signRuling(rig, 'compute-1', 3, { untilWallUs }))).to.equal('');
    expect(probe(rig, 3)).to.deep.equal({ reached: ['compute-1', 'compute-2'], answers: 12 });
    expect(probe(rig, 4).reached).to.deep.equal(['compute-2']);
    rig.advance(20 * SECOND_US);
    expect(probe(rig, 3).reached).to.deep.equal(['compute-2']);
  });

  it('R8.1-5: keep personal requests from a node that ignores its revocation, across restarts', () => {
    const rig = new Rig(FRANCE).start();
    makeUncooperative(rig, 'compute-1');
    submit(rig, 'compute-2', signRuling(rig, 'compute-1', 1));
    for (const restarted of [[], ['compute-1'], ['front', 'compute-1', 'compute-2']]) {
      restart(rig, ...restarted);
      expect(ownTrust(rig.node('compute-1'), rig.nowOf(rig.station('compute-1')))).to.equal(4);
      expect(listedLevel(rig, 'front', 'compute-1')).to.equal(1);
      expect(probe(rig, 3)).to.deep.equal({ reached: ['compute-2'], answers: 12 });
    }
    expect(probe(rig, 1).reached).to.include('compute-1');
  });

  it('R8.1-5: hold even if the revoked node is the only index node', () => {
    const roles = { front: { types: ['gateway'] }, 'compute-1': { types: ['compute', 'index'] } };
    const rig = new Rig(withChanges(FRANCE, roles)).start();
    makeUncooperative(rig, 'compute-1');
    submit(rig, 'front', signRuling(rig, 'compute-1', 1));
    expect(probe(rig, 3)).to.deep.equal({ reached: ['compute-2'], answers: 12 });
  });

  it('R8.1-5: keep the personal requests of a peered cluster from a revoked bridge', () => {
    const second = { ...FEDERATION[3], name: 'brazil-bridge', types: ['bridge'] };
    const peered = { front: { peered: ['brazil-bridge', 'brazil-front'] } };
    // Of two equally fast bridges, the first gets the requests.
    const rig = new Rig([second, ...withChanges(FEDERATION, peered)]).start();
    expect(probe(rig, 3, 'b').reached).to.include('brazil-bridge');
    makeUncooperative(rig, 'brazil-bridge');
    submit(rig, 'brazil-compute', signRuling(rig, 'brazil-bridge', 1));
    expect(probe(rig, 3, 'b')).to.deep.equal({
      reached: ['brazil-compute', 'brazil-front', 'front'],
      answers: 12,
    });
    rig.crash('brazil-front');
    restart(rig, 'front');
    expect(probe(rig, 3, 'b').reached).not.to.include('brazil-bridge');
    restart(rig, 'brazil-front');
    submit(rig, 'brazil-compute', signRuling(rig, 'brazil-bridge', 4));
    rig.advance(10 * SECOND_US);
    expect(probe(rig, 3, 'b').reached).to.include('brazil-bridge');
  });

  it('R8.1-5: move pods away from a revoked host, which can no longer read them in the name of their owner', () => {
    const rig = new Rig(podCluster(['eu/fr', 'eu/fr', 'eu/fr'], { parameters: { podCopies: 2 } })).start();
    const ann = new PodOwner(rig);
    const policy = signPolicy(rig.cast, ann.peer, 1, 1);
    const { vector, primary } = ann.write(policy, 'first')!.body as { vector: []; primary: number };
    const revoked = rig.stations.get(primary)!.name;
    const read = rig.sent.length;
    ann.read();
    const replayed = rig.sent.slice(read).find(({ kind }) => kind === kinds.POD_READ)!;
    makeUncooperative(rig, revoked);
    submit(rig, 'front', signRuling(rig, revoked, 1));
    const start = rig.sent.length;
    expect(ann.write(policy, 'second', vector, 30 * SECOND_US)!.kind).to.equal(kinds.POD_WRITTEN);
    const isContent = ({ kind, to }: Envelope) =>
      to === primary && hasKind({ kind }, [kinds.POD_WRITE, kinds.POD_COPY]);
    expect(rig.sent.slice(start).filter(isContent)).to.deep.equal([]);
    const others = holdersOf(rig, ann.podId()).filter((name) => name !== revoked);
    expect(others).to.have.length(2);
    const body = { ...(replayed.body as object), notAfterWallUs: rig.nowUs + rig.wallOffsetUs + SECOND_US };
    const [reply] = rig.deliver(
      envelopeOf(kinds.POD_READ, primary, rig.peer(others[0]), body, { origin: ann.peer, n: 9 }),
    );
    expect(reply.body).to.include({ code: TRUST_TOO_LOW });
  });

  it('R8.1-5: are rejected unless an attestor of this cluster has signed them', () => {
    const rig = new Rig().start();
    const wallUs = rig.nowUs + rig.wallOffsetUs;
    const good = signRuling(rig, 'compute-1', 1);
    const bad = [
      signRuling(rig, 'compute-1', 1, { issuer: rig.peer('mallory') }),
      signRuling(rig, 'compute-1', 1, { issuer: rig.peer('operator 1 of brazil') }),
      signRuling(rig, 'compute-1', 1, { genesis: 'another' }),
      signRuling(rig, 'compute-1', 1, { wallUs: wallUs + 60 * SECOND_US }),
      signRuling(rig, 'compute-1', 2, { untilWallUs: wallUs + MAX_GRANT_US + 1 }),
      signRuling(rig, 'compute-1', 0),
      { ...good, subject: rig.peer('compute-2') },
    ];
    for (const ruling of bad) expect(submit(rig, 'front', ruling)).to.match(/\w/);
    rig.deliver(
      envelopeOf(RULINGS_GOSSIP, rig.peer('compute-2'), rig.peer('front'), { rulings: bad, isNews: true }),
    );
    expect(send(rig, RULE, rig.peer('mallory'), 'front', { ruling: good })).to.match(/only its signer/);
    expect(rig.node('front').config.ruled).to.equal(undefined);
  });

  it("do not give a demoted host's share of a limited grant to another host", () => {
    const rig = new Rig(podCluster(['eu/fr', 'eu/fr', 'eu/fr'], { parameters: { podCopies: 2 } })).start();
    const rule = compilePolicy('eu/fr', AT_HOME);
    const sharersAt = (name: string) =>
      hostsSharingLimits(rig.node(name), rig.node(name).pods!, rig.nowOf(rig.station(name)), 'ab', rule);
    const before = sharersAt('host-1');
    submit(rig, 'front', signRuling(rig, rig.stations.get(before[0])!.name, 1));
    rig.advance(10 * SECOND_US);
    for (const name of ['host-1', 'host-2', 'host-3']) expect(sharersAt(name)).to.deep.equal(before);
  });

  it('are acknowledged only once they are on disk', () => {
    const rig = new Rig(FRANCE).start();
    rig.failsToStore = () => DISK_FULL;
    expect(submit(rig, 'front', signRuling(rig, 'compute-1', 1))).to.match(/could not write/);
    expect(listedLevel(rig, 'front', 'compute-1')).to.equal(1);
  });

  const action = fc.record({
    at: fc.nat(2),
    subject: fc.nat(2),
    issuer: fc.nat(1),
    level: fc.integer({ min: 1, max: 4 }),
    agoUs: fc.nat(3),
    isLost: fc.boolean(),
    restarts: fc.option(fc.nat(2)),
  });
  itProperty(
    'R8.1-5: all members agree on the latest ruling, whatever the order, the losses and the restarts',
    fc.array(action, { minLength: 1, maxLength: 8 }),
    (actions) => {
      const rig = new Rig(FRANCE.map((spec) => ({ ...spec, operators: 2 }))).start();
      const names = FRANCE.map(({ name }) => name);
      const wallUs = rig.nowUs + rig.wallOffsetUs;
      for (const { at, subject, issuer, level, agoUs, isLost, restarts } of actions) {
        rig.drops = ({ kind }) => isLost && kind === RULINGS_GOSSIP;
        const changes = { issuer: rig.peer(`operator ${issuer + 1} of france`), wallUs: wallUs - agoUs };
        submit(rig, names[at], signRuling(rig, names[subject], level, changes));
        if (restarts !== null) restart(rig, names[restarts]);
      }
      rig.drops = () => false;
      rig.advance(12 * SECOND_US);
      names.forEach((name, i) => {
        const own = actions.filter(({ subject }) => subject === i);
        const expected = own.sort((a, b) => a.agoUs - b.agoUs || a.level - b.level)[0]?.level ?? 4;
        for (const at of names)
          expect(trustCeilingOf(rig.node(at).config, rig.peer(name))).to.equal(expected);
        expect(listedLevel(rig, 'front', name)).to.equal(expected);
      });
      return true;
    },
    { seed: 815, runs: 40 },
  );
});

describe('vouching on a running node', () => {
  const parameters = { risePeerUs: 2 * SECOND_US, maxVouches: 1 };
  const start = (): Rig =>
    new Rig(
      withChanges(FRANCE, { 'compute-1': { attestedTrust: 0 } }).map((one) => ({ ...one, parameters })),
    ).start();
  const vouch = (rig: Rig, subject: string, changes = {}, by = 'operator 1 of france') => {
    const terms = { subject, untilWallUs: rig.nowUs + rig.wallOffsetUs + 3_600 * SECOND_US, ...changes };
    const body = { vouch: vouchFor(rig.cast, rig.peer('compute-2'), terms) };
    const error = send(rig, VOUCH, rig.peer(by), 'compute-2', body);
    rig.advance(5 * SECOND_US);
    return error;
  };

  it('raises the subject, survives a restart, and can be withdrawn', () => {
    const rig = start();
    expect(vouch(rig, 'compute-1')).to.equal('');
    expect(listedLevel(rig, 'front', 'compute-1')).to.equal(2);
    restart(rig, 'front', 'compute-2');
    expect(listedLevel(rig, 'front', 'compute-1')).to.equal(2);
    expect(vouch(rig, 'compute-1', { version: 2, level: 0 })).to.equal('');
    expect(listedLevel(rig, 'front', 'compute-1')).to.equal(1);
  });

  it('R8.1-5: stops counting when the voucher or the subject is revoked', () => {
    for (const revoked of ['compute-1', 'compute-2']) {
      const rig = start();
      vouch(rig, 'compute-1');
      makeUncooperative(rig, revoked);
      submit(rig, 'front', signRuling(rig, revoked, 1));
      rig.advance(SECOND_US);
      expect(listedLevel(rig, 'front', 'compute-1')).to.equal(1);
    }
  });

  it("is refused beyond the limit, and ignored unless the node's owner orders it", () => {
    const rig = start();
    expect(vouch(rig, 'compute-1', {}, 'mallory')).to.equal(null);
    expect(vouch(rig, 'front')).to.equal('');
    expect(vouch(rig, 'compute-1')).to.match(/already vouches for 1/);
  });
});
