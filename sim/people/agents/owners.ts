import { Digest, hexWord } from '../../../core/kernel/digest.ts';
import type { BodyFor, Kind } from '../../../core/kernel/payload.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { AGENT_USE } from '../../../core/schema/consent-documents.ts';
import type { AgentState, Plan, ProposedPlan } from '../../../core/schema/agent-plan.ts';
import { proposalHash } from '../../../core/consent/agent-proposal.ts';
import { CONSENT_REQUIRED, UNKNOWN_OUTCOME, type ErrorCode } from '../../../core/schema/outcomes.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { ConsentFlow } from '../consent/consent-flow.ts';
import { CONSENT_FLOW_BOOT } from '../consent/consent-requests.ts';
import { EXPONENTIAL_PPM } from '../../engine/exponential.ts';
import type { Machine } from '../../world/machine.ts';
import type { Population } from '../population.ts';
import type { OwnedPod } from '../pods/owned-pod.ts';
import type { ResolvedAgents } from '../../scenario/agents/resolved-agents.ts';
import { drawKeyed, keyOfName, valueAtQuantile } from '../../engine/seeds.ts';
import type { World } from '../../world/world.ts';
import type { OwnedAgent } from './owned-agent.ts';
import { consentTo } from '../consent/signed-consent.ts';
import { forgeConsent } from '../pods/intruders.ts';

const RETRY_US = 3_000_000;
const POLL_US = 5_000_000;
/** Time past an agent's latest possible end after which its owner gives up. */
const GRACE_US = 30_000_000;
/** Deadline for an agent to start. */
const BEGIN_US = 20_000_000;
/** Extra time to start if other people's consent is needed. */
const ASKING_US = 70_000_000;
const LATEST_INTERRUPTION_US = 10_000_000;
const BYTES_PER_TOKEN = 4;
/** The first sampling key of the agents that start outside their group's arrivals. */
const EXTRA_AGENTS = 2 ** 30;
const NO_AGENTS: readonly OwnedAgent[] = [];

/** Salts for an agent's random samples. */
const GAP = 1;
const WHO = 2;
const FATE = 3;
const WHEN = 4;
const WHICH = 5;

/**
 * Simulates people who run agents (R4-6). Their arrivals depend only on the seed. Even schedule slots start a group's
 * next agent, and odd ones poll an agent.
 */
export class Owners implements Population {
  readonly agents: OwnedAgent[] = [];
  open = 0;
  readonly firstPeer: Peer;
  private readonly world: World;
  private readonly groups: readonly Group[];
  private readonly byOwner = new Map<Peer, { readonly group: number; readonly agents: OwnedAgent[] }>();
  private readonly offset: number;

  constructor(world: World) {
    this.world = world;
    this.firstPeer = world.identities.names.length;
    this.offset = world.members.offsetOf('agents');
    this.groups = (world.scenario.agents ?? []).map((agents, i) => {
      const cluster = world.scenario.clusters.findIndex(({ name }) => name === agents.cluster);
      const owners = Array.from({ length: agents.people }, (_, k) =>
        world.members.enlist('agents', cluster, `owner ${k} of ${agents.cluster}, agents ${i}`),
      );
      for (const owner of owners) this.byOwner.set(owner, { group: i, agents: [] });
      const region = world.regionOf(world.scenario.clusters[cluster].region);
      const root = drawKeyed(world.roots.users, keyOfName(`agents of ${agents.cluster}`), i);
      return { agents, owners, cluster, region, root, asked: 0 };
    });
  }

  start(): void {
    this.groups.forEach((group, i) => {
      if (this.world.owns(group)) this.scheduleNext(group, i, 0, group.agents.fromUs);
    });
  }

  in(cluster: number): Peer[] {
    return this.groups.flatMap((group) => (group.cluster === cluster ? group.owners : []));
  }

  regionOf(owner: Peer): number {
    return this.groups[this.byOwner.get(owner)!.group].region;
  }

  clusterOf(owner: Peer): number {
    return this.groups[this.byOwner.get(owner)!.group].cluster;
  }

  gatewayOf({ owner, group, gateway }: OwnedAgent): Machine {
    return this.world.client.gatewayOf(owner, this.groups[group].cluster, gateway);
  }

  agentOf({ origin, originBoot, n }: Pick<Envelope, 'origin' | 'originBoot' | 'n'>): OwnedAgent | null {
    if (originBoot === CONSENT_FLOW_BOOT) return null;
    return this.agentsOf(origin)[n - this.offset - 1] ?? null;
  }

