import { expect } from 'chai';
import { hasKind } from '../../../core/kernel/payload.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { DISK_FULL } from '../../../core/schema/disk-conditions.ts';
import { AGENT_STATES, type AgentState, type Plan } from '../../../core/schema/agent-plan.ts';
import { ERROR_CODES } from '../../../core/schema/outcomes.ts';
import { consentTo, planOf } from '../../support/agent-plans.ts';
import { envelopeOf, Rig, SECOND_US } from '../../support/rig.ts';
import { inEnglish } from '../../support/reasons.ts';

const HOST = 'compute-1';

/** Sends messages to an agent host as its gateway would, and records the replies. */
class Gateway {
  readonly rig = new Rig().start();
  readonly received: Envelope[] = [];

  constructor() {
    const front = this.rig.peer('front');
    const passed = [kinds.AGENT_STATE, kinds.STEP_RESULT, kinds.AGENTS_FOUND, kinds.REFUSED];
    this.rig.drops = (envelope) => {
      if (envelope.to !== front || !hasKind(envelope, passed)) return false;
      this.received.push(envelope);
      return true;
    };
    this.rig.isInferring = false;
  }

  say(kind: number, body: unknown, n = 7, owner = 'ann', attempt = 1): void {
    const { rig } = this;
    const id = { origin: rig.peer(owner), n, attempt };
    rig.wire.push(envelopeOf(kind, rig.peer('front'), rig.peer(HOST), body, id));
    rig.pump();
  }

  begin(changes: Partial<Plan['plan']> = {}, n = 7): Plan {
    const plan = planOf(this.rig, 'ann', changes);
    this.say(kinds.AGENT, plan, n);
    return plan;
  }

  /** Completes the running step. */
  infer(error = ''): boolean {
    const isThere = this.rig.infer(HOST, error);
    this.rig.pump();
    return isThere;
  }

  get inferring(): readonly Envelope[] {
    return this.rig.station(HOST).inferring;
  }

  /** Returns one line for each message received since the last call. */
  lines(): string[] {
    return this.received.splice(0).map(({ kind, body }) => {
      if (kind === kinds.STEP_RESULT) {
        const { step, answer } = body;
        return `step ${step}: ${answer.hash}`;
      }
      if (kind === kinds.REFUSED) {
        const { code, detail } = body;
        return `${ERROR_CODES[code]}: ${inEnglish(detail)}`;
      }
      if (kind === kinds.AGENTS_FOUND) return `agents: ${body.agents.map(lineOf).join('; ')}`;
      return lineOf(body as AgentState);
    });
  }

  get kept(): number {
    return [...this.rig.station(HOST).disk.keys()].filter((key) => key.startsWith('agent/')).length;
  }

  crash(): void {
    this.rig.crash(HOST);
    this.rig.boot(HOST);
    this.rig.pump();
  }
}

function lineOf({ state, code, step, steps, spentTokens }: AgentState): string {
  const why = code === 0 ? '' : ` (${ERROR_CODES[code]})`;
  return `${AGENT_STATES[state]}${why}, ${step} of ${steps} steps, ${spentTokens} tokens`;
}

