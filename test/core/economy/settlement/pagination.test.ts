import { expect } from 'chai';
import { sendPage, type SettlementPage } from '../../../../core/economy/settlement/messages.ts';

const STATEMENTS = [{ number: 1 }, { number: 2 }];

/** Returns the statement that a reader receives. `writing` is nonzero while the last one is being stored. */
function read(number: number, writing: number): unknown {
  const held = { statements: STATEMENTS, settled: new Map(), offer: null, writing };
  const pages: SettlementPage[] = [];
  const step = { reply: (_to: unknown, _kind: number, page: SettlementPage) => pages.push(page) };
  sendPage(step as never, held as never, { number, after: '' } as never, { from: 1 } as never);
  return pages[0].statement;
}

describe('a statement that both sides have signed', () => {
  it('is shown to readers only once it is on the disk', () => {
    expect([read(1, 7), read(2, 7)]).to.deep.equal([STATEMENTS[0], null]);
    expect(read(2, 0)).to.equal(STATEMENTS[1]);
  });
});
