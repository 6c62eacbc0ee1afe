import { expect } from 'chai';
import fc from 'fast-check';
import { isOperator } from '../../../core/economy/ledger/accounts.ts';
import type { Change } from '../../../core/governance/documents/changes.ts';
import { mayCommand } from '../../../core/membership/affiliation.ts';
import { createNode } from '../../../core/node/node-state.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { NodeConfig } from '../../../core/schema/config.ts';
import { ownTrust } from '../../../core/trust/attestation.ts';
import { isAttestor, isPublisher } from '../../../core/trust/authority.ts';
import { itProperty } from '../../support/property.ts';
import { pointChannelTo, putOnDisk, release, sendModelNews } from '../../support/publisher.ts';
import { attest } from '../../support/vouches.ts';
import { Assembly, change } from '../governance/assembly.ts';
import { listedLevel, restart, signRuling, submit } from '../rulings/attestors.ts';

/** Passes a proposal with the votes of operators 2 and 3. */
function decide(assembly: Assembly, track: string, ...changes: Change[]): void {
  const proposal = assembly.propose(2, track, changes);
  for (const by of [2, 3]) assembly.vote(by, proposal, true);
  assembly.advance(75);
}

const removeFirst = (assembly: Assembly): void =>
  decide(assembly, 'membership', change('remove-operator', { subject: assembly.operator(1) }));

/** Restarts a node with a changed configuration. */
function reconfigure({ rig }: Assembly, name: string, changes: Partial<NodeConfig>): void {
  const node = createNode(rig.peer(name), { ...rig.node(name).given, ...changes }, rig.cast);
  Object.assign(rig.station(name), { node });
  restart(rig, name);
}

describe('a removed operator', () => {
  it('R8.1-4: can no longer read accounts, or command a node that the operators own together', () => {
    const assembly = new Assembly(3);
    const { rig } = assembly;
    reconfigure(assembly, 'n2', { orderedBy: [], obeysOperators: true });
    assembly.found();
    const commanders = (node: string) =>
      [1, 2].filter((i) => mayCommand(rig.node(node), assembly.operator(i)));
    expect(commanders('n2')).to.deep.equal([1, 2]);
    removeFirst(assembly);
    expect(commanders('n2')).to.deep.equal([2]);
    // Operator 1 still owns n1, but an owner may not read other people's accounts.
    expect(commanders('n1')).to.deep.equal([1]);
    expect([1, 2].map((i) => isOperator(rig.node('n1'), assembly.operator(i)))).to.deep.equal([false, true]);
  });

  it('R8.1-4: no longer attests, even if the configuration lists it, and other attestations stay', () => {
    const assembly = new Assembly(3);
    const { rig } = assembly;
    const by = (node: string, ...issuers: number[]) =>
      issuers.map((i) => attest(rig.cast, rig.peer(node), assembly.operator(i)));
    reconfigure(assembly, 'n1', { attestors: rig.node('n1').given.genesis.operators });
    reconfigure(assembly, 'n2', { attestations: by('n2', 1) });
    reconfigure(assembly, 'n3', { attestations: by('n3', 1, 2) });
    const levels = () => ['n2', 'n3'].map((node) => listedLevel(rig, 'n1', node));
    expect(levels()).to.deep.equal([4, 4]);
    removeFirst(assembly.found());
    expect(levels()).to.deep.equal([1, 4]);
    expect(ownTrust(rig.node('n2'), rig.nowOf(rig.station('n2')))).to.equal(1);
    expect(submit(rig, 'n1', signRuling(rig, 'n2', 4))).to.match(/neither an operator in office/);
    restart(rig, 'n1', 'n2', 'n3');
    expect(levels()).to.deep.equal([1, 4]);
  });

  it('R8.1-4: loses its promotions, but its revocations stay until another operator lifts them', () => {
    const assembly = new Assembly(3, [], undefined, { attestedTrust: 0 }).found();
    const { rig } = assembly;
    submit(rig, 'n1', signRuling(rig, 'n1', 4));
    submit(rig, 'n1', signRuling(rig, 'n2', 1));
    const levels = () => ['n1', 'n2'].map((node) => listedLevel(rig, 'n1', node));
    expect(levels()).to.deep.equal([4, 1]);
    removeFirst(assembly);
    restart(rig, 'n1');
    expect(levels()).to.deep.equal([1, 1]);
    submit(rig, 'n1', signRuling(rig, 'n2', 3, { issuer: assembly.operator(2) }));
    expect(levels()).to.deep.equal([1, 3]);
  });
});

