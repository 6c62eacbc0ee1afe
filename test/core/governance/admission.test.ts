import { expect } from 'chai';
import type { Pending } from '../../../core/membership/affiliation-bodies.ts';
import { APPROVE, JOIN, PENDING } from '../../../core/schema/kinds.ts';
import { certifyFor, envelopeOf, type NodeSpec } from '../../support/rig.ts';
import { Assembly, change } from './assembly.ts';

const APPLICANT: NodeSpec = {
  name: 'applicant',
  cluster: 'home',
  region: 'eu/fr',
  types: ['compute'],
  operators: 3,
  isAdmitted: false,
};

describe('admission while operators change', () => {
  it('R8.2-3: lets the remaining operators approve a pending node after one operator is removed', () => {
    const assembly = new Assembly(3, [APPLICANT]).found();
    const { rig } = assembly;
    let n = 1_000;
    const say = (by: number, to: number, kind: number, body: unknown): void => {
      rig.deliver(envelopeOf(kind, assembly.operator(by), to, body, { n: ++n }));
      rig.pump();
    };
    const apply = (): Pending => {
      say(1, rig.peer('applicant'), JOIN, { application: null, certificate: null, seeds: [] });
      return rig.mail.findLast(({ kind }) => kind === PENDING)!.body as Pending;
    };
    const approve = ({ ticket, sponsor }: Pending, by: number): void =>
      say(by, sponsor, APPROVE, { ticket, signature: assembly.sign(assembly.operator(by), ticket) });
    const before = apply();
    approve(before, 1);
    const removal = [change('remove-operator', { subject: assembly.operator(3) })];
    const proposal = assembly.propose(1, 'membership', removal);
    for (const by of [1, 2]) assembly.vote(by, proposal, true);
    assembly.advance(80);
    const pending = apply();
    expect([before.needed, pending.signed, pending.needed]).to.deep.equal([3, 0, 2]);
    for (const by of [1, 2]) approve(pending, by);
    assembly.advance(12);
    for (const node of ['n1', 'n2', 'n3', 'applicant'])
      expect(rig.node(node).membership?.table.liveCount, node).to.equal(4);
  });

  it('lets a node that knows only the founders join members that the new operators have renewed', () => {
    const late: NodeSpec = {
      name: 'late',
      cluster: 'home',
      region: 'eu/fr',
      types: ['compute'],
      operators: 3,
    };
    const assembly = new Assembly(3, [late]).found();
    const { rig } = assembly;
    rig.crash('late');
    rig.station('late').disk.clear();
    const proposal = assembly.propose(1, 'membership', [
      change('remove-operator', { subject: assembly.operator(3) }),
    ]);
    for (const by of [1, 2]) assembly.vote(by, proposal, true);
    assembly.advance(80);
    for (const name of assembly.nodes) {
      const { self, given } = rig.node(name);
      const signed = certifyFor(rig.cast, given.genesis, self, {
        fromWallUs: assembly.wallUs,
        untilWallUs: 2 ** 52,
      });
      const certificate = { ...signed, signatures: signed.signatures.slice(0, 2) };
      rig.deliver(
        envelopeOf(JOIN, assembly.operator(1), self, { application: null, certificate, seeds: [] }),
      );
      rig.pump();
    }
    assembly.advance(10);
    rig.boot('late');
    rig.pump();
    assembly.advance(60);
    expect(rig.node('late').membership!.table.liveCount).to.equal(4);
  });
});
