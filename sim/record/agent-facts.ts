import { AGENT_STATES } from '../../core/schema/agent-plan.ts';
import { ERROR_CODES } from '../../core/schema/outcomes.ts';
import type { Fact } from './frame.ts';
import type { OwnedAgent } from '../people/agents/owned-agent.ts';
import type { World } from '../world/world.ts';
import { explain, reasonField } from '../../core/wording/reason.ts';

const CONSENTS = { open: 'has not answered', permitted: 'consents', refused: 'does not consent' } as const;

/** Polls the agents, as their owners see them, and emits a fact for each change. */
export class AgentFacts {
  private readonly tell: (fact: Fact) => void;
  private readonly reported: string[] = [];
  /** All agents before this index have ended and been reported. */
  private firstOpen = 0;

  constructor(tell: (fact: Fact) => void) {
    this.tell = tell;
  }

  look(world: World): void {
    const { agents } = world.owners;
    for (let i = this.firstOpen; i < agents.length; i++) {
      const fact = factOf(world, agents[i]);
      const text = JSON.stringify([fact.what, fact.about, fact.why, fact.others]);
      if (this.reported[i] !== text) this.tell(fact);
      this.reported[i] = text;
      if (i === this.firstOpen && agents[i].endedUs > 0) this.firstOpen++;
    }
  }
}

function factOf(world: World, agent: OwnedAgent): Fact {
  const { names } = world.identities;
  const { state, isAsking, endedUs, code, consentFlows, host, index } = agent;
  const subject = `a${index + 1}`;
  const plain = { timeUs: world.nowUs, node: names[agent.owner], sort: 'agent', subject, level: 0 } as const;
  const owners = consentFlows.map(({ pod, state }) => ({
    node: pod.name,
    region: '',
    reason: CONSENTS[state],
  }));
  if (state !== null) {
    const { step, steps, detail } = state;
    const why = `${step} of ${steps} steps done${state.code > 0 ? `, ${ERROR_CODES[state.code]}` : ''}`;
    const what = `agent-${AGENT_STATES[state.state]}`;
    return {
      ...plain,
      what,
      about: names[host] ?? null,
      why: detail === '' ? why : `${why}: ${explain(detail)}`,
      ...reasonField(detail),
      others: [],
    };
  }
  if (endedUs > 0)
    return { ...plain, what: 'agent-refused', about: null, why: ERROR_CODES[code], others: owners };
  if (isAsking) return { ...plain, what: 'agent-asking', about: null, why: '', others: owners };
  return {
    ...plain,
    what: 'agent-sent',
    about: world.owners.gatewayOf(agent).spec.name,
    why: '',
    others: [],
  };
}
