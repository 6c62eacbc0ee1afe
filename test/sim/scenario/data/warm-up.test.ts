import { expect } from 'chai';
import { simulate } from '../../../../sim/run/simulate.ts';
import { load, MODEL } from './fixture.ts';

describe('a trace that runs out of rows before its "until"', () => {
  const rows = Array.from({ length: 60 }, (_, second) => `${second},200,100`);
  const files = { 'minute.csv': ['time,input_tokens,output_tokens', ...rows].join('\n') };
  const replay = (warmUp: string) =>
    load(
      {
        duration: '4min',
        warmUp,
        traces: [{ file: 'minute.csv', model: MODEL, in: 'paris', from: '5s', until: '3min' }],
      },
      files,
    );

  it('is refused if no row follows the warm-up', () => {
    expect(() => replay('2min')).to.throw(
      /no request would be sent after the warm-up[^]*rows after that time/,
    );
  });

  it('is too short if only its last row follows the warm-up', () => {
    const summary = simulate(replay('63.5s')).summary();
    expect([summary.requests.total, summary.verdict]).to.deep.equal([1, 'unknown']);
    expect(simulate(replay('20s')).summary().verdict).to.equal('pass');
  });
});
