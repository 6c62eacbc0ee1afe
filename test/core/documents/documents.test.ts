import { expect } from 'chai';
import fc from 'fast-check';
import { DOCUMENTS, type SuppliedDocuments } from '../../../core/documents/documents.ts';
import { isStarted } from '../../../core/membership/members.ts';
import { nameOfKind } from '../../../core/node/protocol.ts';
import { peeringHash, revocationHash } from '../../../core/peering/peering.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { admissionHash, admit } from '../../../core/trust/admission.ts';
import { effectiveTrust } from '../../../core/trust/attestation.ts';
import { genesisHash, withOperatorTerms, withRecordedAdmissions } from '../../../core/trust/genesis.ts';
import { peeringFor, recordFor, signByOperators } from '../../support/agreements.ts';
import { WALL_START_US } from '../../support/genesis.ts';
import { attest, envelopeOf, FEDERATION, Rig, SECOND_US } from '../../support/rig.ts';
import { testSeed } from '../../support/seeds.ts';

const UNPEERED = FEDERATION.map((spec) => ({ ...spec, peered: [] }));
type Overrides = Partial<SuppliedDocuments['overrides']>;

describe('documents that an owner supplies at run time', () => {
  let n = 0;

  function supply(
    rig: Rig,
    name: string,
    changes: Overrides = {},
    more: Partial<SuppliedDocuments> = {},
    from?: string,
  ): void {
    const { attestations, record, seeds, models, manifest } = rig.node(name).given;
    const overrides = { attestations, record, seeds, models, peerings: [], ...changes };
    const body = { admitted: [], certificate: null, partners: [], departed: null, overrides, ...more };
    const owner = rig.peer(from ?? `operator 1 of ${manifest.cluster}`);
    rig.deliver(envelopeOf(DOCUMENTS, owner, rig.peer(name), body, { n: ++n }));
    rig.pump();
  }

  function certify(rig: Rig, name: string, fromWallUs: number, untilWallUs: number) {
    const { genesis } = rig.node(name).given;
    const terms = {
      genesis: genesisHash(rig.cast, genesis),
      subject: rig.peer(name),
      fromWallUs,
      untilWallUs,
    };
    return { ...terms, signatures: signByOperators(rig.cast, genesis, admissionHash(rig.cast, terms)) };
  }

  function isServedAbroad(rig: Rig): boolean {
    rig.advance(10 * SECOND_US);
    rig.ask('ann', 'front', ++n, { model: 'b' });
    rig.pump();
    rig.advance(SECOND_US);
    return rig.outcomes('ann', n)[0]!.kind === kinds.ANSWER;
  }

  it('frequent documents postpone none of a node’s periodic messages', () => {
    const kindsSent = (isSupplied: boolean): string[] => {
      const rig = new Rig().start();
      const { peerings, parameters } = rig.node('front').given;
      const partners = [recordFor(rig.cast, FEDERATION, 'brazil')];
      rig.sent.length = 0;
      for (let us = 0; us < 2 * parameters.clusterRoundUs; us += SECOND_US / 2) {
        if (isSupplied) supply(rig, 'front', { peerings: [...peerings] }, { partners });
        rig.advance(SECOND_US / 2);
      }
      const sent = rig.sent.filter(({ from, to }) => from === rig.peer('front') && to >= 0);
      return [...new Set(sent.map(({ kind }) => nameOfKind(kind)))];
    };
    const usual = kindsSent(false);
    expect(usual).to.include(nameOfKind(kinds.CLUSTER_NEWS));
    expect(kindsSent(true)).to.include.members(usual);
  });

  it('a node that booted without contacts finds its cluster through supplied seeds', () => {
    const rig = new Rig(FEDERATION.map((spec) => ({ ...spec, seeds: [] }))).start();
    const liveCount = (): number => rig.node('compute-1').membership!.table.liveCount;
    rig.advance(5 * SECOND_US);
    expect(liveCount()).to.equal(1);
    supply(rig, 'compute-1', { seeds: [{ peer: rig.peer('front'), address: 'front' }] });
    rig.advance(5 * SECOND_US);
    expect(liveCount()).to.equal(2);
  });

  it('R5.2-4: a supplied peering takes effect, and a supplied revocation ends it', () => {
    const rig = new Rig(UNPEERED).start();
    const peering = peeringFor(rig.cast, UNPEERED, 'france', 'brazil');
    const to = (name: string, other: string, revocation: never | null): void =>
      supply(
        rig,
        name,
        { peerings: [{ peering, revocation }] },
        { partners: [recordFor(rig.cast, UNPEERED, other)] },
      );
    expect(isServedAbroad(rig)).to.equal(false);
    to('front', 'brazil', null);
    to('brazil-front', 'france', null);
    expect(isServedAbroad(rig)).to.equal(true);
    const hash = peeringHash(rig.cast, peering);
    const { genesis } = rig.node('brazil-front').given;
    const signatures = signByOperators(rig.cast, genesis, revocationHash(rig.cast, hash));
    to('brazil-front', 'france', { peering: hash, signatures } as never);
    expect(isServedAbroad(rig)).to.equal(false);
  });

  it('R5.2-4: new terms bring a new export, also if the importer learns of them last', () => {
    const rig = new Rig(UNPEERED).start();
    const later = peeringFor(rig.cast, UNPEERED, 'france', 'brazil', { version: 2 });
    const withoutExports = (side: typeof later.left) => ({ ...side, exports: [] });
    const first = {
      ...later,
      version: 1,
      left: withoutExports(later.left),
      right: withoutExports(later.right),
    };
    for (const peering of [first, later]) {
      for (const [name, other] of [
        ['brazil-front', 'france'],
        ['front', 'brazil'],
      ]) {
        const partners = [recordFor(rig.cast, UNPEERED, other)];
        supply(rig, name, { peerings: [{ peering, revocation: null }] }, { partners });
        rig.advance(5 * SECOND_US);
      }
      expect(isServedAbroad(rig)).to.equal(peering === later);
    }
  });

  it('make the node ignore gossiped peerings, even after a restart', () => {
    const rig = new Rig().start();
    expect(isServedAbroad(rig)).to.equal(true);
    supply(rig, 'front');
    const peering = peeringFor(rig.cast, FEDERATION, 'france', 'brazil', { version: 2 });
    rig.deliver(
      envelopeOf(kinds.PEERING, rig.peer('brazil-front'), rig.peer('front'), { peering, revocation: null }),
    );
    expect(isServedAbroad(rig)).to.equal(false);
    rig.crash('front');
    rig.boot('front');
    rig.pump();
    expect(rig.node('front').config.hasSuppliedDocuments).to.equal(true);
  });

  it('are ignored unless the sender is the owner', () => {
    const rig = new Rig().start();
    supply(rig, 'front', {}, {}, 'brazil-front');
    expect(isServedAbroad(rig)).to.equal(true);
  });

  it('R5.1-2: a cluster whose admissions have all expired resumes with their renewals', () => {
    const specs = FEDERATION.slice(0, 2).map((spec) => ({
      ...spec,
      peered: [],
      admittedForUs: 20 * SECOND_US,
    }));
    const rig = new Rig(specs).start();
    rig.advance(30 * SECOND_US);
    expect(specs.map(({ name }) => isStarted(rig.node(name)))).to.deep.equal([false, false]);
    for (const { name } of specs) {
      const seeds = [{ peer: rig.peer('front'), address: 'front' }];
      supply(rig, name, { seeds }, { certificate: certify(rig, name, 0, 2 * WALL_START_US) });
    }
    rig.advance(10 * SECOND_US);
    rig.ask('ann', 'front', ++n);
    rig.pump();
    expect(rig.outcomes('ann', n)[0]!.kind).to.equal(kinds.ANSWER);
  });

  it('R4-4: the index keeps the attestation that lasts longest, in whatever order renewals arrive', () => {
    fc.assert(
      fc.property(
        fc.uniqueArray(fc.integer({ min: 1, max: 1_000 }), { minLength: 2, maxLength: 5 }),
        (days) => {
          const rig = new Rig(
            FEDERATION.slice(0, 2).map((spec) => ({ ...spec, peered: [], attestedTrust: 0 })),
          ).start();
          const untilOf = (count: number): number => WALL_START_US + count * 86_400 * SECOND_US;
          const subject = rig.peer('compute-1');
          const issuer = rig.peer('operator 1 of france');
          for (const count of days)
            supply(rig, 'compute-1', {
              attestations: [attest(rig.cast, subject, issuer, { untilWallUs: untilOf(count) })],
            });
          const { directory } = rig.node('front').index!;
          const { attestations } = directory.at(directory.slotOf(subject));
          const now = { monoUs: 0, wallUs: untilOf(Math.max(...days)) - 1 };
          expect(effectiveTrust(now, { claimedTrust: 4 }, attestations)).to.equal(4);
        },
      ),
      { seed: testSeed(49), numRuns: 20 },
    );
  });

  it('R4-4: the index learns of a renewal whose announcement was lost', () => {
    const specs = FEDERATION.slice(0, 2).map((spec) => ({ ...spec, peered: [], attestedTrust: 0 }));
    const rig = new Rig(specs).start();
    const subject = rig.peer('compute-1');
    const renewal = attest(rig.cast, subject, rig.peer('operator 1 of france'));
    const { directory } = rig.node('front').index!;
    const listed = () => directory.at(directory.slotOf(subject)).attestations;
    rig.drops = ({ kind }) => kind === kinds.MANIFEST;
    supply(rig, 'compute-1', { attestations: [renewal] });
    rig.drops = () => false;
    expect(listed()).to.deep.equal([]);
    rig.advance(11 * SECOND_US);
    expect(listed()).to.deep.equal([renewal]);
  });

  it('R8.2-3: a removed operator’s certificate counts only as far as it was recorded in office', () => {
    const rig = new Rig();
    const { genesis } = rig.node('front').given;
    const terms = [
      { ...genesis, fromWallUs: 0 },
      { operators: [rig.peer('ann')], threshold: 1, fromWallUs: 1_000 },
    ];
    const changed = withOperatorTerms(genesis, terms, []);
    const until = fc.integer({ min: 3_000, max: 3_010 });
    fc.assert(
      fc.property(
        fc.nat(1_999),
        until,
        until,
        until,
        fc.boolean(),
        (from, claimed, recorded, wallUs, isListed) => {
          const subject = rig.peer(isListed ? 'front' : 'compute-1');
          const authority = withRecordedAdmissions(changed, [{ subject, untilWallUs: recorded }]);
          const certificate = certify(rig, 'front', from, claimed);
          const error = admit(rig.cast, authority, certificate, rig.peer('front'), {
            monoUs: 0,
            wallUs,
          });
          expect(error === null).to.equal(from < 1_000 && isListed && wallUs < Math.min(claimed, recorded));
        },
      ),
      { seed: testSeed(49), numRuns: 300 },
    );
  });
});
