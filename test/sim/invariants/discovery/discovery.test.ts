import { expect } from 'chai';
import {
  BEAT,
  CLUSTER_NEWS,
  CROSS,
  FIND,
  FOUND,
  LEVEL,
  NOTED,
  NOTE_LEVEL,
  NOTE_READY,
  NOTE_REMOVED,
  OFFERED,
  REFUSED,
  RUN,
  SESSION,
  WORKING,
  TESTIMONY,
  type Candidate,
} from '../../../../core/schema/kinds.ts';
import type { Vouch } from '../../../../core/schema/standing-documents.ts';
import { WALL_EPOCH_US } from '../../../../sim/base/clocks.ts';
import { createStandingLog } from '../../../../core/trust/standing-log.ts';
import { BridgeSessionsCheck } from '../../../../sim/invariants/federation/bridge-sessions.ts';
import { LookupResultsCheck } from '../../../../sim/invariants/discovery/lookup-results.ts';
import type { Invariant } from '../../../../sim/invariants/support/invariant.ts';
import { LevelEvidenceCheck } from '../../../../sim/invariants/trust/level-evidence.ts';
import { RejectionCodesCheck } from '../../../../sim/invariants/requests/error-codes.ts';
import { RejectionCauseCheck } from '../../../../sim/invariants/requests/rejection-cause.ts';
import { envelopeOf } from '../../../support/rig.ts';
import { FRANCE_COMPUTE, FRANCE_FRONT, sent, createStage, US_COMPUTE, US_FRONT } from '../stage.ts';

const reported = ({ breaches }: Invariant): string[] => breaches.map(({ what }) => what);
const LOAD = {
  running: 1,
  queued: 0,
  slots: 4,
  room: 19,
  serviceUs: 1_000_000,
  freeMemoryBytes: 0,
  installedModels: ['a'],
  loadedModels: ['a'],
  draining: false,
};

describe('lookup-results', () => {
  /** An index node receives a heartbeat and answers a lookup for `a` one second later. */
  function answer(changes: Partial<Candidate> | null): string[] {
    const { world, lineage } = createStage();
    const invariant = new LookupResultsCheck(lineage);
    const { directory } = world.machines[FRANCE_FRONT].node.index!;
    const { version } = directory.get(FRANCE_COMPUTE)!;
    invariant.onHandled(world, envelopeOf(BEAT, FRANCE_COMPUTE, FRANCE_FRONT, { version, load: LOAD }));
    world.nowUs += 1_000_000;
    const find = { model: 'a', withBridges: false, minTrust: 4, allowedRegions: ['eu'] };
    invariant.onHandled(world, envelopeOf(FIND, FRANCE_FRONT, FRANCE_FRONT, find));
    const candidate = {
      peer: FRANCE_COMPUTE,
      region: 'eu/fr',
      trust: 4,
      gpuMemoryBytes: 24e9,
      isOffered: true,
      isLoaded: true,
      load: LOAD,
      ageUs: 1_000_000,
    };
    const candidates = changes === null ? [] : [{ ...candidate, ...changes }];
    const found = { candidates, bridges: [], isModelKnown: true };
    invariant.onSent(world, envelopeOf(FOUND, FRANCE_FRONT, FRANCE_FRONT, found));
    expect(invariant.checked).to.equal(1);
    return reported(invariant);
  }

  it('accepts an accurate result, and detects a wrong load, age, region or trust, or an omitted node', () => {
    expect(answer({})).to.deep.equal([]);
    expect(answer({ load: { ...LOAD, room: 3 } })[0]).to.match(/with a load that differs from its heartbeat/);
    expect(answer({ ageUs: 0 })[0]).to.match(/as last heard 0 µs ago instead of 1000000 µs/);
    expect(answer({ region: 'eu/de' })[0]).to.match(/with the wrong region/);
    expect(answer({ trust: 3 })[0]).to.match(/with the wrong trust level 3/);
    expect(answer(null)).to.deep.equal(['france/front omits france/compute, which could serve the request']);
  });
});

