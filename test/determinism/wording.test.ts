import { expect } from 'chai';
import { KINDS } from '../../core/node/protocol.ts';
import { explain, WORDINGS, type Reason } from '../../core/wording/reason.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { loadScenario, simulate } from '../../sim/index.ts';
import { itLong } from '../support/long.ts';

/** Runs a scenario, and collects the reasons in its messages and notes. */
function observe(name: string): { digest: string; bytes: number; english: string[]; uncoded: string[] } {
  const seen = { bytes: 0, english: [] as string[], uncoded: [] as string[] };
  const take = (_: unknown, { kind, body, sizeBytes }: Envelope): void => {
    seen.bytes += sizeBytes;
    const shape = KINDS[kind]!.body;
    const at = shape.tag === 'record' ? shape.shapes.findIndex(({ tag }) => tag === 'coded') : -1;
    if (shape.tag !== 'record' || at < 0) return;
    const reason = (body as Record<string, Reason | undefined>)[shape.names[at]] ?? '';
    if (reason !== '') (typeof reason === 'string' ? seen.uncoded : seen.english).push(explain(reason));
  };
  const simulation = simulate(loadScenario(`scenarios/${name}.yaml`), {
    watchers: [{ onSent: take, onNoted: take }],
  });
  expect(simulation.verdict().reasons).to.deep.equal([]);
  return { ...seen, digest: simulation.world.digest() };
}

describe('the wording of reasons', function () {
  // A timeout cannot interrupt a synchronous simulation. It could only fail a correct run on a slow machine.
  this.timeout(0);
  const original = { ...WORDINGS };
  afterEach(() => Object.assign(WORDINGS, original));

  for (const [name, test] of Object.entries({
    'consent-revoked': itLong,
    'bad-model': it,
    'lifelines-hold': it,
  }))
    test(`affects neither the digest, the message sizes nor the verdict of ${name}`, () => {
      const before = observe(name);
      for (const code of Object.keys(WORDINGS)) Object.assign(WORDINGS, { [code]: 'reworded' });
      const after = observe(name);
      expect(before.uncoded).to.deep.equal([]);
      expect(before.english).not.to.include('reworded');
      expect([...new Set(after.english)]).to.deep.equal(['reworded']);
      expect([after.digest, after.bytes]).to.deep.equal([before.digest, before.bytes]);
    });
});
