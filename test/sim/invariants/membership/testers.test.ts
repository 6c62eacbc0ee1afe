import { expect } from 'chai';
import type { Kind } from '../../../../core/kernel/payload.ts';
import { recordOf } from '../../../../core/schema/disk-records.ts';
import { hostsIn } from '../../../../core/majority/host-set.ts';
import { apiKeysIn } from '../../../../core/economy/api-keys/key-status.ts';
import { EMPTY_REGION, testNodesOf } from '../../../../core/membership/testers.ts';
import { KINDS } from '../../../../core/node/protocol.ts';
import type { Certificate } from '../../../../core/schema/admission-documents.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import { NOT_ADMITTED } from '../../../../core/schema/outcomes.ts';
import { LIFELINE } from '../../../../core/schema/priority.ts';
import { genesisHash, withOperatorTerms } from '../../../../core/trust/genesis.ts';
import { signTester } from '../../../../core/trust/tester-certificate.ts';
import { attachTester } from '../../../../sim/conform/simulated.ts';
import { codeOf } from '../../../../sim/conform/test-client.ts';
import { TestSession } from '../../../../sim/conform/test-session.ts';
import { loadScenarioText } from '../../../../sim/run/load.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { inventValue } from '../../../../sim/adversaries/alterations.ts';
import { testersOf } from '../../../../sim/people/operators/testers.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { TesterIsolationCheck } from '../../../../sim/invariants/membership/tester-isolation.ts';
import { World } from '../../../../sim/world/world.ts';

const MODEL = 'lifeos/small-v1';
const TOWN = `scenario: town
duration: 75s
regions:
  eu/fr: { label: France, latitude: 48.9, longitude: 2.3 }
roundTrips: {}
models:
  ${MODEL}: { memory: 8GB, reads: 16000, writes: 120, size: 40MB, versions: [{}] }
templates:
  all:
    types: [gateway, index, bridge, compute, pod-host]
    trust: verified
    gpuMemory: 40GB
    models: [${MODEL}]
    podStorage: 10GB
    maxPod: 10MB
clusters:
  france: { region: eu/fr, nodes: { all: 3 } }
`;
const BUSY = `${TOWN}economy: {}
demands: { steady: { gaps: [0%, 200%], contextTokens: [10, 100], generatedTokens: [5, 50] } }
users:
  - { in: france, people: 4, rate: 120/min, demand: steady, asks: [{ model: ${MODEL}, regions: [eu] }] }
pods:
  - { in: france, people: 2, each: 1, size: 1kB, rate: 1/s, home: eu/fr, until: 35s }
orders:
  - { at: 12s, inviteTester: france }
  - { at: 15s, createApiKey: france }
`;
const SECOND_US = 1_000_000;

function open() {
  const { wire, world } = attachTester(loadScenarioText(TOWN, 'town.yaml'), 'france/all-1');
  const exam = new TestSession(wire);
  exam.node.cluster = 'france';
  const signerOf = (peer: number) => ({ peer, sign: (hash: string) => world.identities.mint(peer, hash) });
  const operator = wire.operators[0]!.peer;
  const sign = (changes: Partial<Certificate> = {}, by = operator): Certificate => {
    const terms = { ...wire.invitation!, signatures: [], ...changes };
    return signTester(wire.pure, signTester(wire.pure, terms, signerOf(by)), wire.person);
  };
  const join = (certificate: Certificate) =>
    exam.node.ask(
      kinds.JOIN,
      { application: exam.node.application(), certificate, seeds: [] },
      [kinds.JOINED],
      5 * SECOND_US,
    );
  return { wire, exam, operator, sign, join, target: world.machines[wire.target]!.node };
}

