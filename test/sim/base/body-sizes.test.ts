import { expect } from 'chai';
import { ALIVE, type Member } from '../../../core/membership/member.ts';
import { sizeOfValue } from '../../../core/kernel/document-codec.ts';
import { FIND_MEMBERS, GOSSIP, MEMBERS } from '../../../core/schema/kinds.ts';
import { KINDS } from '../../../core/node/protocol.ts';
import { BodySizes } from '../../../sim/base/body-sizes.ts';
import { testEnvelope } from '../../support/test-envelope.ts';

describe('message body sizes', () => {
  const signatures = [{ operator: 7, signature: 'signed' }];
  const certificate = { genesis: 'g', subject: 1, fromWallUs: 0, untilWallUs: 2 ** 40, signatures };
  const memberOf = (peer: number, address: string, isNew: boolean): Member => ({
    peer,
    incarnation: peer * 1_000,
    state: ALIVE,
    types: 1,
    address,
    from: isNew ? null : peer,
    certificate: isNew ? certificate : null,
  });

  it('equal the encoded sizes for cached, changed and colliding members', () => {
    const sizes = new BodySizes();
    const known = [1, 2, 300].map((peer) => memberOf(peer, `a/node-${peer}`, true));
    const lists = [
      [],
      known,
      [...known, memberOf(2, 'another address of the same member', true), memberOf(3, '', false)],
      // This peer shares a cache slot with the second member.
      [memberOf(2 + 2 ** 14, 'é', true), ...known],
      Array.from({ length: 200 }, () => known[2]),
    ];
    for (const [i, rows] of lists.entries()) {
      const sums = { liveHigh: -5, liveLow: 2 ** 30 };
      const bodies: [number, unknown][] = [
        [GOSSIP, { items: rows }],
        [MEMBERS, { rows, isLast: true, wantsBack: false, ...sums }],
        [FIND_MEMBERS, { cluster: 'a', own: known[0], ...sums }],
      ];
      for (const [kind, body] of bodies) {
        const envelope = testEnvelope({ kind, body });
        expect(sizes.of(0, envelope), `${KINDS[kind]!.name}, list ${i}`).to.equal(
          sizeOfValue(KINDS[kind]!.body, body),
        );
      }
    }
  });
});
