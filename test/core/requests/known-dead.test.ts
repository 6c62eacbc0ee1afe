import { expect } from 'chai';
import { NETWORK } from '../../../core/kernel/peers.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { ERROR_CODES } from '../../../core/schema/outcomes.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { envelopeOf, FEDERATION, Rig, SECOND_US } from '../../support/rig.ts';
import { tinyNode, tinyScenario } from '../../sim/support/tiny-scenario.ts';

const [front, ...others] = FEDERATION;

/** Starts the federation with a dedicated bridge node in France. */
function start(): Rig {
  return new Rig([
    { ...front, types: ['gateway'] },
    { ...front, name: 'index', types: ['index'] },
    { ...front, name: 'door', types: ['bridge'] },
    ...others.map((spec) => (spec.name === 'brazil-front' ? { ...spec, peered: ['door'] } : spec)),
  ]).start();
}

/** Sends a request without advancing time. Returns the error, the rejected nodes and the contacted nodes. */
function askAtOnce(rig: Rig, model: string): { code: string; rejected: string[]; asked: string[] } {
  rig.sent.length = 0;
  rig.ask('ann', 'front', 1, { model });
  rig.pump();
  const [reported] = rig.outcomes('ann', 1);
  expect(reported, 'the outcome is immediate').not.to.equal(undefined);
  const { code, rejected } = reported.body as kinds.Refused;
  const isAsked = ({ kind }: { kind: number }): boolean => kind === kinds.CROSS || kind === kinds.RUN;
  return {
    code: ERROR_CODES[code],
    rejected: rejected.map(({ peer }) => rig.cast.nameOf(peer)),
    asked: rig.sent.filter(isAsked).map(({ to }) => rig.cast.nameOf(to)),
  };
}

describe('routing around dead nodes', () => {
  it('returns CLUSTER_UNREACHABLE immediately if the only bridge is dead', () => {
    const rig = start();
    rig.crash('door');
    rig.advance(30 * SECOND_US);
    const unreachable = { code: 'CLUSTER_UNREACHABLE', rejected: ['door'], asked: [] };
    expect(askAtOnce(rig, 'b')).to.deep.equal(unreachable);
  });

  it('skips a dead bridge in a cached index reply', () => {
    const rig = start();
    rig.ask('ben', 'front', 1, { model: 'b' });
    rig.pump();
    for (const name of ['index', 'door']) rig.crash(name);
    rig.advance(30 * SECOND_US);
    const unreachable = { code: 'CLUSTER_UNREACHABLE', rejected: ['door'], asked: [] };
    expect(askAtOnce(rig, 'b')).to.deep.equal(unreachable);
  });

  it('retries on another node as soon as a connection is refused', () => {
    const rig = start();
    rig.isInferring = false;
    rig.ask('ann', 'front', 1);
    rig.pump();
    const runs = (): number[] => rig.sent.filter(({ kind }) => kind === kinds.RUN).map(({ to }) => to);
    const [first] = runs();
    rig.crash(rig.cast.nameOf(first));
    const refused: kinds.Dialled = { peer: first, isReached: false, detail: '' };
    rig.deliver(envelopeOf(kinds.DIALLED, NETWORK, rig.peer('front'), refused, { n: 0 }));
    rig.advance(0);
    expect(runs()).to.have.length(2);
    expect(runs()[1]).not.to.equal(first);
  });

  it('does not retry on a candidate that died or left after the index reply', () => {
    for (const isLeaving of [false, true]) {
      const rig = start();
      rig.isInferring = false;
      rig.ask('ann', 'front', 1);
      rig.pump();
      const runs = (): string[] =>
        rig.sent.filter(({ kind }) => kind === kinds.RUN).map(({ to }) => rig.cast.nameOf(to));
      const [first] = runs();
      const other = first === 'compute-1' ? 'compute-2' : 'compute-1';
      if (isLeaving)
        rig.deliver(envelopeOf(kinds.LEAVE, rig.peer('operator 1 of france'), rig.peer(other), {}));
      else rig.crash(other);
      rig.advance(25 * SECOND_US);
      rig.infer(first, 'broken');
      rig.pump();
      expect(runs()).to.deep.equal([first, 'brazil-compute']);
    }
  });

  it('delays no request by a full timeout when one of two nodes crashes', () => {
    const base = tinyScenario();
    const nodes = [...base.nodes, tinyNode('france/spare', 'france', 'eu/fr', ['compute'], ['a'])];
    const crash = { kind: 'crash', atUs: 15 * SECOND_US, untilUs: null, nodes: ['france/spare'] } as const;
    const [{ asks, ...demand }] = base.workloads;
    const workloads = [{ ...demand, asks: asks.slice(0, 1), meanGapUs: 100_000 }];
    const { requests } = simulate(tinyScenario({ nodes, workloads, faults: [crash] })).world.users;
    const waitsUs = requests
      .filter(({ askedUs }) => askedUs > 15 * SECOND_US && askedUs < 20 * SECOND_US)
      .map(
        ({ askedUs, endedUs, answer }) =>
          endedUs - askedUs - (answer?.computedUs ?? 0) - (answer?.queuedUs ?? 0),
      );
    expect(waitsUs.length).to.be.greaterThan(30);
    expect(Math.max(...waitsUs)).to.be.lessThan(SECOND_US);
  });
});
