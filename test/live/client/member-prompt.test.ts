import { expect } from 'chai';
import { because } from '../../../core/wording/reason.ts';
import { GatewayRefused } from '../../../live/client/gateway-calls.ts';
import { askTrimming, type Exchange, type Prompt } from '../../../live/member/chat-prompt.ts';

const TOO_LONG = GatewayRefused.definitely('INVALID_REQUEST', because('context-length-exceeded', 'too long'));

async function fit(earlier: readonly Exchange[], text: string, characters: number): Promise<Prompt> {
  const ask = ({ history }: Prompt): Promise<void> =>
    [...history, text].join('').length > characters ? Promise.reject(TOO_LONG) : Promise.resolve();
  return (await askTrimming(earlier, text, ask)).prompt;
}

describe("the member page's prompt", () => {
  const long = Array.from({ length: 400 }, (_, i) => ({ question: `q${i}`, answer: '河\n'.repeat(500) }));

  it('has every turn that fits, without reasoning or empty answers', async () => {
    const earlier = [
      { question: 'a', answer: '<think>hm</think>\nb' },
      { question: 'c', answer: '<think>hm' },
    ];
    expect(await fit(earlier, 'd', 99)).to.deep.include({ history: ['a', 'b', 'c', '…'], isTrimmed: false });
  });

  it('omits reasoning that the chat template opened, but keeps an answer that quotes the tag', async () => {
    const resent = async (answer: string) => (await fit([{ question: 'a', answer }], 'c', 99)).history[1];
    expect(await resent('Hm.\n</think>\n\nb')).to.equal('b');
    for (const answer of ['Use `</think>`.', 'Use <think>a</think>.', '```\n</think>\n```'])
      expect(await resent(answer)).to.equal(answer);
  });

  it("loses its oldest turns to fit the context, or the gateway's body limit", async () => {
    for (const characters of [8_000, Infinity]) {
      const { history, isTrimmed } = await fit(long, 'next', characters);
      expect([history.at(-2), isTrimmed]).to.deep.equal(['q399', true]);
      expect(history.length).to.be.at.least(6);
      expect(Buffer.byteLength(JSON.stringify(history))).to.be.below(512 * 1024);
    }
  });

  it('keeps the question and the end of an answer that filled the context', async () => {
    const { history } = await fit(
      [{ question: 'Count', answer: `${'🌊'.repeat(999)} end` }],
      'Continue',
      900,
    );
    expect(history.join()).to.match(/^Count,🌊+ end$/u);
  });

  it('is refused if the message alone is too long', async () => {
    expect(await fit(long, 'x'.repeat(200), 100).catch((error: unknown) => error)).to.equal(TOO_LONG);
  });
});
