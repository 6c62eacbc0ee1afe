import { expect } from 'chai';
import fc from 'fast-check';
import { currentRecordOf } from '../../../core/board/relations.ts';
import { signReport } from '../../../core/board/report-writer.ts';
import { writeLog } from '../../../core/board/reported-log.ts';
import { mergeReport, type Receiver } from '../../../core/board/reports.ts';
import { RevocationIntake } from '../../../core/board/revocation-intake.ts';
import { mergeRevocationList } from '../../../core/board/revocation-lists.ts';
import { ClusterError, type Partner, type Report, type RevocationList } from '../../../core/board/shapes.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { clusterRecordHash } from '../../../core/peering/cluster-record.ts';
import { revocationHash } from '../../../core/peering/peering.ts';
import { hashRuling, type Ruling } from '../../../core/rulings/ruling.ts';
import type { OperatorSignature } from '../../../core/schema/admission-documents.ts';
import type { ClusterRecord, Revocation } from '../../../core/schema/border-documents.ts';
import { admissionHash } from '../../../core/trust/admission.ts';
import { EXPERIMENTAL, VERIFIED } from '../../../core/trust/attestation.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { testSeed } from '../../support/seeds.ts';
import { change } from '../governance/assembly.ts';
import { LosingAssembly } from '../governance/log/lost-validators.ts';

/** A cluster with the bridges `s1` and `s2`, and a partner that has its first report. */
class Pair {
  readonly cluster = new LosingAssembly(3);
  readonly ids = this.cluster.rig.node('n1').pure;
  readonly founding = this.cluster.rig.node('n1').given.genesis;
  readonly from = genesisHash(this.ids, this.founding);
  held = mergeReport(this.receiverWith([]), this.report('s1'));

  get receiver(): Receiver {
    return this.receiverWith([[this.from, this.held]]);
  }

  get bridges(): string[] {
    return currentRecordOf(this.held).bridges.map(({ address }) => address);
  }

  get log(): string {
    return writeLog(this.ids, this.founding, this.cluster.stateOf('n1').archive);
  }

  private receiverWith(partners: [string, Partner][]): Receiver {
    const authority = { ...this.founding, cluster: 'abroad' };
    return {
      ids: this.ids,
      genesis: 'partner',
      authority,
      wallUs: this.cluster.wallUs,
      partners: new Map(partners),
    };
  }

  signatures(hash: string, signers = [1, 2, 3]): OperatorSignature[] {
    return signers
      .map((number) => this.cluster.operator(number))
      .map((operator) => ({ operator, signature: this.cluster.sign(operator, hash) }));
  }

  record(version = 1, names = ['s1', 's2'], signers?: number[]): ClusterRecord {
    const bridges = names.map((address) => ({
      peer: this.cluster.rig.peer(address),
      region: 'eu/fr',
      address,
    }));
    const terms = {
      genesis: this.founding,
      region: 'eu/fr',
      version: { epoch: 1, version },
      exports: [],
      bridges,
    };
    return { ...terms, signatures: this.signatures(clusterRecordHash(this.ids, terms), signers) };
  }

  report(name: string, record = this.record(), decisions = ''): Report {
    const { cluster, ids } = this;
    const bridge = cluster.rig.peer(name);
    const none = { offers: [], revocations: [], models: [], names: [] };
    const terms = { to: 'partner', bridge, record, decisions, issuedWallUs: cluster.wallUs, ...none };
    return signReport(terms, { ids, peer: bridge, sign: (hash) => cluster.sign(bridge, hash) });
  }

  revocation(peering: string, signers?: number[]): Revocation {
    return { peering, signatures: this.signatures(revocationHash(this.ids, peering), signers) };
  }

  ruling(name: string, ceiling: number, issuer = this.cluster.operator(2)): Ruling {
    const { cluster, from } = this;
    const { wallUs } = cluster;
    const subject = cluster.rig.peer(name);
    const terms = {
      genesis: from,
      subject,
      issuer,
      wallUs,
      level: ceiling,
      untilWallUs: wallUs,
      ceiling,
      runBy: '',
    };
    return { ...terms, signature: cluster.sign(issuer, hashRuling(this.ids, terms)) };
  }

  list(parts: Partial<RevocationList>): RevocationList {
    return {
      from: this.from,
      to: 'partner',
      decisions: '',
      record: null,
      rulings: [],
      revocations: [],
      ...parts,
    };
  }

  /** Removes or readmits a node, and returns the log. */
  allow(name: string, value: number): string {
    this.cluster.decide('n1', 'membership', change('node', { subject: this.cluster.rig.peer(name), value }));
    return this.log;
  }

  receive(document: Report | RevocationList): void {
    const { receiver } = this;
    this.held =
      'from' in document ? mergeRevocationList(receiver, document) : mergeReport(receiver, document);
  }
}