describe('lookup-results for bridges', () => {
  it('detects a returned bridge whose trust level is too low', () => {
    const { world, lineage } = createStage();
    const invariant = new LookupResultsCheck(lineage);
    const name = (attestedTrust: number): string[] => {
      const machine = world.machines[FRANCE_FRONT];
      Object.assign(machine, { spec: { ...machine.spec, attestedTrust } });
      const find = { model: 'a', withBridges: true, minTrust: 2, allowedRegions: ['eu'] };
      invariant.onHandled(world, envelopeOf(FIND, FRANCE_FRONT, FRANCE_FRONT, find));
      const found = { candidates: [], bridges: [FRANCE_FRONT], isModelKnown: false };
      invariant.onSent(world, envelopeOf(FOUND, FRANCE_FRONT, FRANCE_FRONT, found));
      return reported(invariant);
    };
    expect(name(3)).to.deep.equal([]);
    expect(name(2)[0]).to.match(/returns france\/front as a bridge although its trust level is too low/);
  });
});

describe('lookup-results after an index node starts', () => {
  it('detects a lookup answered during warm-up, or before the first load reports', () => {
    const { world, lineage } = createStage();
    const invariant = new LookupResultsCheck(lineage);
    const find = { model: 'a', withBridges: false, minTrust: 4, allowedRegions: ['eu'] };
    const answer = (): number => {
      invariant.onHandled(world, envelopeOf(FIND, FRANCE_FRONT, FRANCE_FRONT, find));
      const found = { candidates: [], bridges: [], isModelKnown: true };
      invariant.onSent(world, envelopeOf(FOUND, FRANCE_FRONT, FRANCE_FRONT, found));
      return invariant.violated;
    };
    const ready = { note: NOTE_READY, chosen: FRANCE_FRONT };
    invariant.onNoted(world, envelopeOf(NOTED, FRANCE_FRONT, -3, ready));
    expect(answer()).to.equal(1);
    expect(reported(invariant)[0]).to.match(/after warming up for only 0 µs/);
    world.nowUs += world.scenario.parameters.warmUs;
    expect(answer()).to.equal(1);
    const { directory } = world.machines[FRANCE_FRONT].node.index!;
    const listed = directory.get(FRANCE_COMPUTE)!;
    directory.get = () => ({ ...listed, load: null });
    expect(answer()).to.equal(2);
    expect(reported(invariant)[1]).to.match(/reports no offer of a before its nodes have reported/);
  });

  it('detects a model list that is sent during warm-up or is inaccurate', () => {
    const { world, lineage } = createStage();
    const invariant = new LookupResultsCheck(lineage);
    const { version } = world.machines[FRANCE_FRONT].node.index!.directory.get(FRANCE_COMPUTE)!;
    const offer = (models: string[]): string[] => {
      invariant.onSent(world, envelopeOf(OFFERED, FRANCE_FRONT, FRANCE_FRONT, { models }));
      return reported(invariant);
    };
    invariant.onNoted(world, envelopeOf(NOTED, FRANCE_FRONT, -3, { note: NOTE_READY, chosen: FRANCE_FRONT }));
    expect(offer([])[0]).to.match(/after warming up for only 0 µs/);
    world.nowUs += world.scenario.parameters.warmUs;
    invariant.onHandled(world, envelopeOf(BEAT, FRANCE_COMPUTE, FRANCE_FRONT, { version, load: LOAD }));
    expect(offer(['a'])).to.have.length(1);
    expect(offer(['b']).slice(1)).to.deep.equal([
      'france/front reports that b is offered but lists no node that has it',
      'france/front does not report that france/compute offers a',
    ]);
  });
});

describe('lookup-results for directory removals', () => {
  it('detects a removal right after a heartbeat, and accepts one after a timeout', () => {
    const { world, lineage } = createStage();
    const invariant = new LookupResultsCheck(lineage);
    const { version } = world.machines[FRANCE_FRONT].node.index!.directory.get(FRANCE_COMPUTE)!;
    const strike = (silentUs: number): number => {
      invariant.onHandled(world, envelopeOf(BEAT, FRANCE_COMPUTE, FRANCE_FRONT, { version, load: LOAD }));
      world.nowUs += silentUs;
      const removed = { note: NOTE_REMOVED, chosen: FRANCE_COMPUTE };
      invariant.onNoted(world, envelopeOf(NOTED, FRANCE_FRONT, -3, removed));
      return invariant.violated;
    };
    expect([strike(world.scenario.parameters.silentAfterUs), strike(1_000)]).to.deep.equal([0, 1]);
    expect(reported(invariant)[0]).to.match(
      /removes france\/compute from its directory although it had a heartbeat 1000 µs ago/,
    );
  });
});

