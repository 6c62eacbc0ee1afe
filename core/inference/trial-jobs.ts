/**
 * Trial jobs, which a canary runs if too few requests have reached its new model version (R7.2-4).
 *
 * A trial job has no caller, so it is neither routed nor billed. It takes a slot only if no request needs that slot, and a
 * node runs one at a time.
 */
import { NOBODY } from '../kernel/peers.ts';
import { drainReasonOf } from '../membership/affiliation.ts';
import { isLoaded } from '../models/loading.ts';
import { findVersion } from '../models/model-host.ts';
import { createTally, keysInOrder } from '../models/model-state.ts';
import { lacksEvidence } from '../models/rollout.ts';
import { TRIAL_PROMPT } from '../schema/device-bodies.ts';
import { MAX_DEADLINE_US } from '../schema/request-spec.ts';
import { EXPERIMENTAL } from '../trust/attestation.ts';
import type { Compute } from './compute.ts';
import { STOP_AND_DISCARD, type Job } from './jobs.ts';
import type { Node, Step } from './node.ts';
import { startJob } from './scheduling.ts';

/** The estimated length of the prompt, and the limit of the answer. */
const TRIAL_TOKENS = 4;

export function isTrialJob({ asker }: Job): boolean {
  return asker === NOBODY;
}

/** Returns the trial job that should start now, or null. */
export function nextTrialJob(step: Step, { jobs, nextJob }: Compute): Job | null {
  const { node, now } = step;
  const { models, config } = node;
  if (models === null || jobs.length >= config.slots || jobs.some(isTrialJob)) return null;
  for (const model of keysInOrder(models.currents)) {
    const { id, isTrial, needsEvidence } = models.currents.get(model)!;
    if (!isTrial || !needsEvidence || !lacksEvidence(node, models, id)) continue;
    if (isLoaded(models, id) && findVersion(node, model, now) === id && drainReasonOf(node) === null)
      return createTrialJob(step, nextJob, model, id);
  }
  return null;
}

export function startTrialJob(step: Step, compute: Compute, job: Job): void {
  const { node, now } = step;
  compute.nextJob++;
  compute.jobs.unshift(job);
  compute.nextWorkingUs = Math.min(compute.nextWorkingUs, now.monoUs + node.config.parameters.workingUs);
  startJob(step, compute, job, job.version);
}

function createTrialJob({ node, now }: Step, number: number, model: string, version: string): Job {
  return {
    number,
    asker: NOBODY,
    origin: NOBODY,
    originBoot: 0,
    n: 0,
    attempt: 0,
    callerLostAtUs: 0,
    want: {
      model,
      prompt: TRIAL_PROMPT,
      contextTokens: TRIAL_TOKENS,
      maxTokens: TRIAL_TOKENS,
      minTrust: EXPERIMENTAL,
      allowedRegions: [node.config.manifest.region],
      pods: [],
      timeLeftUs: MAX_DEADLINE_US,
      notAfterWallUs: now.wallUs + MAX_DEADLINE_US,
    },
    acceptedUs: now.monoUs,
    deadlineUs: now.monoUs + MAX_DEADLINE_US,
    isStarted: false,
    turn: 0,
    version,
    startedUs: 0,
    busyUsAtStart: 0,
    fetches: [],
    priority: null,
    budgetTokens: null,
    resultKey: null,
    pieces: null,
    withheldFrom: null,
    withheldResult: null,
    stop: STOP_AND_DISCARD,
  };
}

/** The prompt is short and valid, so a rejection or a timeout counts against the version too. */
export function countTrialJob({ models }: Node, { version }: Job, isAnswered: boolean): void {
  const tally = models!.tallies.get(version) ?? createTally();
  tally.jobs++;
  tally.trialRuns++;
  if (!isAnswered) tally.failures++;
  models!.tallies.set(version, tally);
}
