import { expect } from 'chai';
import * as kinds from '../../../../core/schema/kinds.ts';
import { testEnvelope, type TestEnvelope } from '../../../support/test-envelope.ts';
import { withPodUsers } from '../../support/pod-scenario.ts';
import { tinyScenario } from '../../support/tiny-scenario.ts';
import { ACCELERATOR } from '../../../../core/kernel/peers.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { unconfirmedWithdrawals } from '../../../../sim/checks/unmet-pods.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { RevocationDelayCheck } from '../../../../sim/invariants/pods/access/revocation-delay.ts';
import { RunningJobsCheck } from '../../../../sim/invariants/pods/access/running-jobs.ts';
import { DAY_US } from '../../../../sim/invariants/support/constants.ts';
import type { ConsentFlow } from '../../../../sim/people/consent/consent-flow.ts';
import type { World } from '../../../../sim/world/world.ts';
import { hostViews } from '../../../../sim/invariants/support/host-views.ts';

const HOST = 1;
const WORKER = 6;
const say = (kind: number, from: number, to: number, body: object = {}): TestEnvelope =>
  testEnvelope({ kind, from, to, body, originBoot: 1, n: 3 });

describe('invariants for jobs that use pods', () => {
  let world: World;
  let flow: ConsentFlow;
  beforeEach(() => {
    ({ world } = simulate(withPodUsers({}, { durationUs: 45_000_000 })));
    flow = world.consentFlows.all.find(({ permission }) => permission !== null)!;
  });

  it('uses-stopped detects a job that continues after a refusal or without confirmations', () => {
    world.machines[WORKER].alarmAtUs = 2 * DAY_US;
    hostViews.onSent(world, say(kinds.LEASE, WORKER, HOST));
    const run = (forUs: number, refusal: object | null, isStopped = false): string => {
      const invariant = new RunningJobsCheck(new Lineage());
      invariant.onSent(world, say(kinds.INFER, WORKER, ACCELERATOR, { prompt: {}, contexts: [{}] }));
      invariant.onHandled(world, say(kinds.POD_CHECKED, HOST, WORKER, { refusal, askedUs: 0 }));
      if (isStopped) invariant.onSent(world, say(kinds.CANCEL, WORKER, ACCELERATOR));
      world.nowUs += forUs;
      invariant.onTick(world);
      return invariant.breaches.map(({ what }) => what).join();
    };
    expect([run(1_000_000, null), run(0, {}, true)]).to.deep.equal(['', '']);
    expect(run(0, {})).to.include('after a host has refused');
    expect(run(20_000_000, null)).to.match(/without querying.*no host has confirmed/);
  });

  it('uses-stopped lets a stream wait for its lease, and detects output without one', () => {
    ({ world } = simulate(withPodUsers({}, { durationUs: 20_000_000, workloads: tinyScenario().workloads })));
    const [request] = world.users.requests;
    const invariant = new RunningJobsCheck(new Lineage());
    const infer = { prompt: request.want.prompt, contexts: [{}], isStreamed: true };
    const piece = testEnvelope({
      kind: kinds.PIECE,
      from: WORKER,
      to: HOST,
      origin: request.user,
      n: request.n,
    });
    invariant.onSent(world, say(kinds.INFER, WORKER, ACCELERATOR, infer));
    invariant.onSent(world, piece);
    expect(invariant.breaches).to.deep.equal([]);
    world.nowUs += 20_000_000;
    invariant.onSent(world, piece);
    expect(invariant.breaches[0].what).to.include('without a lease');
  });

  it('uses-stopped detects a host that refuses valid consent or confirms expired consent', () => {
    const reply = (refusal: object | null): number => {
      const invariant = new RunningJobsCheck(new Lineage());
      invariant.onHandled(world, say(kinds.POD_CHECK, WORKER, HOST, { permission: flow.permission }));
      invariant.onSent(world, say(kinds.POD_CHECKED, HOST, WORKER, { refusal }));
      return invariant.violated;
    };
    expect([reply(null), reply({})]).to.deep.equal([0, 1]);
    world.nowUs += 2 * DAY_US;
    expect([reply(null), reply({})]).to.deep.equal([1, 0]);
  });

  it('revocation-delay detects a withdrawal confirmed while data from another host is still usable', () => {
    const { pod, permission } = flow;
    const invariant = new RevocationDelayCheck(new Lineage());
    invariant.onSent(world, say(kinds.POD_READ, WORKER, HOST, { use: 1, permission }));
    invariant.onSent(
      world,
      say(kinds.POD_FOUND, HOST, WORKER, { policy: pod.policies[0].document, leftUs: 5_000_000 }),
    );
    flow.withdrawn = ['this consent'];
    const withdraw = (target: string): number => {
      invariant.onHandled(
        world,
        say(kinds.POD_CONSENT, 0, 2, { submitted: { withdrawals: [{ target }], matters: [] } }),
      );
      invariant.onSent(world, say(kinds.POD_CONSENTED, 2, 0, { pod: pod.id }));
      return invariant.violated;
    };
    expect(['another consent', 'this consent'].map(withdraw)).to.deep.equal([0, 1]);
  });

  it('the recovery check reports a withdrawal that is not confirmed', () => {
    expect(unconfirmedWithdrawals(world, world.machines)).to.deep.equal([]);
    flow.withdrawAskedUs = world.nowUs;
    expect(unconfirmedWithdrawals(world, world.machines)).to.have.length(1);
  });
});