describe('refusals-true', () => {
  const refuse = (body: object): string[] => {
    const { world, lineage, unrestricted } = createStage();
    const invariant = new RejectionCodesCheck(lineage);
    const refused = { code: 3, retryAfterUs: 1, rejected: [], ...body };
    invariant.onSent(
      world,
      sent(unrestricted, { kind: REFUSED, from: FRANCE_FRONT, to: unrestricted.user, body: refused }),
    );
    expect(invariant.checked).to.equal(1);
    return reported(invariant);
  };
  const rejected = (...reasons: number[]) =>
    reasons.map((reason) => ({ peer: FRANCE_COMPUTE, cluster: 'france', reason }));

  it('detects a code that contradicts its reasons, a false reason and a missing retry delay', () => {
    expect(refuse({ rejected: rejected(4, 5) })).to.deep.equal([]);
    expect(refuse({ code: 2, retryAfterUs: 0, rejected: rejected(4, 5) })[0]).to.match(
      /code 2, .* imply code 3/,
    );
    expect(refuse({ code: 6, retryAfterUs: 0, rejected: rejected(3) })[0]).to.match(
      /for the trust level of france/,
    );
    expect(refuse({ retryAfterUs: 0 })[0]).to.match(/with code 3 and an inconsistent retry delay of 0 µs/);
  });

  it('detects a compute node that rejects a request for a false reason', () => {
    const { world, lineage, unrestricted } = createStage();
    const invariant = new RejectionCodesCheck(lineage);
    const way = { from: US_FRONT, to: US_COMPUTE };
    invariant.onHandled(world, sent(unrestricted, { kind: RUN, ...way, body: unrestricted.want }));
    const back = { kind: REFUSED, from: US_COMPUTE, to: US_FRONT };
    invariant.onSent(world, sent(unrestricted, { ...back, body: { code: 3, rejected: [] } }));
    expect(reported(invariant)[0]).to.match(
      /us-east\/compute rejects it as overloaded, although it has room/,
    );
    invariant.onSent(world, sent(unrestricted, { ...back, body: { code: 4, rejected: [] } }));
    expect(reported(invariant)[1]).to.match(
      /us-east\/compute rejects it as too late, although there is time/,
    );
    // Another queued request may expire at the same moment.
    const other = world.users.requests.find(
      ({ user, n }) => user !== unrestricted.user || n !== unrestricted.n,
    )!;
    invariant.onSent(world, sent(other, { ...back, body: { code: 4, rejected: [] } }));
    expect(invariant.violated).to.equal(2);
  });
});

