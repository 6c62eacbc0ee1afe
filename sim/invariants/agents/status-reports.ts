import type { Envelope } from '../../../core/kernel/envelope.ts';
import { AGENT_STATE, AGENT_STOP, AGENTS_FOUND, STEP_RESULT } from '../../../core/schema/kinds.ts';
import type { AgentState } from '../../../core/schema/agent-plan.ts';
import type { ConsentFlow } from '../../people/consent/consent-flow.ts';
import type { Machine } from '../../world/machine.ts';
import type { OwnedAgent } from '../../people/agents/owned-agent.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { CLOCKS_APART_US, ownPeerOf } from '../support/node-conditions.ts';
import { keyOf, recordOn } from './plan-execution.ts';
import { InternalCheck, labelOf, type Sent } from '../support/invariant.ts';
import { BEGUN, CONSENT_REQUIRED, FAILED } from '../support/constants.ts';
import { mayBeVoid } from '../fault-model/salvages.ts';
import { mayBeLocked, mayBeSuspended } from '../fault-model/restrictions.ts';

/** Agent states, as encoded on the wire. */
const DONE = 1;
const STOPPED = 2;
const REVOKED = 3;
const EXHAUSTED = 4;
const MOST_LISTED = 64;

/** Checks a host's reports about an agent against its disk and the owner's requests (R4-6). */
export class AgentStatusReportsCheck extends InternalCheck {
  readonly name = 'agent-status-reports';
  readonly holds = ALWAYS;
  override readonly subject = 'agents';
  readonly promise =
    'a host reports an agent’s state and results completely and only once they are on disk, also after a restart, and every final state has a cause';
  readonly watches = { sent: [AGENT_STATE, AGENT_STOP, AGENTS_FOUND, STEP_RESULT], ticks: true } as const;
  /** Stop and revocation requests from owners, by agent. */
  private readonly asked = new Map<number, { isStopped: boolean; isRevoked: boolean }>();
  /** For each host: its last observed boot, and the number of results that each agent had on disk at that boot. */
  private readonly begun = new Map<
    number,
    { readonly startCount: number; readonly kept: Map<number, number> }
  >();
  /** Results that were sent, keyed by host, boot, agent and step. */
  private readonly given = new Set<string>();

  /** Records the results that are on disk when a node starts. */
  override onTick(world: World): void {
    for (const machine of world.machines) {
      const { index, startCount, isUp, peer } = machine;
      if (!isUp || this.begun.get(index)?.startCount === startCount) continue;
      const hosted = world.owners.agents.filter(({ host }) => host === peer);
      const kept = hosted.map((agent): [number, number] => [
        agent.index,
        recordOn(machine, keyOf(world, agent))?.results.length ?? 0,
      ]);
      this.begun.set(index, { startCount, kept: new Map(kept) });
    }
  }

  override onSent(world: World, envelope: Sent<AgentStatusReportsCheck>): void {
    const { kind, from, to, body } = envelope;
    if (kind === AGENT_STOP) {
      this.noteStop(world, envelope);
      return;
    }
    const machine = world.machines[from];
    // Skip messages forwarded to the owner: they were checked when the host sent them.
    if (machine === undefined || machine.adversary !== null || to >= world.machines.length) return;
    if (kind === AGENTS_FOUND) {
      const { by, agents } = body;
      if (by !== from || machine.node.agents === null) return;
      for (const state of agents) this.checkState(world, machine, state);
      this.checkList(world, machine, envelope.origin, agents);
    } else if (body.host !== from) return;
    else if (kind === AGENT_STATE) this.checkState(world, machine, body);
    else this.checkResult(world, machine, envelope);
  }

  /** The listing must be complete, because an owner cannot stop an agent that is missing from it. */
  private checkList(world: World, machine: Machine, owner: number, reported: readonly AgentState[]): void {
    if (reported.length === MOST_LISTED) return;
    const own = ownPeerOf(world, machine, owner);
    for (const { origin, originBoot, n, storing } of machine.node.agents!.agents.entries()) {
      if (origin !== own || storing !== 0) continue;
      const agent = world.owners.agentOf({ origin: owner, originBoot, n });
      if (agent === null || recordOn(machine, keyOf(world, agent)) === null) continue;
      if (!reported.some((state) => state.n === n && state.ownerBoot === originBoot))
        this.violate(
          world,
          `${labelOf(agent.asked)}: ${machine.spec.name} omits the agent from its owner’s listing`,
        );
    }
  }

  private noteStop(world: World, envelope: Envelope<typeof AGENT_STOP>): void {
    const agent = world.owners.agentOf(envelope);
    if (agent === null) return;
    const asked = this.asked.get(agent.index) ?? { isStopped: false, isRevoked: false };
    const { isRevoked } = envelope.body;
    asked.isRevoked ||= isRevoked;
    asked.isStopped ||= !isRevoked;
    this.asked.set(agent.index, asked);
  }

