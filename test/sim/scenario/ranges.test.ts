import { expect } from 'chai';
import { operatorsField } from '../../../sim/scenario/base/domain-fields.ts';
import { parseChoice } from '../../../sim/scenario/settings.ts';
import { DECISIONS } from '../support/governance-scenario.ts';
import { load } from '../support/scenario-text.ts';

describe('a range', () => {
  for (const [text, values] of Object.entries({
    '1..3,10': [1, 2, 3, 10],
    '0..10%:5': ['0%', '5%', '10%'],
    '0.1..-0.2:0.1': [0.1, 0, -0.1, -0.2],
    '30/min..60/min:30/min': ['30/min', '60/min'],
    '[1..3],"1..3",../a.csv': [['1..3'], '1..3', '../a.csv'],
  }))
    it(`is expanded in --set a=${text}, outside brackets and quotes`, () => {
      expect(parseChoice(`a=${text}`).values.map(({ value }) => value)).to.deep.equal(values);
    });

  for (const [text, problem] of Object.entries({
    '30s..2min': 'mixes the units s and min',
    '0..10:3': 'steps of 3 do not end at 10',
    '0..1:0': 'step is not above 0',
    '1..999999999': 'more than 10,000 values',
  }))
    it(`is refused in --set a=${text}`, () => {
      expect(() => parseChoice(`a=${text}`)).to.throw(problem);
    });

  it('names the same operators as their list', () => {
    const absent = (operators: string) =>
      load(
        DECISIONS.replace(
          'ballot: 20s',
          `ballot: 20s\n      people: [{ operators: ${operators}, are: absent }]`,
        ),
      ).clusters;
    for (const operators of ['2..4', '[2..3, 4]'])
      expect(absent(operators)).to.deep.equal(absent('[2, 3, 4]'));
    expect(() => absent('2..40')).to.throw('there is no operator 40');
    expect(() => absent('0..2')).to.throw('a range such as 1..12');
    expect(operatorsField('').parse(['1..3', 5])).to.deep.equal([1, 2, 3, 5]);
  });
});