describe('refused-for-cause', () => {
  it('detects a request sent to another cluster although a local node could serve it', () => {
    const { world, lineage, unrestricted } = createStage();
    const invariant = new RejectionCauseCheck(lineage);
    const home = { from: US_FRONT, to: US_FRONT, attempt: 1 };
    invariant.onSent(world, sent(unrestricted, { kind: FIND, ...home, body: {} }));
    const candidate = { peer: US_COMPUTE, region: 'americas/us-east', trust: 4, gpuMemoryBytes: 24e9 };
    const candidates = [{ ...candidate, isOffered: true, load: LOAD }];
    invariant.onHandled(
      world,
      sent(unrestricted, { kind: FOUND, ...home, body: { candidates, bridges: [] } }),
    );
    const body = { want: unrestricted.want, path: [], waitUs: null };
    invariant.onSent(world, sent(unrestricted, { kind: CROSS, from: US_FRONT, to: US_FRONT, body }));
    expect(reported(invariant)[0]).to.match(
      /us-east\/front sent it to another cluster without trying .* us-east\/compute/,
    );
    const refuse = (to: number): string | undefined => {
      const refused = { code: 2, rejected: [], retryAfterUs: 0 };
      invariant.onSent(world, sent(unrestricted, { kind: REFUSED, from: US_FRONT, to, body: refused }));
      return reported(invariant)[1];
    };
    expect(refuse(US_FRONT), 'the bridge replies to its own gateway role').to.equal(undefined);
    expect(refuse(unrestricted.user)).to.match(
      /us-east\/front rejected it without trying .* us-east\/compute/,
    );
  });

  it('detects a request that fails after a bridge-specific error without trying the other bridge', () => {
    const giveUp = (code: number): string[] => {
      const { world, lineage, unrestricted } = createStage();
      const invariant = new RejectionCauseCheck(lineage);
      const home = { from: US_FRONT, to: US_FRONT, attempt: 1 };
      invariant.onSent(world, sent(unrestricted, { kind: FIND, ...home, body: {} }));
      const found = { candidates: [], bridges: [US_COMPUTE, US_FRONT] };
      invariant.onHandled(world, sent(unrestricted, { kind: FOUND, ...home, body: found }));
      const asked = { from: US_FRONT, to: US_COMPUTE, attempt: 2 };
      const body = { want: unrestricted.want, path: [], waitUs: null };
      invariant.onSent(world, sent(unrestricted, { kind: CROSS, ...asked, body }));
      const refused = { code, rejected: [], retryAfterUs: 0 };
      const back = { from: US_COMPUTE, to: US_FRONT, attempt: 2 };
      invariant.onHandled(world, sent(unrestricted, { kind: REFUSED, ...back, body: refused }));
      invariant.onSent(
        world,
        sent(unrestricted, { kind: REFUSED, from: US_FRONT, to: unrestricted.user, body: refused }),
      );
      return reported(invariant);
    };
    const UNREACHABLE = 5;
    const NOT_READY = 10;
    const NOT_CAPABLE = 1;
    for (const code of [UNREACHABLE, NOT_READY])
      expect(giveUp(code)[0]).to.match(/us-east\/front fails the request without trying us-east\/front/);
    expect(giveUp(NOT_CAPABLE), 'other bridges would return the same error').to.deep.equal([]);
  });

  it('allows a bridge to reject a duplicate of an active request after the peering ends', () => {
    const { world, lineage, unrestricted } = createStage({
      orders: [{ kind: 'unpeer', atUs: 50e6, between: ['france', 'us-east'] }],
    });
    const refuseAt = (nowUs: number): string[] => {
      world.nowUs = nowUs;
      const invariant = new RejectionCauseCheck(lineage);
      const home = { from: US_FRONT, to: US_FRONT, attempt: 1 };
      invariant.onSent(world, sent(unrestricted, { kind: FIND, ...home, body: {} }));
      const candidate = {
        region: 'americas/us-east',
        trust: 4,
        gpuMemoryBytes: 24e9,
        isOffered: true,
        load: LOAD,
      };
      const candidates = [US_COMPUTE, FRANCE_COMPUTE].map((peer) => ({ ...candidate, peer }));
      invariant.onHandled(
        world,
        sent(unrestricted, { kind: FOUND, ...home, body: { candidates, bridges: [] } }),
      );
      const run = { kind: RUN, from: US_FRONT, to: US_COMPUTE, attempt: 2, body: unrestricted.want };
      invariant.onSent(world, sent(unrestricted, run));
      const body = { code: 2, rejected: [], retryAfterUs: 0 };
      invariant.onSent(world, sent(unrestricted, { kind: REFUSED, from: US_FRONT, to: FRANCE_FRONT, body }));
      return reported(invariant);
    };
    expect(refuseAt(49e6)[0]).to.match(/us-east\/front fails the request without trying france\/compute/);
    expect(refuseAt(51e6)).to.deep.equal([]);
  });
});

describe('bridge-sessions', () => {
  it('detects gossip that understates its age or hop count, or exceeds the hop limit', () => {
    const { world, lineage } = createStage();
    const invariant = new BridgeSessionsCheck(lineage);
    const record = { genesis: { cluster: 'far', operators: [9] }, version: { epoch: 1, version: 1 } };
    const news = (hops: number, ageUs: number) => ({ records: [{ record, hops, ageUs }], asks: false });
    invariant.onHandled(world, envelopeOf(CLUSTER_NEWS, US_FRONT, FRANCE_FRONT, news(1, 1_000_000)));
    world.nowUs += 1_000_000;
    const tell = (hops: number, ageUs: number) =>
      invariant.onSent(world, envelopeOf(CLUSTER_NEWS, FRANCE_FRONT, US_FRONT, news(hops, ageUs)));
    tell(2, 2_000_000);
    expect([invariant.checked, invariant.violated]).to.deep.equal([1, 0]);
    tell(2, 1_000_000);
    tell(1, 2_000_000);
    tell(4, 2_000_000);
    expect(reported(invariant)).to.deep.equal([
      'france/front gossips the record of far with age 1000000 µs instead of 2000000 µs',
      'france/front gossips the record of far with 1 hops but received it with 1',
      'france/front gossips the record of far with 4 hops, but the limit is 3',
    ]);
  });
});

