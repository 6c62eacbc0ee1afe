/**
 * Generates a small federation for each seed, for `fuzz` without a file. The result is the data of an ordinary scenario
 * file that includes no other file. `plan.ts` chooses its features and clusters, and the other files fill them in.
 */
import type { RawScenario } from '../../scenario/raw-scenario.ts';
import { randomStream } from '../base/random-streams.ts';
import { drawOne } from '../base/sampling.ts';
import { drawCouncil, drawVotes } from './governance.ts';
import { drawGroups } from './nodes.ts';
import { drawOperations } from './operations.ts';
import { GEOGRAPHY, drawBetween, drawPlan, maybe, oneIn } from './plan.ts';
import type { Dice, Entry, Plan, PlannedCluster } from './plan.ts';
import { drawWorkloads } from './workloads.ts';

export function drawFederation(seed: number): RawScenario {
  const dice = { draw: randomStream(seed, 'federations') };
  const plan = drawPlan(dice, randomStream(seed, 'fullLives')(3) === 0);
  const founders = Object.fromEntries(plan.clusters.map((one) => [one.name, drawGroups(dice, plan, one)]));
  const { nodes, summaries, ...events } = drawOperations(dice, founders);
  const features = [...plan.features, ...(plan.council === null ? [] : [`an ${plan.council} council`])];
  const lists = { ...events, peerings: drawPeerings(dice, plan), rollouts: drawRollouts(dice, plan) };
  return {
    scenario: 'federation',
    about: `Generated from seed ${seed}, with ${[['requests', ...features].join(', '), ...summaries].join('; ')}.`,
    seed,
    // Only the seeds with a long profile run for more than two minutes.
    duration: drawOne(dice, ['2min', '2min', '6min']),
    sharedAccounts: true,
    ...GEOGRAPHY,
    models: drawModels(dice, plan),
    clusters: Object.fromEntries(
      plan.clusters.map((one) => [one.name, { ...drawCluster(dice, plan, one), nodes: nodes[one.name] }]),
    ),
    ...drawCouncil(dice, plan),
    ...drawWorkloads(dice, plan, founders),
    ...Object.fromEntries(Object.entries(lists).filter(([, { length }]) => length > 0)),
    parameters: drawParameters(dice, plan),
  };
}

function drawCluster(dice: Dice, plan: Plan, cluster: PlannedCluster): Entry {
  const { region, operators } = cluster;
  const isFirst = cluster === plan.clusters[0];
  const economy = {
    lifeline: drawOne(dice, [2, 5, 20]),
    ...(cluster.hasPods ? maybe(dice, 2, { storage: '0.10EUR' }) : {}),
  };
  return {
    region,
    ...(plan.clusters.length > 1 && (isFirst || !oneIn(dice, 4)) ? { exports: 'all' } : {}),
    operators: {
      count: operators,
      threshold: drawBetween(dice, 1, Math.floor(operators / 2) + 1),
      ...maybe(dice, 5, { term: '3min', renewBefore: '2min' }),
    },
    ...(plan.features.has('billing') && (isFirst || oneIn(dice, 2)) ? { economy } : {}),
    ...drawVotes(dice, plan, cluster),
  };
}

/** Peers the first cluster with the others. Those peer with each other by chance, or if a council needs it. */
function drawPeerings(dice: Dice, { clusters, features, council }: Plan): Entry[] {
  const [first, ...others] = clusters.map(({ name }) => name);
  const pairs = others.map((name) => [first, name]);
  if (others.length === 2 && (council !== null || oneIn(dice, 2))) pairs.push(others);
  return pairs.map((between) => ({
    between,
    ...maybe(dice, 4, { inFlight: drawOne(dice, [2, 8]) }),
    ...maybe(dice, features.has('billing') ? 1 : 5, { price: drawOne(dice, ['0.002EUR', '0.01EUR']) }),
  }));
}

function drawModels(dice: Dice, { models: [small, large], features }: Plan): Entry {
  const second = drawOne(dice, [{}, { size: '30MB' }, { slow: '80%' }, { fails: '60%' }]);
  const versions = features.has('distribution') ? { size: '20MB', versions: [{}, second] } : {};
  return {
    [small]: { memory: '4GB', reads: 16_000, writes: drawOne(dice, [120, 400]), ...versions },
    ...(large === undefined ? {} : { [large]: { memory: '8GB', reads: 8_000, writes: 100 } }),
  };
}

function drawRollouts(dice: Dice, { models: [model], features }: Plan): Entry[] {
  return features.has('distribution') ? [{ at: `${drawBetween(dice, 12, 30)}s`, model, version: 2 }] : [];
}

/** Shortens the periods of the features, so that they end within a run. */
function drawParameters(dice: Dice, { features }: Plan): Entry {
  const calendar = drawOne(dice, [{}, { billingDay: '20s', billingMonth: '1min' }]);
  return {
    ...(features.has('billing') ? { ...calendar, lifelineRequests: 2 } : {}),
    ...(features.has('pods') ? { podCopies: drawBetween(dice, 2, 3), podRepairAfter: '10s' } : {}),
    ...(features.has('distribution') ? { trial: '15s' } : {}),
  };
}
