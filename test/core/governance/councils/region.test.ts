import { expect } from 'chai';
import { openDocumentsOf } from '../../../../core/governance/log/archive.ts';
import { PASSED } from '../../../../core/governance/documents/documents.ts';
import { REGION_TRACKS } from '../../../../core/governance/documents/tracks.ts';
import { SECOND_US } from '../../../support/rig.ts';
import { change, QUICK } from '../assembly.ts';
import { Federation } from '../federation.ts';

describe('governance of a region', () => {
  let federation: Federation;
  const voters = ['france-1', 'france-2', 'spain-1', 'spain-2'];

  beforeEach(() => {
    federation = new Federation([
      { name: 'france', region: 'eu/fr', operators: 2 },
      { name: 'spain', region: 'eu/es', operators: 2 },
      { name: 'brazil', region: 'americas/br', operators: 1 },
    ]).foundClusters();
  });

  const lengthen = [change('track', { name: 'policy.quorumPpm', value: 600_000 })];

  it('R8.2-5: validators in several clusters reach the same decision', () => {
    const region = federation.join(federation.charter('region eu', voters, QUICK), ['france', 'spain']);
    const proposal = federation.decide(region, voters, 'policy', lengthen);
    federation.advance(120);
    const chains = voters.map((name) => federation.stateOf(name, region)!.archive.chain);
    for (const { outcomes, head } of chains)
      expect([outcomes.get(proposal), head]).to.deep.equal([PASSED, chains[0]!.head]);
    expect(federation.stateOf('brazil-1', region), 'Brazil does not follow this chain').to.equal(undefined);
  });

  it('R8.2-5: validators recover across clusters after all of them restart', () => {
    const region = federation.join(federation.charter('region eu', voters, QUICK), ['france', 'spain']);
    const proposal = federation.decide(region, voters, 'policy', lengthen);
    // One message in four is lost between nodes.
    let sent = 0;
    federation.rig.drops = ({ from, to }) =>
      federation.rig.stations.has(from) && federation.rig.stations.has(to) && ++sent % 4 === 0;
    for (const name of voters) federation.rig.crash(name);
    for (const name of voters) federation.rig.boot(name);
    federation.rig.pump();
    federation.advance(300);
    for (const name of voters)
      expect(federation.stateOf(name, region)!.archive.chain.outcomes.get(proposal)).to.equal(PASSED);
  });

  it('R8.2-6: a node that loses only its cluster’s charter fetches it again', () => {
    const region = federation.join(federation.charter('region eu', voters, QUICK), ['france', 'spain']);
    const { rig } = federation;
    rig.crash('france-2');
    expect(rig.station('france-2').disk.delete('governance/cluster/charter')).to.equal(true);
    rig.boot('france-2');
    rig.pump();
    federation.advance(20);
    const heights = ['cluster', region].map(
      (scope) => federation.stateOf('france-2', scope)?.archive.chain.height,
    );
    expect(heights).to.deep.equal([1, 0]);
  });

  it('R8.2-5: recovered validators stop querying a validator that is down', () => {
    const region = federation.join(federation.charter('region eu', voters, QUICK), ['france', 'spain']);
    for (const name of voters) federation.rig.crash(name);
    for (const name of voters.slice(0, 3)) federation.rig.boot(name);
    federation.rig.pump();
    const questions = (): string[] =>
      openDocumentsOf(federation.stateOf('france-1', region)!.archive, 'position')
        .filter(({ isQuestion }) => isQuestion)
        .map(({ operator, version }) => `${operator} ${version}`);
    federation.advance(60);
    const asked = questions();
    expect(asked).to.have.length(3);
    federation.advance(60);
    expect(questions()).to.deep.equal(asked);
  });

  it('R8.2-10: a cluster follows a chain only while its operators choose to', () => {
    const charter = federation.charter('region eu', voters, QUICK);
    expect(federation.bring({ charter }, 'france-1')).to.contain('not decided to follow it');
    const region = federation.join(charter, ['france', 'spain']);
    const leaving = [change('join', { name: `region eu@${region}`, value: 0 })];
    federation.decide('cluster', ['spain-1', 'spain-2'], 'policy', leaving);
    federation.advance(80);
    const proposal = federation.decide(region, ['france-1', 'france-2'], 'policy', lengthen);
    federation.advance(20);
    const knows = (name: string): boolean => federation.stateOf(name, region)!.archive.open.has(proposal);
    expect([knows('france-2'), knows('spain-1')]).to.deep.equal([true, false]);
  });

  it('R8.2-9: an election fills three council seats with staggered terms, and a recount fills a vacancy', () => {
    const tracks = REGION_TRACKS.map((track) => ({ ...track, ballotUs: 60 * SECOND_US, swingUs: 0 }));
    const region = federation.join(federation.charter('region eu', voters, tracks), ['france', 'spain']);
    const candidates = voters.map((name) =>
      change('stand', { subject: federation.operator(name), validator: federation.rig.peer(name) }),
    );
    const election = federation.propose(region, 'spain-1', 'seats', candidates);
    const ballots = [
      [0, 1],
      [1, 0],
      [2, 3],
      [0, 3],
    ];
    voters.forEach((name, i) => federation.vote(name, election, ballots[i]!));
    federation.advance(100);
    const seats = (): string[] => {
      const { rules } = federation.stateOf('france-2', region)!.archive.chain;
      return [1, 2, 3].map((i) => {
        const { change: seat, fromWallUs, untilWallUs } = rules.effects.get(`seat eu.${i}`)!;
        const name = voters.find((one) => federation.operator(one) === seat.subject);
        return `${name} ${Math.round((untilWallUs - fromWallUs) / (86_400 * SECOND_US))}`;
      });
    };
    const [first, ...others] = seats();
    expect(first).to.equal('france-1 365');
    expect(others.map((one) => one.split(' ')[1])).to.deep.equal(['243', '122']);
    const left = voters.find((name) => !seats().some((one) => one.startsWith(name)))!;
    federation.decide(region, voters, 'recall', [change('recall', { name: 'eu.1' })], ['france-1']);
    federation.advance(100);
    expect(seats()).to.deep.equal([`${left} 365`, ...others]);
  });
});