describe('an agent host', () => {
  it('R4-6: stores an agent, runs its steps in order, and checkpoints after each', () => {
    const gateway = new Gateway();
    gateway.begin();
    expect(gateway.lines()).to.deep.equal(['begun, 0 of 3 steps, 0 tokens']);
    expect(gateway.kept).to.equal(1);
    gateway.infer();
    expect(gateway.lines()).to.deep.equal(['step 0: a(first)']);
    const [next] = gateway.inferring;
    expect((next.body as kinds.Infer).prompt.hash, 'the prompt is the previous step’s output').to.equal(
      'a(first)',
    );
    gateway.infer();
    gateway.infer();
    expect(gateway.lines()).to.deep.equal([
      'step 1: a(a(first))',
      'step 2: a(a(a(first)))',
      'done, 3 of 3 steps, 45 tokens',
    ]);
    expect(gateway.infer()).to.equal(false);
  });

  it('R4-6: requires both consent locks from the owner, unexpired and for this exact plan', () => {
    const gateway = new Gateway();
    const { rig } = gateway;
    const refused = (plan: Plan): string => {
      gateway.say(kinds.AGENT, plan, 9);
      return gateway.lines().join();
    };
    const good = planOf(rig, 'ann');
    expect(refused(planOf(rig, 'ann', {}, false))).to.equal(
      'CONSENT_REQUIRED: the owner was not asked for consent',
    );
    expect(refused(planOf(rig, 'ben'))).to.equal('CONSENT_REQUIRED: the consent was given by another owner');
    expect(refused({ ...good, plan: { ...good.plan, budgetTokens: 1_001 } })).to.equal(
      'CONSENT_REQUIRED: the consent covers a different operation',
    );
    const { understood, authorised } = good.consent!;
    expect(refused({ ...good, consent: { ...good.consent!, understood: authorised } })).to.equal(
      'CONSENT_REQUIRED: the owner has not confirmed understanding the proposal',
    );
    expect(refused({ ...good, consent: { ...good.consent!, authorised: understood } })).to.equal(
      'CONSENT_REQUIRED: the owner has not authorised this use',
    );
    const past = consentTo(rig, 'ann', good.consent!.proposal, -SECOND_US);
    expect(refused({ ...good, consent: past })).to.equal('CONSENT_REQUIRED: the consent has expired');
    expect([gateway.kept, gateway.inferring.length]).to.deep.equal([0, 0]);
    expect(refused(good)).to.equal('begun, 0 of 3 steps, 0 tokens');
  });

  it('R4-6: refuses a plan with a wrong region, no prompt, no steps, a missing model or a past deadline', () => {
    const gateway = new Gateway();
    const refused = (changes: Partial<Plan['plan']>): string => {
      gateway.begin(changes, 9);
      return gateway.lines().join();
    };
    const [first] = planOf(gateway.rig, 'ann').plan.steps;
    expect(refused({ allowedRegions: ['americas'] })).to.match(/^NO_ELIGIBLE_NODE/);
    expect(refused({ steps: [{ ...first, prompt: null }] })).to.match(/^NO_ELIGIBLE_NODE/);
    expect(refused({ steps: [] })).to.match(/^NO_ELIGIBLE_NODE/);
    expect(refused({ steps: [first, { ...first, model: 'b' }] })).to.match(/^NO_CAPABLE_NODE: the model b/);
    const late = planOf(gateway.rig, 'ann');
    gateway.rig.nowUs += 61 * SECOND_US;
    gateway.say(kinds.AGENT, late, 9);
    expect(gateway.lines().join()).to.equal('DEADLINE_EXCEEDED: the agent’s start deadline has passed');
    expect(gateway.kept).to.equal(0);
  });

  it('R4-6: ends an agent when its time runs out or the next step would exceed its token budget', () => {
    const tokens = new Gateway();
    tokens.begin({ budgetTokens: 44 });
    tokens.infer();
    tokens.infer();
    expect(tokens.lines().at(-1)).to.equal('exhausted, 2 of 3 steps, 30 tokens');
    expect(tokens.inferring).to.deep.equal([]);
    const time = new Gateway();
    time.begin({ budgetUs: 5 * SECOND_US });
    time.infer();
    time.rig.advance(5 * SECOND_US);
    expect(time.lines().at(-1)).to.equal('exhausted, 1 of 3 steps, 15 tokens');
    time.infer();
    expect(time.lines(), 'a late result is not released').to.deep.equal([]);
  });

  it('R4-6: discards the running step and starts no other after a stop or revocation', () => {
    for (const [isRevoked, state] of [
      [false, 'stopped'],
      [true, 'revoked'],
    ] as const) {
      const gateway = new Gateway();
      const plan = gateway.begin();
      gateway.infer();
      gateway.lines();
      const host = gateway.rig.peer(HOST);
      gateway.rig.advance(SECOND_US);
      gateway.say(kinds.AGENT_STOP, { host, isRevoked });
      const { leftUs } = gateway.received.at(-1)!.body as AgentState;
      expect(plan.plan.budgetUs - leftUs, 'time before the stop counts against the budget').to.be.at.least(
        SECOND_US,
      );
      expect(gateway.lines()).to.deep.equal([`${state}, 1 of 3 steps, 15 tokens`]);
      expect(gateway.infer()).to.equal(true);
      gateway.rig.advance(10 * SECOND_US);
      expect([gateway.lines(), gateway.inferring.length]).to.deep.equal([[], 0]);
      gateway.crash();
      gateway.rig.advance(10 * SECOND_US);
      expect(gateway.lines(), 'the agent stays stopped after a crash').to.deep.equal([
        'step 0: a(first)',
        `${state}, 1 of 3 steps, 15 tokens`,
      ]);
      expect(gateway.inferring).to.deep.equal([]);
    }
  });

  it('R4-6: repeats no step after a pause, and drops the queued step of a stopped agent', () => {
    const gateway = new Gateway();
    for (const n of [7, 8, 9]) gateway.begin({}, n);
    expect(gateway.inferring.length, 'two slots').to.equal(2);
    gateway.rig.nowUs += 10 * SECOND_US;
    gateway.rig.wake(HOST);
    gateway.rig.pump();
    gateway.say(kinds.AGENT_STOP, { host: gateway.rig.peer(HOST), isRevoked: false }, 9);
    gateway.lines();
    gateway.infer();
    gateway.infer();
    expect(gateway.lines(), 'the running steps deliver their results').to.have.length(2);
    expect(gateway.inferring.map(({ body }) => (body as kinds.Infer).prompt.hash)).to.deep.equal([
      'a(first)',
      'a(first)',
    ]);
  });

  it('R4-6: resumes from the checkpoint after a crash, and resends released results without rerunning them', () => {
    const gateway = new Gateway();
    gateway.begin();
    gateway.infer();
    expect(gateway.lines().at(-1)).to.equal('step 0: a(first)');
    gateway.crash();
    expect(gateway.lines()).to.deep.equal(['step 0: a(first)']);
    expect(gateway.inferring.map(({ body }) => (body as kinds.Infer).prompt.hash)).to.deep.equal([
      'a(first)',
    ]);
    gateway.infer();
    gateway.infer();
    expect(gateway.lines().at(-1)).to.equal('done, 3 of 3 steps, 45 tokens');
  });

  it('R4-6: starts an agent only once, even if the request is repeated after the agent ends', () => {
    const gateway = new Gateway();
    const plan = gateway.begin();
    gateway.say(kinds.AGENT, plan, 7, 'ann', 2);
    expect(gateway.lines()).to.deep.equal(Array(2).fill('begun, 0 of 3 steps, 0 tokens'));
    expect(gateway.inferring).to.have.length(1);
    for (let i = 0; i < 3; i++) gateway.infer();
    gateway.lines();
    gateway.crash();
    gateway.lines();
    gateway.say(kinds.AGENT, plan, 7, 'ann', 3);
    expect(gateway.lines()).to.deep.equal(['done, 3 of 3 steps, 45 tokens']);
    expect(gateway.inferring).to.deep.equal([]);
    gateway.rig.advance(200 * SECOND_US);
    expect(gateway.kept, 'the agent is deleted once its request has expired').to.equal(0);
    gateway.say(kinds.AGENT, plan, 7, 'ann', 4);
    expect(gateway.lines().join()).to.match(/^DEADLINE_EXCEEDED/);
  });

  it('reports no state or result before it is on disk', () => {
    const gateway = new Gateway();
    const { rig } = gateway;
    const host = rig.peer(HOST);
    const answerFull = (): void => {
      const asked = rig.sent.filter(({ kind, from }) => kind === kinds.STORE && from === host).at(-1)!;
      const { origin, originBoot, n, to } = asked;
      rig.wire.push(envelopeOf(kinds.STORED, to, host, { condition: DISK_FULL }, { origin, originBoot, n }));
    };
    const isOwn = rig.drops;
    rig.drops = (envelope) =>
      (envelope.kind === kinds.STORED && envelope.to === host && envelope.body.condition === 0) ||
      isOwn(envelope);
    gateway.begin();
    expect(gateway.lines()).to.deep.equal([]);
    answerFull();
    rig.pump();
    expect(gateway.lines()).to.deep.equal([
      'OVERLOADED: the pod host’s disk is full, so it allows only reads; ask an operator to free disk space',
    ]);
    expect(gateway.inferring).to.deep.equal([]);
    rig.drops = isOwn;
    gateway.begin({}, 8);
    gateway.lines();
    rig.drops = (envelope) => (envelope.kind === kinds.STORED && envelope.to === host) || isOwn(envelope);
    gateway.infer();
    expect(gateway.lines(), 'a result that is not on disk is not released').to.deep.equal([]);
    gateway.say(kinds.STEP, { host, step: 0 }, 8);
    expect(gateway.lines(), 'only the stored state is reported').to.deep.equal([
      'agents: begun, 0 of 3 steps, 0 tokens',
    ]);
    rig.drops = isOwn;
    answerFull();
    rig.pump();
    rig.advance(SECOND_US);
    expect(gateway.lines(), 'the write is retried').to.deep.equal(['step 0: a(first)']);
  });

  it('R4-6: lists all agents of the requesting owner and no others', () => {
    const gateway = new Gateway();
    gateway.begin({}, 1);
    gateway.begin({}, 2);
    gateway.infer();
    gateway.lines();
    gateway.say(kinds.AGENTS, {}, 50);
    expect(gateway.lines()).to.deep.equal([
      'agents: begun, 1 of 3 steps, 15 tokens; begun, 0 of 3 steps, 0 tokens',
    ]);
    gateway.say(kinds.AGENTS, {}, 50, 'ben');
    expect(gateway.lines()).to.deep.equal(['agents: ']);
    gateway.say(kinds.STEP, { host: gateway.rig.peer(HOST), step: 0 }, 1);
    expect(gateway.lines()).to.deep.equal(['step 0: a(first)']);
  });

  it('retries a step after an accelerator error, and fails the agent after three in a row', () => {
    const gateway = new Gateway();
    gateway.begin();
    gateway.infer('device lost');
    gateway.rig.advance(SECOND_US);
    gateway.infer();
    expect(gateway.lines().at(-1)).to.equal('step 0: a(first)');
    for (let i = 0; i < 3; i++) {
      gateway.infer('device lost');
      gateway.rig.advance(SECOND_US);
    }
    expect(gateway.lines()).to.deep.equal(['failed (NO_CAPABLE_NODE), 1 of 3 steps, 15 tokens']);
  });

  it('refuses new agents at its agent limit', () => {
    const gateway = new Gateway();
    for (let n = 1; n <= 65; n++) gateway.begin({}, n);
    expect(gateway.lines().at(-1)).to.equal('OVERLOADED: this node has reached its agent limit');
    const peer: Peer = gateway.rig.peer(HOST);
    expect(gateway.rig.stations.get(peer)!.node.agents!.agents.size).to.equal(64);
  });
});
