import { expect } from 'chai';
import { town } from './support.ts';

const ELECT = '{ at: 1mo, elect: [1, 2, 3, 4, 5] }';
const region = (...proposals: string[]) => `governance.regions={ eu: { proposals: [${proposals.join()}] } }`;
const winnersOf = (note: string) => [...note.matchAll(/operator (\d+)/g)].map(([, number]) => Number(number));

describe('councils in aggregate mode', () => {
  it('gives a recalled seat to a runner-up', () => {
    const recall = region(ELECT, '{ at: 2mo, recall: 1 }');
    const [elected, [successor]] = town(recall).votes.map(({ note }) => winnersOf(note));
    expect(successor).to.be.within(1, 5).and.not.oneOf(elected);
  });

  it('keeps the seat if the recall is rejected', () => {
    const { votes } = town(region(ELECT, '{ at: 2mo, recall: 1, appeal: -10 }'));
    expect(votes[1]).to.include({ outcome: 'rejected', note: '' });
  });

  it("applies the council's limit on price rises only if it passes", () => {
    const raiseAfter = (appeal: number) =>
      town(
        'clusters.valley={ region: americas/brazil, operators: { count: 3 }, nodes: { door: 1 } }',
        'clusters.hill={ region: asia-pac/japan, operators: { count: 3 }, nodes: { door: 1 } }',
        `governance.council={ proposals: [{ at: 1mo, limits: { most: { tariffRise: 5% } }, appeal: ${appeal} }] }`,
        'clusters.town.governance={ proposals: [{ at: 14mo, prices: 110% }] }',
      ).votes;
    const [limit, refused] = raiseAfter(10);
    expect(limit).to.include({ body: 'council', outcome: 'passed', electorate: 9 });
    expect(refused.note).to.contain('is not applied');
    expect(raiseAfter(-10)[1].note).to.contain('tariff starts');
  });
});
