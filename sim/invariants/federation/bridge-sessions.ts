import type { ManifestVersion } from '../../../core/schema/manifest.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { MAX_DRIFT_PPM } from '../../base/clocks.ts';
import { codeOf, type ReasonCode } from '../../../core/wording/reason.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { healthyForUs } from '../fault-model/settled.ts';
import { LATE_US, READY, worldPeerOf } from '../support/node-conditions.ts';
import { InternalCheck, type Handled, type Sent } from '../support/invariant.ts';
import { ConditionTimers, PerBoot } from '../support/per-boot.ts';
import { findTableError } from './session-table.ts';
import { OVERLOADED } from '../support/constants.ts';
import { timerUs } from '../fault-model/clock-jumps.ts';

/** Reasons for OVERLOADED other than the peering's limit. `shares-fair` and `prices-agreed` check them. */
const JUDGED_ELSEWHERE: readonly (ReasonCode | null)[] = ['share-used', 'rejected-price'];

/** The lowest hop count and latest origin time that a bridge has received for one version of a cluster record. */
interface ReceivedRecord {
  hops: number;
  spokenUs: number;
  /** The origin time in the most recent message. The bridge may not have had time to verify earlier messages. */
  lastSpokenUs: number;
  /** True if an adversary also sent the record, so the bridge may or may not have accepted it. */
  isDoubtful: boolean;
}

/** Checks the sessions between bridges, and the cluster records that they exchange (R5.1-5, R5.2-4). */
export class BridgeSessionsCheck extends InternalCheck {
  readonly name = 'bridge-sessions';
  readonly holds = onceSettled();
  readonly promise =
    'bridges report the correct age and hop count of cluster records, keep exactly the records and sessions that their peerings need, track which are up, use only live sessions, and enforce a peering’s concurrency limit exactly';
  readonly watches = {
    handled: [kinds.CLUSTER_NEWS, kinds.SESSION, kinds.CROSS],
    sent: [kinds.CLUSTER_NEWS, kinds.CROSS, kinds.WORKING, kinds.REFUSED],
    ticks: true,
  } as const;
  /** Keyed by bridge, then by cluster and version. */
  private readonly received = new PerBoot(() => new Map<string, ReceivedRecord>());
  private readonly keys = new WeakMap<kinds.NewsItem['record'], string>();
  /** Time of the last session message, by receiving bridge and then by sender. */
  private readonly sessions = new Map<number, Map<number, number>>();
  /** The event in which a bridge last received a new request. */
  private newEvent = -1;
  /** True if the last request had a priority. Low priorities get less capacity. */
  private isRanked = false;
  private readonly faults = new ConditionTimers();

  override onHandled(world: World, envelope: Handled<BridgeSessionsCheck>): void {
    const { kind, from, to, body } = envelope;
    // A node ignores messages until it is ready.
    if (world.machines[to]?.node.phase !== READY) return;
    if (kind === kinds.CROSS) {
      const { origin, originBoot, n } = envelope;
      const isKnown = world.machines[to].node.bridge?.inward.searches.holds(origin, originBoot, n);
      if (isKnown === false) this.newEvent = world.events;
      this.isRanked = (body.priority ?? null) !== null;
      return;
    }
    if (kind === kinds.SESSION) {
      let of = this.sessions.get(to);
      if (of === undefined) this.sessions.set(to, (of = new Map()));
      of.set(from, world.nowUs);
      return;
    }
    const isDoubtful = (world.machines[from]?.adversary ?? null) !== null;
    const received = this.received.of(world.machines[to]);
    for (const item of body.records) {
      const key = this.keyOf(item);
      const spokenUs = timerUs(world, world.machines[to]) - item.ageUs;
      const before = received.get(key);
      if (before === undefined)
        received.set(key, { hops: item.hops, spokenUs, lastSpokenUs: spokenUs, isDoubtful });
      else {
        before.hops = Math.min(before.hops, item.hops);
        before.spokenUs = Math.max(before.spokenUs, spokenUs);
        before.lastSpokenUs = spokenUs;
        before.isDoubtful ||= isDoubtful;
      }
    }
  }

  override onSent(world: World, { kind, from, to, body }: Sent<BridgeSessionsCheck>): void {
    const machine = world.machines[from];
    if (machine === undefined || machine.adversary !== null || machine.node.bridge === null) return;
    if (kind === kinds.WORKING) this.checkLimit(world, machine, to);
    else if (kind === kinds.REFUSED) {
      if (!this.isRanked && body.code === OVERLOADED && !JUDGED_ELSEWHERE.includes(codeOf(body.detail)))
        this.checkLimit(world, machine, to, true);
    } else if (kind === kinds.CROSS) this.checkCrossing(world, machine, to, body);
    else for (const item of body.records) this.checkNews(world, machine, item);
  }

  override onTick(world: World): void {
    for (const machine of world.machines) {
      if (machine.node.bridge === null) continue;
      const error = healthyForUs(world, machine) < LATE_US ? '' : findTableError(world, machine);
      if (this.faults.lastUs(world, machine.spec.name, error) > 0)
        this.violate(world, `${machine.spec.name} ${error}`);
    }
    for (const [index, received] of this.sessions) {
      const machine = world.machines[index];
      const { bridge, config } = machine.node;
      if (bridge === null || healthyForUs(world, machine) <= LATE_US) continue;
      const { sessionSilentUs, sessionUs } = config.parameters;
      for (const { peer, isUp } of bridge.sessions.sessions) {
        this.checked++;
        const other = worldPeerOf(world, machine, peer);
        const silentUs = world.nowUs - (received.get(other) ?? 0);
        if (isUp && silentUs > sessionSilentUs + sessionUs + LATE_US)
          this.violate(
            world,
            `${machine.spec.name} considers its session with ${world.machines[other]?.spec.name ?? 'nobody'} up after ${silentUs} µs without a message`,
          );
      }
    }
  }

