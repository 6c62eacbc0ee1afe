import { GOVERNANCE_GOSSIP, GOVERNANCE_SYNC } from '../../../core/governance/gossip.ts';
import { MS_US, SECOND_US } from '../../../core/kernel/time.ts';
import { nameOfKind } from '../../../core/node/protocol.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { changeOf, withAgenda, type AgendaItem } from './agendas.ts';
import type { GovernanceByScope } from './governance.ts';

/** The time needed for a ballot, three rounds of consensus and a recovery. */
const NEEDED_US = 35 * SECOND_US;

/** Returns true for half of the seeds. The others may readmit a node, which needs counts that end in time. */
export function interruptsCount(seed: number): boolean {
  return randomStream(seed, 'countsOrReadmissions')(1) === 0;
}

/**
 * In half of the seeds, keeps a count among four or five validators open for several rounds, and then takes one
 * validator's state.
 *
 * One validator is mute, so all the others are needed for a quorum. One of those has just restarted, and votes nil for
 * two rounds. Only the mute validator sees a quorum for an entry, and it locks in round after round. The restarted one's
 * votes in the third round reach nobody. It is then restored from a backup, and gets the answers to its
 * questions before the votes that it has lost.
 */
export function drawInterruptedCount(
  { assemblies = [], seed, durationUs }: ResolvedScenario,
  deciding: GovernanceByScope,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
): { readonly deciding: GovernanceByScope; readonly faults: readonly ResolvedFault[] } | null {
  const draw = randomStream(seed, 'interruptedCounts');
  const eligible = Object.keys(deciding).filter((name) => [4, 5].includes(deciding[name].tellers.length));
  if (eligible.length === 0 || assemblies.length > 0 || !interruptsCount(seed)) return null;
  const cluster = eligible[draw(eligible.length - 1)];
  const usual = deciding[cluster];
  const startUs = Math.max(fromUs, usual.fromUs + 3 * SECOND_US);
  if (startUs + NEEDED_US > untilUs) return null;

  const firstS = Math.ceil((startUs - usual.fromUs) / SECOND_US);
  // A second proposal gives the validators different entries to offer.
  const items = [0, ...(draw(1) === 0 ? [1] : []), 40].map((afterS, i): AgendaItem => [
    firstS + afterS,
    1,
    changeOf('parameter', 'retries', 4 - i),
  ]);
  const governance = withAgenda(usual, usual.fromUs, items, durationUs);
  const { tellers: validators } = usual;
  const place = draw(validators.length - 1);
  const forgetful = [validators[place]];
  const mute = [validators.filter((_, i) => i !== place)[draw(validators.length - 2)]];
  const restoredUs = startUs + (17_000 + draw(4_000)) * MS_US;
  const caughtUpUs = restoredUs + (4 + draw(3)) * SECOND_US;
  const [gossip, sync] = [GOVERNANCE_GOSSIP, GOVERNANCE_SYNC].map(nameOfKind);
  const cut = { kind: 'cut', to: [cluster] } as const;
  return {
    deciding: { [cluster]: governance },
    faults: [
      { kind: 'crash', atUs: startUs, untilUs: startUs + 200 * MS_US, nodes: forgetful },
      {
        ...cut,
        atUs: startUs + 2 * SECOND_US,
        untilUs: startUs + NEEDED_US,
        from: mute,
        bothWays: false,
        only: [gossip, sync],
      },
      {
        ...cut,
        atUs: startUs + 12 * SECOND_US,
        untilUs: restoredUs,
        from: forgetful,
        bothWays: false,
        only: [gossip, sync],
      },
      { kind: 'restore', atUs: startUs + 2 * SECOND_US, untilUs: restoredUs, nodes: forgetful },
      { ...cut, atUs: restoredUs, untilUs: caughtUpUs, from: forgetful, bothWays: true, only: [sync] },
    ],
  };
}
