/**
 * Recording. `Recorder` watches a world and emits frames, request traces and facts to a `Reel`. `RunFolder` writes them
 * to disk, and `summarize` builds the final summary.
 */
import { OBSERVER } from '../../core/kernel/peers.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { NOTE_OUTCOME, NOTES, type NOTED } from '../../core/schema/kinds.ts';
import { READY } from '../../core/node/node-state.ts';
import { REJECTION_CODES, ERROR_CODES, OK, STAGES, REJECTION_REASONS } from '../../core/schema/outcomes.ts';
import { AgentFacts } from './agent-facts.ts';
import { DecisionWatch } from './decision-watch.ts';
import type { Decisions } from './decisions.ts';
import { DiskReplicas } from './disk-replicas.ts';
import { labelOfFault } from '../faults/faults.ts';
import { Facts } from './facts.ts';
import type {
  Fact,
  Frame,
  FrameHeader,
  NodeState,
  PodTrace,
  RequestTrace,
  RequestTraceStep,
} from './frame.ts';
import { describeByzantine, describeGuarantees, describeSides } from './causes.ts';
import { readGauges } from './gauges.ts';
import { isServing, listServingInputs } from './serving.ts';
import { packCounters } from '../base/serving-counters.ts';
import { timePerToken } from '../base/token-timings.ts';
import type { Machine } from '../world/machine.ts';
import { nameRequest } from '../base/names.ts';
import { endOf, type PodRequest } from '../people/pods/owned-pod.ts';
import { podNamesOf } from '../people/pods/pod-names.ts';
import { PodTraces } from './pod-traces.ts';
import { PodAccesses } from './pod-accesses.ts';
import { findLostSessions, MembershipViews } from '../checks/membership-view.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { timeToFirstToken, type UserRequest } from '../people/users/user-request.ts';
import type { WorldEvent } from '../base/world-events.ts';
import type { Watcher, World } from '../world/world.ts';
import { refusalOf } from '../../core/schema/notes.ts';
import { reasonField } from '../../core/wording/reason.ts';

export const FRAME_PERIOD_US = 1_000_000;

const OPEN = 'OPEN';

/** Receives the recording of a run: one frame per second, one trace per request, and notable events (facts). */
export interface Reel {
  frame(frame: Frame): void;
  story(trace: RequestTrace): void;
  fact(fact: Fact): void;
  /** Receives the trace of a pod request. */
  podStory?(trace: PodTrace): void;
  /** Receives the governance history at the end of the run, if any cluster has governance. */
  decisions?(decisions: Decisions): void;
}

/** Records a run for the dashboard: one frame per second and one trace per request. It never modifies the world. */
export class Recorder implements Watcher {
  private readonly reel: Reel;
  private readonly steps = new Map<number, RequestTraceStep[]>();
  private outcomes: Record<string, number> = {};
  private podsEnded: Record<string, number> = {};
  private served = { local: 0, cluster: 0, federation: 0 };
  private readonly lastTraffic: Float64Array;
  private readonly lastLost: Float64Array;
  private readonly views = new MembershipViews();
  private readonly facts: Facts;
  private readonly agents: AgentFacts;
  private readonly podUses: PodAccesses;
  private readonly diskCopies: DiskReplicas | null;
  private readonly podTraces: PodTraces | null;
  private readonly decisions: DecisionWatch | null;
  /** Defined only if the scenario has pods, so that other runs avoid the cost. */
  readonly onHandled?: NonNullable<Watcher['onHandled']>;

  constructor(scenario: ResolvedScenario, reel: Reel) {
    this.reel = reel;
    const tell = (fact: Fact): void => {
      this.diskCopies?.hear(fact);
      reel.fact(fact.timeUs < 0 ? { ...fact, timeUs: 0 } : fact);
    };
    this.diskCopies = scenario.pods === undefined ? null : new DiskReplicas(tell);
    this.facts = new Facts(tell);
    this.agents = new AgentFacts(tell);
    this.podUses = new PodAccesses(tell);
    const traces = scenario.pods === undefined ? null : new PodTraces((trace) => reel.podStory?.(trace));
    this.podTraces = traces;
    if (traces !== null) this.onHandled = (world, envelope) => traces.onHandled(world, envelope);
    const isDeciding = scenario.clusters.some(({ governance }) => governance !== undefined);
    this.decisions = isDeciding ? new DecisionWatch() : null;
    const links = scenario.clusters.length * scenario.clusters.length;
    this.lastTraffic = new Float64Array(links);
    this.lastLost = new Float64Array(links);
  }

