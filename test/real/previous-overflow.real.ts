import { expect } from 'chai';
import { Envelope } from '../../core/kernel/envelope.ts';
import { decodeEnvelope, Encoder } from '../../core/node/codec.ts';
import { CROSS, RUN } from '../../core/schema/kinds.ts';
import { downgrade } from '../../live/net/downgrade.ts';
import { RELEASE_0_2 } from '../compat/release.ts';
import { FEDERATION, Rig } from '../support/rig.ts';

describe(`the wire format of ${RELEASE_0_2.version}`, function () {
  this.timeout(300_000);

  it('carries an overflowing conversation to another cluster', async () => {
    const previous = await RELEASE_0_2.codec();
    const rig = new Rig(FEDERATION.map((spec) => ({ ...spec, slots: 1 }))).start();
    rig.isInferring = false;
    // Every forwarded request is decoded and encoded again by the previous release.
    rig.drops = (envelope) => {
      if (envelope.kind !== CROSS && envelope.kind !== RUN) return false;
      const read = new Envelope();
      const bytes = downgrade(envelope, rig.cast) ?? new Encoder(rig.cast).envelope(envelope);
      expect(previous.decodeEnvelope(bytes, rig.cast, read)).to.equal(null);
      expect(decodeEnvelope(new previous.Encoder(rig.cast).envelope(read), rig.cast, envelope)).to.equal(
        null,
      );
      return false;
    };
    for (let n = 1; n <= 3; n++) {
      rig.ask('ann', 'front', n, { conversation: 7 });
      rig.pump();
    }
    const [search] = rig.node('brazil-front').bridge!.inward.searches.entries();
    expect(search).to.include({ n: 3, asked: rig.peer('brazil-compute'), withinUs: 0 });
    expect(search.waitUs).to.be.above(0);
  });
});