describe('bridge-sessions for requests', () => {
  it('detects a request sent to a remote bridge that has timed out', () => {
    const { world, lineage } = createStage();
    const invariant = new BridgeSessionsCheck(lineage);
    const cross = (path: string[]): number => {
      invariant.onSent(world, envelopeOf(CROSS, FRANCE_FRONT, US_FRONT, { path }));
      return invariant.violated;
    };
    invariant.onHandled(world, envelopeOf(SESSION, US_FRONT, FRANCE_FRONT, {}));
    expect(cross(['france'])).to.equal(0);
    world.nowUs += 60_000_000;
    expect([cross([]), cross(['france'])]).to.deep.equal([0, 1]);
    expect(reported(invariant)[0]).to.match(/to us-east\/front after 60000000 µs without a message/);
  });
});

describe('bridge-sessions for peerings', () => {
  it('detects more requests in flight than the latest peering allows', () => {
    const { world, lineage } = createStage();
    const invariant = new BridgeSessionsCheck(lineage);
    const { inward } = world.machines[FRANCE_FRONT].node.bridge!;
    Object.assign(world.peerings.signed[0], { maxInFlight: 1 });
    const take = (count: number, isNew: boolean): number => {
      const entries = () => Array.from({ length: count }, () => ({ asker: US_FRONT, attempt: 1 }));
      Object.defineProperty(inward, 'searches', {
        value: { entries, holds: () => !isNew },
        configurable: true,
      });
      world.events++;
      invariant.onHandled(world, envelopeOf(CROSS, US_FRONT, FRANCE_FRONT, {}));
      invariant.onSent(world, envelopeOf(WORKING, FRANCE_FRONT, US_FRONT, {}));
      return invariant.violated;
    };
    expect([take(1, true), take(2, false), take(2, true)]).to.deep.equal([0, 0, 1]);
    expect(reported(invariant)[0]).to.match(/is processing 2 requests of us-east, but its share is 1/);
  });

  it('detects an overload rejection below the limit', () => {
    const { world, lineage } = createStage();
    const invariant = new BridgeSessionsCheck(lineage);
    Object.assign(world.peerings.signed[0], { maxInFlight: 1 });
    const refuse = (count: number, code: number, saysFirst = false): number => {
      const entries = () => Array.from({ length: count }, () => ({ asker: US_FRONT, attempt: 1 }));
      Object.defineProperty(world.machines[FRANCE_FRONT].node.bridge!.inward, 'searches', {
        value: { entries, size: count, holds: () => false },
        configurable: true,
      });
      world.events++;
      invariant.onHandled(world, envelopeOf(CROSS, US_FRONT, FRANCE_FRONT, {}));
      if (saysFirst) invariant.onSent(world, envelopeOf(WORKING, FRANCE_FRONT, US_FRONT, {}));
      invariant.onSent(world, envelopeOf(REFUSED, FRANCE_FRONT, US_FRONT, { code }));
      return invariant.violated;
    };
    const NO_ELIGIBLE_NODE = 2;
    const OVERLOADED = 3;
    expect([refuse(1, OVERLOADED), refuse(0, NO_ELIGIBLE_NODE), refuse(0, OVERLOADED, true)]).to.deep.equal([
      0, 0, 0,
    ]);
    expect(refuse(0, OVERLOADED)).to.equal(1);
    expect(reported(invariant)[0]).to.match(/is processing 0 requests of us-east and rejects another/);
  });
});

