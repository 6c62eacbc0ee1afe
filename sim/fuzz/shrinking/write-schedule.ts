import { underSchedule, type Storm } from '../../generators/fault-schedule.ts';
import { parseDuration } from '../../../formats/units.ts';
import { agentsStopUs } from '../../scenario/agents/resolve-agents.ts';
import { podsStopUs } from '../../scenario/pods/resolve-pods.ts';
import { usersStopUs } from '../../scenario/places/workload-context.ts';
import { lostNodesOf } from '../../generators/base/recovery-phase.ts';
import type { ResolvedCalm, ResolvedScenario } from '../../scenario/resolved.ts';
import { writeExactFault, writeAdversaries, type FaultTargets } from '../../scenario/faults/write-faults.ts';
import { writeOrder, writeParameters } from '../../scenario/orders/write-orders.ts';
import {
  writeAgentWorkload,
  writeRequestWorkload,
  writeOwners,
  writePodWorkload,
  writePodHost,
  writePodTransfers,
} from '../../scenario/pods/write-pods.ts';
import { withNodeFields, withGroupFields, writeComputer } from '../../scenario/places/write-computers.ts';
import { writeCatalogue, writeModel } from './write-catalogue.ts';
import { withEconomies } from '../../scenario/economy/write-economy.ts';
import { withGovernance } from '../../scenario/governance/write-governance.ts';
import { findProposalForBoards } from '../../scenario/governance/needed-boards.ts';
import { writeDuration, writeShare } from '../../../formats/write-quantities.ts';
import { writePeering } from '../../scenario/places/write-peerings.ts';
import { inlineData } from '../../scenario/inline-data.ts';
import { withDistinctNames } from './fault-names.ts';
import { writeVariant } from './write-variant.ts';
import type { RawScenario } from '../../scenario/raw-scenario.ts';
import { EXTRA_HOST, withExtraPods, type ExtraPods } from '../../generators/pods/extra-pods.ts';
import { asDecimal } from '../../scenario/decimal-points.ts';

type Entry = Readonly<Record<string, unknown>>;

/**
 * Writes a fault schedule into a scenario's YAML data, so that the result reproduces the run without the generators.
 * @param scenario the resolved form of `plain`, with the seed of the fault schedule
 */
export function writeUnderSchedule(
  plain: RawScenario,
  scenario: ResolvedScenario,
  schedule: Storm,
): RawScenario {
  const written = writeMorePods(inlineData(plain, scenario), schedule.morePods);
  const applied = underSchedule(scenario, schedule);
  const { durationUs, start, calm, expectations, nodes, peerings } = applied;
  const { malice: adversaries = [], orders = [] } = applied;
  const { faults, startsWithinUs, computers, costs, room, duplicatePpm } = schedule;
  const { askHabits, chatHabits, floodPpm, streaming, podHabits, agentHabits, economies } = schedule;
  const raw: Record<string, unknown> = {
    ...written,
    ...(schedule.deciding === undefined ? {} : withGovernance(written, schedule.deciding)),
  };
  delete raw['swarm'];
  if (applied.hasBoards === true) raw['boards'] = true;
  else if (findProposalForBoards(applied) !== undefined) raw['boards'] = false;
  if (schedule.hasSharedAccounts === true) raw['sharedAccounts'] = true;
  if (schedule.variant !== undefined) Object.assign(raw, writeVariant(raw, schedule.variant));
  if (duplicatePpm !== undefined)
    raw['network'] = { ...(written['network'] as Entry), duplicate: writeShare(duplicatePpm) };
  if (schedule.trade !== undefined) raw['peerings'] = peerings.map(writePeering);
  if (askHabits !== undefined && 'users' in raw)
    raw['users'] = (written['users'] as Entry[]).map((group) => ({
      // The default end time depends on the deadline, so set the end explicitly before the deadline changes.
      until: writeDuration(DEFAULT_END['users']!(group, scenario.durationUs)),
      ...group,
      ...('think' in group
        ? { deadline: writeDuration(askHabits.deadlineUs) }
        : writeRequestWorkload(askHabits)),
    }));
  if (streaming !== undefined && 'users' in raw)
    raw['users'] = (raw['users'] as Entry[]).map((group) => ({
      ...group,
      streamed: writeShare(streaming.streamedPpm),
      cancelled: writeShare(streaming.cancelledPpm),
      cancelWithin: writeDuration(streaming.cancelWithinUs),
      invalid: writeShare(streaming.invalidPpm),
    }));
  if (chatHabits !== undefined && 'users' in raw)
    raw['users'] = (raw['users'] as Entry[]).map((group) => ({
      ...group,
      maxTokens: chatHabits.maxTokens,
      conversations: writeShare(chatHabits.conversationsPpm),
    }));
  if (floodPpm !== undefined && 'users' in raw)
    raw['users'] = (raw['users'] as Entry[]).map((group) =>
      'think' in group ? group : { ...group, flood: writeShare(floodPpm) },
    );
  if (schedule.catalogue !== undefined) Object.assign(raw, writeCatalogue(raw, schedule.catalogue, nodes));
  if (schedule.reviewedModel !== undefined)
    raw['models'] = {
      ...(raw['models'] as Entry),
      [schedule.reviewedModel.name]: writeModel(schedule.reviewedModel),
    };
  if (schedule.gateways !== undefined)
    raw['clusters'] = withGroupFields(raw['clusters'], nodes, ({ types }) => ({ types }));
  if (agentHabits !== undefined)
    raw['agents'] = (written['agents'] as Entry[]).map((group) => ({
      until: writeDuration(DEFAULT_END['agents']!(group, scenario.durationUs)),
      ...group,
      ...writeAgentWorkload(agentHabits),
    }));
  if ((podHabits ?? schedule.podTransfers) !== undefined)
    raw['pods'] = (written['pods'] as Entry[]).map((group) => ({
      ...group,
      ...(podHabits && writePodWorkload(podHabits)),
      ...(schedule.podTransfers && writePodTransfers(schedule.podTransfers)),
    }));
  if (economies !== undefined) {
    Object.assign(raw, withEconomies(raw, economies));
    delete raw['economy'];
  }
  const { never, suspends } = expectations;
  const core = writeCore(scenario.calm, { ...applied, faults });
  const short = shorten(withIdleGroups(raw, durationUs), durationUs);
  return {
    ...short,
    seed: scenario.seed,
    ...(start === undefined ? {} : { start }),
    ...(startsWithinUs === undefined ? {} : { startsWithin: writeDuration(startsWithinUs) }),
    ...(computers === undefined ? {} : { computers: computers.map(writeComputer) }),
    ...(costs === undefined && room === undefined
      ? {}
      : { clusters: withNodeFields(short['clusters'], { costs, room }) }),
    ...writeFaultSections({
      ...withExtraPods(scenario, schedule.morePods),
      faults,
      malice: adversaries,
      orders,
    }),
    expect: { never, ...(suspends === undefined ? {} : { suspends }) },
    ...(calm === undefined
      ? {}
      : { calm: { at: writeDuration(calm.fromUs!), core, within: writeDuration(calm.withinUs) } }),
    parameters: { ...(written['parameters'] as Entry), ...writeParameters(schedule.parameters ?? {}) },
  };
}

