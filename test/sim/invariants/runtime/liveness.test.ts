import { expect } from 'chai';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import { DEFAULT_PARAMETERS } from '../../../../core/schema/parameters.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { missingTestimony } from '../../../../sim/checks/unmet-trust.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { AdmissionProtocolCheck } from '../../../../sim/invariants/membership/admission-protocol.ts';
import { BridgeSessionsCheck } from '../../../../sim/invariants/federation/bridge-sessions.ts';
import { LEFT, updatesOf } from '../../../../sim/invariants/support/node-conditions.ts';
import { DirectoryAntiEntropyCheck } from '../../../../sim/invariants/discovery/directory-anti-entropy.ts';
import type { Invariant } from '../../../../sim/invariants/support/invariant.ts';
import { GracefulLeaveCheck } from '../../../../sim/invariants/membership/graceful-leave.ts';
import { LevelAssignmentCheck } from '../../../../sim/invariants/trust/level-assignment.ts';
import { ReconnectionCheck } from '../../../../sim/invariants/membership/reconnection.ts';
import { JoinAndLeaveCheck } from '../../../../sim/invariants/membership/join-and-leave.ts';
import { PeeringUpdatesCheck } from '../../../../sim/invariants/federation/peering-updates.ts';
import { LookupCacheCheck } from '../../../../sim/invariants/discovery/lookup-cache.ts';
import { ForwardingCheck } from '../../../../sim/invariants/requests/forwarding.ts';
import type { Machine } from '../../../../sim/world/machine.ts';
import type { Watcher } from '../../../../sim/world/watcher.ts';
import type { World } from '../../../../sim/world/world.ts';
import { testEnvelope, type TestEnvelope } from '../../../support/test-envelope.ts';
import { tinyNode, tinyScenario } from '../../support/tiny-scenario.ts';

const S = 1_000_000;
const french = (name: string, types: string[]) => tinyNode(`france/${name}`, 'france', 'eu/fr', types);
const FRONT = 0;
const US_COMPUTE = 3;
const SECOND = 4;
const NEWCOMER = 5;
const DOOR = 6;

/**
 * A newcomer joins, receives a vouch and leaves. Meanwhile the index nodes crash and restart, a peering is
 * withdrawn and one node is isolated.
 */
const SCENARIO = tinyScenario({
  durationUs: 32 * S,
  parameters: {
    ...DEFAULT_PARAMETERS,
    risePeerUs: 2 * S,
    peerUptimePpm: 0,
    levelUs: 3 * S,
    pollTicketUs: S,
    joinUs: S / 10,
  },
  nodes: [
    ...tinyScenario().nodes,
    french('second', ['index', 'bridge']),
    {
      ...french('new', ['compute']),
      attestedTrust: 1,
      joinsUs: 2 * S,
      approvedAfterUs: 2 * S,
      leavesUs: 27 * S,
    },
    tinyNode('france/door', 'france', 'eu/fr', ['gateway']),
  ],
  workloads: tinyScenario().workloads.map((group) => ({
    ...group,
    untilUs: 25 * S,
    meanGapUs: S / 3,
    deadlineUs: 6 * S,
  })),
  vouches: [
    { by: 'france/compute', subject: 'france/new', level: 2, fromUs: 0, untilUs: null, withdrawnUs: null },
  ],
  orders: [{ kind: 'unpeer', atUs: 24 * S, between: ['france', 'us-east'] }],
  faults: [
    { kind: 'crash', atUs: 12 * S, untilUs: 16 * S, nodes: ['france/front', 'france/second'] },
    {
      kind: 'cut',
      atUs: 15 * S,
      untilUs: 32 * S,
      from: ['us-east/compute'],
      to: ['us-east'],
      bothWays: true,
    },
  ],
});

/** Falsifies what an invariant observes, without affecting the run. */
interface Lie {
  /** Return null to hide the message. */
  readonly sent?: (envelope: Envelope) => Envelope | null;
  readonly handled?: (envelope: Envelope) => Envelope | null;
  /** Changes node state for the duration of a check, and returns an undo function. */
  readonly holds?: (world: World) => (() => void) | undefined;
}

function watch(invariant: Invariant, { sent = (one) => one, handled = (one) => one, holds }: Lie): Watcher {
  const { watches } = invariant;
  let second = 0;
  const looking = (world: World, look: () => void): void => {
    const undo = holds?.(world);
    look();
    undo?.();
  };
  return {
    onHandled(world, envelope) {
      const isTick = world.nowUs >= (second + 1) * S;
      if (isTick) second = Math.floor(world.nowUs / S);
      if (isTick && watches.ticks === true) looking(world, () => invariant.onTick!(world));
      const shown = watches.handled?.includes(envelope.kind) === true ? handled(envelope) : null;
      if (shown !== null) invariant.onHandled!(world, shown, 0);
    },
    onSent(world, envelope) {
      const shown = watches.sent?.includes(envelope.kind) === true ? sent(envelope) : null;
      if (shown !== null) looking(world, () => invariant.onSent!(world, shown));
    },
    onNoted(world, envelope) {
      if (watches.notes?.includes(envelope.body.note) === true) invariant.onNoted!(world, envelope);
    },
    onStep(world, machine, monoUs) {
      if (watches.steps === true) looking(world, () => invariant.onStep!(world, machine, monoUs));
    },
  };
}

