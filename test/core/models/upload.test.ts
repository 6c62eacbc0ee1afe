import { expect } from 'chai';
import * as kinds from '../../../core/schema/kinds.ts';
import { pagesOf } from '../../../core/models/hashes.ts';
import { refOfChunk } from '../../../core/models/local-copies.ts';
import type { PageUpload } from '../../../core/schema/model-bodies.ts';
import { ERROR_CODES } from '../../../core/schema/outcomes.ts';
import {
  createCluster,
  pointChannelTo,
  PUBLISHER,
  release,
  sendModelNews,
  versionAt,
  type Release,
} from '../../support/publisher.ts';
import { envelopeOf, SECOND_US, type Rig } from '../../support/rig.ts';

/** Uploads one page of chunks to a node. Returns 'taken', 'whole' or the error code. */
function stock(
  rig: Rig,
  node: string,
  { entry, hashes }: Release,
  page: number,
  changes: Partial<PageUpload> = {},
  by = PUBLISHER,
): string {
  const list = pagesOf(hashes)[page];
  const chunks = list.hashes.map((hash, place) => refOfChunk(entry, page, place, hash));
  const body: PageUpload = { entry, page, hashes: list, chunks, ...changes };
  const n = rig.sent.length + 1_000;
  rig.wire.push(envelopeOf(kinds.MODEL_STOCK, rig.peer(by), rig.peer(node), body, { n }));
  rig.pump();
  const [answer, ...more] = rig.mail.filter((mail) => mail.n === n);
  expect(more).to.deep.equal([]);
  if (answer.kind === kinds.REFUSED) return ERROR_CODES[answer.body.code];
  expect(answer.kind).to.equal(kinds.HOLDER);
  return (answer.body as { isWhole: boolean }).isWhole ? 'whole' : 'taken';
}

describe('uploading a model version', () => {
  it('R7.1-1: stores it page by page, after which other nodes can pull it', () => {
    const rig = createCluster(3).start();
    const first = release(rig, 1, 300);
    expect(stock(rig, 'c1', first, 1)).to.equal('taken');
    expect(stock(rig, 'c1', first, 1)).to.equal('taken');
    expect(versionAt(rig, 'c1')).to.equal(0);
    expect(stock(rig, 'c1', first, 0)).to.equal('whole');
    sendModelNews(rig, 'c1', { channels: [pointChannelTo(rig, first, 1)] });
    rig.advance(60 * SECOND_US);
    for (const name of ['c1', 'c2', 'c3']) expect(versionAt(rig, name), name).to.equal(1);
  });

  it('R7.1-1: is refused for another sender, or for chunks that the publisher did not sign', () => {
    const rig = createCluster(2).start();
    const first = release(rig, 1, 4);
    const second = release(rig, 2, 4);
    const before = rig.node('c1').models!.held.size;
    expect(stock(rig, 'c1', first, 0, {}, 'mallory')).to.equal('NOT_ADMITTED');
    const forged = { ...first.entry, licence: 'none' };
    expect(stock(rig, 'c1', first, 0, { entry: forged })).to.equal('NOT_ADMITTED');
    const hashes = pagesOf(second.hashes)[0];
    expect(stock(rig, 'c1', first, 0, { hashes })).to.equal('NOT_ADMITTED');
    const chunks = second.hashes.map((hash, place) => refOfChunk(first.entry, 0, place, hash));
    expect(stock(rig, 'c1', first, 0, { chunks })).to.equal('NOT_ADMITTED');
    expect(stock(rig, 'c1', first, 0, { hashes, chunks })).to.equal('NOT_ADMITTED');
    expect(stock(rig, 'c1', first, 0, { page: 1 })).to.equal('NOT_ADMITTED');
    expect([...rig.node('c1').models!.held.values()].filter(({ isWhole }) => isWhole)).to.have.length(before);
  });

  it('R7.2-1: is refused in a disallowed region or without enough disk space', () => {
    const rig = createCluster(2).start();
    expect(stock(rig, 'c1', release(rig, 1, 4, { regions: ['americas'] }), 0)).to.equal('NO_ELIGIBLE_NODE');
    const small = createCluster(2, { modelDiskBytes: 3_000 }).start();
    expect(stock(small, 'c1', release(small, 1, 4), 0)).to.equal('NO_CAPABLE_NODE');
  });
});
