import { expect } from 'chai';
import {
  COMMUNITY,
  effectiveTrust,
  EXPERIMENTAL,
  PEER,
  TRUST_LEVELS,
  VERIFIED,
} from '../../core/trust/attestation.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { DEFAULT_PARAMETERS } from '../../core/schema/parameters.ts';
import { ERROR_CODES, REJECTED_RATE_LIMIT } from '../../core/schema/outcomes.ts';
import {
  forwardingOperation,
  isPermitted,
  OPERATIONS,
  servingOperation,
  type Operation,
} from '../../core/trust/permissions.ts';
import { attest, envelopeOf, FEDERATION, manifestOf, OpenRig as Rig } from '../support/rig.ts';
import { LIFELINE, NO_ACCOUNT } from '../../core/schema/priority.ts';

describe('§8 Trust and governance', () => {
  describe('R8.1-1: four levels', () => {
    const rig = new Rig();
    const subject = rig.peer('compute-1');
    const trustOf = (claimedTrust: number, ...levels: number[]): number =>
      effectiveTrust(
        { monoUs: 0, wallUs: 1 },
        { ...manifestOf(rig.cast, FEDERATION[1]), claimedTrust },
        levels.map((level) => attest(rig.cast, subject, rig.peer('attestor of france'), { level })),
      );

    it('R8.1-1: the levels are named verified, community, peer and experimental', () => {
      expect([
        TRUST_LEVELS[VERIFIED],
        TRUST_LEVELS[COMMUNITY],
        TRUST_LEVELS[PEER],
        TRUST_LEVELS[EXPERIMENTAL],
      ]).to.deep.equal(['verified', 'community', 'peer', 'experimental']);
    });

    it('R8.1-1: a node is experimental if its claim or its attestation is missing', () => {
      expect(trustOf(0)).to.equal(EXPERIMENTAL);
      expect(trustOf(0, VERIFIED)).to.equal(EXPERIMENTAL);
      expect(trustOf(VERIFIED)).to.equal(EXPERIMENTAL);
    });

    it('R8.1-1: the highest of several attestations counts', () => {
      expect(trustOf(VERIFIED, PEER, COMMUNITY)).to.equal(COMMUNITY);
    });
  });

  describe('R8.1-2: permissions by trust level', () => {
    // Experimental, peer, community, verified.
    const table: Readonly<Record<Operation, string>> = {
      join: 'yes yes yes yes',
      gossip: 'yes yes yes yes',
      'serve-test': 'yes yes yes yes',
      'bring-test': 'yes yes yes yes',
      'serve-public': 'no yes yes yes',
      'hold-sealed-replica': 'no yes yes yes',
      'seed-model': 'no yes yes yes',
      'process-personal': 'no no yes yes',
      'bring-request': 'no no yes yes',
      vouch: 'no no yes yes',
      vote: 'no no yes yes',
      'hold-primary': 'no no no yes',
      council: 'no no no yes',
    };
    for (const operation of Object.keys(OPERATIONS) as Operation[])
      for (const [i, may] of table[operation].split(' ').entries())
        it(`R8.1-2: ${operation} as ${TRUST_LEVELS[i + 1]}: ${may}`, () => {
          expect(isPermitted(i + 1, operation)).to.equal(may === 'yes');
        });

    it('R8.1-2: a request’s minimum trust determines the permissions needed to serve and forward it', () => {
      expect([1, 2, 3, 4].map(servingOperation)).to.deep.equal([
        'serve-test',
        'serve-public',
        'process-personal',
        'process-personal',
      ]);
      expect([1, 2, 3, 4].map(forwardingOperation)).to.deep.equal([
        'bring-test',
        'bring-request',
        'bring-request',
        'bring-request',
      ]);
    });

    /** Starts a cluster with one front node and one compute node at the given trust levels. */
    const france = (front: number, compute: number, slots = 64): Rig =>
      new Rig([
        { ...FEDERATION[0], peered: [], attestedTrust: front },
        { ...FEDERATION[1], attestedTrust: compute, slots, queueLimit: 16 },
      ]).start();

    it('R8.1-2: compute node refuses a request above its trust level, even from a verified gateway', () => {
      const rig = france(4, 2);
      const codes = [1, 2, 3].map((minTrust, n) => {
        const ids = { origin: rig.peer('ann'), n: n + 1 };
        const requestSpec = rig.want({ minTrust });
        const [first] = rig.deliver(
          envelopeOf(kinds.RUN, rig.peer('front'), rig.peer('compute-1'), requestSpec, ids),
        );
        return first.kind === kinds.REFUSED ? ERROR_CODES[first.body.code] : 'OK';
      });
      expect(codes).to.deep.equal(['OK', 'OK', 'TRUST_TOO_LOW']);
    });

    it('R8.1-2: a request that reads pods counts as personal even if it asks for test-level trust', () => {
      const pods = [{ owner: 0, number: 1, plan: 'a', permission: null }];
      const codeOf = ({ kind, body }: Envelope): string =>
        kind === kinds.REFUSED ? ERROR_CODES[body.code] : 'OK';
      // Only nodes with enough trust get as far as the consent check.
      for (const [level, code] of [
        [2, 'TRUST_TOO_LOW'],
        [3, 'CONSENT_REQUIRED'],
      ] as const) {
        const rig = france(level, level);
        rig.ask('ann', 'front', 1, { minTrust: 1, pods });
        rig.pump();
        const ids = { origin: rig.peer('ann'), n: 2 };
        const requestSpec = rig.want({ minTrust: 1, pods });
        const run = envelopeOf(kinds.RUN, rig.peer('front'), rig.peer('compute-1'), requestSpec, ids);
        const reported = [rig.outcomes('ann', 1)[0], rig.deliver(run)[0]].map(codeOf);
        expect(reported, `${level}`).to.deep.equal([code, code]);
      }
    });

    it('R8.1-2: a gateway below community level forwards only test requests', () => {
      const rig = france(2, 4);
      const codes = [1, 2, 3].map((minTrust, n) => {
        rig.ask('ann', 'front', n + 1, { minTrust });
        rig.pump();
        const [{ kind, body }] = rig.outcomes('ann', n + 1);
        return kind === kinds.ANSWER ? 'OK' : ERROR_CODES[(body as kinds.Refused).code];
      });
      expect(codes).to.deep.equal(['OK', 'TRUST_TOO_LOW', 'TRUST_TOO_LOW']);
    });

    it('R8.1-2: index node refuses gateways and omits bridges whose trust is too low for the request', () => {
      for (const [level, minTrust, code, bridges] of [
        [2, 1, 'FOUND', 1],
        [2, 2, 'TRUST_TOO_LOW', 0],
        [3, 2, 'FOUND', 0],
      ] as const) {
        const rig = new Rig([
          { ...FEDERATION[0], types: ['index'], peered: [] },
          { ...FEDERATION[1], name: 'gateway', types: ['gateway'], models: [], attestedTrust: level },
          { ...FEDERATION[1], name: 'bridge', types: ['bridge'], models: [], attestedTrust: 2 },
          FEDERATION[1],
        ]).start();
        const find = { model: 'a', withBridges: true, minTrust, allowedRegions: ['eu'] };
        const [{ kind, body }] = rig.deliver(
          envelopeOf(kinds.FIND, rig.peer('gateway'), rig.peer('front'), find),
        );
        const sent = kind === kinds.FOUND ? 'FOUND' : ERROR_CODES[(body as kinds.Refused).code];
        const named = kind === kinds.FOUND ? body.bridges.length : 0;
        expect([sent, named], `${level} for ${minTrust}`).to.deep.equal([code, bridges]);
      }
    });

    it('R8.1-2: a bridge below community level accepts only test requests', () => {
      const specs = FEDERATION.map((spec) =>
        spec.name === 'brazil-front' ? { ...spec, attestedTrust: 2 } : spec,
      );
      const rig = new Rig(specs).start();
      const codes = [1, 3].map((minTrust, n) => {
        rig.ask('ann', 'front', n + 1, { model: 'b', minTrust });
        rig.pump();
        const [{ kind, body }] = rig.outcomes('ann', n + 1);
        return kind === kinds.ANSWER ? 'OK' : ERROR_CODES[(body as kinds.Refused).code];
      });
      expect(codes).to.deep.equal(['OK', 'TRUST_TOO_LOW']);
    });

    it('R8.1-2: a peer-level node rate-limits public requests and returns a retry delay', () => {
      const ask = (rig: Rig, n: number, minTrust: number): kinds.Refused | null => {
        const ids = { origin: rig.peer('ann'), n };
        const run = envelopeOf(
          kinds.RUN,
          rig.peer('front'),
          rig.peer('compute-1'),
          rig.want({ minTrust }),
          ids,
        );
        const [{ kind, body }] = rig.deliver(run);
        return kind === kinds.REFUSED ? body : null;
      };
      const served = (level: number, minTrust: number): number => {
        const rig = france(4, level);
        return Array.from({ length: 30 }, (_, n) => ask(rig, n + 1, minTrust)).filter((sent) => sent === null)
          .length;
      };
      // The limit applies neither to test requests nor to community nodes.
      expect([served(2, 2), served(2, 1), served(3, 2)]).to.deep.equal([10, 30, 30]);
      const rig = france(4, 2);
      for (let n = 1; n <= 10; n++) expect(ask(rig, n, 2)).to.equal(null);
      const refused = ask(rig, 11, 2)!;
      expect(ERROR_CODES[refused.code]).to.equal('OVERLOADED');
      expect(refused.rejected.map(({ reason }) => reason)).to.deep.equal([REJECTED_RATE_LIMIT]);
      expect(refused.retryAfterUs).to.be.within(1, DEFAULT_PARAMETERS.publicEveryUs);
      rig.isInferring = false;
      rig.advance(refused.retryAfterUs);
      expect(ask(rig, 12, 2)).to.equal(null);
      expect(ask(rig, 13, 2)).not.to.equal(null);
    });

    it('a lifeline request displaces a queued request without an account at a peer-level node’s rate limit', () => {
      const rig = france(4, 2, 1);
      rig.isInferring = false;
      const refusedBy = (n: number, priority: number, minTrust = 2): number[] => {
        const run = { ...rig.want({ minTrust }), priority };
        const ids = { origin: rig.peer('ann'), n };
        const sent = rig.deliver(envelopeOf(kinds.RUN, rig.peer('front'), rig.peer('compute-1'), run, ids));
        return sent.filter(({ kind }) => kind === kinds.REFUSED).map((one) => one.n);
      };
      for (let n = 1; n <= 9; n++) expect(refusedBy(n, LIFELINE)).to.deep.equal([]);
      expect(refusedBy(10, NO_ACCOUNT)).to.deep.equal([]);
      // A test request uses none of the rate limit, so displacing it would free nothing.
      expect(refusedBy(11, NO_ACCOUNT, 1)).to.deep.equal([]);
      expect(refusedBy(12, NO_ACCOUNT)).to.deep.equal([12]);
      expect(refusedBy(13, LIFELINE)).to.deep.equal([10]);
      expect(refusedBy(14, LIFELINE)).to.deep.equal([14]);
      rig.advance(DEFAULT_PARAMETERS.publicEveryUs);
      expect([refusedBy(15, LIFELINE), refusedBy(16, LIFELINE)]).to.deep.equal([[], [16]]);
    });
  });
});