/** Returns the value of `calm.core` that selects the same nodes again. `asked` is the scenario's own recovery phase. */
function writeCore(asked: ResolvedCalm | undefined, applied: ResolvedScenario): unknown {
  if (asked?.isWhole === true) return asked.omitsLost === true ? 'survivors' : 'all';
  const { calm, nodes } = applied;
  const outside = nodes.filter(({ name }) => calm?.settled?.core.includes(name) !== true);
  if (outside.length === 0) return 'all';
  const lost = lostNodesOf(applied);
  return outside.every(({ name }) => lost.includes(name)) ? 'survivors' : calm?.clusters;
}

/** Moves the start of late groups to the last microsecond, as `underSchedule` does, so that `shorten` keeps them. */
function withIdleGroups(written: RawScenario, durationUs: number): RawScenario {
  const moved: Record<string, unknown> = { ...written };
  for (const section of ['users', 'agents', 'pods']) {
    const groups = written[section];
    if (!Array.isArray(groups)) continue;
    moved[section] = groups.map((group: Entry) =>
      startOf(group) < durationUs ? group : { ...group, from: writeDuration(durationUs - 1) },
    );
  }
  return moved;
}

function startOf(group: Entry): number {
  return usOf(group['from']) ?? 10_000_000;
}

function writeMorePods(written: RawScenario, { owners, host, hostGroup }: ExtraPods = {}): RawScenario {
  const more: Record<string, unknown> = { ...written };
  if (owners !== undefined) more['pods'] = [...(written['pods'] as Entry[]), writeOwners(owners)];
  if (host === undefined) return more;
  const clusters = written['clusters'] as Readonly<Record<string, Entry>>;
  const own = clusters[host.cluster];
  const groups = own['nodes'] as Entry;
  const copied = hostGroup === undefined ? {} : copyGroup(written, groups, hostGroup);
  const nodes = { ...groups, [EXTRA_HOST]: { ...copied, ...writePodHost(host) } };
  return { ...more, clusters: { ...clusters, [host.cluster]: { ...own, nodes } } };
}

/** Returns one node of a group. The copy gets another name, so it must name the template that the group's name implies. */
function copyGroup(written: RawScenario, groups: Entry, name: string): Entry {
  const fields = typeof groups[name] === 'number' ? {} : (groups[name] as Entry);
  const hasTemplate = !('types' in fields) || Object.hasOwn(written['templates'] ?? {}, name);
  return { ...(hasTemplate ? { like: name } : {}), ...fields, count: 1 };
}

