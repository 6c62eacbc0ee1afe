import { expect } from 'chai';
import { Outbox } from '../../../core/kernel/envelope.ts';
import { hasKind } from '../../../core/kernel/payload.ts';
import { NEVER_US } from '../../../core/kernel/time.ts';
import { deleteLocalCopy } from '../../../core/models/local-copies.ts';
import { notifyWaiters } from '../../../core/models/relay.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { EntryTerms } from '../../../core/schema/model-documents.ts';
import {
  pointChannelTo,
  PUBLISHER,
  putOnDisk,
  release,
  sendModelNews,
  versionAt,
  type Release,
} from '../../support/publisher.ts';
import { envelopeOf, namesOf, Rig, SECOND_US, type NodeSpec } from '../../support/rig.ts';
import { itLong } from '../../support/long.ts';

const SHARED = { publishers: [PUBLISHER], exports: ['m'] };
const nodesOf = (cluster: string, region: string, peered: string[], computes: number): NodeSpec[] => [
  { ...SHARED, name: `${cluster}-front`, cluster, region, types: ['gateway', 'index', 'bridge'], peered },
  ...Array.from({ length: computes }, (_, i): NodeSpec => ({
    ...SHARED,
    name: `${cluster}-${i + 1}`,
    cluster,
    region,
    types: ['compute'],
    wants: ['m'],
  })),
];

/** Starts three clusters, of which only France has the model. Chile is peered only with Brazil. */
function start(
  terms: Partial<EntryTerms> = { regions: ['eu', 'americas'] },
  changes: Partial<NodeSpec> = {},
): { rig: Rig; first: Release } {
  const specs = [
    ...nodesOf('france', 'eu/fr', ['brazil-front'], 2),
    ...nodesOf('brazil', 'americas/br', ['france-front', 'chile-front'], 2),
    ...nodesOf('chile', 'americas/cl', ['brazil-front'], 1),
  ].map((spec) => ({ ...spec, ...changes }));
  const rig = new Rig(specs, [...namesOf(specs), PUBLISHER]);
  const first = release(rig, 1, 20, terms);
  for (const name of ['france-1', 'france-2']) putOnDisk(rig, name, first, true);
  rig.start();
  sendModelNews(rig, 'france-1', { entries: [first.entry], channels: [pointChannelTo(rig, first, 1)] });
  return { rig, first };
}

const chunks = (rig: Rig, from: string, to: string): number =>
  rig.sent.filter(
    (sent) => sent.kind === kinds.CHUNK && sent.from === rig.peer(from) && sent.to === rig.peer(to),
  ).length;

