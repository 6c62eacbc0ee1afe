import { expect } from 'chai';
import { Encoder } from '../../../core/node/codec.ts';
import { LEASED, POD_CHUNK_WANTED } from '../../../core/schema/kinds.ts';
import { emitParcel, omitUpgraded } from '../../../live/net/downgrade.ts';
import { OWN_GREETING, readGreeting } from '../../../live/net/greeting.ts';
import { ANN, BEN, cast } from '../../core/economy/fixtures.ts';
import { envelopeOf } from '../../support/rig.ts';

describe('messages for a node of the previous release', () => {
  const previous = readGreeting({ ...OWN_GREETING, kinds: [], fields: undefined });

  it('lack the list of upgraded hosts, which a current node gets', () => {
    const host = { boot: 1, seen: 0, isComplete: true, laws: [], region: 'eu', trust: 4, attestations: [] };
    const leased = (upgraded: number[] | null) =>
      envelopeOf(LEASED, ANN, BEN, { ...host, agreement: '', isLeaving: false, upgraded }, { n: 1 });
    const encode = (upgraded: number[] | null) => new Encoder(cast).envelope(leased(upgraded));
    const bytesWithoutUpgraded = omitUpgraded(leased([ANN]), cast);
    const parcel = { kind: LEASED, bytes: encode([ANN]), bytesWithoutUpgraded, contents: [] };
    const sent: unknown[] = [];
    for (const greeting of [previous, OWN_GREETING])
      emitParcel({ emit: (_event, bytes) => sent.push(bytes) }, greeting, parcel);
    expect(sent).to.deep.equal([null, [ANN]].map((list) => Buffer.from(encode(list)).toString('base64')));
  });

  it('are withheld if it cannot decode their kind', () => {
    const parcel = { kind: POD_CHUNK_WANTED, bytes: new Uint8Array(), contents: [] };
    expect(emitParcel({ emit: () => expect.fail('sent') }, previous, parcel)).to.equal('unsupported by peer');
  });
});
