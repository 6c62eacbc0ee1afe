import type { Peer } from '../../../core/kernel/peers.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { Search, Searcher } from '../../../core/requests/search-state.ts';
import { MAX_DRIFT_PPM, readClock } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { hadDiskTrouble } from '../fault-model/history.ts';
import { onceSettled, NEWS_US } from '../fault-model/limits.ts';
import { quietForUs } from '../fault-model/settled.ts';
import { DEAD, isAlive, isDraining, LEFT } from '../support/node-conditions.ts';
import { deleteKeysBelow, InternalCheck, type Handled, type Sent } from '../support/invariant.ts';
import { NOT_READY } from '../support/constants.ts';
import { wasDemoted } from '../trust/attested-trust.ts';
import { countedSinceUs } from '../fault-model/clock-jumps.ts';

/** Slack for timing checks. */
const LATE_US = 1_100_000;

/** A cache smaller than this may have evicted the result that is needed. */
const MANY = 32;

/** An unanswered lookup. */
interface Question {
  readonly atUs: number;
  readonly untilUs: number;
}

/** The lookups of one searcher (a gateway or bridge role) within one boot. */
interface Memory {
  /** Time of the last lookup result, by model. */
  readonly reportedUs: Map<string, number>;
  readonly answeredUs: Map<Peer, number>;
  readonly open: Map<Peer, Question>;
}

/** Checks how gateways and bridges query index nodes and cache the results (R3-1). */
export class LookupCacheCheck extends InternalCheck {
  readonly name = 'lookup-cache-fallback';
  readonly holds = onceSettled();
  readonly promise =
    'when an index node times out, a caller skips it for a while, tries the others, then falls back on unexpired cached results, excluding nodes that have left or died';
  readonly watches = {
    handled: [kinds.FOUND, kinds.REFUSED, kinds.DIALLED, kinds.CANCEL],
    sent: [kinds.FIND, kinds.RUN, kinds.AGENT, kinds.CROSS],
    notes: [kinds.NOTE_OUTCOME],
  } as const;
  private readonly memories = new WeakMap<Searcher, Memory>();
  /** Searches that have a lookup result or have already contacted a compute node or bridge. */
  private readonly settled = new WeakSet<Search>();

  /** Keyed by request and gateway: the index nodes known at the first lookup (`all`), and those queried so far (`asked`). */
  private readonly rounds = new Map<number, { readonly all: readonly Peer[]; readonly asked: Peer[] }>();

  override onHandled(world: World, envelope: Handled<LookupCacheCheck>): void {
    const { kind, from, attempt } = envelope;
    if (kind === kinds.DIALLED) {
      this.noteUnreached(world, envelope);
      return;
    }
    if (kind === kinds.CANCEL) {
      this.noteCancelled(world, envelope);
      return;
    }
    const found = searchOf(world.machines[envelope.to], envelope);
    if (found === null) return;
    const { searcher, search } = found;
    if (!search.isFinding || search.asked !== from || search.attempt !== attempt) return;
    const memory = this.memoryOf(searcher);
    memory.open.delete(from);
    if (kind === kinds.REFUSED) return;
    memory.reportedUs.set(search.want.model, world.nowUs);
    memory.answeredUs.set(from, world.nowUs);
    this.settled.add(search);
  }

  /** A cancelled search ends too early to notice that an index node has timed out. */
  private noteCancelled({ machines }: World, { to, origin, originBoot, n }: Envelope): void {
    const { gateway, bridge } = machines[to].node;
    for (const searcher of [gateway?.searcher, bridge?.inward]) {
      const search = searcher?.searches.get(origin, originBoot, n);
      if (search?.isFinding === true) this.memoryOf(searcher!).open.delete(search.asked);
    }
  }

  /** A refused connection counts as an immediate timeout. */
  private noteUnreached({ machines, nowUs }: World, { to, body }: Envelope<typeof kinds.DIALLED>): void {
    const { peer, isReached } = body;
    const machine = machines[to];
    if (isReached || peer === null || machine === undefined || machine.wire !== null) return;
    const { gateway, bridge } = machine.node;
    for (const searcher of [gateway?.searcher, bridge?.inward]) {
      const open = searcher && this.memories.get(searcher)?.open;
      const question = open?.get(peer);
      if (question === undefined) continue;
      const atUs = Math.min(question.atUs, nowUs - machine.node.config.parameters.findTimeoutUs);
      open!.set(peer, { ...question, atUs });
    }
  }

