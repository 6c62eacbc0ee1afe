import { expect } from 'chai';
import fc from 'fast-check';
import { NETWORK } from '../../../core/kernel/peers.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { checkProperty } from '../../support/property.ts';
import {
  requestedChunks,
  createCluster,
  pointChannelTo,
  putOnDisk,
  release,
  sendModelNews,
  versionAt,
} from '../../support/publisher.ts';
import { countRefusals, envelopeOf, SECOND_US, type Rig } from '../../support/rig.ts';

/** Creates a cluster in which every compute node but the last has the model. */
function start(computes: number, chunks: number): Rig {
  const rig = createCluster(computes);
  const first = release(rig, 1, chunks);
  for (let i = 1; i < computes; i++) putOnDisk(rig, `c${i}`, first, true);
  return rig;
}

const offered = (rig: Rig, name: string): boolean =>
  rig.node('front').index!.directory.offeringOf('m') !== undefined && versionAt(rig, name) > 0;

describe('pulling a model', () => {
  it('R7.2-1: fetches each chunk once, evenly from all holders, and then offers the model', () => {
    const rig = start(4, 300);
    rig.start();
    rig.advance(10 * SECOND_US);
    expect(versionAt(rig, 'c4')).to.equal(1);
    const asked = rig.sent.filter(({ kind }) => kind === kinds.CHUNK_WANTED);
    expect(asked).to.have.length(300);
    const of = (name: string): number => asked.filter(({ to }) => to === rig.peer(name)).length;
    for (const name of ['c1', 'c2', 'c3']) expect(of(name), name).to.be.within(90, 110);
    expect(offered(rig, 'c4')).to.equal(true);
  });

  it('R7.2-1: does not install the model while a chunk is missing', () => {
    const rig = start(2, 20);
    rig.drops = ({ kind, body }) => kind === kinds.CHUNK && body.place === 19;
    rig.start();
    rig.advance(60 * SECOND_US);
    const { models } = rig.node('c2');
    expect([...models!.held.values()][0].pages[0]!.count).to.equal(19);
    expect(versionAt(rig, 'c2')).to.equal(0);
    rig.drops = () => false;
    rig.advance(60 * SECOND_US);
    expect(versionAt(rig, 'c2')).to.equal(1);
  });

  it('R7.2-1: resumes after a crash at any point, and refetches at most one chunk per crash', () => {
    checkProperty(
      fc.array(fc.integer({ min: 40, max: 260 }), { minLength: 2, maxLength: 6 }),
      (moments) => {
        const rig = start(3, 100);
        for (const name of ['front', 'c1', 'c2']) rig.boot(name);
        rig.pump();
        rig.advance(8 * SECOND_US);
        let crashes = 0;
        for (const moment of moments) {
          rig.boot('c3');
          // Crash after `moment` steps, which loses the node's memory and the messages in flight to it.
          for (let i = 0; i < moment; i++) {
            if (rig.pumpOne()) continue;
            rig.nowUs += SECOND_US / 10;
            rig.wake('c3');
          }
          if (versionAt(rig, 'c3') > 0) break;
          rig.crash('c3');
          rig.pump();
          crashes++;
        }
        rig.boot('c3');
        rig.pump();
        rig.advance(30 * SECOND_US);
        expect(versionAt(rig, 'c3')).to.equal(1);
        expect(requestedChunks(rig, 'c3').length).to.be.at.most(100 + crashes);
        return crashes > 0 && requestedChunks(rig, 'c3').length > 100;
      },
      { seed: 721, runs: 25 },
    );
  });

  it('R7.2-1: discards a chunk with a wrong hash, reports its sender, and stops using that sender', () => {
    const rig = start(4, 60);
    let lies = 0;
    rig.drops = (envelope) => {
      if (envelope.kind !== kinds.CHUNK || envelope.from !== rig.peer('c2')) return false;
      const body = envelope.body;
      envelope.body = { ...body, chunk: { ...body.chunk, hash: 'lie' } };
      lies++;
      return false;
    };
    rig.start();
    rig.advance(20 * SECOND_US);
    expect(versionAt(rig, 'c4')).to.equal(1);
    expect(lies).to.equal(1);
    const reported = rig.notes
      .map(({ body }) => body as kinds.Noted)
      .filter(({ note }) => note === kinds.NOTE_LIED);
    expect(reported.map(({ chosen }) => chosen)).to.deep.equal([rig.peer('c2')]);
  });

  it('R7.2-1: stops using a holder whose bytes do not match the declared hash', () => {
    const rig = start(4, 60);
    const others = new Set<number>();
    let falsified = 0;
    rig.drops = (envelope) => {
      const { kind, from, to, n, originBoot } = envelope;
      if (kind !== kinds.CHUNK) return false;
      if (from !== rig.peer('c2')) {
        others.add(from);
        return false;
      }
      falsified++;
      // Act as the driver, which drops the envelope and reports the mismatch.
      const reported = { origin: to, originBoot, n };
      rig.wire.push(envelopeOf(kinds.CONTENT_FALSE, NETWORK, to, { peer: from }, reported));
      return true;
    };
    rig.start();
    rig.advance(20 * SECOND_US);
    expect(versionAt(rig, 'c4')).to.equal(1);
    expect(falsified).to.equal(1);
    expect([...others].sort()).to.deep.equal([rig.peer('c1'), rig.peer('c3')].sort());
    const reported = rig.notes
      .map(({ body }) => body as kinds.Noted)
      .filter(({ note }) => note === kinds.NOTE_LIED);
    expect(reported.map(({ chosen }) => chosen)).to.deep.equal([rig.peer('c2')]);
  });

  it('R7.2-1: blames no holder for a corruption report that is unmatched or forged', () => {
    const rig = start(3, 8);
    rig.start();
    const reported = { origin: rig.peer('c3'), originBoot: rig.node('c3').bootCount, n: 77 };
    rig.wire.push(
      envelopeOf(kinds.CONTENT_FALSE, NETWORK, rig.peer('c3'), { peer: rig.peer('c1') }, reported),
      envelopeOf(
        kinds.CONTENT_FALSE,
        rig.peer('mallory'),
        rig.peer('c3'),
        { peer: rig.peer('c1') },
        reported,
      ),
    );
    rig.pump();
    expect(rig.node('c3').models!.liars).to.deep.equal([]);
    expect(countRefusals(rig.node('c3'), 'of no device')).to.equal(1);
  });

  it('R8.1-2: requests no chunks from experimental nodes or from non-members (R7.2-1)', () => {
    const rig = createCluster(3, { attestedTrust: 1 });
    const first = release(rig, 1);
    for (const name of ['c1', 'c2']) putOnDisk(rig, name, first, true);
    rig.start();
    rig.advance(30 * SECOND_US);
    const body = { id: first.id, region: 'eu/fr', isWhole: true, keeps: false, busy: 0 };
    rig.wire.push(envelopeOf(kinds.HOLDER, rig.peer('mallory'), rig.peer('c3'), body));
    rig.pump();
    rig.advance(30 * SECOND_US);
    expect(versionAt(rig, 'c3')).to.equal(0);
    expect(rig.sent.some(({ kind }) => kind === kinds.CHUNK_WANTED)).to.equal(false);
  });

  it('rejects a chunk list that does not match the signed hash', () => {
    const rig = start(3, 30);
    rig.drops = (envelope) => {
      if (envelope.kind !== kinds.MODEL_PAGE || envelope.from !== rig.peer('c1')) return false;
      const body = envelope.body;
      envelope.body = { ...body, hashes: { hashes: body.hashes.hashes.toReversed() } };
      return false;
    };
    rig.start();
    rig.advance(20 * SECOND_US);
    expect(versionAt(rig, 'c3')).to.equal(1);
  });

  it('does not start in a disallowed region, or without enough memory or disk space', () => {
    for (const changes of [
      { regions: ['americas'] },
      { requiredMemoryBytes: 23.5e9 },
      { sizeBytes: 2e12, chunkBytes: 4e6 },
    ]) {
      const rig = createCluster(2);
      const first = release(rig, 1, 10, changes);
      rig.start();
      sendModelNews(rig, 'c1', { entries: [first.entry], channels: [pointChannelTo(rig, first, 1)] });
      rig.advance(10 * SECOND_US);
      expect(rig.sent.some(({ kind }) => kind === kinds.FIND_HOLDERS)).to.equal(false);
    }
  });

  it('backs off its search while no node holds the model', () => {
    const rig = createCluster(2);
    const first = release(rig, 1);
    rig.start();
    const before = rig.sent.length;
    sendModelNews(rig, 'c1', { entries: [first.entry], channels: [pointChannelTo(rig, first, 1)] });
    rig.advance(600 * SECOND_US);
    const asked = rig.sent.slice(before).filter(({ kind, from, to }) => {
      const isAsking = kind === kinds.FIND_HOLDERS && from === rig.peer('c1');
      return isAsking && to === rig.peer('c2');
    });
    expect(asked.length).to.be.within(8, 16);
  });
});
