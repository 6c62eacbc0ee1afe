import { SECOND_US } from '../../../core/kernel/time.ts';
import { MIN_CONSENT_PEOPLE } from '../../scenario/pods/resolve-pods.ts';
import type { AgentWorkload } from '../../scenario/agents/resolved-agents.ts';
import type { PodWorkload, ResolvedConsent } from '../../scenario/pods/resolved-pods.ts';
import type { ResolvedScenario, ResolvedStreaming, ResolvedWorkload } from '../../scenario/resolved.ts';
import { createRoots, drawKeyed } from '../../engine/seeds.ts';
import { randomStream, STREAM_KEYS } from '../base/random-streams.ts';

/** Behaviour that overrides the scenario's settings for all groups of people. */
export interface Habits {
  readonly askHabits?: Pick<ResolvedWorkload, 'meanGapUs' | 'deadlineUs'>;
  /** The share of each group's rate that one of its users sends. */
  readonly floodPpm?: number;
  readonly streaming?: ResolvedStreaming;
  readonly chatHabits?: Required<Pick<ResolvedWorkload, 'maxTokens' | 'conversationsPpm'>>;
  readonly podHabits?: PodWorkload;
  readonly agentHabits?: AgentWorkload;
}

const ALL_PPM = 1_000_000;
const PERCENT_PPM = 10_000;
/** Maximum share of pod operations that access other people's pods. */
const MAX_VISITS_PPM = 300_000;

/** Possible mean gaps between a group's requests. The gap is at least half of the scenario's smallest. */
const ASK_GAPS_US = [250_000, 500_000, 1_000_000, 2_000_000, 4_000_000, 8_000_000];
/** Range of request deadlines. */
const SHORTEST_US = 2_000_000;
const LONGEST_US = 10_000_000;
/**
 * Possible mean gaps between agent starts, chosen so that agents queue. The rate may be at most three times the
 * scenario's. If no gap meets that limit, one agent starts every 20 s.
 */
const GAPS_US = [600_000, 1_000_000, 2_500_000, 5_000_000, 10_000_000];
const MAX_RATE_FACTOR = 3;
/** Possible limits on the time until a user cancels. The shortest makes cancellations race with their requests. */
const CANCEL_WITHIN_US = [5_000, 500_000, 3_000_000, 10_000_000];

/**
 * Samples the behaviour of users, agent owners and pod owners. In two thirds of the seeds, pod owners use every consent
 * feature often, and write concurrently with readers and from two devices.
 */
export function drawHabits(scenario: ResolvedScenario, seed: number): Habits {
  const agentHabits = {
    ...drawAgentHabits(scenario, seed),
    ...drawAgentBudgets(scenario, seed),
    ...drawResultEncryption(scenario, seed),
  };
  return {
    ...drawPodHabits(scenario, seed),
    ...(Object.keys(agentHabits).length === 0 ? {} : { agentHabits }),
    ...drawAskHabits(scenario, seed),
    ...drawStreaming(scenario, seed),
    ...drawChatHabits(scenario, seed),
  };
}

/** In half of the seeds, users hold conversations. Their limit on an answer is absent, tight or far too large. */
function drawChatHabits({ workloads }: ResolvedScenario, seed: number): Habits {
  const draw = randomStream(seed, 'chats');
  if (workloads.length === 0 || draw(1) > 0) return {};
  return {
    chatHabits: { maxTokens: [0, 200, 100_000][draw(2)], conversationsPpm: (50 + draw(50)) * PERCENT_PPM },
  };
}

/** In a third of the seeds, most answers stream, so faults hit them midway. Many requests are cancelled, and a few are invalid. */
function drawStreaming({ workloads }: ResolvedScenario, seed: number): Habits {
  const draw = randomStream(seed, 'streams');
  if (workloads.length === 0 || draw(2) > 0) return {};
  const streaming = {
    streamedPpm: (50 + draw(50)) * PERCENT_PPM,
    cancelledPpm: draw(50) * PERCENT_PPM,
    cancelWithinUs: CANCEL_WITHIN_US[draw(CANCEL_WITHIN_US.length - 1)],
    invalidPpm: draw(10) * PERCENT_PPM,
  };
  return { streaming };
}

