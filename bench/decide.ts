import { parseArgs } from 'node:util';
import { createRandom, drawBelow } from '../core/kernel/rng.ts';
import type { Candidate } from '../core/schema/kinds.ts';
import { DEFAULT_PARAMETERS } from '../core/schema/parameters.ts';
import type { Targets } from '../core/requests/breaker.ts';
import { decide, type CallerState } from '../core/requests/decide.ts';
import { REJECTED_NONE } from '../core/schema/outcomes.ts';
import type { RequestSpec } from '../core/schema/request-spec.ts';
import type { BenchmarkResults } from './main.ts';
import { rounded } from './cpu-time.ts';

const WARM_UP = 20_000;
const DECISIONS = 50_000;
const REQUIRED_BYTES = 8e9;

const SPEC: RequestSpec = {
  model: 'lifeos/sense-maker-v1',
  prompt: { hash: 'prompt', sizeBytes: 400, keyId: 0 },
  contextTokens: 100,
  maxTokens: 10,
  minTrust: 2,
  allowedRegions: ['eu'],
  pods: [],
  timeLeftUs: 30_000_000,
  notAfterWallUs: 2 ** 41,
};

/**
 * Times one routing decision over N candidates. The baselines are sorting them by load, as a least-loaded policy
 * would, and reading each candidate's fields once, which is a lower bound.
 */
export function measure(args: string[]): BenchmarkResults {
  const { values } = parseArgs({ args, options: { candidates: { type: 'string' } } });
  const count = Number(values.candidates ?? 100);
  const random = createRandom([1, 2, 3, 4]);
  const candidates = Array.from({ length: count }, (_, peer) => createCandidate(peer, random));
  const decideUs = timeOf(
    () => decide(SPEC, REQUIRED_BYTES, candidates, askerOf(count), random).chosen?.peer ?? 0,
  );
  const sortUs = timeOf(() => candidates.toSorted((left, right) => queueOf(left) - queueOf(right))[0].peer);
  const lookUs = timeOf(() => candidates.reduce((sum, candidate) => sum + lookAt(candidate), REJECTED_NONE));
  return {
    candidates: count,
    decideUs: rounded(decideUs),
    sortUs: rounded(sortUs),
    lookUs: rounded(lookUs),
    ratioToSort: rounded(decideUs / sortUs),
    ratioToLook: rounded(decideUs / lookUs),
  };
}

/** Returns a random candidate, which may be ineligible because of its region, trust level, models or load. */
function createCandidate(peer: number, random: ReturnType<typeof createRandom>): Candidate {
  const draw = (bound: number): number => drawBelow(random, bound);
  return {
    peer,
    region: draw(10) === 0 ? 'americas/br' : 'eu/fr',
    trust: 1 + draw(4),
    gpuMemoryBytes: 24e9,
    isOffered: draw(20) > 0,
    isLoaded: true,
    load: {
      running: draw(4),
      queued: draw(8),
      slots: 4,
      room: draw(12),
      serviceUs: 500_000 + draw(1_000_000),
      freeMemoryBytes: 0,
      installedModels: [],
      loadedModels: [],
      draining: false,
    },
    ageUs: draw(1_000_000),
  };
}

const askers = new Map<number, CallerState>();

function askerOf(count: number): CallerState {
  let asker = askers.get(count);
  if (asker !== undefined) return asker;
  const targets: Targets = new Map();
  const inFlight = new Map<number, number>();
  for (let peer = 0; peer < count; peer++) {
    const ejectedUntilUs = peer % 8 === 0 ? 2 : 0;
    targets.set(peer, {
      rttUs: 1_000,
      failures: 0,
      ejections: 0,
      ejectedUntilUs,
      isOnTrial: false,
      lastAskedUs: 0,
    });
    if (peer % 2 === 0) inFlight.set(peer, 1);
  }
  asker = { cluster: 'france', tried: [3, 5], inFlight, targets, monoUs: 1, parameters: DEFAULT_PARAMETERS };
  askers.set(count, asker);
  return asker;
}

function queueOf({ load }: Candidate): number {
  return (load.running + load.queued) * load.serviceUs;
}

function lookAt({ region, trust, gpuMemoryBytes, isOffered, load }: Candidate): number {
  const { room, draining } = load;
  const isEligible =
    region.length > 0 && trust > 1 && gpuMemoryBytes > 0 && isOffered && room > 0 && !draining;
  return isEligible ? 1 : 0;
}

/** Returns the median time per call over five rounds, in µs. Summing the results prevents dead-code elimination. */
function timeOf(call: () => number): number {
  let sum = 0;
  for (let i = 0; i < WARM_UP; i++) sum += call();
  const turns = Array.from({ length: 5 }, () => {
    const startNs = process.hrtime.bigint();
    for (let i = 0; i < DECISIONS; i++) sum += call();
    return Number(process.hrtime.bigint() - startNs) / 1_000 / DECISIONS;
  });
  if (!Number.isFinite(sum)) throw new Error('nothing was measured');
  return turns.sort((left, right) => left - right)[2];
}
