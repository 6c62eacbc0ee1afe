import { expect } from 'chai';
import { ACCELERATOR, DISK } from '../../../../core/kernel/peers.ts';
import { recordOf } from '../../../../core/schema/disk-records.ts';
import {
  AGENT,
  AGENT_STATE,
  AGENT_STOP,
  INFER,
  INFERRED,
  RUN,
  STEP_RESULT,
  STORE,
} from '../../../../core/schema/kinds.ts';
import { AgentPlanExecutionCheck } from '../../../../sim/invariants/agents/plan-execution.ts';
import { AgentStepResultsCheck } from '../../../../sim/invariants/agents/step-results.ts';
import { AgentConsentCheck } from '../../../../sim/invariants/agents/consent.ts';
import { AgentStopCheck } from '../../../../sim/invariants/agents/stop.ts';
import type { OwnedAgent } from '../../../../sim/people/agents/owned-agent.ts';
import { testEnvelope, type TestEnvelope } from '../../../support/test-envelope.ts';
import { FRANCE_COMPUTE, FRANCE_FRONT, createStage, US_COMPUTE } from '../stage.ts';
import { outOfSyncAgents } from '../../../../sim/checks/unmet-agents.ts';

const SECOND_US = 1_000_000;

/** Builds a world with two agents, one without its owner's consent, and the lineage of their prompts. */
function setAgents() {
  const stage = createStage({
    agents: [
      {
        cluster: 'france',
        people: 1,
        fromUs: SECOND_US,
        untilUs: 30 * SECOND_US,
        meanGapUs: 2 * SECOND_US,
        steps: ['a'],
        contextTokens: 1,
        maxTokens: 1,
        budgetTokens: 10,
        budgetUs: 20 * SECOND_US,
        minTrust: 1,
        allowedRegions: ['eu'],
        stoppedPpm: 0,
        revokedPpm: 0,
        unaskedPpm: 500_000,
      },
    ],
  });
  const { world, lineage } = stage;
  const { agents } = world.owners;
  const sent = (agent: OwnedAgent, fields: Partial<TestEnvelope>): TestEnvelope =>
    testEnvelope({ origin: agent.owner, originBoot: 0, n: agent.n }, fields);
  for (const agent of agents)
    lineage.onSent(world, sent(agent, { kind: AGENT, from: agent.owner, body: agent.plan }));
  const unasked = agents.find(({ isConsented }) => !isConsented)!;
  const asked = agents.find(({ isConsented }) => isConsented)!;
  const infer = (agent: OwnedAgent, from: number): TestEnvelope =>
    sent(agent, {
      kind: INFER,
      from,
      to: ACCELERATOR,
      body: { prompt: agent.plan.plan.steps[0].prompt, contexts: [] },
    });
  return { world, lineage, asked, unasked, sent, infer };
}