/** In a quarter of the seeds, users send many requests with short deadlines, so queues fill and deadlines expire. */
function drawAskHabits({ workloads }: ResolvedScenario, seed: number): Habits {
  const draw = randomStream(seed, 'asks');
  if (workloads.length === 0 || draw(3) > 0) return {};
  const leastUs = Math.min(...workloads.map((group) => group.meanGapUs)) / 2;
  const meanGapUs = ASK_GAPS_US.find((gapUs) => gapUs >= leastUs);
  if (meanGapUs === undefined) return {};
  const deadlineUs = SHORTEST_US + draw((LONGEST_US - SHORTEST_US) / SECOND_US) * SECOND_US;
  return { askHabits: { meanGapUs, deadlineUs } };
}

/** In half of the seeds, agents that read pods encrypt their results, and so may read encrypted pods too. */
function drawResultEncryption({ agents = [] }: ResolvedScenario, seed: number): AgentWorkload {
  const readsPods = agents.some(({ pods = 0 }) => pods > 0);
  return readsPods && randomStream(seed, 'agentResults')(1) === 0 ? { encryptResults: true } : {};
}

/** In half of the seeds, agents start so often that their steps queue, and half of them are stopped or revoked. */
function drawAgentHabits({ agents = [] }: ResolvedScenario, seed: number): AgentWorkload {
  const { nemesis } = createRoots(seed);
  if (agents.length === 0 || drawKeyed(nemesis, STREAM_KEYS.agents, 0) % 2 > 0) return {};
  if (agents.some(({ unaskedPpm }) => unaskedPpm > ALL_PPM / 2)) return {};
  const leastUs = Math.min(...agents.map((group) => group.meanGapUs)) / MAX_RATE_FACTOR;
  const meanGapUs = GAPS_US.find((gapUs) => gapUs >= leastUs) ?? 2 * GAPS_US[GAPS_US.length - 1];
  const stoppedPpm = (drawKeyed(nemesis, STREAM_KEYS.agents, 1) % 40) * PERCENT_PPM;
  return { meanGapUs, stoppedPpm, revokedPpm: ALL_PPM / 2 - stoppedPpm };
}

/**
 * In a quarter of the seeds, an agent's token budget is exactly enough for its first few steps, or one token short. In
 * another quarter, its time budget is a few seconds.
 */
function drawAgentBudgets({ agents = [] }: ResolvedScenario, seed: number): AgentWorkload {
  const draw = randomStream(seed, 'agentBudgets');
  const what = draw(3);
  if (agents.length === 0 || what > 1) return {};
  if (what === 0) return { budgetUs: (2 + draw(10)) * SECOND_US };
  const [{ steps, contextTokens, maxTokens }] = agents;
  return { budgetTokens: Math.max(0, (1 + draw(steps.length - 1)) * (contextTokens + maxTokens) - draw(1)) };
}

function drawPodHabits({ pods = [] }: ResolvedScenario, seed: number): Habits {
  const draw = randomStream(seed, 'habits');
  const sharePpm = (mostPercent: number): number => draw(mostPercent) * PERCENT_PPM;
  if (pods.length === 0 || draw(2) === 0) return {};
  const shares = pods.map(
    ({ readsPpm, deletesPpm, rulesPpm, intrusionsPpm }) => readsPpm + deletesPpm + rulesPpm + intrusionsPpm,
  );
  // Leave a share for writes.
  const visitsPpm = Math.min(MAX_VISITS_PPM, Math.floor((ALL_PPM - Math.max(...shares)) / 2));
  const hasThird = pods.every(({ people }) => people >= MIN_CONSENT_PEOPLE);
  const consent: ResolvedConsent = {
    clarifiedPpm: sharePpm(10),
    rejectedPpm: sharePpm(10),
    modifiedPpm: sharePpm(10),
    deferredPpm: sharePpm(10),
    standingPpm: sharePpm(25),
    delegatedPpm: hasThird ? sharePpm(25) : 0,
    emergencyPpm: hasThird ? sharePpm(10) : 0,
    withdrawnPpm: sharePpm(40),
    withinUs: (2 + draw(18)) * SECOND_US,
    vetoedPpm: sharePpm(60),
    ...(draw(2) === 0 ? { uses: 1 + draw(3) } : {}),
    ...(draw(2) === 0 ? { lastsUs: (10 + draw(30)) * SECOND_US } : {}),
  };
  const secondDevicePpm = sharePpm(50);
  const againPpm = sharePpm(60);
  const meanwhilePpm = sharePpm(60);
  const intrusionsPpm = Math.min(sharePpm(10), Math.floor(visitsPpm / 2));
  const others = { visitsPpm, intrusionsPpm, secondDevicePpm, againPpm, meanwhilePpm };
  return { podHabits: { ...others, consent } };
}
