import { expect } from 'chai';
import { LEDGER_SUBMITTED } from '../../../core/economy/ledger.ts';
import { GOVERNANCE_SUBMITTED, type GovernanceSubmitted } from '../../../core/governance/governance.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { integer, list, record, text } from '../../../core/kernel/shape.ts';
import { createIntegerSampler } from '../../../sim/engine/seeds.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { decisionsOf, PASSED } from '../../../sim/invariants/governance/decision-logs.ts';
import { alterSigned } from '../../../sim/adversaries/alterations.ts';
import { DECISIONS } from '../support/governance-scenario.ts';
import { load } from '../support/scenario-text.ts';
import { explain } from '../../../core/wording/reason.ts';

const BRIEF = DECISIONS.replace('4min', '50s');

describe('altering signed documents', () => {
  const shape = record({
    unsigned: integer,
    documents: list(record({ amount: integer, signature: text(8) }), 4),
  });
  const choices = { draw: createIntegerSampler(1, 1), peers: [] };

  it('changes one field of a signed document in a copy, and nothing outside it', () => {
    const original = Object.freeze({ amount: 5, signature: 'abc' });
    const changedFields = new Set<string>();
    for (let i = 0; i < 20; i++) {
      const { unsigned, documents } = alterSigned(shape, { unsigned: 7, documents: [original] }, choices)!;
      const changed = (['amount', 'signature'] as const).filter((key) => documents[0][key] !== original[key]);
      expect([unsigned, documents.length, changed.length]).to.deep.equal([7, 1, 1]);
      changedFields.add(changed[0]);
    }
    expect(changedFields.size).to.equal(2);
  });

  it('returns null if the message has no signed document', () => {
    expect(alterSigned(shape, { unsigned: 7, documents: [] }, choices)).to.equal(null);
  });
});

describe('forged documents', function () {
  this.timeout(120_000);

  it('from a validator neither stop nor change a decision', () => {
    const scenario = load(`${BRIEF}malice: [{ node: france/node-1, as: document-forger, share: 100% }]\n`);
    const simulation = simulate(scenario, { isChecking: true });
    const { machines, adversaries } = simulation.world;
    expect(adversaries[0].affected).to.be.greaterThan(100);
    expect(machines.map(({ node }) => node.config.parameters.retries)).to.deep.equal([5, 5, 5, 5]);
    expect(simulation.verdict().reasons).to.deep.equal([]);
  });

  it('that break a rule are all refused, although operators have signed them', () => {
    const scenario = load(
      `${BRIEF}economy: {}\nmalice: [{ node: france/node-1, as: key-thief, share: 100% }]\n`,
    );
    const faults = new Set<string>();
    const onSent = (_: unknown, { kind, to, body }: Envelope) => {
      if (to === 0 && (kind === GOVERNANCE_SUBMITTED || kind === LEDGER_SUBMITTED))
        faults.add(explain((body as GovernanceSubmitted).faults[0]));
    };
    const simulation = simulate(scenario, { watchers: [{ onSent }] });
    expect([...faults]).to.include.members([
      'the key does not belong to an operator',
      'too few operators have signed it',
    ]);
    expect(faults.size).to.be.greaterThan(20);
    expect(faults.has(''), 'a document was accepted').to.equal(false);
    expect(simulation.verdict().reasons).to.deep.equal([]);
  });
});

describe('an operator with several behaviours', () => {
  it('rubber-stamps a proposal that it opposes, and loses its vote if its key is also captured', () => {
    const countWith = (also: string) => {
      const people = `against: 4 }]\n      people: [{ operators: 4, also: ${also} }]`;
      const { world } = simulate(load(BRIEF.replace('{ retries: 5 } }]', `{ retries: 5 }, ${people}`)));
      const { yes, no } = decisionsOf(world.machines[0])!.archive.decisions[0].entry.count!;
      return { yes, no };
    };
    expect(countWith('[rubber-stamping]')).to.deep.equal({ yes: 4, no: 0 });
    expect(countWith('[rubber-stamping, captured]')).to.deep.equal({ yes: 3, no: 0 });
  }).timeout(60_000);

  it('counts towards the quorum when it abstains', () => {
    const people = 'for: 1 }]\n      people: [{ operators: [2, 3, 4], also: [abstaining] }]';
    const { world } = simulate(load(BRIEF.replace('{ retries: 5 } }]', `{ retries: 5 }, ${people}`)));
    const { count } = decisionsOf(world.machines[0])!.archive.decisions[0].entry;
    expect(count).to.include({ yes: 1, no: 0, abstained: 3, outcome: PASSED });
  }).timeout(60_000);
});