  onNoted(world: World, envelope: Envelope<typeof NOTED>): void {
    const body = envelope.body;
    if (envelope.to !== OBSERVER) return;
    if (body.note > NOTE_OUTCOME) {
      this.facts.onNoted(world, envelope);
      return;
    }
    const request = world.users.requestOf(envelope);
    if (request === null || request.code >= 0) return;
    let steps = this.steps.get(request.index);
    if (steps === undefined) this.steps.set(request.index, (steps = []));
    steps.push({
      timeUs: world.nowUs,
      node: nameOf(world, envelope.from),
      what: NOTES[body.note] as RequestTraceStep['what'],
      stage: STAGES[body.stage],
      about: body.chosen === envelope.from ? null : nameOf(world, body.chosen),
      refusal: refusalOf(body),
      struck: body.rejected.map(({ peer, cluster, reason }) => ({
        node: nameOf(world, peer),
        cluster,
        reason: REJECTION_REASONS[reason],
        code: REJECTION_CODES[reason],
      })),
    });
  }

  onSent(world: World, envelope: Envelope): void {
    this.podUses.onSent(world, envelope);
    this.podTraces?.onSent(world, envelope);
  }

  onAnnounced(world: World, event: WorldEvent, subject: string): void {
    this.facts.onAnnounced(world, event, subject);
    if (event === 'node.ready') this.diskCopies?.onReady(world, subject);
  }

  onEnded(world: World, request: UserRequest): void {
    const outcome = ERROR_CODES[request.code];
    this.outcomes[outcome] = (this.outcomes[outcome] ?? 0) + 1;
    if (request.code === OK) this.served[STAGES[request.answer!.stage]]++;
    const steps = this.steps.get(request.index) ?? [];
    this.steps.delete(request.index);
    this.reel.story(traceOf(world, request, steps));
  }

  /** Must be called at the end of the run. Emits the requests that are still open. */
  close(world: World): void {
    for (const request of world.users.openRequests())
      this.reel.story(traceOf(world, request, this.steps.get(request.index) ?? []));
    this.podTraces?.close(world);
    this.decisions?.look(world);
    if (this.decisions !== null) this.reel.decisions?.(this.decisions.decisions);
  }

  onPodEnded(world: World, request: PodRequest): void {
    this.podTraces?.onEnded(world, request);
    const how = endOf(request);
    this.podsEnded[how] = (this.podsEnded[how] ?? 0) + 1;
  }

  /** Must be called once per frame period. */
  takeFrame(world: World): void {
    this.agents.look(world);
    this.diskCopies?.look(world);
    const behind = this.decisions?.look(world);
    const { scenario, tally } = world;
    const traffic: [number, number, number, number][] = [];
    const count = scenario.clusters.length;
    for (let i = 0; i < count * count; i++) {
      const sent = tally.traffic[i] - this.lastTraffic[i];
      const lost = tally.untransmitted[i] - this.lastLost[i];
      if (sent > 0) traffic.push([Math.floor(i / count), i % count, sent, lost]);
    }
    this.lastTraffic.set(tally.traffic);
    this.lastLost.set(tally.untransmitted);
    const quarantined = world.machines
      .filter(({ isUp, node }) => isUp && node.pods?.isQuarantined === true)
      .map(({ index }) => index);
    this.reel.frame({
      timeUs: world.nowUs,
      states: world.machines.map(stateOf),
      loads: world.machines.map(({ isUp, node }) => (isUp ? (node.compute?.jobs.length ?? 0) : 0)),
      ...readGauges(world),
      ...(isServing(scenario) ? { serving: world.serving.read().map(packCounters) } : {}),
      cuts: world.network.links.flatMap((link, i): [number, number][] =>
        link?.harms.some(({ isFullCut }) => isFullCut) === true ? [[Math.floor(i / count), i % count]] : [],
      ),
      ...this.views.take(world),
      silent: findLostSessions(world),
      ...(behind === undefined ? {} : { behind }),
      ...(quarantined.length === 0 ? {} : { quarantined }),
      traffic,
      outcomes: this.outcomes,
      servedBy: this.served,
      open: world.users.open,
      ...(scenario.pods === undefined ? {} : { podsEnded: this.podsEnded }),
    });
    this.outcomes = {};
    this.podsEnded = {};
    this.served = { local: 0, cluster: 0, federation: 0 };
  }
}

