import type { ChangeName } from '../../../core/governance/documents/changes.ts';
import type { Track } from '../../../core/governance/documents/tracks.ts';
import type { World } from '../../world/world.ts';
import { decidingNodes, type Holding } from './decision-logs.ts';
import { WhiteBoxGuarantee } from '../support/invariant.ts';
import { NEVER_US } from '../support/constants.ts';

/** The changes that have a period of validity, by wire code. */
const NAMES = new Map<number, ChangeName>([
  [0, 'admit-operator'],
  [1, 'remove-operator'],
  [2, 'threshold'],
  [3, 'parameter'],
  [4, 'track'],
  [5, 'export'],
  [6, 'peering'],
  [7, 'model'],
  [9, 'join'],
  [10, 'limit'],
  [11, 'node'],
  [15, 'election'],
  [22, 'tariff'],
]);

/** Checks the dates and voters derived from the log, where errors rarely show in a short run (R8.2-2, R8.2-6, R8.2-7). */
export class CharterRulesCheck extends WhiteBoxGuarantee {
  readonly name = 'rules-followed';
  override readonly subject = 'decisions';
  readonly promise =
    'the electorate, the validators, the voting rules and each decision’s period of validity follow from the charter and the decision log';
  readonly watches = { ticks: true } as const;
  /** Log states already checked. The `chain` object is replaced on every entry and every restart. */
  private readonly judged = new WeakSet<object>();

  override onTick(world: World): void {
    for (const holding of decidingNodes(world)) {
      const { chain } = holding.held.archive;
      if (this.judged.has(chain)) continue;
      this.judged.add(chain);
      this.checked++;
      const fault = findVoter(world, holding) ?? findTrack(world, holding) ?? findDate(world, holding);
      if (fault !== null)
        this.violate(
          world,
          `${holding.machine.spec.name}, after decision ${chain.height} of ${holding.scope.name}, ${fault}`,
        );
    }
  }
}

function findVoter({ settlements }: World, { machine, scope, held }: Holding): string | null {
  const { electorate, height } = held.archive.chain;
  const { pure } = machine.node;
  const voters = settlements.votersOn(machine, scope, height + 1);
  const isRight = electorate.every(({ operator, teller, place }) =>
    voters.some(
      (one) => one.whom === pure.idOf(operator) && one.teller === pure.idOf(teller) && one.place === place,
    ),
  );
  return isRight && electorate.length === voters.length
    ? null
    : `has an electorate of ${electorate.length} that differs from the ${voters.length} eligible voters`;
}

function findTrack({ settlements }: World, { machine, scope, held }: Holding): string | null {
  const { rules, height } = held.archive.chain;
  for (const track of rules.tracks) {
    const right = settlements.trackOn(machine, scope, track.name, height + 1)!;
    const field = (Object.keys(track) as (keyof Track)[]).find(
      (one) => one !== 'decides' && track[one] !== right[one],
    );
    if (field !== undefined) return `uses the wrong ${field} for track ${track.name}`;
  }
  return null;
}

function findDate({ settlements }: World, { machine, scope, held }: Holding): string | null {
  const right = settlements.effectsOf(machine, scope).filter(({ what }) => NAMES.has(what));
  const own = held.archive.chain.effects.filter(({ change }) => NAMES.has(change.what));
  for (const [i, one] of right.entries()) {
    const name = NAMES.get(one.what)!;
    // A tariff applies until the next one starts.
    const untilWallUs = name === 'tariff' ? NEVER_US : Math.min(NEVER_US, one.untilWallUs);
    const effect = own.at(i);
    const isSame =
      effect?.height === one.height &&
      effect.change.what === one.what &&
      effect.change.value === one.value &&
      effect.fromWallUs === one.fromWallUs &&
      Math.min(NEVER_US, effect.untilWallUs) === untilWallUs;
    if (!isSame) return `has the wrong period of validity for the ${name} of decision ${one.height}`;
  }
  return own.length > right.length ? 'applies a change that was never decided or has been undone' : null;
}
