/** The users, pod owners and agents of a generated federation. */
import { drawOne, drawSome } from '../base/sampling.ts';
import type { Groups } from './nodes.ts';
import { EUROPE, drawBetween, maybe, oneIn } from './plan.ts';
import type { Dice, Entry, Plan, PlannedCluster } from './plan.ts';

const DEMAND = {
  gaps: ['0%', '30%', '70%', '140%', '320%'],
  contextTokens: [10, 200, 500, 1000, 3000],
  generatedTokens: [5, 40, 100, 200, 400],
};

const CONSENT = {
  clarified: '5%',
  rejected: '10%',
  modified: '5%',
  deferred: '5%',
  standing: '20%',
  delegated: '10%',
  emergency: '5%',
  withdrawn: '30%',
  vetoed: '20%',
  within: '10s',
};

export function drawWorkloads(dice: Dice, plan: Plan, nodes: Readonly<Record<string, Groups>>): Entry {
  const { clusters, features } = plan;
  const hasConsent = features.has('pods') && !oneIn(dice, 3);
  const users = clusters
    .filter((_, i) => i === 0 || !oneIn(dice, 4))
    .map((cluster) => drawUsers(dice, plan, cluster, hasConsent));
  const pods = clusters
    .filter(({ hasPods }) => hasPods)
    .map((cluster) => drawOwners(dice, cluster, nodes[cluster.name], hasConsent));
  return {
    demands: { chat: DEMAND },
    users,
    ...(pods.length === 0 ? {} : { pods }),
    ...(features.has('agents') ? { agents: [drawAgents(dice, plan, hasConsent)] } : {}),
  };
}

function drawUsers(
  dice: Dice,
  { models, clusters }: Plan,
  cluster: PlannedCluster,
  hasConsent: boolean,
): Entry {
  const continents = [...new Set([EUROPE, cluster.region.split('/')[0]])];
  return {
    in: cluster.name,
    people: drawBetween(dice, 2, 6),
    rate: `${drawOne(dice, [20, 30, 60, 120])}/min`,
    demand: 'chat',
    deadline: drawOne(dice, ['10s', '20s', '30s']),
    ...maybe(dice, 3, { streamed: '40%', cancelled: '10%' }),
    ...maybe(dice, 5, { turns: 3 }),
    asks: models.map((model) => ({
      model,
      regions: drawOne(dice, ['anywhere', continents, cluster === clusters[0] ? 'home' : 'anywhere']),
      ...maybe(dice, 4, { minTrust: drawOne(dice, ['peer', 'community', 'verified']) }),
      ...(hasConsent && cluster.hasPods ? maybe(dice, 2, { pods: 1 }) : {}),
    })),
  };
}

function drawOwners(
  dice: Dice,
  { name, region }: PlannedCluster,
  groups: Groups,
  hasConsent: boolean,
): Entry {
  const hosts = Object.values(groups).filter(({ types }) => types.includes('pod-host'));
  const drawHostRegion = (): unknown => drawOne(dice, hosts)['region'] ?? region;
  const abroad = { allowed: [region.split('/')[0]], crossing: true };
  const [policy, ...policies] = drawSome(
    dice,
    [{}, { sealed: true }, abroad, { ...abroad, required: drawHostRegion() }, { ...abroad, legalHold: true }],
    drawOne(dice, [1, 3]),
  );
  const consent = { ...CONSENT, ...drawOne(dice, [{}, { uses: 2 }, { lasts: '20s' }]) };
  return {
    in: name,
    people: drawBetween(dice, 3, 5),
    each: drawBetween(dice, 1, 2),
    rate: `${drawOne(dice, [20, 40, 80])}/min`,
    size: drawOne(dice, ['10kB', '100kB', '400kB']),
    home: drawHostRegion(),
    policy,
    ...(policies.length === 0 ? {} : { policies, changes: '10%' }),
    reads: '30%',
    ...maybe(dice, 2, { deletes: '4%' }),
    ...maybe(dice, 2, { secondDevice: '30%' }),
    ...(hasConsent ? { visits: '25%', intrusions: '2%', consent } : maybe(dice, 2, { visits: '10%' })),
  };
}

function drawAgents(dice: Dice, { clusters: [first], models }: Plan, hasConsent: boolean): Entry {
  return {
    in: first.name,
    people: drawBetween(dice, 2, 4),
    rate: `${drawOne(dice, [6, 12, 24])}/min`,
    steps: Array.from({ length: drawBetween(dice, 1, 3) }, () => drawOne(dice, models)),
    time: drawOne(dice, ['20s', '30s']),
    regions: [EUROPE],
    ...maybe(dice, 2, { stopped: '20%' }),
    ...maybe(dice, 2, { revoked: '20%' }),
    ...(hasConsent ? { pods: 1, minTrust: 'community', ...maybe(dice, 2, { encryptResults: true }) } : {}),
  };
}
