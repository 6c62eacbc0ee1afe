import { expect } from 'chai';
import { loadScenario } from '../../../sim/run/load.ts';
import { withAccomplices } from '../../../sim/generators/adversaries/roles.ts';
import { drawScripts } from '../../../sim/generators/membership/event-scripts.ts';
import { withMembershipChanges, type EventScript } from '../../../sim/generators/membership/variants.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';

const SEEDS = Array.from({ length: 60 }, (_, i) => i + 1);
const BOUNDS = { fromUs: 4_000_000, untilUs: 24_000_000 };

function scriptsOf(name: string): [ResolvedScenario, EventScript[]] {
  const scenario = loadScenario(`scenarios/${name}.yaml`);
  return [scenario, SEEDS.map((seed) => drawScripts(scenario, BOUNDS, seed))];
}

describe('generated fault sequences', () => {
  it('add early joins, sponsor crashes and admission terms within a short fault window', () => {
    const [scenario, scripts] = scriptsOf('newcomers');
    const early = scripts.filter(({ variant }) =>
      withMembershipChanges(scenario, variant).nodes.every(({ joinsUs = 0 }) => joinsUs < BOUNDS.untilUs),
    );
    expect(early.length).to.be.within(35, 55);
    const isSponsorDown = ({ faults }: EventScript): boolean =>
      faults!.some((one) => one.kind === 'crash' && one.nodes.join() === 'france/gateway-1');
    expect(early.filter(isSponsorDown).length).to.be.greaterThan(5);
    const terms = scripts.flatMap(({ variant }) => variant?.clusters?.['france']?.operators?.termUs ?? []);
    expect(terms.length).to.be.within(20, 40);
    for (const { faults, orders } of scripts)
      for (const { atUs } of [...faults!, ...orders!]) expect(atUs).to.be.at.most(BOUNDS.untilUs);
  });

  it('add withdrawn vouches and adversaries, with at most one vouch per pair', () => {
    const [, scripts] = scriptsOf('captured-vouchers');
    const webs = scripts.map(({ variant }) => variant?.vouches ?? []);
    const isTakenBack = ({ withdrawnUs }: (typeof webs)[0][0]): boolean =>
      (withdrawnUs ?? Infinity) < BOUNDS.untilUs;
    expect(webs.filter((web) => web.some(isTakenBack)).length).to.be.greaterThan(30);
    for (const web of webs)
      expect(new Set(web.map(({ by, subject }) => by + subject)).size).to.equal(web.length);
    expect(scripts.filter(({ malice: adversaries }) => adversaries!.length > 0).length).to.be.within(20, 40);
  });

  it('target all index nodes, change peerings and vary the failure detector', () => {
    const [, scripts] = scriptsOf('index-lost');
    const count = (holds: (script: EventScript) => boolean): number => scripts.filter(holds).length;
    const isOfIndexes = (names: readonly string[]): boolean =>
      names.filter((name) => /index/.test(name)).length === 2;
    expect(
      count(({ faults }) => faults!.some((one) => 'nodes' in one && isOfIndexes(one.nodes))),
    ).to.be.greaterThan(4);
    expect(count(({ orders }) => orders!.some(({ kind }) => kind === 'peer'))).to.be.greaterThan(6);
    expect(count(({ faults }) => faults!.some(({ kind }) => kind === 'fullDisk'))).to.be.greaterThan(6);
    expect(count(({ parameters }) => parameters!.forgetUs !== undefined)).to.be.greaterThan(3);
    expect(count(({ variant }) => Object.keys(variant?.clusters ?? {}).length > 0)).to.be.within(2, 16);
  });

  it('add accomplices with distinct roles and nodes, only if there is an adversary', () => {
    const [scenario] = scriptsOf('index-lost');
    const first = {
      node: 'japan/bridge-1',
      as: 'forger',
      fromUs: 0,
      untilUs: null,
      sharePpm: 1,
      region: '',
    } as const;
    for (const seed of SEEDS) {
      const all = withAccomplices(scenario, [first], seed);
      expect(all.length).to.be.within(2, 3);
      expect(new Set(all.flatMap(({ node, as }) => [node, as])).size).to.equal(2 * all.length);
      expect(withAccomplices(scenario, [], seed)).to.deep.equal([]);
    }
  });
});