describe('attestors and publishers', () => {
  itProperty(
    'R8.1-4: are the keys that the latest decisions name',
    fc.array(
      fc.tuple(
        fc.constantFrom('attestor', 'publisher'),
        fc.constantFrom('ann', 'attestor of home'),
        fc.nat(1),
      ),
      {
        minLength: 1,
        maxLength: 3,
      },
    ),
    (steps) => {
      const assembly = new Assembly(3).found();
      const { rig } = assembly;
      const held = new Map([['attestor attestor of home', 1]]);
      for (const [role, key, value] of steps) {
        decide(assembly, 'membership', change(role, { subject: rig.peer(key), value }));
        held.set(`${role} ${key}`, value);
        for (const name of ['ann', 'attestor of home']) {
          const { config } = rig.node('n3');
          expect(isAttestor(config, rig.peer(name))).to.equal(held.get(`attestor ${name}`) === 1);
          expect(isPublisher(config, rig.peer(name))).to.equal(held.get(`publisher ${name}`) === 1);
        }
        expect(listedLevel(rig, 'n1', 'n2')).to.equal(held.get('attestor attestor of home') === 1 ? 4 : 1);
      }
      return true;
    },
    { seed: 814, runs: 8 },
  );

  it("R8.1-4: a publisher's models are accepted only after a decision has named it", () => {
    const assembly = new Assembly(3, [], undefined, { publishers: ['operator 1 of home'] }).found();
    const { rig } = assembly;
    const { entry } = release(rig, 1);
    sendModelNews(rig, 'n1', { entries: [entry] });
    expect(rig.node('n1').models!.registry.entries.size).to.equal(0);
    decide(assembly, 'membership', change('publisher', { subject: entry.publisher, value: 1 }));
    sendModelNews(rig, 'n1', { entries: [entry] });
    expect(rig.node('n1').models!.registry.entries.size).to.equal(1);
  });
});

describe('a cluster that requires a vote for every model', () => {
  const REQUIRE = change('parameter', { name: 'modelApproval', value: 1 });
  const approve = (name: string, value = 1) => change('model', { name, value });
  let n = 0;
  const isServed = ({ rig }: Assembly, model: string): boolean => {
    rig.ask('ann', 'n1', ++n, { model });
    rig.pump();
    rig.advance(2_000_000);
    return rig.outcomes('ann', n)[0].kind === kinds.ANSWER;
  };

  itProperty(
    'R8.2-11: runs a pinned model only while the decisions allow it',
    fc.array(fc.tuple(fc.constantFrom('a', 'b', 'required'), fc.nat(1)), { minLength: 2, maxLength: 4 }),
    (steps) => {
      const assembly = new Assembly(3);
      reconfigure(assembly, 'n2', { installedModels: ['a'], manifest: withModels(assembly, 'n2') });
      assembly.found();
      const decided = new Map<string, number>();
      for (const [what, value] of steps) {
        decide(
          assembly,
          'policy',
          what === 'required' ? { ...REQUIRE, value } : approve(`${what}@local`, value),
        );
        decided.set(what, value);
        const mayRun = (decided.get('a') ?? 1 - (decided.get('required') ?? 0)) === 1;
        expect(isServed(assembly, 'a')).to.equal(mayRun);
      }
      return true;
    },
    { seed: 8211, runs: 8 },
  );

  it('R8.2-11: sends no request to a node that ignores the requirement', () => {
    const assembly = new Assembly(3);
    const { rig } = assembly;
    reconfigure(assembly, 'n2', { installedModels: ['a'], manifest: withModels(assembly, 'n2') });
    expect(isServed(assembly, 'a')).to.equal(true);
    reconfigure(assembly, 'n1', { parameters: { ...rig.node('n1').given.parameters, modelApproval: 1 } });
    expect(isServed(assembly, 'a')).to.equal(false);
  });

  it('R8.2-11: serves a published version only once that version is approved', () => {
    const assembly = new Assembly(3, [], undefined, { publishers: ['publisher'] });
    const { rig } = assembly;
    const first = release(rig, 1, 2);
    putOnDisk(rig, 'n2', first, true);
    const manifest = withModels(assembly, 'n2');
    reconfigure(assembly, 'n2', { publishers: [first.entry.publisher], wantedModels: ['m'], manifest });
    assembly.found();
    sendModelNews(rig, 'n1', { entries: [first.entry], channels: [pointChannelTo(rig, first, 1)] });
    expect(isServed(assembly, 'm')).to.equal(true);
    decide(assembly, 'policy', REQUIRE, approve('m@sha256:another'));
    expect(isServed(assembly, 'm')).to.equal(false);
    decide(assembly, 'policy', approve(`m@sha256:${first.id}`));
    expect(isServed(assembly, 'm')).to.equal(true);
  });
});

function withModels({ rig }: Assembly, node: string) {
  return { ...rig.node(node).given.manifest, compute: { gpuMemoryBytes: 24e9, supportedModels: ['a', 'm'] } };
}
