import { expect } from 'chai';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { PodWritten } from '../../../core/schema/pod-records.ts';
import { diagnose, type Facts } from '../../../live/host/diagnosis.ts';
import type { NodeReport } from '../../../live/host/node-report.ts';
import { stopVerdictOf } from '../../../live/host/stop-verdict.ts';
import { podHealthOf } from '../../../live/node/pod-health.ts';
import { leave, setStorage, startHosts } from '../../support/large-pods.ts';
import { podCluster, PodOwner, signPolicy } from '../../support/pods.ts';
import { Rig, SECOND_US } from '../../support/rig.ts';
import { countShortfall } from '../../../live/node/pod-counts.ts';

const NUMBERS = [1, 2, 3];
const carriesPods = ({ kind }: Envelope): boolean => kind === kinds.POD_CHUNK;

/** Starts the hosts, and writes three pods, of which the first is encrypted. */
function start(hosts: number, prepare = (_rig: Rig): void => undefined) {
  const rig = new Rig(podCluster(Array.from({ length: hosts }, () => 'eu/fr')));
  prepare(rig);
  const ann = new PodOwner(rig.start());
  const contexts = new Map<number, PodWritten['vector']>();
  function writeAll(name: string): void {
    for (const number of NUMBERS) {
      const policy = signPolicy(rig.cast, ann.peer, number, 1, { encryptionRequired: number === 1 });
      const reply = ann.write(policy, `${name} ${number}`, contexts.get(number), 8 * SECOND_US);
      expect(reply?.kind).to.equal(kinds.POD_WRITTEN);
      contexts.set(number, (reply!.body as PodWritten).vector);
    }
  }
  writeAll('first');
  return { rig, ann, writeAll };
}

function statusAt(rig: Rig, name: string) {
  const station = rig.station(name);
  const names = new Map([...rig.stations].map(([peer, one]) => [rig.cast.idOf(peer), one.name]));
  const pods = { ...podHealthOf(station.node, names, rig.nowOf(station))!, damageFound: 0 };
  const lists = { members: [], ports: [], expiries: [], damagedLogs: [], staleSettings: [] };
  const report = {
    ...lists,
    pods,
    cluster: 'europe',
    admittedMs: 0,
    readiness: null,
  } as unknown as NodeReport;
  const disk = { freeBytes: 5e10, totalBytes: 1e11, dataBytes: 0 };
  const facts: Facts = {
    ...lists,
    folder: name,
    settings: null,
    report,
    ownProbe: null,
    disk,
    isKeyExposed: false,
  };
  const { isSafe, reasons } = stopVerdictOf(report)!;
  const problems = diagnose(facts).map(({ severity, message }) => `${severity}: ${message}`);
  return { pods, isSafe, reasons: reasons.map(({ message }) => message).join(' '), problems };
}

function expectAllSafe(rig: Rig): void {
  for (const { name, node } of rig.stations.values())
    if (node.pods !== null) expect(statusAt(rig, name), name).to.deep.include({ isSafe: true, problems: [] });
}

