import type { Peer, Pure } from '../../kernel/peers.ts';
import type { Chain } from '../log/chain.ts';
import { CHANGES, numberOfChange, type Change } from '../documents/changes.ts';
import type { Proposal } from '../documents/documents.ts';
import { lotteryOrder } from './lottery.ts';
import type { Effect } from '../rules/rules.ts';
import { DEFAULT_REVIEWERS } from '../rules/appointed-council.ts';
import { Digest } from '../../kernel/digest.ts';
import { compareTexts } from '../../kernel/texts.ts';

/** A council approves a model version by a vote of randomly drawn reviewers and a trial in one region (R8.2-1). */

export function isReview({ changes }: Proposal): boolean {
  return changes.some(({ what }) => CHANGES[what] === 'release');
}

/** Returns the operators whose ballots count: the reviewers of a model version, and otherwise the whole electorate. */
export function votersOn(pure: Pure, chain: Chain, proposal: Proposal): Peer[] {
  if (!isReview(proposal)) return chain.electorate.map(({ operator }) => operator);
  return chain.rules.council === null ? drawReviewers(pure, chain, proposal) : drawClusters(chain, proposal);
}

/** Draws an appointed council's reviewers by version and cluster, so proposing a version again draws the same clusters. */
function drawClusters({ id, electorate, rules }: Chain, { author, changes }: Proposal): Peer[] {
  const version = releaseOf(changes[0].name)?.version ?? '';
  const lotOf = (cluster: string): string => new Digest().text(cluster).text(version).text(id).hex();
  return electorate
    .filter(({ operator }) => operator !== author)
    .sort((left, right) => compareTexts(lotOf(left.place), lotOf(right.place)))
    .slice(0, rules.council!.reviewers)
    .map(({ operator }) => operator);
}

/** Draws an elected council's reviewers, excluding the author. All members may still vote, since each new log entry changes the draw. */
export function drawReviewers(pure: Pure, chain: Chain, { author }: Pick<Proposal, 'author'>): Peer[] {
  const others = chain.electorate.map(({ operator }) => operator).filter((operator) => operator !== author);
  const order = lotteryOrder(
    chain,
    others.map((operator) => pure.rank(operator)),
  );
  return order.slice(0, DEFAULT_REVIEWERS).map((place) => others[place]);
}

/** Parses a trial region and version, e.g. `eu lifeos/summary-v1@sha256:…`. Returns null if malformed. */
export function releaseOf(name: string): { readonly region: string; readonly version: string } | null {
  const [, region, version] = /^([^ /@]+) ([^ @]+@[^ @]+)$/.exec(name) ?? [];
  return region === undefined ? null : { region, version };
}

/** The trial lasts until the timelock ends. The version is then approved everywhere. */
export function releaseEffects(release: Effect, wallUs: number): Effect[] {
  const { version } = releaseOf(release.change.name)!;
  const approval: Change = { ...release.change, what: numberOfChange('model'), name: version };
  return [
    { ...release, fromWallUs: wallUs, untilWallUs: release.fromWallUs },
    { ...release, change: approval },
  ];
}

/** Any new decision on a version ends its trial and cancels its pending approval. */
export function endTrials(effects: readonly Effect[], changes: readonly Change[], wallUs: number): Effect[] {
  const versions = changes.flatMap(({ what, name }) => {
    if (CHANGES[what] === 'model') return [name];
    return CHANGES[what] === 'release' ? [releaseOf(name)!.version] : [];
  });
  return effects.flatMap((one) => {
    const { what, name } = one.change;
    const isTrial = CHANGES[what] === 'release' && versions.includes(releaseOf(name)!.version);
    if (isTrial) return [{ ...one, untilWallUs: Math.min(one.untilWallUs, wallUs) }];
    const isToCome = CHANGES[what] === 'model' && versions.includes(name) && one.fromWallUs > wallUs;
    return isToCome ? [] : [one];
  });
}