describe('agent invariants', () => {
  it('agents-consented detects a step that runs without consent', () => {
    const { world, lineage, asked, unasked, infer } = setAgents();
    const invariant = new AgentConsentCheck(lineage);
    invariant.onSent(world, infer(asked, FRANCE_COMPUTE));
    expect([invariant.checked, invariant.violated]).to.deep.equal([1, 0]);
    invariant.onSent(world, infer(unasked, FRANCE_COMPUTE));
    expect([invariant.checked, invariant.violated]).to.deep.equal([2, 1]);
    expect(invariant.breaches[0].what).to.match(/^agent a\d+: france\/compute runs a step without the owner/);
  });

  it('agents-stopped detects a step after a stop, in the same boot or once the stop was reported', () => {
    const { world, lineage, asked, sent, infer } = setAgents();
    const invariant = new AgentStopCheck(lineage);
    invariant.onSent(world, infer(asked, FRANCE_COMPUTE));
    expect(invariant.violated).to.equal(0);
    const stop = { kind: AGENT_STOP, from: FRANCE_FRONT, to: FRANCE_COMPUTE, body: {} };
    invariant.onHandled(world, sent(asked, stop));
    invariant.onSent(world, infer(asked, FRANCE_COMPUTE));
    expect(invariant.violated).to.equal(1);
    world.machines[FRANCE_COMPUTE].startCount++;
    invariant.onSent(world, infer(asked, FRANCE_COMPUTE));
    expect(invariant.violated, 'crashed before persisting the stop').to.equal(1);
    const state = { host: FRANCE_COMPUTE, state: 2 };
    invariant.onSent(
      world,
      sent(asked, { kind: AGENT_STATE, from: FRANCE_COMPUTE, to: FRANCE_FRONT, body: state }),
    );
    invariant.onSent(world, infer(asked, FRANCE_COMPUTE));
    expect(invariant.violated).to.equal(2);
  });

  it('agents-stopped detects a stop request that is answered with a running agent', () => {
    const { world, lineage, asked, sent } = setAgents();
    const invariant = new AgentStopCheck(lineage);
    const body = { host: FRANCE_COMPUTE, state: 0 };
    const running = sent(asked, { kind: AGENT_STATE, from: FRANCE_COMPUTE, to: FRANCE_FRONT, body });
    invariant.onSent(world, running);
    expect(invariant.violated).to.equal(0);
    invariant.onHandled(
      world,
      sent(asked, { kind: AGENT_STOP, from: FRANCE_FRONT, to: FRANCE_COMPUTE, body: {} }),
    );
    invariant.onSent(world, running);
    expect(invariant.breaches[0].what).to.match(/answers a stop request with a running agent/);
  });

  it('agents-stopped detects a step that starts after its agent has ended', () => {
    const { world, lineage, asked, sent, infer } = setAgents();
    const invariant = new AgentStopCheck(lineage);
    const agent = { owner: asked.owner, ownerBoot: 0, n: asked.n, state: 3 } as never;
    const body = { writes: [{ key: 'agent/', record: recordOf({ agent }) }] };
    invariant.onSent(world, sent(asked, { kind: STORE, from: FRANCE_COMPUTE, to: DISK, body }));
    invariant.onSent(world, infer(asked, FRANCE_COMPUTE));
    expect(invariant.violated, 'in the same step').to.equal(0);
    world.events++;
    invariant.onSent(world, infer(asked, FRANCE_COMPUTE));
    expect(invariant.violated).to.equal(1);
  });

  it('agent-steps-once detects conflicting results, a second host and a result not derived from the task', () => {
    const { world, lineage, asked, sent, infer } = setAgents();
    const invariant = new AgentStepResultsCheck(lineage);
    const make = (hash: string): void => {
      lineage.onSent(world, infer(asked, FRANCE_COMPUTE));
      const body = { answer: { hash, sizeBytes: 1, keyId: 0 } };
      lineage.onHandled(world, sent(asked, { kind: INFERRED, from: ACCELERATOR, to: FRANCE_COMPUTE, body }));
    };
    const release = (hash: string, host = FRANCE_COMPUTE): number => {
      const body = { host, step: 0, answer: { hash, sizeBytes: 1, keyId: 0 }, generatedTokens: 1 };
      invariant.onHandled(
        world,
        sent(asked, { kind: STEP_RESULT, from: FRANCE_FRONT, to: asked.owner, body }),
      );
      return invariant.violated;
    };
    make('made');
    expect([release('made'), release('made')], 'a repeated result is allowed').to.deep.equal([0, 0]);
    make('made otherwise');
    expect(release('made otherwise')).to.equal(1);
    expect(release('made', US_COMPUTE)).to.equal(2);
    expect(release('made up')).to.equal(4);
  });

  it('agent-plans-kept detects altered steps, exceeded budgets, wrong accounting and a second host', () => {
    const { world, lineage, asked, sent } = setAgents();
    const { machines, identities } = world;
    const key = `agent/${identities.idOf(asked.owner)}/0/${asked.n}`;
    const host = machines.find(({ disk }) => disk.records.has(key))!;
    const ended = host.disk.records.get(key)!.agent!;
    const begun = { ...ended, state: 0, results: [], spentTokens: 0, leftUs: 10 * SECOND_US };
    const put = (changes: object, on = host): void =>
      on.disk.records.set(key, recordOf({ agent: { ...begun, ...changes } as never }));
    const [step] = asked.plan.plan.steps;
    const { minTrust, allowedRegions } = asked.plan.plan;
    const spec = { ...step, minTrust, allowedRegions, timeLeftUs: SECOND_US };
    const invariant = new AgentPlanExecutionCheck(lineage);
    const run = (changes: object = {}): string => {
      const before = invariant.violated;
      const body = { ...spec, ...changes };
      invariant.onSent(world, sent(asked, { kind: RUN, from: host.index, to: host.index, body }));
      return invariant.violated === before ? '' : invariant.breaches.at(-1)!.what;
    };
    const store = (changes: object | null): string => {
      const before = invariant.violated;
      const record = changes === null ? null : recordOf({ agent: { ...begun, ...changes } as never });
      const body = { writes: [{ key, record }] };
      invariant.onSent(world, sent(asked, { kind: STORE, from: host.index, to: DISK, body }));
      return invariant.violated === before ? '' : invariant.breaches.at(-1)!.what;
    };
    put({});
    expect(run()).to.equal('');
    expect(run({ model: 'b' })).to.match(/differs from step 1/);
    expect(run({ allowedRegions: ['americas'] })).to.match(/differs from step 1/);
    Object.assign(asked.plan.plan, { budgetTokens: 1 });
    expect(run()).to.match(/exceeds the budget of 1 tokens/);
    Object.assign(asked.plan.plan, { budgetTokens: 10 });
    expect(run({ timeLeftUs: 11 * SECOND_US })).to.match(/more time than the agent has left/);
    expect(store({ leftUs: 11 * SECOND_US })).to.match(/records more time than the agent has left/);
    expect(store({ leftUs: SECOND_US })).to.match(/for time that it did not use/);
    store({ spentTokens: 3 });
    expect(invariant.breaches.map(({ what }) => what).join()).to.match(
      /records 3 tokens, but the agent has spent 0/,
    );
    const fresh = new AgentPlanExecutionCheck(lineage);
    const record = recordOf({ agent: { ...begun, state: 5, code: 3 } as never });
    fresh.onSent(
      world,
      sent(asked, { kind: STORE, from: host.index, to: DISK, body: { writes: [{ key, record }] } }),
    );
    expect(fresh.breaches[0].what).to.match(/fails the agent after only 0 attempts/);
    expect(store(null)).to.match(/forgets the agent while a retry could still restart it/);
    const other = machines.find((machine) => machine !== host && machine.spec.types.includes('compute'))!;
    put({}, other);
    expect(run()).to.match(/runs the agent while .* also runs it/);
    other.disk.records.delete(key);
    const late = new AgentPlanExecutionCheck(lineage);
    late.onSent(world, sent(asked, { kind: RUN, from: host.index, to: host.index, body: spec }));
    world.nowUs += 10 * SECOND_US;
    late.onSent(
      world,
      sent(asked, { kind: INFER, from: host.index, body: { prompt: step.prompt, contexts: [] } }),
    );
    expect(late.breaches.at(-1)!.what).to.match(/starts a step after the time budget has expired/);
    world.nowUs += SECOND_US;
    expect(run()).to.match(/runs a step after the time budget has expired/);
    host.disk.records.delete(key);
    expect(run()).to.match(/an agent that is not on its disk/);
  });
});

describe('the recovery of agents', () => {
  let stage: ReturnType<typeof setAgents>;
  before(() => {
    stage = setAgents();
  });

  it('the recovery check reports an owner who was not notified that an agent ended', () => {
    const { world, asked } = stage;
    expect(outOfSyncAgents(world, world.machines)).to.deep.equal([]);
    asked.endedUs = 0;
    expect(outOfSyncAgents(world, world.machines).join()).to.match(/has ended, but its owner lacks/);
  });
});
