import { expect } from 'chai';
import type { Pending } from '../../core/membership/affiliation-bodies.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { certifyFor, envelopeOf, Rig, SECOND_US, type NodeSpec } from '../support/rig.ts';
import { Transcript } from './transcript.ts';

const OPERATORS = ['operator 1 of france', 'operator 2 of france'];
const FRANCE = { cluster: 'france', region: 'eu/fr', operators: 2 };
const THREE: readonly NodeSpec[] = [
  { ...FRANCE, name: 'ada', types: ['index', 'gateway'] },
  { ...FRANCE, name: 'bob', types: ['compute'], models: ['a'] },
  { ...FRANCE, name: 'cy', types: ['compute'], models: ['a'], isAdmitted: false },
];
const COMING = [kinds.JOIN, kinds.JOINED, kinds.PENDING, kinds.REFUSED, kinds.APPROVE, kinds.DIAL];
const MEETING = [kinds.FIND_MEMBERS, kinds.MEMBERS];
const GOING = [kinds.LEAVE, kinds.LEFT, kinds.BEAT, kinds.GOSSIP, kinds.NOTED, kinds.RUN, kinds.ANSWER];

function settle(): { rig: Rig; play: Transcript } {
  const rig = new Rig(THREE).start();
  rig.advance(30 * SECOND_US);
  const play = new Transcript(rig);
  play.act('Ada and bob are members; cy is running but not admitted', []);
  return { rig, play };
}

/** Sends an operator's command to a node. */
function tell(rig: Rig, to: string, kind: number, body: unknown, from = OPERATORS[0]): void {
  const envelope = envelopeOf(kind, rig.peer(from), rig.peer(to), body, { n: rig.sent.length + 1 });
  rig.sent.push(envelope);
  rig.wire.push(envelope);
  rig.pump();
}

function order(rig: Rig, isCertified = false): void {
  const { genesis } = rig.node('ada').config;
  const certificate = isCertified ? certifyFor(rig.cast, genesis, rig.peer('cy')) : null;
  tell(rig, 'cy', kinds.JOIN, { application: null, certificate, seeds: [] });
}

describe('golden transcripts of joining and leaving', () => {
  it('a new node is admitted once it is reachable and two operators sign', () => {
    const { rig, play } = settle();
    rig.unreachable.add('cy');
    order(rig);
    play.act('Cy applies to join, but its address is unreachable', [...COMING]);
    rig.unreachable.delete('cy');
    order(rig);
    play.act('Cy is reachable, and waits for two operators to sign', COMING);
    rig.advance(65 * SECOND_US);
    play.act('Cy polls for its admission', COMING);
    const pending = rig.mail.findLast(({ kind }) => kind === kinds.PENDING)!.body as Pending;
    for (const operator of OPERATORS) {
      const signature = rig.cast.sign(rig.peer(operator), pending.ticket);
      tell(rig, 'ada', kinds.APPROVE, { ticket: pending.ticket, signature }, operator);
    }
    rig.advance(SECOND_US);
    play.act('Both operators sign, and cy joins after exchanging member tables', [...COMING, ...MEETING]);
    rig.crash('cy');
    rig.boot('cy');
    rig.pump();
    play.act('After a crash, cy rejoins without a new admission', [...COMING, ...MEETING]);
    order(rig);
    play.act('A repeated join command reports that cy is a member', [...COMING, ...MEETING]);
    play.compare('a-newcomer-is-admitted');
  });

  it('a new node with a certificate joins without further approval', () => {
    const { rig, play } = settle();
    order(rig, true);
    play.act('Cy has a certificate, and joins once its address is verified', [...COMING, ...MEETING]);
    play.compare('a-newcomer-brings-its-certificate');
  });

  it('a node drains and leaves on command, and rejoins only on command', () => {
    const { rig, play } = settle();
    rig.isInferring = false;
    rig.ask('ann', 'ada', 1);
    rig.pump();
    play.act('Bob runs a job', [kinds.RUN]);
    tell(rig, 'bob', kinds.LEAVE, {});
    rig.advance(2 * SECOND_US);
    play.act('Bob is told to leave, and stays a member while it drains', GOING);
    rig.isInferring = true;
    rig.pump();
    rig.advance(3 * SECOND_US);
    play.act('Bob finishes the job, and announces its departure', GOING);
    rig.advance(20 * SECOND_US);
    play.act('No member probes bob', [kinds.PING_REQ, kinds.NOTED]);
    rig.crash('bob');
    rig.boot('bob');
    rig.advance(5 * SECOND_US);
    play.act('Bob does not rejoin after a restart', [...MEETING, ...COMING, kinds.PING]);
    expect(rig.node('bob').membership).to.equal(null);
    tell(rig, 'bob', kinds.JOIN, { application: null, certificate: null, seeds: [] });
    rig.advance(SECOND_US);
    play.act('Bob rejoins on command', [...COMING, ...MEETING]);
    play.compare('a-node-is-told-to-leave');
  });
});