describe('trust-level-evidence', () => {
  it('detects an index node that relies on a withdrawn vouch', () => {
    const stage = createStage();
    const { lineage } = stage;
    const { world } = stage;
    const trustLog = (world.machines[FRANCE_FRONT].node.index!.trustLog = createStandingLog(0));
    const invariant = new LevelEvidenceCheck(lineage);
    const say = (version: number, level: number): Vouch => {
      const untilWallUs = WALL_EPOCH_US * 2;
      const vouch: Vouch = {
        voucher: FRANCE_FRONT,
        subject: FRANCE_COMPUTE,
        version,
        level,
        fromWallUs: 0,
        untilWallUs,
        signature: `${version}`,
      };
      const testimony = { speaker: FRANCE_FRONT, attestations: [], vouches: [vouch], audits: [] };
      const envelope = envelopeOf(TESTIMONY, FRANCE_FRONT, FRANCE_FRONT, { testimony, hopsLeft: 1 });
      invariant.onSent(world, envelope);
      invariant.onHandled(world, envelope);
      return vouch;
    };
    const hold = (vouch: Vouch): number => {
      trustLog.speakers.set(FRANCE_FRONT, { attestations: [], vouches: [vouch], audits: [] });
      invariant.onTick(world);
      return invariant.violated;
    };
    const given = say(1, 2);
    expect([hold(given), hold({ ...given, signature: 'forged' })]).to.deep.equal([0, 1]);
    expect([hold(say(2, 0)), hold(given)]).to.deep.equal([1, 2]);
    expect(reported(invariant)[1]).to.match(/relies on a forged or replaced vouch/);
  });

  it('detects a node that does not announce a withdrawn vouch', () => {
    const { world, lineage } = createStage();
    const invariant = new LevelEvidenceCheck(lineage);
    const { node } = world.machines[FRANCE_FRONT];
    const fromWallUs = WALL_EPOCH_US + world.nowUs + 5_000_000;
    const vouch = { voucher: FRANCE_FRONT, subject: FRANCE_COMPUTE, untilWallUs: WALL_EPOCH_US * 2 };
    const vouches = [
      { ...vouch, version: 1, level: 2, fromWallUs: 0, signature: 'given' },
      { ...vouch, version: 2, level: 0, fromWallUs, signature: 'taken' },
    ];
    Object.assign(node, { config: { ...node.config, vouches }, affiliation: null });
    Object.assign(world.scenario, { vouches: [] });
    const testimony = { speaker: FRANCE_FRONT, attestations: [], vouches: [vouches[0]], audits: [] };
    invariant.onSent(world, envelopeOf(TESTIMONY, FRANCE_FRONT, FRANCE_FRONT, { testimony, hopsLeft: 1 }));
    for (let i = 0; i < 15; i++) {
      world.nowUs += 1_000_000;
      invariant.onTick(world);
    }
    expect(reported(invariant)).to.deep.equal(['france/front does not announce a change in its vouches']);
  });

  it('detects an index node that miscounts observed time or counts downtime as uptime', () => {
    const { world, lineage } = createStage();
    const invariant = new LevelEvidenceCheck(lineage);
    const index = world.machines[FRANCE_FRONT].node.index!;
    const trustLog = (index.trustLog = createStandingLog(0));
    const vouches = [{ subject: US_COMPUTE }] as unknown as Vouch[];
    trustLog.speakers.set(FRANCE_FRONT, { attestations: [], vouches, audits: [] });
    invariant.onSent(
      world,
      envelopeOf(TESTIMONY, FRANCE_FRONT, FRANCE_FRONT, { testimony: { speaker: FRANCE_FRONT, vouches } }),
    );
    const conduct = { observedUs: 0, awayUs: 0 };
    trustLog.conduct.set(US_COMPUTE, conduct);
    const pass = (observedUs: number, awayUs: number): string[] => {
      world.nowUs += 1_000_000;
      trustLog.countedUs += 1_000_000;
      conduct.observedUs += observedUs;
      conduct.awayUs += awayUs;
      invariant.onTick(world);
      return reported(invariant);
    };
    const s = 1_000_000;
    const name = 'france/front miscounts the uptime of us-east/compute';
    for (let i = 0; i < 5; i++) expect(pass(s, s)).to.deep.equal([]);
    expect(pass(0, 0)).to.deep.equal([`${name}: it has observed the node for 1000000 µs more but counts 0`]);
    for (let i = 0; i < 6; i++) pass(s, 0);
    expect(reported(invariant)[1]).to.equal(`${name}: it does not list the node but counts the opposite`);
  });

  it('detects an index node that does not notify a node of its new trust level', () => {
    const { world, lineage } = createStage();
    const invariant = new LevelEvidenceCheck(lineage);
    const note = (code: number): void =>
      invariant.onNoted(
        world,
        envelopeOf(NOTED, FRANCE_FRONT, -3, { note: NOTE_LEVEL, chosen: FRANCE_COMPUTE, code }),
      );
    note(2);
    note(1);
    invariant.onSent(world, envelopeOf(LEVEL, FRANCE_FRONT, FRANCE_COMPUTE, { level: 1, holdsUs: 1 }));
    invariant.onTick(world);
    expect(invariant.violated).to.equal(0);
    note(2);
    invariant.onTick(world);
    expect(reported(invariant)[0]).to.equal(
      'france/front does not notify france/compute that its trust level has changed',
    );
  });
});
