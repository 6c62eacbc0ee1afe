import { expect } from 'chai';
import fc from 'fast-check';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { ACCELERATOR } from '../../../core/kernel/peers.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { envelopeOf, FEDERATION, Rig } from '../../support/rig.ts';
import { testSeed } from '../../support/seeds.ts';
import { finishJob, inferRequestsOf } from '../../support/streaming-rig.ts';

const upstreamOf = (model: string) => ({ model, region: 'eu/fr', mayReceivePods: false });
const inferOf = ({ body }: Envelope) => body as kinds.Infer;

/** One compute node with upstream servers for the models `a` and `b`. The test plays the servers. */
class Servers {
  readonly rig = new Rig([
    FEDERATION[0],
    { ...FEDERATION[1], models: ['a', 'b'], upstreams: ['a', 'b'].map(upstreamOf), queueLimit: 16 },
  ]).start();
  readonly asked: [user: string, n: number][] = [];
  private readonly finished = new Set<Envelope>();

  constructor(slotsOfA: number, slotsOfB: number) {
    this.rig.isInferring = false;
    this.report('a', slotsOfA);
    this.report('b', slotsOfB);
  }

  report(model: string, slots: number): void {
    const node = this.rig.peer('compute-1');
    this.rig.wire.push(envelopeOf(kinds.UPSTREAM_SLOTS, ACCELERATOR, node, { model, slots }));
    this.rig.pump();
  }

  ask(user: string, model: string): void {
    const n = this.asked.length + 1;
    this.asked.push([user, n]);
    this.rig.ask(user, 'front', n, { model, prompt: { hash: user, sizeBytes: 4, keyId: 0 } });
    this.rig.pump();
  }

  running(model: string): Envelope[] {
    return inferRequestsOf(this.rig).filter((job) => inferOf(job).model === model && !this.finished.has(job));
  }

  finishOne(model: string): void {
    const [job] = this.running(model);
    if (job === undefined) return;
    this.finished.add(job);
    finishJob(this.rig, job);
    this.rig.pump();
  }
}

describe("R2-13: an upstream server's slots", () => {
  it('go to a light member before the backlog of a heavy one', () => {
    const servers = new Servers(1, 8);
    for (const user of ['ann', 'ann', 'ann', 'ann', 'ben']) servers.ask(user, 'a');
    servers.finishOne('a');
    expect(servers.running('a').map((job) => inferOf(job).prompt.hash)).to.deep.equal(['ben']);
  });

  it('are filled as soon as the server reports more, and are not taken back when it reports fewer', () => {
    const servers = new Servers(1, 1);
    for (let i = 0; i < 5; i++) servers.ask('ann', 'a');
    servers.report('a', 3);
    expect(servers.running('a')).to.have.length(3);
    servers.report('a', 1);
    servers.finishOne('a');
    expect(servers.running('a')).to.have.length(2);
  });

  it("are neither exceeded nor left idle, whatever the other server's backlog, and every request is answered", () => {
    const model = fc.constantFrom('a' as const, 'b' as const);
    const actions = fc.array(fc.tuple(fc.constantFrom('ann', 'ann', 'ben', 'finish'), model), {
      maxLength: 16,
      size: 'max',
    });
    const slots = fc.record({ a: fc.integer({ min: 1, max: 3 }), b: fc.integer({ min: 1, max: 3 }) });
    const property = fc.property(slots, actions, (limits, steps) => {
      const servers = new Servers(limits.a, limits.b);
      const open = { a: 0, b: 0 };
      for (const [actor, name] of steps) {
        if (actor === 'finish') servers.finishOne(name);
        else servers.ask(actor, name);
        open[name] = Math.max(0, open[name] + (actor === 'finish' ? -1 : 1));
        for (const one of ['a', 'b'] as const)
          expect(servers.running(one)).to.have.length(Math.min(open[one], limits[one]));
      }
      for (let i = 0; i < steps.length; i++) for (const one of ['a', 'b']) servers.finishOne(one);
      for (const [user, n] of servers.asked)
        expect(servers.rig.outcomes(user, n).map(({ kind }) => kind)).to.deep.equal([kinds.ANSWER]);
    });
    fc.assert(property, { seed: testSeed(1), numRuns: 50 });
  });
});
