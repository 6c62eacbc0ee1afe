import { expect } from 'chai';
import { findChangeError } from '../../../../core/governance/log/change-validation.ts';
import type { Change } from '../../../../core/governance/documents/changes.ts';
import { CLUSTER, PASSED, REJECTED } from '../../../../core/governance/documents/documents.ts';
import { findDivergences } from '../../../../core/governance/councils/guidance.ts';
import { drawReviewers } from '../../../../core/governance/councils/model-reviews.ts';
import { keyOf, type Effect } from '../../../../core/governance/rules/rules.ts';
import { COUNCIL_TRACKS, REGION_TRACKS } from '../../../../core/governance/documents/tracks.ts';
import type { Noted } from '../../../../core/schema/kinds.ts';
import { NOTE_SETTING } from '../../../../core/schema/notes.ts';
import { SECOND_US } from '../../../support/rig.ts';
import { change } from '../assembly.ts';
import { Federation } from '../federation.ts';
import { explain } from '../../../../core/wording/reason.ts';
import { inEnglish } from '../../../support/reasons.ts';

const REGIONS = ['eu', 'americas', 'asia'];
const SCOPE = `council ${REGIONS.join(' ')}`;
const CLUSTERS = ['france', 'brazil', 'japan'];
/**
 * Tracks with 60 s ballots, 30 s timelocks and 240 s emergencies. Elected seats must ignore their track's
 * timelock.
 */
const QUICK_COUNCIL = COUNCIL_TRACKS.map((track) => ({
  ...track,
  ballotUs: 60 * SECOND_US,
  swingUs: 0,
  timelockUs: track.timelockUs === 0 && track.name !== 'seats' ? 0 : 30 * SECOND_US,
  lastsUs: Math.min(track.lastsUs, 240 * SECOND_US),
}));

