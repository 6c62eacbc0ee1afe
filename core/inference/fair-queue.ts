/**
 * Fair shares of a compute node (R2-13): the job to start next, and the job to shed.
 *
 * The queue is stored by priority and arrival. Shares are counted from the present jobs at each decision, so a member
 * neither saves up credit nor pays for having used idle capacity.
 */
import type { Peer } from '../kernel/peers.ts';
import { LIFELINE, orderOf, PAID } from '../schema/priority.ts';
import { countByShare, shareOf, type Claim } from '../schema/shares.ts';
import type { Job } from './jobs.ts';

/**
 * Returns the class in which a job competes for a slot, if its member has `running` jobs already.
 *
 * A script's first requests of the day are all lifeline requests, and would take every slot for several rounds. So while
 * a member runs in half of the slots, their further lifeline jobs yield to the paid jobs of members who run fewer.
 */
function startingClassOf({ priority }: Claim, running: number, slots: number): number {
  return priority === LIFELINE && 2 * running >= slots ? PAID : orderOf(priority);
}

/** Returns the one of `waiting` that gets a free slot: by class, then by its member's running jobs, then by turn. */
export function chooseNextJob(jobs: readonly Job[], waiting: readonly Job[], slots: number): Job {
  if (waiting.length === 1) return waiting[0];
  const runningOf = countByShare(jobs.filter(({ isStarted }) => isStarted));
  const compare = (left: Job, right: Job): number =>
    startingClassOf(left, runningOf(left), slots) - startingClassOf(right, runningOf(right), slots) ||
    runningOf(left) - runningOf(right) ||
    orderOf(left.priority) - orderOf(right.priority) ||
    left.turn - right.turn;
  return waiting.reduce((best, job) => (compare(job, best) < 0 ? job : best));
}

/** Returns a turn that comes after those of all present jobs. */
export function nextTurn(jobs: readonly Job[]): number {
  return 1 + jobs.reduce((last, { turn }) => Math.max(last, turn), 0);
}

/** Gives the last turn to the member whose job has ended. Their older backlog would otherwise win every tie. */
export function endTurn(jobs: readonly Job[], ended: Job): void {
  const turn = nextTurn(jobs);
  for (const job of jobs) if (shareOf(job) === shareOf(ended)) job.turn = turn;
}

/**
 * Returns the queued job that must make room for a new one, or null: the newest job of the heaviest member in the lowest
 * class. Within the new job's class, that member must be left with at least as many jobs, or two would evict each other.
 */
export function findJobToShed(
  jobs: readonly Job[],
  added: Claim,
  isEligible: (job: Job) => boolean = () => true,
): Job | null {
  const queued = jobs.filter((job) => !job.isStarted && isEligible(job));
  if (queued.length === 0) return null;
  const jobsOf = countByShare(jobs);
  const compare = (left: Claim, right: Claim, margin: number): number =>
    orderOf(left.priority) - orderOf(right.priority) || jobsOf(left) - jobsOf(right) - margin;
  const heaviest = queued.reduce((worst, job) => (compare(job, worst, 0) >= 0 ? job : worst));
  return compare(heaviest, added, 1) > 0 ? heaviest : null;
}

/** Returns the queued jobs that are expected to start before a new one, if members take turns. */
export function jobsAheadOf(jobs: readonly Job[], added: Claim, slots: number): Job[] {
  const classOf = (claim: Claim, round: number): number =>
    startingClassOf(claim, Math.min(round, slots - 1), slots);
  const ownRound = countByShare(jobs)(added);
  const ownClass = classOf(added, ownRound);
  const rounds = new Map<Peer, number>();
  const ahead: Job[] = [];
  for (const job of jobs) {
    const round = rounds.get(shareOf(job)) ?? 0;
    rounds.set(shareOf(job), round + 1);
    if (!job.isStarted && (classOf(job, round) - ownClass || round - ownRound) <= 0) ahead.push(job);
  }
  return ahead;
}

/** Returns true if a member has no job at the node, while another has most of them. */
export function isCrowdedOut(jobs: readonly Job[], added: Claim): boolean {
  const jobsOf = countByShare(jobs);
  return jobsOf(added) === 0 && jobs.some((job) => 2 * jobsOf(job) > jobs.length);
}
