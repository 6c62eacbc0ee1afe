import { expect } from 'chai';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { readCount } from '../../../formats/numbers.ts';
import { ScenarioError } from '../../../sim/scenario/scenario-error.ts';
import { parseChoice, type Setting } from '../../../sim/scenario/settings.ts';
import { writeAmount } from '../../../formats/write-quantities.ts';

const PLAIN = `scenario: small
duration: 80s
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]
clusters:
  france: { region: eu/fr, nodes: { gateway: 1, index: 1, helper: 2 } }
  spain: { region: eu/de, nodes: { gateway: 1, index: 1 } }
users:
  - in: france
    people: 10
    rate: 60/min
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1 }]
economy:
  blocks: [{ upTo: 100000, price: 0.002EUR }, { price: 0.004EUR }]
  people: { income: 1400EUR }
`;

/** Each problem as its line and its hint, or what was expected if it has no hint. */
function problemsOf(text: string, settings: Setting[] = []): string[] {
  try {
    loadScenarioText(text, 'small.yaml', { settings });
    return [];
  } catch (error) {
    if (!(error instanceof ScenarioError)) throw error;
    return error.problems.map(({ line, hint, expected }) => `${line}: ${hint || expected}`);
  }
}

describe('typed numbers', () => {
  for (const [plain, typed, problem] of [
    ['upTo: 100000', 'upTo: 100.000', '14: did you mean "100000" or "100"?'],
    ['people: 10', 'people: 1.000', '9: did you mean "1000" or "1"?'],
    ['people: 10', 'people: 1.200', '9: did you mean "1200"?'],
    ['people: 10', 'people: 1.234', '9: did you mean "1234"?'],
    ['people: 10', 'people: 1 000', '9: did you mean "1000"?'],
    ['helper: 2', 'helper: 2.000', '5: did you mean "2000" or "2"?'],
    ['1400EUR', '1.400EUR', '15: did you mean "1400EUR" or "1.40EUR"?'],
    ['1400EUR', '1 400 €', '15: did you mean "1400EUR"?'],
    [
      'users:',
      'peerings: [{ between: [france, spain], price: 1.500EUR }]\nusers:',
      '7: did you mean "1500EUR" or "1.50EUR"?',
    ],
  ] as const)
    it(`${typed.split('\n')[0]} in a scenario causes one problem, with a suggestion`, () => {
      expect(problemsOf(PLAIN.replace(plain, typed))).to.deep.equal([problem]);
    });

  for (const [plain, template, typed, decimal] of [
    ['60/min', '#', '1.200/h', '1.2/h'],
    ['80s', '#', '2.000min', '2min'],
    ['users:', 'insideRegion: #\nusers:', '1.250ms', '1.25ms'],
    ['users:', 'parameters: { gossip: # }\nusers:', '200.500ms', '200.5ms'],
    ['users:', 'models: { m: { memory: #, reads: 1, writes: 1 } }\nusers:', '1.500GB', '1.5GB'],
  ])
    it(`${typed} in a scenario means ${decimal}, with a note`, () => {
      const load = (value: string) =>
        loadScenarioText(PLAIN.replace(plain, template.replace('#', value)), 'small.yaml');
      const notes = [`read ${typed} as ${decimal}; if you meant thousands, remove the point`];
      expect(load(typed)).to.deep.equal({ ...load(decimal), notes });
    });

  it('are checked in --set, too', () => {
    const { path, values } = parseChoice('users.0.people=1.000');
    expect(problemsOf(PLAIN, [{ path, value: values[0]!.value }])).to.deep.equal([
      '0: did you mean "1000" or "1"?',
    ]);
  });

  it('are accepted where only one reading is plausible', () => {
    const regions = 'regions: { moon: { label: Moon, latitude: 48.850, longitude: 2.000 } }\n';
    const text = PLAIN.replace('80s', '80.500s').replace('1400EUR', writeAmount(1_234_000, 'EUR'));
    expect(problemsOf(text + regions)).to.deep.equal([]);
    const { durationUs, clusters } = loadScenarioText(text, 'small.yaml');
    expect([durationUs, clusters[0]!.economy!.people.incomeMicros]).to.deep.equal([80_500_000, 1_234_000]);
  });

  it('are read as counts on the command line', () => {
    for (const text of ['1000000', '1 000 000', '1,000,000', '1.000.000', '1_000_000'])
      expect(readCount(text, 0, 1e6), text).to.equal(1e6);
    expect(() => readCount('20,000', 0, 1e6)).to.throw(/could mean 20000 or 20:/);
    for (const text of ['1.5', '-1', '1000001', '1 00', ''])
      expect(() => readCount(text, 0, 1e6), text).to.throw(/whole number from 0 to 1000000/);
  });

  it('in another currency need every amount whose default is in euros', () => {
    const yen = PLAIN.replaceAll('EUR', 'JPY');
    expect(problemsOf(yen)).to.deep.equal(['13: fixed, people.worth in JPY']);
    expect(problemsOf(`${yen.replace('1400JPY', '1400JPY, worth: 9JPY')}  fixed: 500JPY\n`)).to.deep.equal(
      [],
    );
  });
});