describe('R5.2-7: revocation lists', () => {
  let pair: Pair;
  beforeEach(() => {
    pair = new Pair();
  });

  it('stay in force in any order, whatever older lists and reports are replayed', () => {
    const first = pair.held;
    const earlier = pair.list({ decisions: pair.log, rulings: [pair.ruling('s2', VERIFIED)] });
    const decisions = pair.allow('s1', 0);
    const documents = [
      earlier,
      pair.list({ decisions }),
      pair.list({ rulings: [pair.ruling('s2', EXPERIMENTAL)] }),
      pair.list({ revocations: [pair.revocation('ended')] }),
      pair.report('s1'),
      pair.report('s1', pair.record(2), earlier.decisions),
      pair.report('s2'),
      pair.report('s2', pair.record(3), decisions),
    ];
    const replays = fc.array(fc.constantFrom(...documents), { maxLength: 6 });
    const all = fc.shuffledSubarray(documents, { minLength: documents.length });
    const property = fc.property(all, replays, (once, again) => {
      pair.held = first;
      let isRemovalKnown = false;
      for (const document of [...once, ...again]) {
        try {
          pair.receive(document);
        } catch (error) {
          if (!(error instanceof ClusterError) || 'from' in document) throw error;
        }
        isRemovalKnown ||= document.decisions === decisions;
        expect(pair.bridges).to.deep.equal(isRemovalKnown ? ['s2'] : ['s1', 's2']);
      }
      expect(pair.held.standing!.demoted).to.deep.equal([pair.cluster.rig.peer('s2')]);
      expect(pair.held.revocations.map(({ peering }) => peering)).to.deep.equal(['ended']);
    });
    fc.assert(property, { seed: testSeed(527), numRuns: 100 });
  });

  it('drop the bridges that a newer record omits, and add none until its own report arrives', () => {
    const record = pair.record(2, ['s2', 'n3']);
    pair.receive(pair.list({ record }));
    expect(pair.bridges).to.deep.equal(['s2']);
    pair.cluster.advance(1);
    expect(() => pair.receive(pair.report('s1'))).to.throw('does not come from one of its bridges');
    pair.receive(pair.report('n3', record));
    expect(pair.bridges).to.deep.equal(['s2', 'n3']);
  });

  it('do not restore a readmitted bridge, which needs a report', () => {
    pair.receive(pair.list({ decisions: pair.allow('s1', 0) }));
    const decisions = pair.allow('s1', 1);
    pair.receive(pair.list({ decisions }));
    expect(pair.bridges).to.deep.equal(['s2']);
    pair.receive(pair.report('s1', pair.record(), decisions));
    expect(pair.bridges).to.deep.equal(['s1', 's2']);
  });

  it('change nothing without the signatures of the current operators', () => {
    const { cluster } = pair;
    cluster.decide('n1', 'membership', change('remove-operator', { subject: cluster.operator(3) }));
    pair.receive(pair.list({ decisions: pair.log }));
    const { held } = pair;
    const unsigned = pair.list({
      record: pair.record(2, [], [3]),
      revocations: [pair.revocation('ended', [3])],
      rulings: [
        pair.ruling('s1', EXPERIMENTAL, cluster.operator(3)),
        { ...pair.ruling('s1', VERIFIED), ceiling: EXPERIMENTAL },
      ],
    });
    pair.receive(unsigned);
    expect(pair.held).to.equal(held);
    const log = JSON.parse(pair.allow('s1', 0));
    log.documents.at(-1).decision.votes = [];
    expect(() => pair.receive(pair.list({ decisions: JSON.stringify(log) }))).to.throw('is invalid');
    expect(() => pair.receive(pair.list({ to: 'another' }))).to.throw('not from a partner');
  });

  it('bring a removal on a rival branch only once the operators have chosen that branch', () => {
    const { cluster } = pair;
    cluster.setRetries('n1', 4);
    const kept = cluster.chainOf('n1').names[1]!;
    const unsettled = pair.allow('s1', 0);
    const rival = new Pair();
    rival.cluster.setRetries('n1', 3);
    pair.receive(pair.list({ decisions: rival.log }));
    pair.receive(pair.list({ decisions: unsettled }));
    expect(pair.bridges).to.deep.equal(['s1', 's2']);
    const [decision] = rival.cluster.stateOf('n1').archive.decisions;
    expect(cluster.bring({ decision })).to.equal('');
    cluster.advance(10);
    for (const number of [1, 2, 3])
      if (cluster.healthOf('n1').fork !== null) cluster.settle(number, kept, 'n1');
    cluster.advance(60);
    pair.receive(pair.list({ decisions: pair.log }));
    expect(pair.bridges).to.deep.equal(['s2']);
  });

  it('are rate-limited for each member, so that neither strangers nor a stolen key can crowd one out', () => {
    const intake = new RevocationIntake();
    let count = 0;
    const isVerified = (name: string, isMember: boolean, monoUs = 0): boolean => {
      const subject = pair.cluster.rig.peer(name);
      const terms = { genesis: pair.from, subject, fromWallUs: 0, untilWallUs: 1 };
      const signatures = isMember ? pair.signatures(admissionHash(pair.ids, terms)) : [];
      const list = pair.list({ revocations: [pair.revocation(`peering ${count++}`)] });
      try {
        return (
          intake.verify(pair.receiver, { list, certificate: { ...terms, signatures } }, subject, monoUs) !==
          null
        );
      } catch (error) {
        expect((error as Error).message).to.contain('too many revocation lists');
        return false;
      }
    };
    const threeOfFour = [true, true, true, false];
    expect(['a', 'b', 'c', 'd'].map((name) => isVerified(name, false))).to.deep.equal(threeOfFour);
    expect(threeOfFour.map(() => isVerified('s1', true))).to.deep.equal(threeOfFour);
    expect(isVerified('n1', true)).to.equal(true);
    expect(isVerified('operator 1 of home', false)).to.equal(true);
    expect(isVerified('s1', true, 5 * SECOND_US)).to.equal(true);
  });
});