describe('conformance testers', function () {
  this.timeout(60_000);

  it('R9-2: a tester that claims every role joins no majority and receives no users’ data', () => {
    for (const seed of [1, 2, 3]) {
      const simulation = simulate({ ...loadScenarioText(BUSY, 'busy.yaml'), seed });
      const { world } = simulation;
      expect(simulation.verdict().reasons).to.deep.equal([]);
      for (const { node } of world.machines) {
        expect(testNodesOf(node)).to.deep.equal(testersOf(world).testNodes);
        expect(node.membership!.table.count).to.equal(3);
        expect(hostsIn(apiKeysIn(node)!.majority.current.set)).to.have.length(3);
        expect(node.pods!.entries.size).to.be.above(0);
      }
    }
  });

  it('tester-isolated detects a tester in the member table, and the data that it then receives', () => {
    const world = new World(loadScenarioText(BUSY, 'busy.yaml'));
    world.start();
    world.run(20 * SECOND_US);
    const { membership, pure } = world.machines[0]!.node;
    const peer = testersOf(world).testNodes[0]!;
    membership!.table.add(pure.rank(peer), { ...membership!.table.memberAt(0), peer });
    world.run(22 * SECOND_US);
    const known = [{ peer, address: '' }];
    world.machines[0]!.disk.records.set('membership', recordOf({ membership: { incarnation: 0, known } }));
    const check = new TesterIsolationCheck(new Lineage());
    check.onTick(world);
    const found = check.breaches.map(({ what }) => what).join('\n');
    expect(found)
      .to.contain('counts a tester as a member')
      .and.match(/sends \S+ to a tester/);
  });

  it('R9-2: a node admits a tester only on the terms that an operator and the test user signed', async () => {
    const { wire, sign, join, target } = open();
    const valid = sign();
    const [byOperator, byUser] = valid.signatures;
    const invalid: Record<string, Certificate> = {
      'rewritten as a member’s': { ...valid, genesis: genesisHash(wire.pure, target.config.genesis) },
      'for another cluster': sign({ genesis: `${valid.genesis}0` }),
      'for another key': sign({ subject: wire.person.peer }),
      'longer than an hour': sign({ untilWallUs: valid.untilWallUs + 1 }),
      expired: sign({ untilWallUs: wire.wallUs() }),
      'signed by a member': sign({}, wire.target),
      'without a user': { ...valid, signatures: [byOperator!] },
      'with the operator as its user': { ...valid, signatures: [byOperator!, byOperator!] },
      'with a user who has not signed': {
        ...valid,
        signatures: [byOperator!, { ...byUser!, operator: wire.publisher!.peer }],
      },
    };
    for (const [what, certificate] of Object.entries(invalid))
      expect(codeOf(await join(certificate)), what).to.equal(NOT_ADMITTED);
    expect(testNodesOf(target)).to.deep.equal([]);
    expect((await join(valid))?.kind).to.equal(kinds.JOINED);
  });

  it('R9-2: a node drops a tester when the invitation expires or its operator leaves office', async () => {
    const { wire, sign, join, target } = open();
    await join(sign({ untilWallUs: wire.wallUs() + 3 * SECOND_US }));
    expect(testNodesOf(target)).to.have.length(1);
    await wire.pass(5 * SECOND_US);
    expect(testNodesOf(target)).to.have.length(0);
    await join(sign());
    expect(testNodesOf(target)).to.have.length(1);
    const term = { operators: [wire.publisher!.peer], threshold: 1, fromWallUs: wire.wallUs() };
    Object.defineProperty(target.config, 'genesis', {
      value: withOperatorTerms(target.config.genesis, [term], []),
    });
    await wire.pass(2 * SECOND_US);
    expect(target.membership!.testers).to.equal(null);
  });

  it('R9-2: a node refuses a tester’s requests that concern other people or exceed the test', async () => {
    const { wire, exam, operator, sign, join } = open();
    await join(sign());
    const about = (kind: number, owner: number): object =>
      inventValue(KINDS[kind]!.body, [], { draw: () => 0, peers: [owner] }) as object;
    const want = exam.want(MODEL, ['eu']);
    const user = wire.person.peer;
    const refused: [kind: number, body: object, origin?: number][] = [
      [kinds.RUN, want, operator],
      [kinds.ASK, want, operator],
      [kinds.RUN, { ...want, pods: [{ owner: operator, number: 1, plan: '', permission: null }] }],
      [kinds.RUN, { ...want, priority: LIFELINE }],
      [kinds.CROSS, { want: exam.want(MODEL, [EMPTY_REGION, 'eu']), path: [], waitUs: null }],
      [kinds.POD_DELETE, { ...about(kinds.POD_DELETE, user), knownHosts: [wire.node.peer] }],
      [kinds.CHUNK_WANTED, { id: '', page: 0, place: 1 }],
      ...[...kinds.POD_REQUESTS, kinds.POD_KEY, kinds.AGENT].map((kind): [number, object] => [
        kind,
        about(kind, operator),
      ]),
    ];
    for (const by of [exam.node, exam.person])
      for (const [kind, body, origin = user] of refused)
        expect(
          codeOf(await by.ask(kind as Kind, body, [], SECOND_US, { origin })),
          KINDS[kind]!.name,
        ).to.equal(NOT_ADMITTED);
    expect((await exam.node.ask(kinds.RUN, want, [kinds.ANSWER], 20 * SECOND_US))?.kind).to.equal(
      kinds.ANSWER,
    );
  });
});
