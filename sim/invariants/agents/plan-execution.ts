import { INFER, RUN, STORE, type Infer } from '../../../core/schema/kinds.ts';
import type { AgentRecord, ProposedPlan } from '../../../core/schema/agent-plan.ts';
import type { RequestSpec } from '../../../core/schema/request-spec.ts';
import type { Machine } from '../../world/machine.ts';
import type { OwnedAgent } from '../../people/agents/owned-agent.ts';
import type { World } from '../../world/world.ts';
import { withinModel } from '../fault-model/limits.ts';
import { parameterRangesOf } from '../support/node-conditions.ts';
import { Guarantee, labelOf, type Sent } from '../support/invariant.ts';
import { BEGUN, FAILED, SKEW_US, RETRYABLE } from '../support/constants.ts';

/** Tolerance for time charged to an agent but not used, which covers step overhead and clock readings. */
const UNUSED_US = 1_000_000;
const AGENT = 'agent/';

/** An agent's remaining time budget, measured on the host's monotonic clock within one boot. */
interface TimeBudget {
  startCount: number;
  atUs: number;
  leftUs: number;
  /** The current step must start before this time. */
  untilUs: number;
}

/** Checks execution against the signed plan and the checkpoints on the host's disk (R4-6). */
export class AgentPlanExecutionCheck extends Guarantee {
  readonly name = 'agent-plans-kept';
  readonly holds = withinModel('agents');
  override readonly subject = 'agents';
  readonly promise =
    'an agent runs the steps of its plan in order, on one host, within its token and time budgets, and is never started twice';
  readonly watches = { sent: [RUN, INFER, STORE] } as const;
  /** Keyed by host and agent. */
  private readonly left = new Map<string, TimeBudget>();
  /** Number of runs, keyed by host, boot, agent and step. */
  private readonly runs = new Map<string, number>();

  override onSent(world: World, envelope: Sent<AgentPlanExecutionCheck>): void {
    const { kind, from, to, body } = envelope;
    const machine = world.machines[from];
    if (machine === undefined || machine.adversary !== null || machine.spec.compute === null) return;
    if (kind === STORE) {
      for (const { key, record } of body.writes)
        if (key.startsWith(AGENT)) this.checkRecord(world, machine, key, record?.agent ?? null);
    } else if (kind === INFER) this.checkBeginning(world, machine, body);
    else if (from === to) {
      const agent = world.owners.agentOf(envelope);
      if (agent !== null) this.checkStep(world, machine, agent, body);
    }
  }

  private checkStep(world: World, machine: Machine, agent: OwnedAgent, spec: RequestSpec): void {
    this.checked++;
    const say = (what: string): void =>
      this.violate(world, `${labelOf(agent.asked)}: ${machine.spec.name} ${what}`);
    const key = keyOf(world, agent);
    const kept = recordOn(machine, key);
    if (kept === null) {
      say('runs a step of an agent that is not on its disk');
      return;
    }
    const { steps, budgetTokens, untilWallUs } = agent.plan.plan;
    const { results } = kept;
    const step = results.length;
    const planned = steps[step];
    const run = `${machine.index} ${machine.startCount} ${key} ${step}`;
    this.runs.set(run, (this.runs.get(run) ?? 0) + 1);
    const prompt = step === 0 ? planned.prompt : results[step - 1].answer;
    if (prompt?.hash !== spec.prompt.hash || !isAsPlanned(spec, agent.plan.plan, step)) {
      say(`runs a request that differs from step ${step + 1} of the plan`);
      return;
    }
    if (spentBy(kept) + spec.contextTokens + spec.maxTokens > budgetTokens)
      say(`runs a step that exceeds the budget of ${budgetTokens} tokens`);
    const { monoUs, wallUs } = world.stepper.clockOf(machine);
    const left = this.leftOf(machine, key, kept, monoUs);
    const leftUs = left.leftUs - (monoUs - left.atUs);
    left.untilUs = monoUs + leftUs;
    if (leftUs <= 0 || wallUs >= untilWallUs) say('runs a step after the time budget has expired');
    else if (spec.timeLeftUs > leftUs) say('gives a step more time than the agent has left');
    const other = world.machines.find(
      (one) => one !== machine && one.adversary === null && recordOn(one, key)?.state === BEGUN,
    );
    // A gateway that crashed forgets where it sent the plan, so a second host may legitimately run the agent.
    const isForgotten = Array.from({ length: agent.gateway + 1 }, (_, gateway) =>
      world.owners.gatewayOf({ ...agent, gateway }),
    ).some(({ startCount, anchorUs }) => startCount > 1 && anchorUs > agent.askedUs);
    if (other !== undefined && !isForgotten) say(`runs the agent while ${other.spec.name} also runs it`);
  }

