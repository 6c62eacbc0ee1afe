import { expect } from 'chai';
import { findVotesNeeded } from '../../../core/governance/voting/tally.ts';
import { CLUSTER_TRACKS } from '../../../core/governance/documents/tracks.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { tracksWith } from '../../../live/client/charter-draft.ts';
import type { ResolvedGovernance } from '../../../sim/scenario/governance/resolved-governance.ts';
import { findScenarioShareWarnings } from '../../../sim/scenario/governance/resolve-governance.ts';
import { SHARE_NAMES } from '../../../viz/words/shares.ts';
import { smallScenarioWith, load, problemsOf, problemLinesOf } from '../support/scenario-text.ts';

const forAll = (governance: string): string =>
  smallScenarioWith('expect:', `governance: { ${governance} }\nexpect:`);
const resolved = (governance: string): ResolvedGovernance =>
  load(forAll(governance)).clusters[0]!.governance!;

describe('the governance section of a scenario', () => {
  it('uses defaults if empty, and resolves to no governance if missing', () => {
    expect(load(smallScenarioWith('expect:', 'expect:')).clusters[0]).not.to.have.property('governance');
    expect(resolved('').tracks).to.deep.equal(CLUSTER_TRACKS);
  });

  it('scales a track’s durations with its ballot duration', () => {
    const { tracks, lookUs } = resolved('ballot: 70s, tracks: { emergency: { lasts: 0s, swing: 5s } }');
    expect(tracks[1]).to.include({
      ballotUs: 70 * SECOND_US,
      swingUs: 10 * SECOND_US,
      extensionUs: 20 * SECOND_US,
    });
    expect(tracks[2]).to.include({ lastsUs: Number.MAX_SAFE_INTEGER, swingUs: 5 * SECOND_US });
    expect(lookUs).to.equal(Math.floor((70 * SECOND_US) / 12));
  });

  it('parses vote shares as fractions or by their printed names', () => {
    const passes = (text: string): number => resolved(`passes: ${text}`).tracks[1]!.passPpm;
    for (const text of ['2/3', '2 / 3', '4/6', '⅔', 'two thirds', 'Two-thirds'])
      expect(passes(text), text).to.equal(666_666);
    for (const [ppm, name] of Object.entries(SHARE_NAMES)) expect(passes(name), name).to.equal(Number(ppm));
    expect(tracksWith(undefined, ['policy.quorum=3/4'])[0]!.quorumPpm).to.equal(750_000);
    for (const text of ['3/2', '1/0', 'most'])
      expect(problemsOf(forAll(`passes: ${text}`)), text).to.have.length(1);
  });

  it('a fraction is met by exactly that share of the votes', () => {
    for (let electorate = 1; electorate <= 16; electorate++)
      for (let yes = 1; yes <= electorate; yes++) {
        const track = tracksWith(undefined, [`policy.passes=${yes}/${electorate}`])[0]!;
        expect(
          findVotesNeeded(track, { outcome: 0, yes: electorate, no: 0, abstained: 0, electorate })[1],
        ).to.equal(yes);
      }
  });

  it('warns of percentages that miss a third, or let a tie pass', () => {
    const warnings = (rule: string): string[] =>
      findScenarioShareWarnings(load(forAll(`tracks: { policy: { ${rule} } }`)));
    expect(warnings('passes: 66.67%')).to.deep.equal([
      'policy.passes is 66.67%, so 2 votes of 3 would not be enough; write 2/3 if it should be',
    ]);
    expect(warnings('passes: 50%').join()).to.contain('a tie passes');
    expect(warnings('passes: 2/3, quorum: 50%')).to.deep.equal([]);
  });

  it('lets a cluster override global settings and add to global proposals', () => {
    const own = '    governance: { ballot: 20s, proposals: [{ at: 7s, parameters: { retries: 1 } }] }\n';
    const text = forAll('ballot: 1min, from: 6s, proposals: [{ at: 9s, parameters: { retries: 3 } }]');
    const [france, us] = load(text.replace('    region: eu/fr\n', `    region: eu/fr\n${own}`)).clusters;
    expect(france!.governance!.tracks[0]!.ballotUs).to.equal(20 * SECOND_US);
    expect(france!.governance!.fromUs).to.equal(6 * SECOND_US);
    expect(france!.governance!.proposals.map(({ atUs }) => atUs / SECOND_US)).to.deep.equal([7, 9]);
    expect(us!.governance!.proposals).to.have.length(1);
  });

  const together = (more: string): string => `
scenario: together
duration: 5min
regions:
  eu/fr: { label: France, latitude: 49, longitude: 2 }
  americas/br: { label: Brazil, latitude: -15, longitude: -47 }
  asia/jp: { label: Japan, latitude: 35, longitude: 139 }
  asia/kr: { label: Korea, latitude: 37, longitude: 127 }
roundTrips:
  eu/fr: { americas/br: 200ms, asia/jp: 230ms, asia/kr: 230ms }
  americas/br: { asia/jp: 280ms, asia/kr: 280ms }
  asia/jp: { asia/kr: 30ms }
clusters:
  france: { region: eu/fr, operators: { count: 4 }, nodes: { node: { types: [gateway, index], count: 4 } } }
  brazil: { region: americas/br, operators: { count: 3 }, nodes: { node: { types: [gateway, index], count: 3 } } }
  japan: { region: asia/jp, operators: { count: 2 }, nodes: { node: { types: [gateway, index], count: 2 } } }
  korea: { region: asia/kr, operators: { count: 2 }, nodes: { node: { types: [gateway, index], count: 2 } } }
governance: { ballot: 20s, ${more} }
`;

  it('seats three operators per region on the council, and has clusters first propose to follow it', () => {
    const limits = 'proposals: [{ at: 70s, limits: { most: { retries: 1 } }, against: [japan, eu] }]';
    const { assemblies, clusters } = load(together(`regions: { eu: {} }, council: { ${limits} }`));
    const [eu, council] = assemblies!;
    expect([eu!.scope, eu!.members.length, eu!.tellers.length]).to.deep.equal(['region eu', 4, 4]);
    expect(council!.scope).to.equal('council eu americas asia');
    const seats = council!.members.slice(0, 9).map(({ cluster, number }) => `${cluster} ${number}`);
    expect(seats.slice(6)).to.deep.equal(['japan 1', 'korea 1', 'japan 2']);
    expect(council!.members, 'others may be elected').to.have.length(11);
    const [following] = council!.proposals;
    expect(following!.changes.map(({ name }) => name)).to.deep.equal(['region eu']);
    const [, proposal] = council!.proposals;
    expect(proposal!.changes[0]).to.include({ what: 'limit', name: 'retries.most', value: 1 });
    expect(proposal!.unwantedBy).to.deep.equal([7, 9, 1, 2, 3, 11]);
    const policy = council!.tracks.find(({ name }) => name === 'policy')!;
    expect(policy.timelockUs, 'two days of a week').to.equal(Math.floor((20 * SECOND_US * 2) / 7));
    const followed = clusters.map(({ governance }) =>
      governance!.proposals[0]!.changes.map(({ name }) => name),
    );
    expect(followed[0]).to.deep.equal(['region eu', council!.scope]);
    expect(followed[1]).to.deep.equal([council!.scope]);
  });

  it('reports missing operators, unknown regions and changes that a council cannot decide', () => {
    const problemOf = (more: string): string =>
      problemsOf(together(more))
        .map(({ found }) => found)
        .join('; ');
    expect(problemsOf(together('council: {}').replace('operators: { count: 3 }, ', ''))[0]!.found).to.equal(
      'americas has fewer operators than seats in the council',
    );
    expect(problemOf('regions: { africa: {} }')).to.equal('africa has no operators with governance');
    expect(problemOf('council: { proposals: [{ at: 70s, threshold: 1 }] }')).to.equal(
      'no single track can decide all of these changes',
    );
    expect(
      problemOf('council: { proposals: [{ at: 70s, peerings: { japan: false }, for: africa }] }'),
    ).to.equal('there is no cluster or region of operators "africa"');
    expect(problemOf('proposals: [{ at: 9s, follow: { eu: true } }]')).to.contain(
      'there is no region or council with governance "eu"',
    );
  });

  for (const [title, governance, problem] of [
    ['an unknown behaviour', 'people: [{ operators: 1, are: lazy }]', '36:45: are is "lazy"'],
    ['an unknown operator', 'people: [{ operators: 2 }]', '36:37: there is no operator 2'],
    [
      'delegation without a delegate',
      'people: [{ operators: 1, are: delegating }]',
      '36:24: delegating operators need to name another operator',
    ],
    [
      'a proposal before the charter',
      'proposals: [{ at: 1s, threshold: 1 }]',
      '36:33: this is before the decision log is founded',
    ],
    ['a proposal without changes', 'proposals: [{ at: 9s }]', '36:27: a proposal of 0 changes'],
    [
      'a change on the wrong track',
      'proposals: [{ at: 9s, track: membership, parameters: { retries: 1 } }]',
      '36:44: track membership cannot decide all of these changes',
    ],
    [
      'an unknown track',
      'proposals: [{ at: 9s, track: polcy, threshold: 1 }]',
      '36:44: there is no track "polcy"',
    ],
    [
      'admitting another operator’s validator',
      'proposals: [{ at: 9s, admit: france/front-1 }]',
      "36:44: france/front-1 is already another operator's validator",
    ],
    [
      'confirming an unknown proposal',
      'proposals: [{ at: 9s, confirm: something }]',
      '36:46: there is no proposal "something"',
    ],
    ['a track without "decides"', 'tracks: { mine: { ballot: 1min } }', '36:31: track mine has no "decides"'],
    ['too few nodes', 'tellers: us-east/front-1', '36:24: 1 operators, but only 0 validator nodes'],
  ])
    it(`rejects ${title}`, () => {
      const text = forAll(governance!);
      expect(
        problemsOf(text)
          .map(({ line, column, found }) => `${line}:${column}: ${found}`)
          .join('\n'),
      ).to.include(problem);
      expect(problemLinesOf(text)).not.to.include('undefined');
    });
});
