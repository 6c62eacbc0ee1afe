import type { ChangeName } from '../../../core/governance/documents/changes.ts';
import type { Track } from '../../../core/governance/documents/tracks.ts';
import type { Ids } from '../../../core/kernel/peers.ts';
import type { DecidedSettings } from '../../people/governance/expected-settings.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { newlyReadLogs, type ReadLog } from './decision-logs.ts';
import { Guarantee } from '../support/invariant.ts';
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

/**
 * Checks the dates and voters that operators see when they read a log from the nodes, where errors rarely show in a short
 * run (R8.2-2, R8.2-6, R8.2-7). `ballots-counted` and `decisions-act` check that nodes act on the same ones.
 */
export class CharterRulesCheck extends Guarantee {
  readonly name = 'rules-followed';
  readonly holds = ALWAYS;
  override readonly subject = 'decisions';
  readonly promise =
    'the electorate, the validators, the voting rules and each decision’s period of validity follow from the charter and the decision log';
  readonly watches = { ticks: true } as const;
  private readonly judged = new Set<string>();

  override onTick(world: World): void {
    for (const read of newlyReadLogs(world, this.judged)) {
      this.checked++;
      const error = findRulesError(world.writtenDecisions, read, world.identities);
      if (error !== null) this.violate(world, `an operator, ${error}`);
    }
  }
}

type View = Omit<ReadLog, 'log'>;

/** Describes how a chain differs from the simulator's reading of the node's log, or returns null. */
function findRulesError(decisions: DecidedSettings, view: View, ids: Ids): string | null {
  const error = findVoter(decisions, view, ids) ?? findTrack(decisions, view) ?? findDate(decisions, view);
  return error && `after decision ${view.chain.height} of ${view.scope.name}, ${error}`;
}

function findVoter(decisions: DecidedSettings, { machine, scope, chain }: View, ids: Ids): string | null {
  const { electorate, height } = chain;
  const voters = decisions.votersOn(machine, scope, height + 1);
  const isRight = electorate.every(({ operator, validator, place }) =>
    voters.some(
      (one) =>
        one.whom === ids.idOf(operator) && one.validator === ids.idOf(validator) && one.place === place,
    ),
  );
  return isRight && electorate.length === voters.length
    ? null
    : `has an electorate of ${electorate.length} that differs from the ${voters.length} eligible voters`;
}

function findTrack(decisions: DecidedSettings, { machine, scope, chain }: View): string | null {
  const { rules, height } = chain;
  for (const track of rules.tracks) {
    const right = decisions.trackOn(machine, scope, track.name, height + 1)!;
    const field = (Object.keys(track) as (keyof Track)[]).find(
      (one) => one !== 'decides' && track[one] !== right[one],
    );
    if (field !== undefined) return `uses the wrong ${field} for track ${track.name}`;
  }
  return null;
}

function findDate(decisions: DecidedSettings, { machine, scope, chain }: View): string | null {
  const right = decisions.effectsOf(machine, scope).filter(({ what }) => NAMES.has(what));
  const own = chain.effects.filter(({ change }) => NAMES.has(change.what));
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
