import type { Archive } from '../../core/governance/log/archive.ts';
import { scheduleOf, trackOf } from '../../core/governance/log/chain.ts';
import { EXTENDED, OUTCOMES } from '../../core/governance/documents/documents.ts';
import { rulesAt } from '../../core/governance/rules/rules.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import type { Scope } from '../people/governance/scopes.ts';
import type { ResolvedProposal } from '../scenario/governance/resolved-governance.ts';
import { formatDuration } from '../../formats/units.ts';
import type { Warning } from '../base/warnings.ts';
import type { World } from '../world/world.ts';
import { archiveOf, plannedProposals } from './decisions.ts';

export const NOT_COUNTED = 'not counted';

/** A proposal that the scenario plans, and how it ended. */
export interface ProposalOutcome {
  /** The deciding body: a cluster name, a region such as `region eu`, or `council`. */
  readonly cluster: string;
  /** The proposal's name in the scenario. */
  readonly proposal: string;
  /** The author's operator number in that body. */
  readonly by: number;
  readonly plannedUs: number;
  /** `passed`, `rejected`, `no quorum` or `not counted`. */
  readonly fate: string;
  /** Why the proposal was not counted, or null if it was. */
  readonly reason: string | null;
}

/** One entry for each planned proposal, whether or not it came to a vote. */
export function listProposalOutcomes(world: World): ProposalOutcome[] {
  return world.scopes.flatMap((scope) => {
    const archive = archiveOf(world, scope);
    return plannedProposals(scope).map((planned) => {
      const count = archive?.decisions.find(
        ({ entry }) => entry.proposal?.title === planned.name && entry.count!.outcome !== EXTENDED,
      )?.entry.count;
      return {
        cluster: scope.name,
        proposal: planned.name,
        by: planned.by,
        plannedUs: planned.atUs,
        fate: count ? OUTCOMES[count.outcome] : NOT_COUNTED,
        reason: count ? null : explainUncounted(world, scope, archive, planned),
      };
    });
  });
}

/**
 * Describes each planned proposal that was never counted, which makes the verdict `vacuous`. Proposals whose author the
 * scenario removes are exempt, because they are meant to be dropped.
 */
export function describeUncounted(world: World): string[] {
  const isRemoved = (cluster: string, author: number): boolean =>
    world.scopes
      .find(({ name }) => name === cluster)!
      .governance.proposals.flatMap(({ changes }) => changes)
      .some(({ what, operator }) => what === 'remove-operator' && operator === author);
  return listProposalOutcomes(world).flatMap(({ cluster, proposal, by, reason }) =>
    reason === null || isRemoved(cluster, by)
      ? []
      : `the proposal ${proposal} (${cluster}) was not counted: ${reason}`,
  );
}

/** Returns a warning for each tariff that passed its vote, and is overdue but not in force. */
export function listUnappliedTariffs(world: World): Warning[] {
  return world.treasurers.list.flatMap(({ cluster, speaker }) => {
    const { name, economy, governance } = world.scenario.clusters[cluster];
    const applied = world.payers
      .tariffsOf(cluster, speaker)
      .filter(({ fromWallUs }) => fromWallUs <= WALL_EPOCH_US + world.nowUs)
      .map(({ tariff }) => tariff.fromWallUs - WALL_EPOCH_US);
    const overdue = economy!.tariffs.filter(
      ({ fromUs }) => fromUs < world.nowUs && !applied.includes(fromUs),
    );
    const hasPassed = (proposal: string): boolean =>
      listProposalOutcomes(world).some(
        (one) => one.cluster === name && one.proposal === proposal && one.fate === 'passed',
      );
    return (governance?.proposals ?? [])
      .filter(({ changes }) =>
        changes.some((one) => one.what === 'tariff' && overdue.some((late) => late.name === one.name)),
      )
      .filter((one) => hasPassed(one.name))
      .map((one): Warning => ({
        type: 'result',
        kind: 'tariff-not-in-force',
        text: `${name}, ${one.name}: the tariff passed, but is not in force; check its track's timelock and the parameters tariffRise, lifelineRequests and tariffNotice`,
      }));
  });
}

function explainUncounted(
  world: World,
  scope: Scope,
  archive: Archive | null,
  planned: ResolvedProposal,
): string {
  if (archive === null) return 'no node has the charter';
  const { chain, open } = archive;
  for (const [name, { proposal }] of open) {
    if (proposal?.title !== planned.name) continue;
    const track = trackOf(chain, proposal);
    if (track === undefined) return 'its track no longer exists';
    const closesUs = scheduleOf(chain, name, proposal, track).closesWallUs - WALL_EPOCH_US;
    return closesUs >= world.nowUs
      ? `its ballot closes at ${formatDuration(closesUs)}, and the run ends before the count`
      : 'its ballot closed, but the validators had not agreed on a count when the run ended';
  }
  const author = world.identities.find(scope.nameOf(planned.by));
  const hasSeatAt = (atUs: number): boolean =>
    rulesAt(chain, chain.effects, WALL_EPOCH_US + atUs).seats.some(({ operator }) => operator === author);
  if (!hasSeatAt(planned.atUs) || !hasSeatAt(world.nowUs))
    return `its author, operator ${planned.by}, has no seat`;
  return 'it did not reach a node, was not valid under the rules in force, or was lost with a fork of the chain';
}