  private checkBeginning(world: World, machine: Machine, { prompt }: Infer): void {
    const { monoUs } = world.stepper.clockOf(machine);
    for (const asked of this.lineage.requestsOf(prompt.hash)) {
      if (!('agent' in asked)) continue;
      const left = this.left.get(`${machine.index} ${keyOf(world, world.owners.agents[asked.agent])}`);
      if (left === undefined || left.startCount !== machine.startCount) continue;
      this.checked++;
      if (monoUs >= left.untilUs)
        this.violate(
          world,
          `${labelOf(asked)}: ${machine.spec.name} starts a step after the time budget has expired`,
        );
    }
  }

  /** Checks a checkpoint. The time budget must not grow, and a finished agent must stay stored while retries are possible. */
  private checkRecord(world: World, machine: Machine, key: string, record: AgentRecord | null): void {
    const before = recordOn(machine, key);
    const { monoUs, wallUs } = world.stepper.clockOf(machine);
    const known = record ?? before;
    if (known === null || machine.disk.isRotten(key)) return;
    this.checked++;
    const { owner, ownerBoot, n } = known;
    const agent = world.owners.agentOf({ origin: owner, originBoot: ownerBoot, n });
    const label = agent === null ? key : labelOf(agent.asked);
    if (record === null) {
      const isOver = known.state !== BEGUN && wallUs >= known.plan.beginByWallUs + SKEW_US;
      if (!isOver)
        this.violate(
          world,
          `${label}: ${machine.spec.name} forgets the agent while a retry could still restart it`,
        );
      return;
    }
    const spent = spentBy(known);
    if (known.spentTokens !== spent)
      this.violate(
        world,
        `${label}: ${machine.spec.name} records ${known.spentTokens} tokens, but the agent has spent ${spent}`,
      );
    const left = before === null ? null : this.leftOf(machine, key, before, monoUs);
    // The final checkpoint waits for the previous write, and that wait is not charged to the agent.
    const usedUs = left === null || record.state !== BEGUN ? 0 : monoUs - left.atUs;
    const mostUs = (left?.leftUs ?? record.plan.plan.budgetUs) - usedUs;
    if (record.leftUs > Math.max(0, mostUs))
      this.violate(world, `${label}: ${machine.spec.name} records more time than the agent has left`);
    const leastUs = left === null ? mostUs : left.leftUs - (monoUs - left.atUs);
    if (record.leftUs < leastUs - UNUSED_US)
      this.violate(world, `${label}: ${machine.spec.name} charges the agent for time that it did not use`);
    const runs = this.runs.get(`${machine.index} ${machine.startCount} ${key} ${record.results.length}`) ?? 0;
    const isGivenUp = record.state === FAILED && before?.state === BEGUN && RETRYABLE.includes(record.code);
    if (isGivenUp && runs <= parameterRangesOf(world)[0].retries)
      this.violate(
        world,
        `${label}: ${machine.spec.name} fails the agent after only ${runs} attempts at a step`,
      );
    if (before !== null) {
      const isKept = before.results.every(({ answer }, i) => record.results[i]?.answer.hash === answer.hash);
      const isOver = before.state !== BEGUN;
      const isMore = record.state !== before.state || record.results.length > before.results.length;
      if (!isKept || (isOver && isMore))
        this.violate(
          world,
          `${label}: ${machine.spec.name} alters the agent’s recorded results or final state`,
        );
    }
    this.left.set(`${machine.index} ${key}`, {
      startCount: machine.startCount,
      atUs: monoUs,
      leftUs: record.leftUs,
      untilUs: left?.untilUs ?? 0,
    });
  }

  /** After a restart, the budget resumes from the first moment at which the agent is observed. */
  private leftOf(
    { index, startCount }: Machine,
    key: string,
    { leftUs }: AgentRecord,
    atUs: number,
  ): TimeBudget {
    const name = `${index} ${key}`;
    let left = this.left.get(name);
    if (left?.startCount !== startCount)
      this.left.set(name, (left = { startCount, atUs, leftUs, untilUs: 0 }));
    return left;
  }
}

function isAsPlanned(
  spec: RequestSpec,
  { steps, minTrust, allowedRegions }: ProposedPlan,
  step: number,
): boolean {
  const planned = steps[step];
  return (
    planned?.model === spec.model &&
    planned.contextTokens === spec.contextTokens &&
    planned.maxTokens === spec.maxTokens &&
    planned.pods.length === spec.pods.length &&
    planned.pods.every(
      ({ owner, number }, i) => spec.pods[i].owner === owner && spec.pods[i].number === number,
    ) &&
    spec.minTrust >= minTrust &&
    spec.allowedRegions.every((region) => allowedRegions.includes(region))
  );
}

export function keyOf({ identities }: World, { owner, n }: OwnedAgent): string {
  return `${AGENT}${identities.idOf(owner)}/0/${n}`;
}

/** Returns the input and output tokens of all completed steps. */
function spentBy({ plan, results }: AgentRecord): number {
  const { steps } = plan.plan;
  return results.reduce((sum, { generatedTokens }, i) => sum + steps[i].contextTokens + generatedTokens, 0);
}

export function recordOn({ disk }: Machine, key: string): AgentRecord | null {
  return disk.records.get(key)?.agent ?? null;
}