/** Returns the recording header for a scenario, as `RunFolder` needs it. */
export function headerOf(scenario: ResolvedScenario): FrameHeader {
  return {
    format: 1,
    source: 'run',
    name: scenario.name,
    about: scenario.about,
    seed: scenario.seed,
    durationUs: scenario.durationUs,
    periodUs: FRAME_PERIOD_US,
    regions: scenario.regions,
    clusters: scenario.clusters.map(({ name, label, region }) => ({ name, label, region })),
    nodes: scenario.nodes.map((node) => ({
      name: node.name,
      cluster: node.cluster,
      region: node.region,
      types: node.types,
      trust: Math.min(node.claimedTrust, node.attestedTrust),
      claimedTrust: node.claimedTrust,
      attestedTrust: node.attestedTrust,
      models: node.installedModels,
      ...(node.isAdmitted === false ? { isAdmitted: false as const } : {}),
    })),
    peerings: scenario.peerings.map(({ between }) => between),
    ...(scenario.pods === undefined
      ? {}
      : { pods: podNamesOf(scenario.pods), copiesOfPods: scenario.parameters.podCopies }),
    models: scenario.models.map(({ name }) => name),
    ...(isServing(scenario) ? { servingInputs: listServingInputs(scenario) } : {}),
    faults: scenario.faults.map((fault) => ({
      label: labelOfFault(fault),
      kind: fault.kind,
      atUs: fault.atUs,
      untilUs: 'untilUs' in fault ? fault.untilUs : fault.atUs,
      ...(fault.name === undefined ? {} : { name: fault.name }),
      ...(fault.after === undefined ? {} : { isAnchored: true as const }),
      ...describeSides(fault),
    })),
    ...describeByzantine(scenario),
    guarantees: describeGuarantees(scenario),
  };
}

function traceOf(world: World, request: UserRequest, steps: readonly RequestTraceStep[]): RequestTrace {
  const { answer, refused } = request;
  return {
    id: nameRequest(request),
    askedUs: request.askedUs,
    endedUs: request.code < 0 ? world.nowUs : request.endedUs,
    cluster: world.scenario.clusters[request.cluster].name,
    gateway: world.users.gatewayOf(request).spec.name,
    model: request.want.model,
    regions: request.want.allowedRegions,
    contextTokens: request.want.contextTokens,
    generatedTokens: answer?.generatedTokens ?? null,
    waitedUs: answer?.queuedUs ?? null,
    computedUs: answer?.computedUs ?? null,
    ...(request.want.isStreamed === true
      ? { firstTokenUs: timeToFirstToken(request), perTokenUs: timePerToken(request) }
      : {}),
    ...(request.cachedTokens ? { cachedTokens: request.cachedTokens } : {}),
    ...(request.isCancelled ? { isCancelled: true } : {}),
    outcome: request.code < 0 ? OPEN : ERROR_CODES[request.code],
    servedBy: answer === null ? null : STAGES[answer.stage],
    server: answer === null ? null : nameOf(world, answer.servedBy),
    detail: refused?.detail ?? '',
    ...reasonField(refused?.reason ?? ''),
    steps,
  };
}

function stateOf(machine: Machine): NodeState {
  if (!machine.isUp) return 'down';
  if (machine.pauses > 0) return 'paused';
  return machine.node.phase === READY ? 'up' : 'starting';
}

function nameOf(world: World, peer: number): string {
  return world.identities.names[peer] ?? 'nobody';
}
