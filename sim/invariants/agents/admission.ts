import { AGENT, REFUSED, RUN, STORE, type Store } from '../../../core/schema/kinds.ts';
import type { OwnedAgent } from '../../people/agents/owned-agent.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { withinModel } from '../fault-model/limits.ts';
import { keyOf, recordOn } from './plan-execution.ts';
import { mayHaveEnded } from './status-reports.ts';
import { isHonest, ownPeerOf, SECOND_US } from '../support/node-conditions.ts';
import { InternalCheck, isCovered, labelOf, type Handled, type Sent } from '../support/invariant.ts';
import {
  BEGUN,
  CONSENT_REQUIRED,
  DEADLINE_EXCEEDED,
  NO_CAPABLE_NODE,
  NO_ELIGIBLE_NODE,
  OVERLOADED,
  SKEW_US,
} from '../support/constants.ts';
import { PerBoot } from '../support/per-boot.ts';

/** Once a host may forget a finished agent, it must do so within this time. */
const FORGOTTEN_US = 180 * SECOND_US;

/** Checks agent admission against the plan that the owner made, and the host's table of agents (R4-6). */
export class AgentAdmissionCheck extends InternalCheck {
  readonly name = 'agents-admitted';
  readonly holds = withinModel('clocks');
  override readonly subject = 'agents';
  readonly promise =
    'a host admits an agent unless consent, deadline, region, models or capacity prevent it, keeps a timer and an attempt count for each agent, and drops its queued step when it ends';
  readonly watches = { handled: [AGENT], sent: [REFUSED, RUN, STORE], ticks: true } as const;
  /** The request for a new agent in the current event, with the error codes that would justify rejecting it. */
  private asked: {
    readonly event: number;
    readonly agent: OwnedAgent;
    readonly causes: readonly number[];
  } | null = null;
  /** Number of runs, keyed by agent and step. */
  private readonly runs = new PerBoot(() => new Map<string, number>());

  override onHandled(world: World, envelope: Handled<AgentAdmissionCheck>): void {
    const asker = world.machines[envelope.from];
    const host = world.machines[envelope.to];
    const agent = world.owners.agentOf(envelope);
    if (agent === null || asker?.adversary !== null || !isHonest(host) || host.spec.compute === null) return;
    if (recordOn(host, keyOf(world, agent)) === null)
      this.asked = { event: world.events, agent, causes: causesOf(world, host, agent) };
  }

  override onSent(world: World, envelope: Sent<AgentAdmissionCheck>): void {
    const { kind, from, to, body } = envelope;
    const host = world.machines[from];
    if (host?.adversary !== null) return;
    if (kind === RUN && from === to) this.checkAttempts(world, host, world.owners.agentOf(envelope));
    if (kind === STORE) this.checkQueue(world, host, body);
    if (kind === RUN || this.asked?.event !== world.events) return;
    const { agent, causes } = this.asked;
    const say = (what: string): void =>
      this.violate(world, `${labelOf(agent.asked)}: ${host.spec.name} ${what}`);
    this.checked++;
    if (kind === STORE) {
      if (causes.length > 0 && body.writes.some(({ key }) => key === keyOf(world, agent)))
        say(`admits the agent but should have rejected it with error ${causes[0]}`);
      return;
    }
    const { code } = body;
    const { wallUs } = world.stepper.clockOf(host);
    const isDoubtful =
      (code === CONSENT_REQUIRED && agent.consentFlows.some((flow) => mayHaveEnded(world, flow, wallUs))) ||
      (code === NO_CAPABLE_NODE && host.node.models !== null);
    const isOfHost = code <= DEADLINE_EXCEEDED || code === CONSENT_REQUIRED;
    if (isOfHost && !isDoubtful && !causes.includes(code))
      say(`rejects the agent with error ${code} without cause`);
  }

  private checkAttempts(world: World, host: Machine, agent: OwnedAgent | null): void {
    if (agent === null) return;
    const run = `${agent.index} ${recordOn(host, keyOf(world, agent))?.results.length}`;
    const runs = (this.runs.of(host).get(run) ?? 0) + 1;
    this.runs.of(host).set(run, runs);
    const tries = host.node.agents?.agents.get(ownPeerOf(world, host, agent.owner), 0, agent.n)?.tries;
    if (tries !== runs)
      this.violate(
        world,
        `${labelOf(agent.asked)}: ${host.spec.name} counts ${tries} attempts for a step that it ran ${runs} times`,
      );
  }

  private checkQueue(world: World, host: Machine, { writes }: Store): void {
    for (const { record } of writes) {
      if (!record?.agent || record.agent.state === BEGUN) continue;
      const { owner, ownerBoot, n } = record.agent;
      const origin = ownPeerOf(world, host, owner);
      const isWaiting = host.node.compute?.jobs.some(
        (job) => !job.isStarted && job.n === n && job.origin === origin && job.originBoot === ownerBoot,
      );
      if (isWaiting === true)
        this.violate(world, `a step is still queued at ${host.spec.name} after the agent has ended`);
    }
  }

  override onTick(world: World): void {
    if (world.owners.agents.length === 0) return;
    for (const machine of world.machines) {
      const { agents: host, config, wakeAtUs } = machine.node;
      if (host === null || host.agents.size === 0 || !isHonest(machine)) continue;
      this.checked++;
      const { silenceUs, rememberUs } = config.parameters;
      const dueUs = Math.max(wakeAtUs, host.agents.deadlines.nextUs) - world.stepper.clockOf(machine).monoUs;
      // An agent with a pending disk write needs no timer: it continues when the write completes.
      const isUntimed = host.agents.entries().some(({ state, storing, isChanged }) => {
        const isAtWork = state === BEGUN || isChanged;
        return (
          storing === 0 &&
          dueUs > (isAtWork ? Math.max(silenceUs, SECOND_US) + SECOND_US : rememberUs + FORGOTTEN_US)
        );
      });
      if (isUntimed || wakeAtUs > host.agents.deadlines.nextUs)
        this.violate(world, `${machine.spec.name} has no timer early enough for one of its agents`);
    }
  }
}

/** Returns the error codes with which the host may reject the agent. */
function causesOf(
  world: World,
  host: Machine,
  { plan: { plan, beginByWallUs }, isConsented }: OwnedAgent,
): number[] {
  const { spec, node } = host;
  const { wallUs } = world.stepper.clockOf(host);
  const lacksModel =
    node.models === null && plan.steps.some(({ model }) => !spec.installedModels.includes(model));
  const causes: [code: number, isSo: boolean][] = [
    [CONSENT_REQUIRED, !isConsented || wallUs >= plan.untilWallUs],
    [DEADLINE_EXCEEDED, wallUs >= beginByWallUs + SKEW_US],
    [NO_ELIGIBLE_NODE, !isCovered(spec.region, plan.allowedRegions)],
    [NO_CAPABLE_NODE, lacksModel],
    [OVERLOADED, (node.agents?.agents.size ?? 0) >= node.config.parameters.maxAgents],
  ];
  return causes.flatMap(([code, isSo]) => (isSo ? [code] : []));
}