  private checkResult(world: World, machine: Machine, envelope: Envelope<typeof STEP_RESULT>): void {
    const agent = world.owners.agentOf(envelope);
    if (agent === null) return;
    this.checked++;
    const { step, answer, generatedTokens, used } = envelope.body;
    const kept = recordOn(machine, keyOf(world, agent))?.results[step];
    if (kept?.answer.hash !== answer.hash || kept.generatedTokens !== generatedTokens)
      this.violate(
        world,
        `${labelOf(agent.asked)}: ${machine.spec.name} sends the result of step ${step + 1} before it is on disk`,
      );
    const named = agent.plan.plan.steps[step]?.pods ?? [];
    if (
      used.length !== named.length ||
      named.some(
        ({ owner, number }, i) =>
          used[i].owner !== owner || used[i].number !== number || used[i].proposal === '',
      )
    )
      this.violate(
        world,
        `${labelOf(agent.asked)}: ${machine.spec.name} misreports the pods used by step ${step + 1}`,
      );
    this.checkBefore(world, machine, agent, step);
  }

  /** After a crash the host cannot know whether the last result arrived, so it must resend that result before the next. */
  private checkBefore(
    world: World,
    { index, startCount, spec }: Machine,
    agent: OwnedAgent,
    step: number,
  ): void {
    const keyAt = (of: number): string => `${index} ${startCount} ${agent.index} ${of}`;
    this.given.add(keyAt(step));
    const begun = this.begun.get(index);
    const kept = begun?.startCount === startCount ? (begun.kept.get(agent.index) ?? 0) : 0;
    if (kept > 0 && step === kept && !this.given.has(keyAt(kept - 1)))
      this.violate(
        world,
        `${labelOf(agent.asked)}: ${spec.name} has restarted and does not resend the last result`,
      );
  }

  private checkState(world: World, machine: Machine, reported: AgentState): void {
    const agent = world.owners.agentOf({
      origin: reported.owner,
      originBoot: reported.ownerBoot,
      n: reported.n,
    });
    if (agent === null) return;
    this.checked++;
    const kept = recordOn(machine, keyOf(world, agent));
    const say = (what: string): void =>
      this.violate(world, `${labelOf(agent.asked)}: ${machine.spec.name} wrongly reports that ${what}`);
    const isBehind = reported.state === BEGUN && reported.step <= (kept?.results.length ?? 0);
    if (isBehind && isSilent(world, machine, reported)) return;
    if (kept === null || kept.state !== reported.state || kept.results.length !== reported.step) {
      say('the agent is in a state that is not on its disk');
      return;
    }
    if (reported.spentTokens !== kept.spentTokens)
      say(`the agent has spent ${reported.spentTokens} tokens (its disk says ${kept.spentTokens})`);
    const wrong = findUnjustifiedState(world, machine, agent, reported, this.asked.get(agent.index));
    if (wrong !== null) say(wrong);
  }
}

/** Returns true if the host is waiting for a checkpoint write, which may already have reached the disk. */
function isSilent(world: World, machine: Machine, { owner, ownerBoot, n }: AgentState): boolean {
  const agent = machine.node.agents?.agents.get(ownPeerOf(world, machine, owner), ownerBoot, n);
  return agent !== undefined && agent.storing !== 0;
}

/** Returns true if the pod owner's consent may have been withdrawn, vetoed, voided, suspended or limited, or may have expired. */
export function mayHaveEnded(
  world: World,
  { pod, proposer, withdrawAskedUs, rounds, pattern, wanted }: ConsentFlow,
  wallUs: number,
): boolean {
  const ends = [pattern?.terms.untilWallUs, ...rounds.map(({ decided }) => decided?.untilWallUs)];
  return (
    withdrawAskedUs < Infinity ||
    mayBeSuspended(world, pod) ||
    mayBeLocked(world, proposer, 0) ||
    wanted.uses > 0 ||
    rounds.some(({ decided }) => mayBeVoid(world, (pattern?.terms ?? decided)?.wallUs ?? Infinity)) ||
    rounds.some(({ veto }) => veto !== null) ||
    ends.some((untilWallUs) => untilWallUs !== undefined && wallUs + CLOCKS_APART_US >= untilWallUs)
  );
}

/** Returns a description of the agent's reported final state if that state has no valid cause, or else null. */
function findUnjustifiedState(
  world: World,
  machine: Machine,
  { consentFlows, plan: { plan, consent } }: OwnedAgent,
  { state, code, step, steps, spentTokens, leftUs }: AgentState,
  asked = { isStopped: false, isRevoked: false },
): string | null {
  const { wallUs } = world.stepper.clockOf(machine);
  switch (state) {
    case DONE:
      return step === plan.steps.length && steps === step ? null : `the agent is done after ${step} steps`;
    case STOPPED:
      return asked.isStopped ? null : 'the owner stopped the agent';
    case REVOKED: {
      const isOver = wallUs >= Math.min(consent?.untilWallUs ?? 0, plan.untilWallUs);
      const isShut = consentFlows.some((flow) => mayHaveEnded(world, flow, wallUs));
      if (code === CONSENT_REQUIRED && (isOver || isShut)) return null;
      return asked.isRevoked ? null : 'consent for the agent was withdrawn';
    }
    case EXHAUSTED: {
      const next = plan.steps[step];
      const isSpent = spentTokens + next.contextTokens + next.maxTokens > plan.budgetTokens;
      return isSpent || leftUs === 0 || wallUs >= plan.untilWallUs
        ? null
        : 'the agent has exhausted its token or time budget';
    }
    case FAILED:
      return code === 0 ? 'the agent failed with no error code' : null;
    default:
      return null;
  }
}