  /** Checks that a request is not sent over a dead session, which would cost the user a timeout. */
  private checkCrossing(
    world: World,
    { index, node, spec }: Machine,
    to: number,
    { path }: kinds.Cross,
  ): void {
    const receivedUs = this.sessions.get(index)?.get(to);
    // Skip requests from a gateway to its own bridge, and sessions that a warm start set up before the run.
    if (path.length === 0 || receivedUs === undefined) return;
    this.checked++;
    const { sessionSilentUs } = node.config.parameters;
    const silentUs = world.nowUs - receivedUs;
    if (silentUs > sessionSilentUs + 2 + (sessionSilentUs * MAX_DRIFT_PPM) / 1_000_000)
      this.violate(
        world,
        `${spec.name} sends a request to ${world.machines[to].spec.name} after ${silentUs} µs without a message from it`,
      );
  }

  private checkNews(world: World, machine: Machine, item: kinds.NewsItem): void {
    this.checked++;
    const { record, hops, ageUs } = item;
    const { cluster } = record.genesis;
    const { spec } = machine;
    const isOwn = cluster === spec.cluster;
    // The owner may have supplied this record, so its age and hop count need not come from gossip.
    if (!isOwn && machine.node.config.hasSuppliedDocuments === true) return;
    const received = this.received.of(machine).get(this.keyOf(item));
    const description = `${spec.name} gossips the record of ${cluster}`;
    const { clusterHops } = machine.node.config.parameters;
    if (hops > clusterHops)
      this.violate(world, `${description} with ${hops} hops, but the limit is ${clusterHops}`);
    else if (isOwn && record.genesis.operators[0] === world.operators.operatorOf(machine)) {
      // A cluster's own record must have age 0, or other clusters would eventually forget the cluster.
      if (ageUs > 0 || hops > 1)
        this.violate(world, `${description}, its own cluster, as if it were second-hand`);
    } else if (received === undefined) {
      if (!isOwn) this.violate(world, `${description}, which it never received`);
    } else if (received.isDoubtful) return;
    else if (!isOwn && hops <= received.hops)
      this.violate(world, `${description} with ${hops} hops but received it with ${received.hops}`);
    else if (!isOwn) {
      const nowUs = timerUs(world, machine);
      const leastUs = nowUs - received.spokenUs;
      const slackUs = 2 + (leastUs * MAX_DRIFT_PPM) / 1_000_000;
      if (ageUs < leastUs - slackUs || ageUs > nowUs - received.lastSpokenUs + slackUs)
        this.violate(world, `${description} with age ${ageUs} µs instead of ${leastUs} µs`);
    }
  }

  /** Checks that a bridge accepts requests up to its share of the peering's concurrency limit, and rejects only the excess. */
  private checkLimit(world: World, machine: Machine, asker: number, isRefused = false): void {
    const { scenario, machines } = world;
    const other = machines[asker];
    const { node, spec, cluster, wire } = machine;
    if (this.newEvent !== world.events || wire !== null) return;
    if (other === undefined || other.cluster === cluster) return;
    this.newEvent = -1;
    const agreed = [...node.bridge!.agreements.held.values()].find(({ peering: { left, right } }) =>
      [left.cluster, right.cluster].includes(other.spec.cluster),
    );
    const most = world.peerings.termsOf(
      spec.cluster,
      other.spec.cluster,
      agreed?.peering.version ?? 0,
    )?.maxInFlight;
    if (most === undefined || (most === null && !isRefused)) return;
    this.checked++;
    // With boards, the operators sign a new cluster record whenever a bridge joins or leaves.
    const bridges =
      world.boards?.replicas[machine.index].board.record?.bridges ??
      scenario.nodes.filter((one) => one.cluster === spec.cluster && one.types.includes('bridge'));
    const share = most === null ? Infinity : Math.max(1, Math.floor(most / Math.max(1, bridges.length)));
    // A request that has made no attempt is waiting for a place.
    const searches = node.bridge!.inward.searches.entries().filter(({ attempt }) => attempt > 0);
    const count = searches.filter((search) => machines[search.asker]?.cluster === other.cluster).length;
    const works = `${spec.name} is processing ${count} requests of ${other.spec.cluster}`;
    const isWaiting = node.bridge!.inward.searches.entries().at(-1)?.attempt === 0;
    if (!isRefused && !isWaiting && count > share) this.violate(world, `${works}, but its share is ${share}`);
    const hasRoom = node.bridge!.inward.searches.size < node.config.parameters.maxSearches;
    if (isRefused && hasRoom && count < share)
      this.violate(world, `${works} and rejects another although it has capacity`);
  }

  private keyOf({ record }: kinds.NewsItem): string {
    const { genesis, version } = record;
    let key = this.keys.get(record);
    if (key === undefined)
      this.keys.set(record, (key = `${genesis.cluster} ${genesis.operators.join()} ${versionOf(version)}`));
    return key;
  }
}

function versionOf({ epoch, version }: ManifestVersion): string {
  return `${epoch}.${version}`;
}
