import { expect } from 'chai';
import type { Pending } from '../../../core/membership/affiliation-bodies.ts';
import { APPROVE, JOIN, JOINED, PENDING } from '../../../core/schema/kinds.ts';
import { envelopeOf, Rig, SECOND_US, type NodeSpec } from '../../support/rig.ts';

const OPERATORS = ['operator 1 of france', 'operator 2 of france'];
const FRANCE = { cluster: 'france', region: 'eu/fr', operators: 2 };
const TWO: readonly NodeSpec[] = [
  { ...FRANCE, name: 'ada', types: ['index', 'gateway'] },
  { ...FRANCE, name: 'cy', types: ['compute'], models: ['a'], isAdmitted: false },
];

describe('a node awaiting admission', () => {
  it('reports a new ticket after its sponsor restarts, and is admitted with it', () => {
    const rig = new Rig(TWO).start();
    const tickets = (): string[] =>
      rig.mail
        .filter(({ kind, from }) => kind === PENDING && from === rig.peer('cy'))
        .map(({ body }) => (body as Pending).ticket);
    const tell = (operator: string, to: string, kind: number, body: unknown): void => {
      const n = rig.mail.length + 1;
      rig.deliver(envelopeOf(kind, rig.peer(operator), rig.peer(to), body, { n }));
      rig.pump();
    };
    rig.advance(30 * SECOND_US);
    tell(OPERATORS[0], 'cy', JOIN, { application: null, certificate: null, seeds: [] });
    rig.advance(120 * SECOND_US);
    expect(tickets(), 'each ticket is reported once').to.have.length(1);
    rig.crash('ada');
    rig.advance(SECOND_US);
    rig.boot('ada');
    rig.advance(120 * SECOND_US);
    expect(tickets()).to.have.length(2);
    const ticket = tickets()[1];
    for (const operator of OPERATORS)
      tell(operator, 'ada', APPROVE, { ticket, signature: rig.cast.sign(rig.peer(operator), ticket) });
    rig.advance(60 * SECOND_US);
    expect(rig.mail.some(({ kind, from }) => kind === JOINED && from === rig.peer('cy'))).to.equal(true);
    expect(rig.node('cy').membership).to.not.equal(null);
  });
});
