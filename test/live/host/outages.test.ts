import { expect } from 'chai';
import { groupByCause } from '../../../formats/problem-groups.ts';
import type { MemberReport, NodeReport } from '../../../live/host/node-report.ts';
import { explainOutages } from '../../../live/host/outages.ts';
import { dueTo, error, warning, type Problem } from '../../../live/ops/problem.ts';
import type { RemovalSteps } from '../../../live/ops/removal-steps.ts';

function explain(down: string[], effects: Problem[], removal: Partial<RemovalSteps>) {
  const outages = down.map((id) => ({ member: { id, name: id } as MemberReport, remedy: 'Start it.' }));
  const symptoms = down.map((id) => dueTo([id], warning('reachability', `${id} is silent.`, 'Start it.')));
  return groupByCause(
    explainOutages([...effects, ...symptoms], outages, { service: { removal } } as NodeReport),
  );
}

describe('the problems of unreachable nodes', () => {
  const lost = ['lyon', 'nice'];
  const noMajority = dueTo(lost, error('replicas', 'No majority.', 'Start them.'));
  const steps = { reset: { lost, advice: 'Reset.' }, beforeVote: { lost, advice: 'Recover.' } };

  it('are joined by a shared effect, and keep a sleeping laptop apart', () => {
    const [hosts, laptop, ...others] = explain(['laptop', ...lost], [noMajority], steps);
    expect(hosts).to.include({ severity: 'error', message: 'lyon, nice are down or unreachable.' });
    expect(hosts.effects).to.deep.equal(['No majority.', 'lyon is silent.', 'nice is silent.']);
    expect(hosts.remedy).to.match(/Reset\.$/);
    expect(laptop.severity).to.equal('warning');
    expect(laptop.remedy).to.match(/first deal with the other nodes that are down\.$/);
    expect(others).to.deep.equal([]);
  });

  it('give the id of a node whose removal must be renewed, because `propose` skips its name', () => {
    const outage = { member: { id: 'a017', name: 'paris' } as MemberReport, remedy: 'Start it.' };
    const symptom = dueTo(['a017'], warning('reachability', 'paris is silent.', 'Start it.'));
    const removal: Partial<RemovalSteps> = { removed: ['a017'] };
    const [{ remedy }] = explainOutages([symptom], [outage], { service: { removal } } as NodeReport);
    expect(remedy).to.match(/: watershed propose Remove --remove-node a017$/);
  });

  it('name the loss of files in the command that they print', () => {
    const remedyWith = (removal: Partial<RemovalSteps>) =>
      explain(['lyon'], [], { irreplaceable: ['lyon'], ...removal })[0].remedy;
    const proposal = { id: 'abcd', nodes: ['lyon'] };
    expect(remedyWith({})).to.match(
      /gives up the files.*: watershed propose Remove --remove-node lyon --lose-data$/,
    );
    expect(remedyWith({ proposals: [proposal] })).to.match(/vote abcd yes --lose-data$/);
    expect(remedyWith({ proposals: [{ ...proposal, losesData: true }] })).to.match(/vote abcd yes$/);
  });

  it('recommend no vote on a proposal that also removes a running node', () => {
    const remedyWith = (nodes: string[]) =>
      explain(['lyon'], [], { proposals: [{ id: 'abcd', nodes }] })[0].remedy;
    expect(remedyWith(['lyon'])).to.match(/: watershed vote abcd yes$/);
    expect(remedyWith(lost)).to.match(/: watershed propose Remove --remove-node lyon$/);
  });
});