describe('the status of a pod host', () => {
  for (const hosts of [2, 3, 5])
    it(`allows any of ${hosts} healthy hosts to stop, also just after a write`, () => {
      const { rig, ann } = start(hosts);
      expectAllSafe(rig);
      ann.write(signPolicy(rig.cast, ann.peer, 4, 1), 'new', [], 0);
      for (let i = 0; i < 20; i++) {
        expectAllSafe(rig);
        rig.advance(SECOND_US / 2);
      }
    });

  it('says that a sole host makes its pods unavailable, and finds no problem', () => {
    const status = statusAt(start(1).rig, 'host-1');
    expect(status).to.deep.include({ isSafe: false, problems: [] });
    expect(status.reasons).to.contain('no other host that may hold 3 pods');
  });

  it('counts a replica as missing only if an admitted host could hold it', () => {
    const { rig } = start(2);
    const station = rig.station('host-1');
    const { node } = station;
    const other = { peer: rig.station('host-2').node.self, level: 4, seals: true, isLeaving: false };
    const lacking = (...regions: string[]): number =>
      countShortfall(
        node,
        node.pods!,
        regions.map((region) => ({ ...other, region })),
        rig.nowOf(station),
      ).lacking;
    expect(lacking('eu/fr')).to.equal(0);
    rig.crash('host-2');
    rig.advance(40 * SECOND_US);
    expect([lacking('eu/fr'), lacking('asia/jp'), lacking()]).to.deep.equal([3, 0, 0]);
  });

  for (const loss of ['missed writes', 'lost its disk'])
    it(`forbids a stop on every host until one that has ${loss} has caught up`, () => {
      const { rig, writeAll } = start(3);
      rig.crash('host-3');
      if (loss === 'lost its disk') {
        rig.station('host-3').disk.clear();
        rig.station('host-3').keyring.keys.clear();
      }
      rig.advance(40 * SECOND_US);
      writeAll('second');
      expect(statusAt(rig, 'host-1').reasons).to.match(/^Without this node.* host-3\.$/);
      rig.drops = carriesPods;
      rig.boot('host-3');
      expect(statusAt(rig, 'host-3').isSafe).to.equal(false);
      rig.pump();
      rig.advance(15 * SECOND_US);
      expect(statusAt(rig, 'host-3').problems).to.include(
        'warning: The node is still catching up on 3 pods.',
      );
      expect(statusAt(rig, 'host-1').problems).to.deep.equal([
        'warning: Other hosts are still catching up on 3 pods.',
      ]);
      rig.drops = () => false;
      rig.advance(60 * SECOND_US);
      expectAllSafe(rig);
    });

  it('names the host that a handover waits for, whether it is down or full', () => {
    const { rig, writeAll } = start(3);
    const problems = (): string => statusAt(rig, 'host-1').problems.join();
    rig.crash('host-3');
    rig.advance(40 * SECOND_US);
    writeAll('second');
    leave(rig, 'host-1');
    rig.advance(10 * SECOND_US);
    expect(problems()).to.include('hand over 3 pods, and waits for host-3 (unreachable');
    setStorage(rig, 'host-3', 10);
    rig.boot('host-3');
    rig.pump();
    rig.advance(50 * SECOND_US);
    expect(problems()).to.include('hand over 3 pods, and waits for host-3 (not accepting');
  });

  it('reports a replica in a forbidden region, and says when no other host may take it', () => {
    const { rig, ann, home } = startHosts(['eu/fr', 'eu/de'], {
      crossBorderAllowed: true,
      allowedRegions: ['eu'],
    });
    ann.write(home, 'diary');
    rig.drops = ({ kind }) => kind === kinds.VERIFIED;
    ann.rule(signPolicy(rig.cast, ann.peer, 1, 2), 10 * SECOND_US);
    expect(statusAt(rig, 'host-2').problems.join()).to.include(
      '1 pod in a region that the policy now forbids',
    );
    leave(rig, 'host-1');
    rig.advance(5 * SECOND_US);
    expect(statusAt(rig, 'host-2').problems.join()).to.include('1 pod that no other host may hold');
  });

  it('does not call live hosts unreachable just after a restart', () => {
    const { rig } = start(3);
    rig.drops = ({ kind }) => kind === kinds.LEASED;
    rig.crash('host-3');
    rig.boot('host-3');
    rig.pump();
    rig.advance(2 * SECOND_US);
    expect(statusAt(rig, 'host-3').reasons).to.equal(
      "The node is still comparing its pods with the other hosts'.",
    );
  });

  it('reports damage and the only intact replica until the repair', () => {
    const { rig } = start(2);
    expect(statusAt(rig, 'host-2').pods.scrubbed).to.equal(0);
    rig.damage.of(rig.station('host-2').disk).add('first 2');
    rig.drops = carriesPods;
    rig.advance(40 * SECOND_US);
    const { pods, problems } = statusAt(rig, 'host-2');
    expect(pods).to.include({ damaged: 1, unrepairable: 0, scrubbed: 1 });
    expect(problems).to.deep.equal(['error: The replicas of 1 pod are damaged.']);
    expect(statusAt(rig, 'host-1').reasons).to.contain('an intact, current replica of 1 pod');
    rig.drops = () => false;
    rig.advance(60 * SECOND_US);
    expectAllSafe(rig);
  });

  it('reports the damage and the lost key that a sole host cannot repair', () => {
    const { rig } = start(1);
    rig.damage.of(rig.station('host-1').disk).add('first 2');
    rig.station('host-1').keyring.keys.clear();
    rig.advance(60 * SECOND_US);
    const { pods, problems } = statusAt(rig, 'host-1');
    expect(pods).to.include({ damaged: 1, keyless: 1, unrepairable: 2 });
    expect(problems.join()).to.match(/error: No live host .* 2 pods.*lacks the keys of 1 pod/);
  });
});

describe('the status of a gateway whose usage records no other has confirmed', () => {
  function reasonsOf(...others: string[]) {
    const members = others.map((state) => ({ roles: ['gateway'], state }));
    const billing = { gap: null, isReplicated: false };
    return stopVerdictOf({ pods: null, members, billing } as unknown as NodeReport)!.reasons;
  }

  it('forbids a stop, and asks the owner to wait only if that can help', () => {
    const waits = [reasonsOf('alive'), reasonsOf()].map((reasons) =>
      reasons.map(({ remedy }) => remedy !== null),
    );
    expect(waits).to.deep.equal([[true], [false]]);
  });
});
