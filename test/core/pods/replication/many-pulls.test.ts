import { expect } from 'chai';
import { classOfKind, Inbox } from '../../../../core/node/inbox.ts';
import * as kinds from '../../../../core/schema/kinds.ts';

describe('a host that pulls many pods', () => {
  it('still receives chunks and requests for them while offers fill its inbox', () => {
    const inbox = new Inbox<number>();
    const offer = (kind: number): boolean => inbox.offer(classOfKind(kind), kind);
    while (offer(kinds.POD_OFFER));
    expect([kinds.POD_CHUNK, kinds.POD_CHUNK_WANTED].map(offer)).to.deep.equal([true, true]);
  });
});