  override onSent(world: World, envelope: Sent<LookupCacheCheck>): void {
    const { kind, from, to } = envelope;
    const machine = world.machines[from];
    const found = searchOf(machine, envelope);
    if (found === null || machine.adversary !== null || found.search.asked !== to) return;
    const { searcher, search } = found;
    const memory = this.memoryOf(searcher);
    if (kind === kinds.FIND) {
      this.checkLookup(world, machine, memory, search, to);
      if (searcher === machine.node.gateway?.searcher) this.noteAsked(world, machine, envelope);
    } else if (to !== from && !this.settled.has(search)) {
      this.settled.add(search);
      // A gateway that has first asked its own bridge read the cache earlier, when other nodes may have been dead.
      const isFirstCall = search.tried.length === 1 && search.crossed.length === 0;
      if (isFirstCall) this.checkCacheComplete(world, machine, searcher, search);
      this.checkCachedRoute(world, machine, memory, search, to);
    }
  }

  private noteAsked(world: World, { node, index }: Machine, envelope: Envelope): void {
    const request = world.users.requestOf(envelope);
    if (request === null) return;
    const key = request.index * world.machines.length + index;
    const round = this.rounds.get(key);
    const all = indexNodesOf(node).slice();
    if (round === undefined) this.rounds.set(key, { all, asked: [envelope.to] });
    // An index node may leave and return during the round.
    else if (round.all.length !== all.length) this.rounds.set(key, { all: [], asked: [] });
    else round.asked.push(envelope.to);
  }

  /** Checks a gateway's report that no index node answered. */
  override onNoted(world: World, envelope: Envelope<typeof kinds.NOTED>): void {
    const request = world.users.requestOf(envelope);
    const { node, spec, index, wire, adversary } = world.machines[envelope.from];
    if (request === null || wire !== null || adversary !== null) return;
    const key = request.index * world.machines.length + index;
    const round = this.rounds.get(key);
    this.rounds.delete(key);
    if (envelope.body.code !== NOT_READY || isDraining(node)) return;
    // A gateway with a stalled disk refuses without asking an index node (R3-9).
    if (hadDiskTrouble(world, world.machines[index], world.nowUs - NEWS_US)) return;
    this.checked++;
    const { recallUs, maxRecalled } = node.config.parameters;
    const { searcher } = node.gateway!;
    const { model } = request.want;
    const cachedUs = this.memoryOf(searcher).reportedUs.get(model) ?? -Infinity;
    const ageUs = countedSinceUs(world, world.machines[envelope.from], cachedUs);
    const { answers } = searcher.recall;
    const isKept =
      answers.length < maxRecalled || answers.findLast((one) => one.model === model) === answers.at(-1);
    if (ageUs < recallUs / 2 && isKept && maxRecalled > 0)
      this.violate(
        world,
        `${spec.name} reports that no index node answers but ignores a result cached ${ageUs} µs ago`,
      );
    const now = indexNodesOf(node);
    const { all, asked } = round ?? { all: now, asked: [] as Peer[] };
    const isSame = all.length === now.length && all.every((peer, i) => peer === now[i]);
    // Revoking an index node removes it from the rotation, which shifts the turns of the others.
    if (all.some((peer) => wasDemoted(world, world.machines[peer]))) return;
    const unasked = all.find((peer) => !asked.includes(peer));
    // While a node has a cached result, it may skip index nodes that timed out. The result may expire just afterwards.
    if (isSame && unasked !== undefined && ageUs > 2 * recallUs)
      this.violate(
        world,
        `${spec.name} reports that no index node answers but has not queried ${world.machines[unasked].spec.name}`,
      );
  }

  /** Checks that the search considers every live node in the cached result for the same lookup. */
  private checkCacheComplete(world: World, machine: Machine, { recall }: Searcher, search: Search): void {
    const { want, candidates, bridges } = search;
    const last = recall.answers.find(
      ({ model, minTrust, allowedRegions }) =>
        model === want.model &&
        minTrust === want.minTrust &&
        allowedRegions.join() === want.allowedRegions.join(),
    );
    const { monoUs } = world.stepper.clockOf(machine);
    if (last === undefined || monoUs - last.heardUs > machine.node.config.parameters.recallUs) return;
    const isLeftOut = (peer: Peer, taken: boolean): boolean => !taken && isAlive(world, machine, peer);
    const lost =
      last.found.bridges.find((peer) => isLeftOut(peer, bridges.includes(peer))) ??
      last.found.candidates.find(({ peer }) =>
        isLeftOut(peer, candidates?.some((one) => one.peer === peer) === true),
      )?.peer;
    if (lost !== undefined)
      this.violate(
        world,
        `${machine.spec.name} uses a cached result but omits ${world.machines[lost].spec.name}`,
      );
  }

