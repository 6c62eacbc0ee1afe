import { CUT_LINK_HANDLER } from './topology-faults.ts';
import { KINDS } from '../../core/node/protocol.ts';
import type { AppliedFaults, Link } from '../world/network.ts';
import type { LinkFault, ResolvedLinkFault } from '../scenario/faults/resolved-link-faults.ts';
import type { World } from '../world/world.ts';
import { endInstantFault, type ArmedFault, type FaultHandler, type FaultHandlers } from './fault-handler.ts';
import { LinkFaultState, type AffectedNodes } from '../base/link-fault-state.ts';

const onLinks: FaultHandler<LinkFault> = {
  label: labelOf,
  begin(world, armed) {
    const laid = linkStatesOf(world, armed);
    world.network.laid.set(armed, laid);
    for (const [{ harms }, fault] of laid) {
      const place = harms.findIndex(({ act }) => act > fault.act);
      harms.splice(place < 0 ? harms.length : place, 0, fault);
    }
  },
  end(world, armed) {
    const laid = world.network.laid.get(armed) ?? [];
    world.network.laid.delete(armed);
    for (const [{ harms }, fault] of laid) harms.splice(harms.indexOf(fault), 1);
    for (const [, fault] of laid) {
      for (const { slot, word } of fault.held) world.transport.sendOn(slot, word);
    }
  },
};

export const LINK_HANDLERS: FaultHandlers<ResolvedLinkFault> = {
  cut: onLinks as FaultHandler<LinkFault & { kind: 'cut' }>,
  hold: onLinks as FaultHandler<LinkFault & { kind: 'hold' }>,
  loss: onLinks as FaultHandler<LinkFault & { kind: 'loss' }>,
  duplicate: onLinks as FaultHandler<LinkFault & { kind: 'duplicate' }>,
  delay: onLinks as FaultHandler<LinkFault & { kind: 'delay' }>,
  slow: onLinks as FaultHandler<LinkFault & { kind: 'slow' }>,
  reorder: onLinks as FaultHandler<LinkFault & { kind: 'reorder' }>,
  bandwidth: onLinks as FaultHandler<LinkFault & { kind: 'bandwidth' }>,
  cutLink: CUT_LINK_HANDLER,
  heal: {
    label: () => 'heal',
    begin(world, armed) {
      armed.affected += world.faults.endAll(({ fault }) => 'bothWays' in fault || fault.kind === 'cutLink');
    },
    end: endInstantFault,
  },
};

function labelOf({ kind, from, to, bothWays, more, only }: LinkFault): string {
  const arrow = bothWays ? '↔' : '→';
  const sides = [{ from, to }, ...(more ?? [])].map((one) => {
    const left = one.from.join(', ');
    const right = one.to.join(', ');
    return left === right ? `within ${left}` : `${left} ${arrow} ${right}`;
  });
  return `${kind} ${sides.join('; ')}${only === undefined ? '' : ` (${only.join(', ')})`}`;
}

/** The affected node indexes in one cluster. Null means the whole cluster. */
interface Side {
  readonly cluster: number;
  readonly nodes: Set<number> | null;
}

/** Creates one state for each link that the fault covers, in scenario order. */
function linkStatesOf(world: World, armed: ArmedFault<LinkFault>): AppliedFaults {
  const { fault } = armed;
  const sideOf = sideReader(world);
  const ends = new Map<Link, AffectedNodes[]>();
  const add = (from: Side, to: Side): void => {
    const link = world.network.linkToHarm(from.cluster, to.cluster);
    const known = ends.get(link);
    const pair = { from: from.nodes, to: to.nodes };
    if (known === undefined) ends.set(link, [pair]);
    else known.push(pair);
  };
  for (const pair of [fault, ...(fault.more ?? [])]) {
    const lefts = sideOf(pair.from);
    const rights = sideOf(pair.to);
    for (const left of lefts) {
      for (const right of rights) {
        add(left, right);
        if (fault.bothWays) add(right, left);
      }
    }
  }
  const kinds = fault.only === undefined ? null : kindsOf(fault.only);
  return [...ends].map(([link, pairs]) => [link, new LinkFaultState(armed, kinds, pairs)] as const);
}

function sideReader({ scenario, machines }: World): (names: readonly string[]) => Side[] {
  const clusters = new Map(scenario.clusters.map(({ name }, i) => [name, i]));
  const nodes = new Map<string, number>();
  return (names) => {
    const sides = new Map<number, Set<number> | null>();
    for (const name of names) {
      const cluster = clusters.get(name);
      if (cluster !== undefined) {
        sides.set(cluster, null);
        continue;
      }
      if (nodes.size === 0) for (const { spec, index } of machines) nodes.set(spec.name, index);
      const node = nodes.get(name)!;
      const at = machines[node].cluster;
      if (!sides.has(at)) sides.set(at, new Set([node]));
      else sides.get(at)?.add(node);
    }
    return [...sides].map(([cluster, meant]) => ({ cluster, nodes: meant }));
  };
}

/** Returns a mask of the message kinds that match these types or operations. */
function kindsOf(only: readonly string[]): Uint8Array {
  const kinds = new Uint8Array(KINDS.length);
  for (const entry of KINDS) {
    if (entry === undefined) continue;
    const type = entry.type;
    if (only.includes(type) || only.includes(entry.name)) kinds[entry.kind] = 1;
  }
  return kinds;
}