/** Returns the `faults`, `malice` and `orders` sections. Nodes are listed singly unless `affected` supplies their groups. */
export function writeFaultSections(
  { faults, malice: adversaries = [], orders = [], pods, clusters }: ResolvedScenario,
  affected: FaultTargets = { nodes: [] },
): RawScenario {
  const names = clusters.map(({ name }) => name);
  return {
    faults: withDistinctNames(faults).flatMap((fault) => writeExactFault(fault, affected, names)),
    malice: adversaries.map((one) => writeAdversaries(one)),
    orders: orders.map((order) =>
      writeOrder(order, { ...affected, ...(pods === undefined ? {} : { pods }) }),
    ),
  };
}

/** For each scenario section, the default time at which its simulated users stop. */
const DEFAULT_END: Readonly<Record<string, (entry: Entry, durationUs: number) => number>> = {
  users: ({ deadline }, durationUs) => usersStopUs(durationUs, usOf(deadline) ?? undefined),
  traces: ({ deadline }, durationUs) => usersStopUs(durationUs, usOf(deadline) ?? undefined),
  agents: ({ time }, durationUs) => agentsStopUs(durationUs, usOf(time) ?? undefined),
  pods: (_, durationUs) => podsStopUs(durationUs),
};

/** Truncates a scenario at `untilUs`. Later events are removed, and earlier activity keeps its timing. */
export function shorten(written: RawScenario, untilUs: number): RawScenario {
  const beforeUs = usOf(written['duration']) ?? untilUs;
  const shorter: Record<string, unknown> = { ...written, duration: writeDuration(untilUs) };
  const isOver = (value: unknown): boolean => (usOf(value) ?? 0) >= untilUs;
  for (const section of ['faults', 'malice', 'orders', 'rollouts', 'peerings']) {
    const entries = written[section];
    if (Array.isArray(entries))
      shorter[section] = entries.filter((entry: Entry) => !isOver(entry['at']) && !isOver(entry['from']));
  }
  /** Removes the late proposals, tariffs and spending of a cluster. */
  const withoutLate = (fields: Entry): Entry => ({
    ...fields,
    ...('governance' in fields
      ? { governance: withProposals(fields['governance'], ({ at }) => !isOver(at)) }
      : {}),
    ...('economy' in fields ? { economy: withPlans(fields['economy'] as Entry, isOver) } : {}),
  });
  Object.assign(shorter, withoutLate(shorter));
  shorter['clusters'] = Object.fromEntries(
    Object.entries(written['clusters'] as Readonly<Record<string, Entry>>).map(([name, cluster]) => [
      name,
      withoutLate(cluster),
    ]),
  );
  for (const [section, usualEnd] of Object.entries(DEFAULT_END)) {
    const entries = written[section];
    if (!Array.isArray(entries)) continue;
    shorter[section] = entries.flatMap((entry: Entry) => {
      const endUs = Math.min(usOf(entry['until']) ?? usualEnd(entry, beforeUs), untilUs);
      return startOf(entry) >= endUs ? [] : [{ ...entry, until: writeDuration(endUs) }];
    });
  }
  const faultless = written['calm'] as Entry | undefined;
  if (faultless === undefined) return shorter;
  const atUs = usOf(faultless['at']);
  const withinUs = Math.min(usOf(faultless['within']) ?? 60_000_000, untilUs - (atUs ?? 0));
  if (withinUs <= 0) delete shorter['calm'];
  else if (atUs !== null) shorter['calm'] = { ...faultless, within: writeDuration(withinUs) };
  return shorter;
}

/** Filters the proposals of a governance section, including those of its regions and its council. */
function withProposals(governance: unknown, isKept: (proposal: Entry) => boolean): unknown {
  if (typeof governance !== 'object' || governance === null) return governance;
  const within = (value: unknown): unknown =>
    typeof value === 'object' && value !== null
      ? Object.fromEntries(Object.entries(value).map(([name, one]) => [name, withProposals(one, isKept)]))
      : value;
  const { proposals, regions, council } = governance as Entry;
  return {
    ...governance,
    ...(Array.isArray(proposals) ? { proposals: (proposals as Entry[]).filter(isKept) } : {}),
    ...(regions === undefined ? {} : { regions: within(regions) }),
    ...(council === undefined ? {} : { council: withProposals(council, isKept) }),
  };
}

/** Removes the tariffs and spending that would start after the end of the run. */
function withPlans(economy: Entry, isOver: (value: unknown) => boolean): Entry {
  const { tariffs, spending } = economy;
  return {
    ...economy,
    ...(tariffs === undefined
      ? {}
      : {
          tariffs: Object.fromEntries(
            Object.entries(tariffs as Entry).filter(([, tariff]) => !isOver((tariff as Entry)['from'])),
          ),
        }),
    ...(Array.isArray(spending) ? { spending: spending.filter((one: Entry) => !isOver(one['at'])) } : {}),
  };
}

function usOf(value: unknown): number | null {
  return typeof value === 'string' ? parseDuration(asDecimal(value)) : null;
}