describe('model transfer between clusters', () => {
  it('R7.2-1, R5.2-4: only bridges transfer across a border, and each chunk crosses once', () => {
    const { rig } = start();
    rig.advance(180 * SECOND_US);
    for (const name of ['brazil-1', 'brazil-2']) expect(versionAt(rig, name), name).to.equal(1);
    expect(chunks(rig, 'france-front', 'brazil-front')).to.equal(20);
    const clusterOf = (peer: number): string => rig.cast.nameOf(peer).split('-')[0];
    for (const { kind, from, to } of rig.sent) {
      if (!hasKind({ kind }, [kinds.CHUNK, kinds.CHUNK_WANTED, kinds.PAGE_WANTED, kinds.FIND_HOLDERS]))
        continue;
      if (clusterOf(from) === clusterOf(to)) continue;
      expect([rig.cast.nameOf(from), rig.cast.nameOf(to)].every((name) => name.endsWith('front'))).to.equal(
        true,
      );
    }
  });

  it('R5.2-4: a cluster fetches only from its direct peers', () => {
    const { rig } = start();
    rig.advance(400 * SECOND_US);
    expect(versionAt(rig, 'chile-1')).to.equal(1);
    expect(chunks(rig, 'france-front', 'chile-front')).to.equal(0);
    expect(chunks(rig, 'brazil-front', 'chile-front')).to.equal(20);
  });

  it('R7.2-1: a chunk request extends the time for which a bridge caches a model', () => {
    const { rig, first } = start();
    rig.advance(180 * SECOND_US);
    const passing = rig.node('france-front').models!.passing.get(first.id)!;
    const beforeUs = passing.untilUs;
    const from = rig.peer('brazil-front');
    const to = rig.peer('france-front');
    rig.wire.push(envelopeOf(kinds.CHUNK_WANTED, from, to, { id: first.id, page: 0, place: 0 }, { n: 900 }));
    rig.pump();
    expect(passing.untilUs).to.be.greaterThan(beforeUs);
  });

  it('R5.2-4: a bridge fetches from another bridge in its own cluster', () => {
    const gate = { ...SHARED, name: 'brazil-gate', cluster: 'brazil', region: 'americas/br' };
    const specs: NodeSpec[] = [
      ...nodesOf('brazil', 'americas/br', [], 0),
      { ...gate, types: ['bridge'], peered: ['chile-front'] },
      ...nodesOf('chile', 'americas/cl', ['brazil-gate'], 1),
    ];
    const rig = new Rig(specs, [...namesOf(specs), PUBLISHER]);
    const first = release(rig, 1, 20, { regions: ['americas'] });
    putOnDisk(rig, 'brazil-front', first, false);
    rig.start();
    sendModelNews(rig, 'brazil-front', { entries: [first.entry], channels: [pointChannelTo(rig, first, 1)] });
    rig.advance(400 * SECOND_US);
    expect(versionAt(rig, 'chile-1')).to.equal(1);
    expect(chunks(rig, 'brazil-front', 'brazil-gate')).to.equal(20);
  });

  it('R7.2-2: a bridge fetches a model abroad for its own use, even if a peer requested it first', () => {
    const [front] = nodesOf('brazil', 'americas/br', ['france-front', 'chile-front'], 0);
    const specs = [
      ...nodesOf('france', 'eu/fr', ['brazil-front'], 1),
      { ...front, types: [...front.types, 'compute'], wants: ['m'] },
      ...nodesOf('chile', 'americas/cl', ['brazil-front'], 0),
    ];
    const rig = new Rig(specs, [...namesOf(specs), PUBLISHER]);
    const first = release(rig, 1, 2, { regions: ['eu', 'americas'] });
    putOnDisk(rig, 'france-1', first, false);
    rig.start();
    sendModelNews(rig, 'brazil-front', { entries: [first.entry] });
    const body = { id: first.id, isToKeep: false, isToPass: true };
    rig.wire.push(envelopeOf(kinds.FIND_HOLDERS, rig.peer('chile-front'), rig.peer('brazil-front'), body));
    rig.pump();
    expect(rig.node('brazil-front').models!.passing.get(first.id)!.isForOwn).to.equal(false);
    for (const name of ['france-front', 'brazil-front'])
      sendModelNews(rig, name, { entries: [first.entry], channels: [pointChannelTo(rig, first, 1)] });
    rig.advance(60 * SECOND_US);
    expect(versionAt(rig, 'brazil-front')).to.equal(1);
  });

  it('a bridge restarts a download if its partial copy is deleted', () => {
    const { rig } = start();
    const station = rig.station('brazil-front');
    const { node } = station;
    rig.drops = ({ kind, to }) => kind === kinds.CHUNK && to === node.self;
    const second = release(rig, 2, 2, { regions: ['eu', 'americas'] });
    rig.crash('france-1');
    putOnDisk(rig, 'france-1', second, true);
    rig.boot('france-1');
    rig.pump();
    sendModelNews(rig, 'france-1', { entries: [second.entry], channels: [pointChannelTo(rig, second, 2)] });
    for (let i = 0; node.models?.pull?.id !== second.id && i < 180; i++) rig.advance(SECOND_US);
    expect(node.models!.pull?.id).to.equal(second.id);
    rig.step(station, (now, out) => deleteLocalCopy({ node, now, out }, node.models!, second.id));
    rig.drops = () => false;
    rig.advance(180 * SECOND_US);
    expect(versionAt(rig, 'brazil-1')).to.equal(2);
  });

  it('R7.2-1: a model is not sent to a disallowed region or over a peering that does not export it', () => {
    const kept = start({ regions: ['eu'] });
    kept.rig.advance(180 * SECOND_US);
    const other = start({ regions: ['eu', 'americas'] }, { exports: ['another'] });
    other.rig.advance(180 * SECOND_US);
    for (const { rig } of [kept, other]) {
      expect(versionAt(rig, 'brazil-1')).to.equal(0);
      expect(chunks(rig, 'france-front', 'brazil-front')).to.equal(0);
    }
  });

  it('R7.2-1: a bridge neither offers nor fetches a model that it does not export', () => {
    const { rig, first } = start({ regions: ['eu', 'americas'] }, { exports: ['another'] });
    const body = { id: first.id, isToKeep: false, isToPass: true };
    const from = rig.peer('brazil-front');
    const to = rig.peer('france-front');
    rig.wire.push(envelopeOf(kinds.FIND_HOLDERS, from, to, body, { n: 900 }));
    rig.pump();
    const answer = rig.sent.find(({ kind, n }) => kind === kinds.HOLDER && n === 900)!;
    expect((answer.body as { isWhole: boolean }).isWhole).to.equal(false);
    expect(rig.node('france-front').models!.passing.size).to.equal(0);
  });

  it('R5.2-4: a bridge does not offer a fetched model to a peer whose session has ended', () => {
    const { rig, first } = start();
    const front = rig.node('france-front');
    const offered = (asker: string): number => {
      front.models!.passing.set(first.id, { untilUs: NEVER_US, isForOwn: false, askers: [rig.peer(asker)] });
      const out = new Outbox();
      const now = { monoUs: rig.nowUs, wallUs: rig.nowUs + rig.wallOffsetUs };
      notifyWaiters({ node: front, now, out }, front.models!, first.id);
      return out.count;
    };
    rig.advance(10 * SECOND_US);
    expect([offered('france-1'), offered('brazil-front')]).to.deep.equal([1, 1]);
    front.bridge!.sessions.sessions = [];
    expect([offered('france-1'), offered('brazil-front')]).to.deep.equal([1, 0]);
  });

  it('a bridge deletes a relayed model after an idle period', () => {
    const { rig, first } = start();
    rig.advance(300 * SECOND_US);
    expect(rig.node('brazil-front').models!.held.has(first.id)).to.equal(true);
    rig.advance(1_300 * SECOND_US);
    for (const name of ['brazil-front', 'france-front']) {
      expect(rig.node(name).models!.held.has(first.id), name).to.equal(false);
      expect([...rig.station(name).disk.keys()].filter((key) => key.includes('/held/'))).to.deep.equal([]);
    }
    expect(versionAt(rig, 'brazil-1')).to.equal(1);
  });

  itLong('a bridge resumes relaying after a crash, and deletes the model later', () => {
    const { rig, first } = start();
    rig.advance(60 * SECOND_US);
    rig.crash('brazil-front');
    rig.advance(5 * SECOND_US);
    rig.boot('brazil-front');
    rig.pump();
    rig.advance(240 * SECOND_US);
    expect(versionAt(rig, 'brazil-2')).to.equal(1);
    expect(chunks(rig, 'france-front', 'brazil-front')).to.be.at.most(21);
    rig.advance(1_300 * SECOND_US);
    expect(rig.node('brazil-front').models!.held.has(first.id)).to.equal(false);
  });
});
