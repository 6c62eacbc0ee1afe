import { expect } from 'chai';
import { USES_PUSH } from '../../../core/economy/usage/replication.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import {
  AGENT_DONE,
  AGENT_EXHAUSTED,
  AGENT_STOPPED,
  type AgentState,
} from '../../../core/schema/agent-plan.ts';
import { FAILURE_OVER_BUDGET } from '../../../core/schema/infer-failures.ts';
import { planOf } from '../../support/agent-plans.ts';
import { envelopeOf, SECOND_US } from '../../support/rig.ts';
import { finishJob, inferRequestsOf, jobCancelsOf } from '../../support/streaming-rig.ts';
import { startMetered } from '../economy/metered-rig.ts';

/** Ann's agent of three steps has a budget of 1,000 tokens, and its first step is running. */
function begin() {
  const rig = startMetered();
  rig.isInferring = false;
  const say = (kind: number, body: unknown): void => {
    rig.wire.push(envelopeOf(kind, rig.peer('ann'), rig.peer('front'), body));
    rig.pump();
  };
  say(kinds.AGENT, planOf(rig, 'ann'));
  const finish = (changes: Partial<kinds.Inferred>): void => {
    finishJob(rig, inferRequestsOf(rig).at(-1)!, changes);
    rig.pump();
  };
  const state = () => rig.mail.findLast(({ kind }) => kind === kinds.AGENT_STATE)!.body as AgentState;
  return { rig, say, finish, state, host: inferRequestsOf(rig)[0].from };
}

describe('an agent’s token accounting', () => {
  it('R4-6, R7.1-2: uses the model’s counts for the budget and usage records, even after a restart', () => {
    const { rig, finish, state, host } = begin();
    finish({ promptTokens: 100 });
    rig.advance(2 * SECOND_US);
    rig.crash(rig.cast.nameOf(host));
    rig.boot(rig.cast.nameOf(host));
    rig.advance(5 * SECOND_US);
    finish({ promptTokens: 200 });
    finish({ promptTokens: 300 });
    rig.advance(5 * SECOND_US);
    expect(inferRequestsOf(rig).map(({ body }) => (body as kinds.Infer).budgetTokens)).to.deep.equal([
      1_000, 893, 893, 686,
    ]);
    expect(state()).to.include({ state: AGENT_DONE, spentTokens: 621 });
    const brought = rig.sent.flatMap(({ kind, body }) => (kind === USES_PUSH ? body.uses : []));
    expect([...new Set(brought.map(({ contextTokens }) => contextTokens))]).to.have.members([100, 200, 300]);
  });

  it('R4-6: ends the agent as exhausted when a prompt exceeds the budget', () => {
    const { rig, finish, state } = begin();
    finish({ answer: null, failure: FAILURE_OVER_BUDGET, error: 'too long' });
    expect([state().state, inferRequestsOf(rig).length]).to.deep.equal([AGENT_EXHAUSTED, 1]);
  });

  for (const isRevoked of [false, true])
    it(`R4-6: charges nothing for a running step after ${isRevoked ? 'a revocation' : 'a stop'}`, () => {
      const { rig, say, finish, state, host } = begin();
      say(kinds.AGENT_STOP, { host, isRevoked });
      expect(jobCancelsOf(rig).map(({ n }) => n)).to.deep.equal([inferRequestsOf(rig)[0].n]);
      finish({});
      expect(state()).to.include({ state: AGENT_STOPPED + Number(isRevoked), step: 0, spentTokens: 0 });
    });
});
