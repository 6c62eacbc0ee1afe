import { WALL_EPOCH_US } from '../base/clocks.ts';
import { decisionsOf } from '../invariants/governance/decision-logs.ts';
import type { Scope } from '../people/governance/scopes.ts';
import type { World } from '../world/world.ts';
import { ProposalHistories } from './proposal-histories.ts';
import type { Decisions } from './decisions.ts';
import type { Frame } from './frame.ts';

/** Polls the nodes' decision logs once per frame. */
export class DecisionWatch {
  /** Keyed by scope name. */
  private readonly histories = new Map<string, ProposalHistories>();

  /** Returns the nodes that lag behind their cluster's log, or undefined if no cluster has a log yet. */
  look(world: World): Frame['behind'] {
    const behind = world.scopes.map((scope) => {
      const lacking = this.lookAt(world, scope);
      return scope.cluster === null ? undefined : lacking;
    });
    return behind.every((one) => one === undefined) ? undefined : behind.flatMap((one) => one ?? []);
  }

  get decisions(): Decisions {
    const all = [...this.histories.values()].map(({ decisions }) => decisions);
    return {
      proposals: all.flatMap(({ proposals }) => proposals),
      rules: all.flatMap(({ rules }) => rules),
    };
  }

  private lookAt(world: World, scope: Scope): Frame['behind'] {
    const members = world.own.filter(
      ({ isUp, spec }) => isUp && spec.cluster === (scope.cluster ?? spec.cluster),
    );
    const held = members.map((machine) => ({
      machine,
      archive: decisionsOf(machine, scope)?.archive ?? null,
    }));
    const archives = held.flatMap(({ archive }) => archive ?? []);
    if (archives.length === 0) return this.histories.has(scope.name) ? [] : undefined;
    let histories = this.histories.get(scope.name);
    if (histories === undefined) this.histories.set(scope.name, (histories = createHistories(world, scope)));
    const validators = new Set(archives[0].chain.rules.seats.map(({ validator }) => validator));
    const ofValidators = held.flatMap(({ machine, archive }) =>
      validators.has(machine.peer) && machine.adversary === null ? (archive ?? []) : [],
    );
    histories.look(world.nowUs, WALL_EPOCH_US + world.nowUs, ofValidators);
    histories.findPrices(members.map(({ node }) => node));
    // A node that sees a fork rolls its log back to before the fork, so lag is not meaningful.
    if (histories.isContested) return [];
    const most = Math.max(...archives.map(({ chain }) => chain.height));
    return held.flatMap(({ machine, archive }) => {
      const lacks = archive === null ? most + 1 : most - archive.chain.height;
      return lacks === 0 ? [] : [[machine.index, lacks] as const];
    });
  }
}

function createHistories({ identities, scenario }: World, { name }: Scope): ProposalHistories {
  return new ProposalHistories({
    cluster: name,
    pure: identities,
    parameters: scenario.parameters,
    // Shortens `operator 2 of france` to `operator 2`.
    operatorOf: (peer) => identities.names[peer].replace(` of ${name}`, ''),
    nodeOf: (peer) => identities.names[peer],
    timeOf: (wallUs) => wallUs - WALL_EPOCH_US,
  });
}
