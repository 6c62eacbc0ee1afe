import type { Peer, Pure } from '../../kernel/peers.ts';
import type { Chain } from '../log/chain.ts';
import { CHANGES, numberOfChange, type Change } from '../rules/changes.ts';
import type { Proposal } from '../documents/documents.ts';
import { drawOrder } from '../log/lottery.ts';
import type { Effect } from '../rules/rules.ts';

/** R8.2-1: how a council approves versions of models: those drawn to review them decide, and one region goes first. */
const REVIEWERS = 5;

export function isReview({ changes }: Proposal): boolean {
  return changes.some(({ what }) => CHANGES[what] === 'release');
}

/**
 * Whose ballots count. All may vote, as nobody knows before the end who is drawn, if another entry comes in between; and whoever proposes it
 * has no say.
 */
export function drawReviewers(pure: Pure, chain: Chain, { author }: Pick<Proposal, 'author'>): Peer[] {
  const others = chain.electorate.map(({ operator }) => operator).filter((operator) => operator !== author);
  const order = drawOrder(
    chain,
    others.map((operator) => pure.rank(operator)),
  );
  return order.slice(0, REVIEWERS).map((place) => others[place]);
}

/** A release, as `eu lifeos/summary-v1@sha256:…`: the region that goes first, and the version. Null: it is none. */
export function releaseOf(name: string): { readonly region: string; readonly version: string } | null {
  const [, region, version] = /^([^ /@]+) ([^ @]+@[^ @]+)$/.exec(name) ?? [];
  return region === undefined ? null : { region, version };
}

/** The trial holds until the timelock is over, and then the version is approved everywhere. */
export function releaseEffects(release: Effect, wallUs: number): Effect[] {
  const { version } = releaseOf(release.change.name)!;
  const approval: Change = { ...release.change, what: numberOfChange('model'), name: version };
  return [
    { ...release, fromWallUs: wallUs, untilWallUs: release.fromWallUs },
    { ...release, change: approval },
  ];
}

/** Whatever is decided on a version while it is tried ends that. */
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