  private memoryOf(searcher: Searcher): Memory {
    let memory = this.memories.get(searcher);
    if (memory === undefined)
      this.memories.set(
        searcher,
        (memory = { reportedUs: new Map(), answeredUs: new Map(), open: new Map() }),
      );
    return memory;
  }

  private checkCachedRoute(world: World, machine: Machine, memory: Memory, { want }: Search, to: Peer): void {
    this.checked++;
    const { recallUs } = machine.node.config.parameters;
    const ageUs = world.nowUs - (memory.reportedUs.get(want.model) ?? -Infinity);
    const asks = `${machine.spec.name}, with no answer from an index node, calls ${world.machines[to].spec.name}`;
    if (ageUs > recallUs + 2 + (recallUs * MAX_DRIFT_PPM) / 1_000_000)
      this.violate(world, `${asks} from a result cached ${ageUs} µs ago`);
    const { membership } = machine.node;
    const row = membership?.table.find(to) ?? 0;
    if (membership !== null && (row < 0 || membership.table.stateAt(row) === LEFT))
      this.violate(world, `${asks} although it knows that the node is no longer a member`);
    else if (membership?.table.stateAt(row) === DEAD)
      this.violate(world, `${asks} although it knows that the node is dead`);
  }

  private checkLookup(world: World, machine: Machine, memory: Memory, search: Search, index: Peer): void {
    const { nowUs } = world;
    const { findTimeoutUs, indexRestUs, recallUs, maxRecalled } = machine.node.config.parameters;
    const before = memory.open.get(index);
    const now = { monoUs: 0, wallUs: 0 };
    readClock(machine.clock, nowUs, now);
    const untilUs = nowUs + search.deadlineUs - now.monoUs;
    if (before === undefined || nowUs > before.atUs + findTimeoutUs)
      memory.open.set(index, { atUs: nowUs, untilUs });
    const silentUs = (before?.atUs ?? -Infinity) + findTimeoutUs;
    // A search that ended before the timeout did not observe it.
    if (before === undefined || before.untilUs < silentUs + LATE_US) return;
    const isSilent = nowUs > silentUs + LATE_US && nowUs < silentUs + indexRestUs - LATE_US / 10;
    const reportedUs = memory.reportedUs.get(search.want.model) ?? -Infinity;
    const isAffected = quietForUs(world, [machine]) < NEWS_US;
    const isReceived = (memory.answeredUs.get(index) ?? -Infinity) >= before.atUs;
    const isOld = countedSinceUs(world, machine, reportedUs) > recallUs / 2;
    if (!isSilent || isReceived || isAffected || isOld || maxRecalled < MANY) return;
    this.checked++;
    this.violate(
      world,
      `${machine.spec.name} queries ${world.machines[index].spec.name}, which just timed out, instead of using its cache`,
    );
  }

  override onReleased(requests: number, nodes: number): void {
    deleteKeysBelow(requests * nodes, this.rounds);
  }
}

function indexNodesOf({ membership, config }: Machine['node']): readonly Peer[] {
  return config.detector === 'heartbeat' ? config.indexNodes : (membership?.indexNodes ?? []);
}

/** Finds the search that a message belongs to, in either the gateway or the bridge role. */
function searchOf(
  machine: Machine | undefined,
  { kind, from, to, origin, originBoot, n, attempt }: Envelope,
): { readonly searcher: Searcher; readonly search: Search } | null {
  if (machine === undefined || machine.wire !== null) return null;
  const other = kind === kinds.FOUND || kind === kinds.REFUSED ? from : to;
  const { gateway, bridge } = machine.node;
  for (const searcher of [gateway?.searcher, bridge?.inward]) {
    const search = searcher?.searches.get(origin, originBoot, n);
    if (search?.asked === other && search.attempt === attempt) return { searcher: searcher!, search };
  }
  return null;
}
