import type { Envelope } from '../../../core/kernel/envelope.ts';
import { AGENT, REFUSED, STORE, type Refused, type Store } from '../../../core/schema/kinds.ts';
import type { OwnedAgent } from '../../people/owned-agent.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { keyOf, recordOn } from './plan-execution.ts';
import { mayBeShut } from './status-reports.ts';
import { isHonest, SECOND_US } from '../support/node-conditions.ts';
import { Invariant, isCovered, labelOf } from '../invariant.ts';

/** On the wire. */
const [NO_CAPABLE_NODE, NO_ELIGIBLE_NODE, OVERLOADED, DEADLINE_EXCEEDED, CONSENT_REQUIRED] = [1, 2, 3, 4, 7];
const BEGUN = 0;
/** R5.3-3: clocks differ by so much at most. */
const SKEW_US = 30_000_000;
/** An agent that has ended is forgotten within so long of when it may be. */
const FORGOTTEN_US = 180 * SECOND_US;

/** R4-6, by the plan that its owner has made. */
export class AgentsAdmitted extends Invariant {
  readonly name = 'agents-admitted';
  override readonly subject = 'agents';
  readonly promise =
    'a host takes on an agent unless consent, time, region, models or room speak against it, and has a time to look after each that it has';
  readonly watches = { handled: [AGENT], sent: [REFUSED, STORE], ticks: true } as const;
  /** The host that is asked in this event for an agent that it does not know, and the errors that are true of it. */
  private asked: {
    readonly event: number;
    readonly agent: OwnedAgent;
    readonly causes: readonly number[];
  } | null = null;

  override onHandled(world: World, envelope: Envelope): void {
    const [asker, host] = [world.machines[envelope.from], world.machines[envelope.to]];
    const agent = world.owners.agentOf(envelope);
    if (agent === null || asker?.adversary !== null || !isHonest(host) || host.spec.compute === null) return;
    if (recordOn(host, keyOf(world, agent)) === null)
      this.asked = { event: world.events, agent, causes: causesOf(world, host, agent) };
  }

  override onSent(world: World, { kind, from, body }: Envelope): void {
    if (this.asked?.event !== world.events) return;
    const { agent, causes } = this.asked;
    const host = world.machines[from];
    const say = (what: string): void =>
      this.violate(world, `${labelOf(agent.asked)}: ${host.spec.name} ${what}`);
    this.checked++;
    if (kind === STORE) {
      if (causes.length > 0 && (body as Store).writes.some(({ key }) => key === keyOf(world, agent)))
        say(`takes it on, and was to refuse it with error ${causes[0]}`);
      return;
    }
    const { code } = body as Refused;
    const { wallUs } = world.stepper.clockOf(host);
    const isDoubtful =
      (code === CONSENT_REQUIRED && agent.consentFlows.some((flow) => mayBeShut(flow, wallUs))) ||
      (code === NO_CAPABLE_NODE && host.node.models !== null);
    const isOfHost = code <= DEADLINE_EXCEEDED || code === CONSENT_REQUIRED;
    if (isOfHost && !isDoubtful && !causes.includes(code)) say(`refuses it with error ${code}, for no cause`);
  }

  override onTick(world: World): void {
    if (world.owners.agents.length === 0) return;
    for (const machine of world.machines) {
      const { agents: host, config, wakeAtUs } = machine.node;
      if (host === null || host.agents.size === 0 || !isHonest(machine)) continue;
      this.checked++;
      const { silenceUs, rememberUs } = config.parameters;
      const dueUs = Math.max(wakeAtUs, host.agents.deadlines.nextUs) - world.stepper.clockOf(machine).monoUs;
      // Who waits for its disk goes on when that answers.
      const isUntimed = host.agents.entries().some(({ state, storing, isChanged }) => {
        const isAtWork = state === BEGUN || isChanged;
        return (
          storing === 0 &&
          dueUs > (isAtWork ? Math.max(silenceUs, SECOND_US) + SECOND_US : rememberUs + FORGOTTEN_US)
        );
      });
      if (isUntimed || wakeAtUs > host.agents.deadlines.nextUs)
        this.violate(world, `${machine.spec.name} would not look after one of its agents in time`);
    }
  }
}

/** The errors that a host has cause to refuse an agent with. */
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
