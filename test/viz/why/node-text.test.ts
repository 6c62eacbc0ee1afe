import { expect } from 'chai';
import { Facts } from '../../../sim/record/facts.ts';
import type { Fact, FrameHeader } from '../../../sim/record/frame.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { Histories } from '../../../viz/data/histories.ts';
import { explainNode, Rejections } from '../../../viz/why/node.ts';
import { describeSettings } from '../../../viz/why/setting.ts';

const NAME = 'france/helper-1';
const header = { nodes: [{ name: NAME, cluster: 'france', types: ['compute'] }] } as unknown as FrameHeader;

function fact(seconds: number, what: string, subject = NAME, why = ''): Fact {
  const plain = { node: 'france/index-1', sort: 'node', about: null, level: 0, others: [] } as const;
  return { ...plain, timeUs: seconds * 1_000_000, what, subject, why };
}

function explain(...facts: Fact[]) {
  const histories = new Histories();
  for (const one of facts) histories.take(one);
  return explainNode(NAME, histories, header, new Rejections()).join('\n');
}

describe('the explanation of a node', () => {
  const refuted = [fact(0, 'ready'), fact(10, 'suspected'), fact(11, 'refuted')];

  it('ignores a suspicion that was still spreading when the node refuted it', () => {
    expect(explain(...refuted, fact(11.1, 'suspected'))).not.to.include('Its cluster suspects it');
    expect(explain(...refuted, fact(20, 'suspected'))).to.include('Its cluster suspects it');
  });

  it('gives a vote as the cause of a removal, and shows the readmission', () => {
    const text = `
scenario: readmitted
duration: 80s
boards: true
include: [regions.yaml]
clusters:
  france:
    region: eu/fr
    nodes: { index: { types: [gateway, index] }, helper: { types: [gateway] } }
    governance:
      ballot: 5s
      proposals:
        - { at: 5s, name: out, nodes: { ${NAME}: false } }
        - { at: 30s, name: back, nodes: { ${NAME}: true } }
`;
    const facts: Fact[] = [];
    const recorder = new Facts((one) => facts.push(one));
    simulate(loadScenarioText(text, 'readmitted.yaml'), { watchers: [recorder] });
    expect(explain(...facts)).to.match(/because the operators voted to remove it\.[^]*listed it again/);
  });

  it('names settings in words, and leaves the title of the proposal as it is', () => {
    const why = 'in force, by “x: it is known: y” (decision 1)';
    expect(describeSettings([fact(25, 'setting', 'join council eu@d5402a02', why)])).to.deep.equal([
      `following the decisions of council eu since 0:25.0: ${why}.`,
    ]);
  });
});