describe('a council', () => {
  let federation: Federation;
  let council: string;

  function begin(others = 0): void {
    const clusters = CLUSTERS.map((name, i) => ({ name, region: `${REGIONS[i]}/x`, operators: 3, others }));
    federation = new Federation(clusters).foundClusters();
    const seats = federation.everybody;
    const nodes = seats.map((name) => (others === 0 ? name : name.replace(/\d/, (n) => String(+n + 3))));
    council = federation.join(federation.charter(SCOPE, seats, QUICK_COUNCIL, '', nodes));
  }

  function decide(track: string, changes: readonly Change[], against: readonly string[] = []): string {
    return federation.decide(council, federation.everybody, track, changes, against);
  }

  const configOf = (name: string) => federation.rig.node(name).config;
  const retries = (): number[] => CLUSTERS.map((name) => configOf(`${name}-2`).parameters.retries);
  const limit = (value: number): Change => change('limit', { name: 'retries.most', value });
  const eviction = change('peering', { name: 'japan', value: 0 });
  const avoided = (): string[] =>
    CLUSTERS.filter((name) => configOf(`${name}-1`).decided!.suspendedClusters.includes('japan'));
  const outcomeOf = (proposal: string): number | undefined =>
    federation.stateOf('brazil-3', council)!.archive.chain.outcomes.get(proposal);

  describe('of nine', () => {
    before(() => begin());

    it('R8.2-1: sets limits for all clusters, in force after a timelock', () => {
      decide('policy', [limit(1)]);
      federation.advance(75);
      expect(retries()).to.deep.equal([2, 2, 2]);
      federation.advance(60);
      expect(retries()).to.deep.equal([1, 1, 1]);
      const { notes } = federation.rig;
      const reported = notes.map(({ body }) => body as Noted).findLast(({ note }) => note === NOTE_SETTING)!;
      expect([reported.model, explain(reported.why).split(',')[0]]).to.deep.equal([
        'limit retries.most',
        '1 instead of 16',
      ]);
    });

    it('R8.2-1: lets a majority of one region’s seats veto only sovereignty changes', () => {
      const against = ['japan-1', 'japan-2'];
      const proposals = [decide('policy', [eviction], against), decide('policy', [limit(1)], against)];
      federation.advance(180);
      expect(proposals.map(outcomeOf)).to.deep.equal([REJECTED, PASSED]);
    });

    it('R8.2-7: passes an emergency with two thirds of the seats, applies it immediately, and lets it expire', () => {
      const voters = federation.everybody.slice(0, 6);
      federation.decide(council, voters, 'emergency', [eviction], ['brazil-3']);
      federation.advance(30);
      expect(avoided(), 'only five of nine voted yes').to.deep.equal([]);
      federation.decide(council, voters, 'emergency', [eviction]);
      federation.advance(30);
      expect(avoided()).to.deep.equal(CLUSTERS);
      federation.advance(240);
      expect(avoided()).to.deep.equal([]);
    });

    it('R8.2-1: releases a model version to one region first, once four of five random reviewers approve', () => {
      const version = 'a@sha256:1';
      const release = change('release', { name: `eu ${version}`, value: 1 });
      const mayRun = (): unknown[] =>
        CLUSTERS.map((name) => configOf(`${name}-2`).decided!.versions.get(version));
      const voters = federation.everybody;
      const refused = decide(
        'models',
        [release],
        ['france-2', 'france-3', 'brazil-1', 'brazil-2', 'brazil-3'],
      );
      federation.advance(100);
      expect(outcomeOf(refused)).to.equal(REJECTED);
      const { archive } = federation.stateOf('japan-1', council)!;
      const drawn = drawReviewers(federation.rig.cast, archive.chain, {
        author: federation.operator('france-1'),
      });
      expect(drawn).to.have.length(5).and.not.include(federation.operator('france-1'));
      const others = voters.filter((name) => !drawn.includes(federation.operator(name)));
      const approved = decide('models', [release], others);
      federation.advance(75);
      expect(outcomeOf(approved)).to.equal(PASSED);
      expect(mayRun()).to.deep.equal([true, false, false]);
      federation.advance(40);
      expect(mayRun()).to.deep.equal([true, true, true]);
    });

    it('R8.2-4: lets a cluster override an eviction, and records the divergence', () => {
      decide('policy', [eviction]);
      federation.decide(CLUSTER, federation.operatorsOf('brazil'), 'policy', [{ ...eviction, value: 1 }]);
      federation.advance(180);
      expect(avoided()).to.deep.equal(['france', 'japan']);
      const [differing, ...more] = findDivergences(
        federation.rig.node('brazil-2').features.governance!,
        'americas/x',
      );
      expect([differing!.council.name, differing!.council.value, differing!.own.value]).to.deep.equal([
        'japan',
        0,
        1,
      ]);
      expect(more).to.deep.equal([]);
    });
  });

  it('R8.2-10: leaves its decisions in force and clusters able to vote when all its validators are down', () => {
    begin(3);
    decide('policy', [limit(1)]);
    federation.advance(150);
    expect(retries()).to.deep.equal([1, 1, 1]);
    for (const cluster of CLUSTERS) for (const i of [4, 5, 6]) federation.rig.crash(`${cluster}-${i}`);
    const more = [change('parameter', { name: 'retries', value: 4 })];
    federation.decide(CLUSTER, federation.operatorsOf('france'), 'policy', more);
    federation.advance(100);
    expect(retries()).to.deep.equal([4, 1, 1]);
  });

  it('R8.2-9: gives no controller more than two seats, regardless of regional elections', () => {
    const taken = (name: string): Change => change('seat', { name, subject: 1, validator: 2 });
    const inForce = ['asia.1@1 acme', 'americas.3@9 acme'].map((name) => {
      const effect: Effect = {
        change: taken(name),
        decision: '',
        height: 1,
        fromWallUs: 0,
        untilWallUs: 9,
        votesFromWallUs: 0,
      };
      return [keyOf(effect.change), effect] as const;
    });
    const election = { method: 0, seatsOfController: 2 };
    const rules = {
      seats: [],
      council: null,
      threshold: 0,
      tracks: [],
      election,
      untilWallUs: 9,
      effects: new Map(inForce),
    };
    const errorOf = (name: string): string | null =>
      inEnglish(findChangeError(taken(name), COUNCIL_TRACKS[0]!, rules));
    expect(errorOf('eu.1@4 acme')).to.contain('already has 2 seats');
    expect([errorOf('eu.1@4 other'), errorOf('eu.1@4'), errorOf('asia.1@4 acme')]).to.deep.equal([
      null,
      null,
      null,
    ]);
    expect(errorOf('asia.1@1 other')).to.contain('has decided on that seat since');
  });

  it('R8.2-9: seats a candidate only after its region has elected it', () => {
    const clusters = CLUSTERS.map((name, i) => ({
      name,
      region: `${REGIONS[i]}/x`,
      operators: name === 'france' ? 4 : 3,
    }));
    federation = new Federation(clusters).foundClusters();
    const seats = federation.everybody.filter((name) => name !== 'france-4');
    council = federation.join(federation.charter(SCOPE, seats, QUICK_COUNCIL));
    const voters = federation.operatorsOf('france');
    const tracks = REGION_TRACKS.map((track) => ({ ...track, ballotUs: 60 * SECOND_US, swingUs: 0 }));
    const charter = federation.charter('region eu', voters, tracks);
    const region = federation.nameOf(charter);
    federation.decide(council, seats, 'policy', [change('join', { name: `region eu@${region}`, value: 1 })]);
    federation.advance(150);
    expect(federation.bring({ charter }, 'france-1')).to.equal('');
    federation.advance(20);

    const place = { subject: federation.operator('france-4'), validator: federation.rig.peer('france-4') };
    const seat = change('seat', { ...place, name: 'eu.1@1' });
    const claim = federation.propose(council, 'france-4', 'seats', [seat]);
    federation.advance(60);
    expect(outcomeOf(claim), 'the candidate is not elected yet').to.equal(undefined);
    const election = federation.propose(region, 'france-1', 'seats', [change('stand', place)]);
    for (const name of voters) federation.vote(name, election, [0]);
    federation.advance(150);
    expect(outcomeOf(claim)).to.equal(PASSED);
    const { rules } = federation.stateOf('japan-2', council)!.archive.chain;
    const sitting = rules.seats.map(({ operator }) => operator);
    expect(sitting)
      .to.include(federation.operator('france-4'))
      .and.not.include(federation.operator('france-1'));
    expect(sitting).to.have.length(9);
    const claimAgain = (): string => federation.propose(council, 'france-4', 'seats', [seat]);
    expect(claimAgain).to.throw('has decided on that seat since');
  });
});
