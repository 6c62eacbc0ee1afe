import { expect } from 'chai';
import { votersOn } from '../../../../core/governance/councils/model-reviews.ts';
import { CLUSTER, PASSED, REJECTED } from '../../../../core/governance/documents/documents.ts';
import { nameOf } from '../../../../core/governance/documents/hashes.ts';
import { documentsIn } from '../../../../core/governance/log/archive.ts';
import { verifyLog } from '../../../../core/governance/log/exported-log.ts';
import { APPOINTED_TRACKS } from '../../../../core/governance/rules/appointed-council.ts';
import { SECOND_US } from '../../../support/rig.ts';
import { change } from '../assembly.ts';
import { Federation } from '../federation.ts';

const TRACKS = APPOINTED_TRACKS.map((track) =>
  Object.assign({}, track, { ballotUs: 30 * SECOND_US, swingUs: 0, timelockUs: 0 }),
);
const LIMIT = change('limit', { name: 'retries.most', value: 1 });

describe('an appointed council', function () {
  this.timeout(30_000);
  let federation: Federation;
  let council: string;

  function begin(...clusters: string[]): void {
    federation = new Federation(
      clusters.map((name, i) => ({ name, region: 'eu/x', operators: i === 0 ? 2 : 1 })),
    ).foundClusters();
    const holders = clusters.map((name) => `${name}-1`);
    const terms = { clusters, reviewers: 1, implementations: 1 };
    council = federation.join(federation.charter('council pilot', holders, TRACKS, '', holders, terms));
  }

  const chain = () => federation.stateOf('spain-1', council)!.archive.chain;
  const retries = (node: string) => federation.rig.node(node).config.parameters.retries;
  const terms = (author: number, track: string) => ({
    chain: council,
    author,
    track,
    title: '',
    wallUs: federation.wallUs,
    signature: '',
  });

  function decideInFrance(value: number, subject: number | null = null): void {
    const joining = change('join', { name: `council pilot@${council}`, value, subject });
    federation.decide(CLUSTER, ['france-1', 'france-2'], 'policy', [joining]);
    federation.advance(90);
  }

  function count(voters: readonly string[]): number | undefined {
    const proposal = federation.decide(council, voters, 'policy', [LIMIT]);
    federation.advance(40);
    return chain().outcomes.get(proposal);
  }

  it('R8.2-11: needs more than half of all seats, and cannot drop that rule', () => {
    begin('france', 'spain');
    expect(count(['france-1'])).to.equal(REJECTED);
    const weaker = change('track', { name: 'policy.yesPpm', value: 500_000 });
    expect(() => federation.propose(council, 'france-1', 'membership', [weaker])).to.throw(/more than half/);
  });

  it('R8.2-11: follows a cluster that appoints a holder and then leaves', () => {
    begin('france', 'spain');
    decideInFrance(1, federation.operator('france-2'));
    expect(count(['france-2', 'spain-1'])).to.equal(PASSED);
    expect(['france-2', 'spain-1'].map(retries)).to.deep.equal([1, 1]);
    decideInFrance(0);
    expect(chain().rules.seats.map(({ place }) => place)).to.deep.equal(['spain']);
    expect(['france-2', 'spain-1'].map(retries)).to.deep.equal([2, 1]);
  });

  describe('of three', () => {
    before(() => begin('france', 'spain', 'italy'));

    it("R8.2-11: takes a report on a seat only from that seat's validator", () => {
      const { rig } = federation;
      for (const author of [rig.peer('spain-1'), rig.peer('france-2'), federation.operator('france-1')]) {
        const report = { ...terms(author, 'seats'), changes: [change('recall', { name: 'france@9' })] };
        const signature = rig.cast.sign(author, nameOf(rig.cast, 'proposal', report));
        expect(federation.bring({ proposal: { ...report, signature } }, 'spain-1')).to.equal(
          'no operator has signed it',
        );
      }
    });

    it('draws each other seat as a reviewer, whatever else it has decided', () => {
      const draw = () =>
        Array.from({ length: 100 }, (_, i) => {
          const changes = [change('release', { name: `eu my/model-${i}@local`, value: 1 })];
          return votersOn(federation.rig.cast, chain(), {
            ...terms(federation.operator('france-1'), 'models'),
            changes,
          });
        }).flat();
      const drawn = draw();
      expect(drawn).to.have.length(100).and.not.include(federation.operator('france-1'));
      expect(drawn.filter((one) => one === federation.operator('spain-1')).length).to.be.within(30, 70);
      expect(count(['france-1', 'spain-1'])).to.equal(PASSED);
      expect(draw()).to.deep.equal(drawn);
    });

    it("does not pass for a cluster's own log", () => {
      const { rig, wallUs } = federation;
      const { genesis } = rig.node('spain-1').given;
      const { authority, faults: errors } = verifyLog(
        rig.cast,
        genesis,
        documentsIn(federation.stateOf('spain-1', council)!.archive),
        wallUs,
      );
      expect(authority).to.equal(genesis);
      expect(errors).to.have.length(1);
    });
  });
});
