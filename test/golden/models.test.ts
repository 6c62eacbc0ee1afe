import type { Envelope } from '../../core/kernel/envelope.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { createCluster, pointChannelTo, putOnDisk, release, sendModelNews } from '../support/publisher.ts';
import { SECOND_US, type Rig } from '../support/rig.ts';
import { Transcript } from './transcript.ts';

const PULL = [
  kinds.FIND_HOLDERS,
  kinds.HOLDER,
  kinds.PAGE_WANTED,
  kinds.MODEL_PAGE,
  kinds.CHUNK_WANTED,
  kinds.CHUNK,
  kinds.LOAD_MODEL,
  kinds.MODEL_LOADED,
  kinds.NOTED,
];
const ROLLOUT = [kinds.LOAD_MODEL, kinds.MODEL_LOADED, kinds.UNLOAD_MODEL, kinds.MODEL_UNLOADED, kinds.NOTED];

/** Runs `count` requests on a node. Each fails with `error` unless it is empty. */
function serve(rig: Rig, node: string, count: number, error: string): void {
  for (let i = 0; i < count; i++) {
    const body = rig.want({ model: 'm', notAfterWallUs: rig.nowUs + rig.wallOffsetUs + 30 * SECOND_US });
    const asked = rig.ask('ann', 'front', rig.sent.length);
    rig.deliver(Object.assign(asked, { kind: kinds.RUN, to: rig.peer(node), from: rig.peer('front'), body }));
    rig.wire.length = 0;
    rig.infer(node, error);
    rig.pump();
  }
}

describe('golden transcripts of models', () => {
  it('a node pulls a model from three holders, one of which sends a corrupt chunk', () => {
    const rig = createCluster(4);
    const first = release(rig, 1, 6);
    for (const name of ['c1', 'c2', 'c3']) putOnDisk(rig, name, first, true);
    rig.drops = (envelope: Envelope) => {
      if (envelope.kind !== kinds.CHUNK || envelope.from !== rig.peer('c2')) return false;
      const body = envelope.body;
      envelope.body = { ...body, chunk: { ...body.chunk, hash: 'a lie' } };
      return false;
    };
    for (const name of ['front', 'c1', 'c2', 'c3']) rig.boot(name);
    rig.pump();
    rig.advance(8 * SECOND_US);
    const play = new Transcript(rig);
    play.act('Three nodes have the model', []);
    rig.boot('c4');
    rig.pump();
    rig.advance(10 * SECOND_US);
    play.act('A fourth node pulls the model, and receives one corrupt chunk', PULL);
    play.compare('a-model-pulled-from-three');
  });

  it('a failing version is rolled back, and the next version is rolled out', () => {
    const rig = createCluster(3);
    const [first, second, third] = [1, 2, 3].map((version) => release(rig, version, 2));
    for (const name of ['c1', 'c2', 'c3']) putOnDisk(rig, name, first!, true);
    for (const one of [second!, third!]) putOnDisk(rig, 'c1', one, false);
    rig.start();
    const play = new Transcript(rig);
    play.act('Three nodes run the first version', []);
    sendModelNews(rig, 'c2', {
      entries: [second!.entry],
      channels: [pointChannelTo(rig, second!, 2, first!.id)],
    });
    rig.advance(15 * SECOND_US);
    const canary = ['c1', 'c2', 'c3'].find((name) => rig.node(name).models!.currents.get('m')!.isTrial)!;
    play.act('The second version is released, and one node tries it', ROLLOUT);
    serve(rig, canary, 3, 'broken');
    rig.advance(20 * SECOND_US);
    play.act('It fails three times', ROLLOUT);
    sendModelNews(rig, 'c3', {
      entries: [third!.entry],
      channels: [pointChannelTo(rig, third!, 3, second!.id)],
    });
    rig.advance(20 * SECOND_US);
    play.act('The third version is released', ROLLOUT);
    rig.advance(60 * SECOND_US);
    play.act('The third version passes its trial', ROLLOUT);
    play.compare('a-version-tried-and-rolled-back');
  });
});
