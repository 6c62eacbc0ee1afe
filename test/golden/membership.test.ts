import { announceLeave } from '../../core/membership/membership.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { envelopeOf, Rig, SECOND_US, type NodeSpec } from '../support/rig.ts';
import { Transcript } from './transcript.ts';

const THREE: readonly NodeSpec[] = ['ada', 'bob', 'cy'].map((name, i) => ({
  name,
  cluster: 'france',
  region: 'eu/fr',
  types: i === 0 ? ['index'] : ['pod-host'],
}));
const REPORTED = [kinds.FIND_MEMBERS, kinds.MEMBERS, kinds.GOSSIP, kinds.NACK, kinds.PING_REQ];

function settle(): { rig: Rig; play: Transcript } {
  const rig = new Rig(THREE).start();
  rig.advance(60 * SECOND_US);
  const play = new Transcript(rig);
  play.act('Three members have converged', []);
  return { rig, play };
}

describe('golden transcripts of membership', () => {
  it('a node joins', () => {
    const rig = new Rig(THREE);
    const play = new Transcript(rig);
    rig.boot('ada');
    rig.boot('bob');
    rig.pump();
    rig.advance(3 * SECOND_US);
    play.act('A second node joins the seed node', REPORTED);
    rig.boot('cy');
    rig.pump();
    rig.advance(3 * SECOND_US);
    play.act('A third node joins, receives the member table and is announced', REPORTED);
    rig.advance(60 * SECOND_US);
    play.act('The tables are equal, so each exchange takes one small message', [
      kinds.FIND_MEMBERS,
      kinds.MEMBERS,
    ]);
    play.compare('a-node-joins');
  });

  it('a live node refutes a suspicion, and a crashed node is declared dead', () => {
    const { rig, play } = settle();
    const { table } = rig.node('ada').membership!;
    const cy = table.find(rig.peer('cy'));
    const reported = {
      peer: rig.peer('cy'),
      incarnation: table.incarnationAt(cy),
      state: 2,
      types: 1,
      address: 'cy',
      from: rig.peer('bob'),
      certificate: null,
    };
    const envelope = envelopeOf(kinds.GOSSIP, rig.peer('bob'), rig.peer('ada'), { items: [reported] });
    rig.deliver(envelope);
    rig.pump();
    rig.advance(3 * SECOND_US);
    play.act('Ada treats a report that cy is dead as a suspicion, and cy refutes it', [
      ...REPORTED,
      kinds.NOTED,
    ]);
    rig.crash('cy');
    rig.advance(12 * SECOND_US);
    play.act('Cy crashes, fails its probes, is suspected and is declared dead', [...REPORTED, kinds.NOTED]);
    play.compare('a-suspicion-denied-and-confirmed');
  });

  it('a node leaves without being suspected', () => {
    const { rig, play } = settle();
    rig.step(rig.station('cy'), (now) => announceLeave(rig.node('cy'), rig.node('cy').membership!, now));
    rig.advance(3 * SECOND_US);
    rig.crash('cy');
    rig.advance(12 * SECOND_US);
    play.act('Cy announces its departure, and is not suspected', [...REPORTED, kinds.NOTED]);
    play.compare('a-node-leaves');
  });
});