  agentsOf(person: Peer): readonly OwnedAgent[] {
    return this.byOwner.get(person)?.agents ?? NO_AGENTS;
  }

  /** Starts an extra agent for a person, if they are one of these owners. */
  tryAgain(person: Peer): void {
    const group = this.byOwner.get(person)?.group;
    if (group !== undefined) this.launch(group, EXTRA_AGENTS + this.agents.length, person);
  }

  act(slot: number): void {
    if ((slot & 1) === 0) this.begin(slot >> 1);
    else this.look(this.agents[slot >> 1], slot);
  }

  receive(envelope: Envelope): void {
    if (envelope.originBoot === CONSENT_FLOW_BOOT) {
      this.world.consentFlows.receive(envelope);
      return;
    }
    if (envelope.kind === kinds.AGENTS_FOUND) {
      for (const state of envelope.body.agents) {
        const agent = this.agentOf({ origin: state.owner, originBoot: state.ownerBoot, n: state.n });
        if (agent !== null) this.hear(agent, state);
      }
      return;
    }
    const agent = this.agentOf(envelope);
    if (agent === null) return;
    agent.lastHeardUs = this.world.nowUs;
    if (envelope.kind === kinds.AGENT_STATE) this.hear(agent, envelope.body);
    else if (envelope.kind === kinds.STEP_RESULT) {
      const { step, answer } = envelope.body;
      // The host may resend a result after a crash.
      agent.results[step] ??= answer;
      this.finish(agent);
    } else if (envelope.kind === kinds.REFUSED && agent.state === null && agent.endedUs === 0) {
      agent.refusal = envelope.body.detail;
      this.end(agent, envelope.body.code);
    }
  }

  /** Fails over to the next gateway. A start is resent only if all earlier attempts were refused, or the agent might run twice. */
  onConnectionRefused(envelope: Envelope): void {
    if (envelope.originBoot === CONSENT_FLOW_BOOT) this.world.consentFlows.onConnectionRefused(envelope);
    const agent = this.agentOf(envelope);
    if (agent === null || agent.endedUs > 0) return;
    agent.gateway++;
    if (agent.state !== null) return;
    const count = this.world.client.countGateways(this.groups[agent.group].cluster);
    if (agent.attempt === agent.gateway && agent.gateway < count) this.say(agent, kinds.AGENT, agent.plan);
    else this.end(agent, UNKNOWN_OUTCOME);
  }

  /** Has all owners in a cluster stop their agents, revoke consent, or query the agents and their first results. */
  order(cluster: number, what: 'stopAgents' | 'revokeAgents' | 'askAgents'): void {
    for (const agent of this.agents) {
      if (this.groups[agent.group].cluster !== cluster || agent.endedUs > 0 || agent.isAsking) continue;
      const isAtWork = agent.state?.state === 0;
      if (what !== 'askAgents') {
        agent.interruption = what === 'stopAgents' ? 'stop' : 'revoke';
        agent.interruptsAfterUs = 0;
        if (isAtWork) this.interrupt(agent);
      } else if (isAtWork) {
        this.say(agent, kinds.AGENTS, {});
        this.say(agent, kinds.STEP, { host: agent.host, step: 0 });
      }
    }
  }

  private interrupt(agent: OwnedAgent): void {
    agent.stopAskedUs = Math.min(agent.stopAskedUs, this.world.nowUs);
    agent.interruptedUs[agent.interruption === 'revoke' ? 'revoke' : 'stop'] ??= this.world.nowUs;
    this.say(agent, kinds.AGENT_STOP, { host: agent.host, isRevoked: agent.interruption === 'revoke' });
  }

  private begin(i: number): void {
    const group = this.groups[i];
    const n = group.asked++;
    const who = Math.floor((drawKeyed(group.root, n, WHO) * group.owners.length) / 4294967296);
    this.launch(i, n, group.owners[who]);
    this.scheduleNext(group, i, n + 1, this.world.nowUs);
  }