const unsent = (...hidden: number[]): Lie => ({ sent: (one) => (hidden.includes(one.kind) ? null : one) });

function saying<Body>(
  kind: number,
  change: (body: Body) => Partial<Body>,
): (envelope: Envelope) => TestEnvelope {
  return (one) =>
    one.kind === kind ? { ...one, body: { ...(one.body as Body), ...change(one.body as Body) } } : one;
}

/** Overrides fields in one part of a node's state. */
function holding<Part extends object>(
  place: number,
  partOf: (node: Machine['node']) => Part | null | undefined,
  fields: Partial<Part>,
): Lie {
  return {
    holds({ machines }) {
      const part = partOf(machines[place].node) ?? null;
      if (part === null) return undefined;
      const before = Object.fromEntries(Object.keys(fields).map((name) => [name, part[name as keyof Part]]));
      Object.assign(part, fields);
      return () => void Object.assign(part, before);
    },
  };
}

/** Hides all but the first `most` goodbye messages of the newcomer. */
function goodbyes(most: number): Lie {
  const isGoodbye = ({ kind, from, body }: Envelope) =>
    (kind === kinds.GOSSIP || kind === kinds.ACK) &&
    updatesOf(testEnvelope({ kind, body })).some(({ peer, state }) => peer === from && state === LEFT);
  let sent = 0;
  return { sent: (one) => (isGoodbye(one) && ++sent > most ? null : one) };
}

const CASES: readonly (readonly [new (lineage: Lineage) => Invariant, Lie, RegExp])[] = [
  [
    ReconnectionCheck,
    { sent: (one) => (one.from === US_COMPUTE ? null : one) },
    /is isolated but does not contact/,
  ],
  [
    JoinAndLeaveCheck,
    holding(DOOR, (node) => node, { membership: null }),
    /has a valid admission but is not a member/,
  ],
  [
    JoinAndLeaveCheck,
    holding(NEWCOMER, (node) => node.affiliation, { leaving: null }),
    /is told to leave but stays/,
  ],
  [GracefulLeaveCheck, unsent(kinds.GOSSIP, kinds.ACK), /left after only 0 of 4 goodbye messages/],
  [GracefulLeaveCheck, goodbyes(3), /left after only 3 of 4 goodbye messages/],
  [AdmissionProtocolCheck, unsent(kinds.JOINED), /has all signatures but does not admit france\/new/],
  [
    DirectoryAntiEntropyCheck,
    { handled: saying(kinds.DIRECTORY, () => ({ sums: [], wanted: [DOOR] })) },
    /does not send its entry for/,
  ],
  [DirectoryAntiEntropyCheck, unsent(kinds.DIRECTORY), /has a different directory but does not reply/],
  [
    DirectoryAntiEntropyCheck,
    {
      sent: (one) => ({ ...one, kind: kinds.TESTIMONY_SUM, body: { sum: 'the same', asks: 0 } }),
    },
    /has the same checksum for different testimonies/,
  ],
  [
    LevelAssignmentCheck,
    holding(SECOND, (node) => node.index?.trustLog?.earned.get(NEWCOMER), { level: 1 }),
    /it has earned 2/,
  ],
  [LevelAssignmentCheck, unsent(kinds.LEVEL), /does not renew the trust level/],
  [LevelAssignmentCheck, unsent(kinds.FOUND), /does not answer the lookup/],
  [
    BridgeSessionsCheck,
    {
      sent: saying<kinds.ClusterNews>(kinds.CLUSTER_NEWS, ({ records }) => ({
        records: records.map((one) => ({ ...one, ageUs: one.ageUs || 5 })),
      })),
    },
    /its own cluster, as if it were second-hand/,
  ],
  [PeeringUpdatesCheck, unsent(kinds.PEERING), /does not forward a peering update/],
  [
    ForwardingCheck,
    { sent: saying<kinds.Cross>(kinds.CROSS, () => ({ priority: 1 })) },
    /with another priority/,
  ],
  [
    LookupCacheCheck,
    holding(DOOR, (node) => node.gateway?.searcher.searches.entries().at(-1), { bridges: [] }),
    /but omits france\/\w+/,
  ],
];

describe('liveness invariants', () => {
  const shown = CASES.map(([Check]) => new Check(new Lineage()));
  const truthful = [...new Set(CASES.map(([Check]) => Check))].map((Check) => new Check(new Lineage()));
  let world: World;
  before(() => {
    const watchers = [
      ...shown.map((one, i) => watch(one, CASES[i][1])),
      ...truthful.map((one) => watch(one, {})),
    ];
    ({ world } = simulate(SCENARIO, { watchers }));
  });

  it('report no violations in a correct run', () => {
    expect(truthful.flatMap(({ breaches }) => breaches)).to.deep.equal([]);
  });

  CASES.forEach(([, , words], i) =>
    it(`${shown[i].name} reports: ${words.source}`, () => {
      expect(shown[i].breaches.map(({ what }) => what).join('\n')).to.match(words);
    }),
  );

  it('the recovery check reports an index node that lacks testimony held by a voucher or its peer', () => {
    expect(missingTestimony(world, world.machines)).to.deep.equal([]);
    world.machines[FRONT].node.index!.trustLog = null;
    expect(missingTestimony(world, world.machines)).to.deep.equal([
      'france/front lacks the latest vouches or audits from france/compute',
      'france/front lacks the vouches of france/compute, which france/second has',
    ]);
  });
});
