/** The votes of a generated federation. The generators of `../governance/` add contested proposals to these. */
import { drawOne, drawSome } from '../base/sampling.ts';
import { drawBetween, oneIn, type Dice, type Entry, type Plan, type PlannedCluster } from './plan.ts';

/** Returns the top-level `governance` section, which makes every cluster vote, or no section without a council. */
export function drawCouncil(dice: Dice, { council, clusters }: Plan): Entry {
  if (council === null) return {};
  const ballot = drawBallot(dice);
  // Regions and councils start their decision logs after the clusters' first ballot.
  const drawLater = (): string => `${drawBetween(dice, 35, 45)}s`;
  const limit = { at: drawLater(), name: 'few-retries', limits: { most: { retries: 1 } } };
  if (council === 'appointed') {
    const seats = clusters.map(({ name }) => name);
    return { governance: { ballot, council: { seats, reviewers: 1, proposals: [limit] } } };
  }
  const election = { at: drawLater(), name: 'election', elect: `1..${clusters[0].operators}` };
  return {
    governance: { ballot, regions: { eu: { proposals: [election] } }, council: { proposals: [limit] } },
  };
}

/** Returns a cluster's `governance` section, or no section. */
export function drawVotes(dice: Dice, { features, council, clusters }: Plan, cluster: PlannedCluster): Entry {
  if (!features.has('governance') || (cluster !== clusters[0] && oneIn(dice, 2))) return {};
  const { operators } = cluster;
  const changes = [
    { name: 'more-retries', parameters: { retries: 3 } },
    { name: 'new-threshold', threshold: drawBetween(dice, 1, Math.ceil(operators / 2)) },
    ...(operators > 3 ? [{ name: 'one-fewer', remove: operators }] : []),
  ];
  const proposals = drawSome(dice, changes, drawBetween(dice, 1, 2)).map((change) =>
    Object.assign({ at: `${drawBetween(dice, 12, 35)}s` }, change),
  );
  return { governance: { ...(council === null ? { ballot: drawBallot(dice) } : {}), proposals } };
}

function drawBallot(dice: Dice): string {
  return drawOne(dice, ['8s', '15s', '20s']);
}