  private launch(i: number, n: number, owner: Peer): void {
    const group = this.groups[i];
    const draw = (what: number): number => drawKeyed(group.root, n, what);
    const earlier = this.byOwner.get(owner)!.agents;
    const { stoppedPpm, revokedPpm, unaskedPpm, budgetUs } = group.agents;
    const fatePpm = (draw(FATE) * 1_000_000) / 4294967296;
    const isUnasked = fatePpm < unaskedPpm;
    const isStopped = !isUnasked && fatePpm < unaskedPpm + stoppedPpm;
    const isRevoked = !isUnasked && !isStopped && fatePpm < unaskedPpm + stoppedPpm + revokedPpm;
    const pods = this.podsFor(group, n);
    const plan = this.planOf(group, owner, draw, !isUnasked, pods);
    const consentFlows = isUnasked ? [] : pods.map((pod) => this.askFor(pod, owner, plan));
    const { minTrust, allowedRegions, steps } = plan.plan;
    const agent: OwnedAgent = {
      index: this.agents.length,
      owner,
      n: this.offset + earlier.length + 1,
      group: i,
      plan,
      isConsented: !isUnasked,
      consentFlows,
      isAsking: consentFlows.length > 0,
      asked: {
        agent: this.agents.length,
        label: `agent a${this.agents.length + 1}`,
        cluster: group.cluster,
        want: { model: steps[0].model, minTrust, allowedRegions },
      },
      askedUs: this.world.nowUs,
      interruption: isStopped ? 'stop' : isRevoked ? 'revoke' : 'none',
      interruptsAfterUs: Math.floor((draw(WHEN) * Math.min(budgetUs, LATEST_INTERRUPTION_US)) / 4294967296),
      stopAskedUs: Infinity,
      interruptedUs: {},
      haltedUs: 0,
      gateway: 0,
      attempt: 0,
      lastHeardUs: this.world.nowUs,
      begunUs: 0,
      host: -1,
      state: null,
      results: [],
      endedUs: 0,
      code: -1,
      refusal: '',
    };
    this.agents.push(agent);
    earlier.push(agent);
    this.open++;
    if (!agent.isAsking) this.say(agent, kinds.AGENT, plan);
    this.scheduleLook(agent, RETRY_US);
  }

  /** Samples the non-empty pods that an agent will read. */
  private podsFor({ agents, cluster, root }: Group, n: number): OwnedPod[] {
    const { podOwners } = this.world;
    const left = podOwners.pods.filter((pod) => podOwners.isFilled(pod, cluster));
    const chosen: OwnedPod[] = [];
    while (chosen.length < (agents.pods ?? 0) && left.length > 0) {
      const at = Math.floor((drawKeyed(root, n, WHICH + chosen.length) * left.length) / 4294967296);
      chosen.push(...left.splice(at, 1));
    }
    return chosen;
  }

  private askFor(pod: OwnedPod, owner: Peer, { plan }: Plan): ConsentFlow {
    const { identities, consentFlows, podOwners } = this.world;
    const { untilWallUs } = plan;
    const hash = proposalHash(identities, plan);
    const consent = podOwners.consentOf(pod);
    return consentFlows.begin(pod, owner, consent, { use: AGENT_USE, plan: hash, untilWallUs });
  }

  /** Starts an agent once all pod owners have consented, or ends it if one has refused. */
  private hearOwners(agent: OwnedAgent): void {
    if (agent.consentFlows.some(({ state }) => state === 'refused')) this.end(agent, CONSENT_REQUIRED);
    else if (agent.consentFlows.every(({ state }) => state === 'permitted')) {
      agent.isAsking = false;
      const permissions = agent.consentFlows.map(({ pod, permission }) => ({
        pod: pod.id,
        permission: permission!,
      }));
      agent.plan = { ...agent.plan, permissions } as Plan;
      agent.lastHeardUs = this.world.nowUs;
      this.say(agent, kinds.AGENT, agent.plan);
    }
  }

  private planOf(
    group: Group,
    owner: Peer,
    draw: (what: number) => number,
    consents: boolean,
    touched: readonly OwnedPod[],
  ): Plan {
    const { steps, contextTokens, maxTokens, budgetTokens, budgetUs, minTrust, allowedRegions } =
      group.agents;
    const name = `${hexWord(draw(WHO))}${hexWord(draw(FATE))}`;
    const wallUs = WALL_EPOCH_US + this.world.nowUs;
    const sizeBytes = contextTokens * BYTES_PER_TOKEN;
    const beginUs = BEGIN_US + (touched.length > 0 ? ASKING_US : 0);
    const plan: ProposedPlan = {
      proposal: { hash: `proposal-${name}`, sizeBytes: 1_000, keyId: 0 },
      steps: steps.map((model, i) => ({
        model,
        prompt: i === 0 ? { hash: `task-${name}`, sizeBytes, keyId: 0 } : null,
        contextTokens,
        maxTokens,
        pods: touched.map((pod) => ({ owner: pod.owner, number: pod.number })),
      })),
      minTrust,
      allowedRegions: allowedRegions as string[],
      budgetTokens,
      budgetUs,
      untilWallUs: wallUs + beginUs + 2 * budgetUs,
      ...(group.agents.encryptResults === true ? { resultKey: `result-key-${name}` } : {}),
    };
    return {
      plan,
      consent: consents
        ? consentTo(this.world.identities, owner, plan)
        : forgeConsent(this.world.identities, owner, plan, draw(WHEN)),
      permissions: [],
      beginByWallUs: wallUs + beginUs,
    };
  }

