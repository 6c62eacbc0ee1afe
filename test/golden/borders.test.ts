import { peeringHash, revocationHash } from '../../core/peering/peering.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { peeringFor, signByOperators } from '../support/agreements.ts';
import { envelopeOf, FEDERATION, Rig, SECOND_US, type NodeSpec } from '../support/rig.ts';
import { genesisOf } from '../support/genesis.ts';
import { Transcript } from './transcript.ts';

const REQUEST = [kinds.ASK, kinds.FIND, kinds.FOUND, kinds.RUN, kinds.CROSS, kinds.ANSWER, kinds.REFUSED];

function ask(rig: Rig, play: Transcript, title: string, n: number, model: string): void {
  rig.ask('ann', 'front', n, { model });
  rig.pump();
  rig.advance(SECOND_US / 4);
  play.act(title, REQUEST);
}

describe('golden transcripts of cross-cluster requests', () => {
  it('requests cross a border only between the signing and revocation of a peering', () => {
    const none = FEDERATION.map((spec) => ({ ...spec, agreements: () => ({ peerings: [] }) }));
    const rig = new Rig(none).start();
    const play = new Transcript(rig);
    play.act('Two clusters discover each other, without a peering', [kinds.CLUSTER_NEWS, kinds.SESSION]);
    ask(rig, play, 'A request for a model of the other cluster fails', 1, 'b');
    const peering = peeringFor(rig.cast, FEDERATION, 'france', 'brazil', {
      exports: { france: ['a'], brazil: ['b'] },
    });
    const bring = (body: kinds.PeeringNews): void => {
      rig.wire.push(envelopeOf(kinds.PEERING, rig.peer('ben'), rig.peer('front'), body));
      rig.pump();
      rig.advance(2 * SECOND_US);
    };
    bring({ peering, revocation: null });
    play.act('A peering signed by both clusters is submitted', [kinds.PEERING, kinds.SESSION, kinds.EXPORTS]);
    ask(rig, play, 'The request succeeds', 2, 'b');
    const hash = peeringHash(rig.cast, peering);
    const genesis = genesisOf(rig.cast, FEDERATION[3]);
    const signatures = signByOperators(rig.cast, genesis, revocationHash(rig.cast, hash));
    bring({ peering, revocation: { peering: hash, signatures } });
    play.act('One cluster revokes the peering', [kinds.PEERING, kinds.SESSION, kinds.EXPORTS]);
    ask(rig, play, 'The request fails again', 3, 'b');
    play.compare('a-peering-made-and-used');
  });

  it('requests are served locally, in the cluster or in the federation, depending on the model', () => {
    const front: NodeSpec = {
      ...FEDERATION[0],
      types: ['gateway', 'index', 'bridge', 'compute'],
      models: ['c'],
    };
    const rig = new Rig([front, FEDERATION[1], ...FEDERATION.slice(3)]).start();
    const play = new Transcript(rig);
    play.act('Start-up', []);
    ask(rig, play, 'Local: the gateway serves the request', 1, 'c');
    ask(rig, play, 'Cluster: another node serves the request', 2, 'a');
    ask(rig, play, 'Federation: another cluster serves the request', 3, 'b');
    play.compare('a-request-through-all-three-stages');
  });
});
