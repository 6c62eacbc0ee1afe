import { GOVERNANCE_GOSSIP } from '../../../core/governance/gossip.ts';
import { nameOfKind } from '../../../core/node/protocol.ts';
import { MS_US, SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import type { GovernanceByScope } from './governance.ts';
import { allLinksOf } from '../base/all-links.ts';
import { randomStream } from '../base/random-streams.ts';

const MAX_DISRUPTED_BALLOTS = 3;
/** Crash points while a validator writes its vote to disk. */
const AT_WORK = ['before-sync', 'before-ack'] as const;
/** Slightly less than the delay before a node retries a failed write. */
const BEFORE_RETRY_US = 4_900 * MS_US;

/** The end time of a ballot, and the validators that count it. */
interface BallotEnd {
  readonly endUs: number;
  readonly ballotUs: number;
  readonly validators: readonly string[];
  readonly clusters: readonly string[];
}

/**
 * Samples faults for the seconds after a ballot, when the validators run consensus. A partition may leave validators
 * with different ballots. Their messages may be delayed or lost, and they may crash or have lost or full disks.
 */
export function drawConsensusFaults(
  { clusters, assemblies = [], nodes, seed }: ResolvedScenario,
  deciding: GovernanceByScope,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
): ResolvedFault[] {
  const draw = randomStream(seed, 'countings');
  if (clusters.every(({ governance }) => governance === undefined)) return [];
  const endings = Object.entries(deciding).flatMap(
    ([name, { proposals, tracks, tellers: validators }]): BallotEnd[] => {
      const members = assemblies.find((one) => one.name === name)?.members.map(({ cluster }) => cluster) ?? [
        name,
      ];
      return proposals.flatMap((proposal) => {
        const { discussionUs, ballotUs } = tracks.find((track) => track.name === proposal.track)!;
        const endUs = proposal.atUs + discussionUs + ballotUs;
        const isInTime = endUs - ballotUs > fromUs && endUs < untilUs - SECOND_US;
        return isInTime ? [{ endUs, ballotUs, validators, clusters: [...new Set(members)] }] : [];
      });
    },
  );
  if (endings.length === 0) return [];
  const count = draw(3) === 0 ? 0 : 1 + draw(MAX_DISRUPTED_BALLOTS - 1);
  const drawn = Array.from({ length: count }).flatMap(() =>
    drawFault(endings[draw(endings.length - 1)], nodes, draw),
  );
  return [
    ...drawn,
    ...drawFullValidatorDisk(endings, seed),
    ...drawRoughConsensus(endings, seed),
    ...drawLogGap(endings, seed),
  ].flatMap((fault) => {
    const atUs = Math.max(fromUs, fault.atUs);
    const endsUs = Math.min(untilUs, fault.untilUs);
    return atUs < endsUs ? [{ ...fault, atUs, untilUs: endsUs } as ResolvedFault] : [];
  });
}

type TimedFault = ResolvedFault & { readonly untilUs: number };

/** In a third of the seeds, a validator's disk is full during the count. */
function drawFullValidatorDisk(endings: readonly BallotEnd[], seed: number): TimedFault[] {
  const draw = randomStream(seed, 'fullValidators');
  const { endUs, validators } = endings[draw(endings.length - 1)];
  const nodes = [validators[draw(validators.length - 1)]];
  const untilUs = endUs + (1 + draw(9)) * SECOND_US;
  return draw(2) === 0 ? [{ kind: 'fullDisk', atUs: endUs - SECOND_US, untilUs, nodes }] : [];
}

/**
 * In half of the seeds in which three ballots end close together, a validator fails to store the first decision, stores
 * a later one, and crashes before it retries the first. Its stored log then has a gap.
 */
function drawLogGap(endings: readonly BallotEnd[], seed: number): TimedFault[] {
  const draw = randomStream(seed, 'logGaps');
  if (draw(1) === 0) return [];
  const inOrder = endings.toSorted((left, right) => left.endUs - right.endUs);
  for (const { endUs, validators } of inOrder) {
    const close = inOrder.filter(
      (one) => one.validators === validators && one.endUs >= endUs && one.endUs < endUs + 3 * SECOND_US,
    );
    if (close.length < 3) continue;
    const crashUs = endUs + BEFORE_RETRY_US;
    const nodes = [validators[draw(validators.length - 1)]];
    return [
      { kind: 'fullDisk', atUs: endUs, untilUs: endUs + 2 * SECOND_US, nodes },
      { kind: 'crash', atUs: crashUs, untilUs: crashUs + 100 * MS_US, nodes },
    ];
  }
  return [];
}

/**
 * In a third of the seeds, governance messages within clusters are lost and delayed for several ballots. Validators then
 * lock on entries in rounds that time out, and have to carry the locks into later rounds.
 */
function drawRoughConsensus(endings: readonly BallotEnd[], seed: number): TimedFault[] {
  const draw = randomStream(seed, 'roughConsensus');
  if (draw(2) > 0) return [];
  const { endUs, clusters } = endings[draw(endings.length - 1)];
  const span = { atUs: endUs, untilUs: endUs + (20 + draw(30)) * SECOND_US };
  const addUs = [0, 0, (1 + draw(3)) * SECOND_US, (4 + draw(6)) * SECOND_US];
  const ppm = (3 + draw(3)) * 100_000;
  return clusters.flatMap((name): TimedFault[] => {
    const links = {
      ...span,
      from: [name],
      to: [name],
      bothWays: false,
      only: [nameOfKind(GOVERNANCE_GOSSIP)],
    };
    return [
      { kind: 'delay', addUs, ...links },
      { kind: 'loss', ppm, ...links },
    ];
  });
}

function drawFault(
  { endUs, ballotUs, validators, clusters }: BallotEnd,
  all: ResolvedScenario['nodes'],
  draw: (most: number) => number,
): TimedFault[] {
  const nodes = all.filter(({ cluster }) => clusters.includes(cluster));
  const validator = [validators[draw(validators.length - 1)]];
  const what = draw(8);
  if (what <= 1) {
    // Sometimes isolate a whole cluster, so that the other clusters miss the ballots cast there.
    const alone = clusters.length > 1 && draw(2) > 0 ? clusters[draw(clusters.length - 1)] : null;
    const isCutOff = ({ name, cluster }: (typeof nodes)[number]): boolean =>
      alone === null ? validator.includes(name) || draw(2) === 0 : cluster === alone;
    const from = nodes.filter(isCutOff).map(({ name }) => name);
    const to = nodes.map(({ name }) => name).filter((name) => !from.includes(name));
    const beforeUs = draw(ballotUs);
    const afterUs = 1 + draw(8 * SECOND_US);
    const times = { atUs: endUs - beforeUs, untilUs: endUs + afterUs };
    return to.length === 0 ? [] : [{ kind: what === 0 ? 'cut' : 'hold', ...times, from, to, bothWays: true }];
  }
  const awhile = { atUs: endUs - SECOND_US, untilUs: endUs + (5 + draw(25)) * SECOND_US };
  if (what === 2 || what === 3) {
    const effect =
      what === 2
        ? { kind: 'delay' as const, addUs: [0, (1 + draw(40)) * 100 * MS_US] }
        : { kind: 'loss' as const, ppm: (2 + draw(4)) * 100_000 };
    return allLinksOf(clusters).map((links) => Object.assign(links, effect, awhile));
  }
  if (what === 4) {
    // One node receives no messages about a proposal for the whole vote.
    const missing = [nodes[draw(nodes.length - 1)].name];
    const times = { atUs: endUs - ballotUs - SECOND_US, untilUs: endUs + 8 * SECOND_US };
    return [{ kind: 'crash', ...times, nodes: missing }];
  }
  const downUs = endUs + draw(3 * SECOND_US);
  const down = { atUs: downUs, untilUs: downUs + 50 * MS_US + draw(4 * SECOND_US), nodes: validator };
  if (what === 5) return [{ kind: 'crash', ...down }];
  if (what === 6) return [{ kind: 'wipe', ...down }];
  const times = { atUs: endUs, untilUs: endUs + 5 * SECOND_US };
  if (what === 7) return [{ kind: 'crash', point: AT_WORK[draw(1)], ...times, nodes: validator }];
  return [{ kind: 'restore', ...down, atUs: endUs - ballotUs, nodes: validator }];
}