  private hear(agent: OwnedAgent, state: AgentState): void {
    agent.lastHeardUs = this.world.nowUs;
    if (agent.endedUs > 0) return;
    if (agent.state === null) {
      agent.begunUs = this.world.nowUs;
      agent.host = state.host;
    }
    // Ignore reordered updates: the step only increases, and a final state is permanent.
    const isOld = agent.state !== null && (agent.state.state !== 0 || state.step < agent.state.step);
    if (!isOld) agent.state = state;
    if (state.state !== 0) agent.haltedUs ||= this.world.nowUs;
    this.finish(agent);
  }

  /** Ends the agent once it has finished and all its results have arrived. */
  private finish(agent: OwnedAgent): void {
    const { state, results } = agent;
    if (state === null || state.state === 0 || agent.endedUs > 0) return;
    for (let step = 0; step < state.step; step++) if (results[step] === undefined) return;
    this.end(agent, state.code);
  }

  /** Polls an agent: retries, interrupts, fetches missing results or times out. */
  private look(agent: OwnedAgent, slot: number): void {
    if (agent.endedUs > 0) return;
    const { nowUs } = this.world;
    const { plan } = agent;
    const beginUs = BEGIN_US + (agent.consentFlows.length > 0 ? ASKING_US : 0);
    const givesUpUs = agent.askedUs + beginUs + 2 * plan.plan.budgetUs + GRACE_US;
    const neverBegan = agent.state === null && nowUs > agent.askedUs + beginUs + GRACE_US;
    if (nowUs >= givesUpUs || neverBegan) {
      this.end(agent, UNKNOWN_OUTCOME);
      return;
    }
    let again = POLL_US;
    if (agent.isAsking) {
      this.hearOwners(agent);
      again = RETRY_US;
    } else if (agent.state === null) {
      if (nowUs - agent.lastHeardUs >= RETRY_US) this.say(agent, kinds.AGENT, plan);
      again = RETRY_US;
    } else if (agent.state.state !== 0) {
      this.fetch(agent, agent.state.step);
      again = RETRY_US;
    } else if (agent.interruption !== 'none' && nowUs >= agent.begunUs + agent.interruptsAfterUs) {
      this.interrupt(agent);
      again = RETRY_US;
    } else this.say(agent, kinds.AGENTS, {});
    this.world.schedulePlan(this, nowUs + again, agent.owner, slot);
  }

  private fetch(agent: OwnedAgent, steps: number): void {
    for (let step = 0; step < steps; step++)
      if (agent.results[step] === undefined) this.say(agent, kinds.STEP, { host: agent.host, step });
  }

  private say<K extends Kind>(agent: OwnedAgent, kind: K, body: BodyFor<K>): void {
    this.world.client.say(agent.owner, this.groups[agent.group].cluster, agent, kind, body);
  }

  private end(agent: OwnedAgent, code: ErrorCode): void {
    agent.code = code;
    agent.endedUs = this.world.nowUs;
    this.open--;
    // Outcomes are summed into the digest, so their order does not matter.
    const mark = new Digest().word(this.world.keyOf(agent.owner)).integer(agent.n).word(code);
    mark
      .word(agent.state?.state ?? -1)
      .word(agent.results.length)
      .integer(this.world.nowUs);
    this.world.users.digest.add(mark.high, mark.low);
  }

  private scheduleLook(agent: OwnedAgent, afterUs: number): void {
    this.world.schedulePlan(this, this.world.nowUs + afterUs, agent.owner, 2 * agent.index + 1);
  }

  private scheduleNext(group: Group, i: number, n: number, afterUs: number): void {
    const { meanGapUs, untilUs } = group.agents;
    const gapPpm = valueAtQuantile(EXPONENTIAL_PPM, drawKeyed(group.root, n, GAP));
    const atUs = afterUs + Math.floor((gapPpm * meanGapUs) / 1_000_000);
    if (atUs < untilUs) this.world.schedulePlan(this, atUs, group.owners[0], 2 * i);
  }
}

interface Group {
  readonly agents: ResolvedAgents;
  readonly owners: readonly Peer[];
  readonly cluster: number;
  readonly region: number;
  readonly root: number;
  asked: number;
}
