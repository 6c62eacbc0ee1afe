import { expect } from 'chai';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { BEAT, FOUND, MANIFEST, NOTE_DEAD, NOTE_REFUTED, ROWS, RUN } from '../../../core/schema/kinds.ts';
import { nameOfKind } from '../../../core/node/protocol.ts';
import { ERROR_CODES, OK } from '../../../core/schema/outcomes.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import type {
  MaliciousRole,
  ResolvedAdversary,
  ResolvedNode,
  ResolvedScenario,
} from '../../../sim/scenario/resolved.ts';
import { MALICIOUS_ROLES } from '../../../sim/scenario/adversaries/resolved-adversaries.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { World } from '../../../sim/world/world.ts';
import { tinyNode, tinyScenario } from '../support/tiny-scenario.ts';
import { countRefusals } from '../../support/rig.ts';

const SECOND_US = 1_000_000;
const FRONT = ['gateway', 'index', 'bridge'];

function malicious(
  node: string,
  as: MaliciousRole,
  changes: Partial<ResolvedAdversary> = {},
): ResolvedAdversary {
  return { node, as, fromUs: 0, untilUs: null, sharePpm: 500_000, region: '', ...changes };
}

/**
 * The tiny federation plus a French gateway, a French compute node of the lowest trust level located in
 * America, and a third node in us-east.
 */
const NODES: readonly ResolvedNode[] = [
  tinyNode('france/front', 'france', 'eu/fr', FRONT),
  tinyNode('france/compute', 'france', 'eu/fr', ['compute'], ['a']),
  { ...tinyNode('france/stray', 'france', 'americas/us-east', ['compute'], ['a']), attestedTrust: 1 },
  tinyNode('france/door', 'france', 'eu/fr', ['gateway']),
  tinyNode('us-east/front', 'us-east', 'americas/us-east', FRONT),
  tinyNode('us-east/compute', 'us-east', 'americas/us-east', ['compute'], ['b']),
  tinyNode('us-east/faces', 'us-east', 'americas/us-east', ['orrery']),
];

function withAdversaries(adversaries: readonly ResolvedAdversary[], minTrust = 1): ResolvedScenario {
  const base = tinyScenario();
  const asks = base.workloads[0].asks.map((ask) => ({ ...ask, minTrust }));
  return {
    ...base,
    nodes: NODES,
    durationUs: 80e6,
    faults: [],
    workloads: [{ ...base.workloads[0], meanGapUs: 400_000, asks }],
    expectations: { ...base.expectations, okAtLeastPpm: 0, sometimes: [], never: [] },
    malice: adversaries,
  };
}

const ALL: readonly ResolvedAdversary[] = [
  malicious('france/front', 'equivocating-index'),
  malicious('france/compute', 'capability-liar'),
  malicious('france/stray', 'region-liar', { region: 'eu/fr' }),
  malicious('us-east/front', 'replaying-bridge'),
  malicious('france/door', 'selective-gateway'),
  malicious('us-east/compute', 'forger', { fromUs: 0, untilUs: 40e6 }),
  malicious('us-east/faces', 'equivocator'),
];

function finish(scenario: ResolvedScenario, watch?: (world: World, envelope: Envelope) => void): World {
  const world = new World(scenario, watch === undefined ? null : { onHandled: watch });
  world.start();
  world.run(scenario.durationUs);
  return world;
}

/** Returns the name of the node that served each successful request. */
function servers({ users, machines }: World): string[] {
  return users.requests.flatMap(({ answer }) =>
    answer === null ? [] : [machines[answer.servedBy].spec.name],
  );
}

describe('a run with adversaries', () => {
  it('covers every role that is not tested elsewhere, and counts each one’s actions', () => {
    // These roles have their own tests.
    const elsewhere = [
      'record-forger',
      'peering-forger',
      'plan-tamperer',
      'rumour-monger',
      'lying-holder',
      'keeping-holder',
      'region-lying-host',
      'consent-forger',
      'captured-voucher',
      'certificate-forger',
      'address-borrower',
      'double-teller',
      'document-forger',
      'key-thief',
    ];
    const roles = [...ALL.map(({ as }) => as), ...elsewhere];
    expect(new Set(roles)).to.deep.equal(new Set(MALICIOUS_ROLES));
    const { adversaries } = finish(withAdversaries(ALL));
    for (const { label, armed, fired, affected } of adversaries) {
      expect([armed, fired], label).to.deep.equal([1, 1]);
      expect(affected, label).to.be.greaterThan(0);
    }
  });

  it('keeps the digest after a JSON round trip and in checking mode', () => {
    const scenario = withAdversaries(ALL);
    const copied = JSON.parse(JSON.stringify(scenario)) as ResolvedScenario;
    const worlds = [finish(scenario), finish(copied), simulate(scenario, { isChecking: true }).world];
    expect(new Set(worlds.map((world) => world.digest())).size).to.equal(1);
    const affected = worlds.map(({ adversaries }) => adversaries.map((adversary) => adversary.affected));
    expect(affected[2]).to.deep.equal(affected[0]);
    expect(finish(withAdversaries([])).digest()).not.to.equal(worlds[0].digest());
  });

  it('continues identically from a checkpoint', () => {
    const world = new World(withAdversaries(ALL));
    world.start();
    world.run(20 * SECOND_US);
    const again = World.restore(world.checkpoint());
    world.run(60 * SECOND_US);
    again.run(60 * SECOND_US);
    expect(again.digest()).to.equal(world.digest());
    expect(again.adversaries.map(({ affected }) => affected)).to.deep.equal(
      world.adversaries.map(({ affected }) => affected),
    );
  });

  it('is unaffected by an adversary whose start time is never reached', () => {
    const late = finish(withAdversaries([malicious('us-east/compute', 'forger', { fromUs: 81e6 })]));
    expect(late.adversaries[0]).to.include({ fired: 0, affected: 0 });
    expect(late.digest()).to.equal(finish(withAdversaries([])).digest());
  });

  it('generates the same requests as an honest run', () => {
    const asked = ({ users }: World) =>
      users.requests.map(({ askedUs, want }) => [askedUs, want.model, want.prompt.hash]);
    expect(asked(finish(withAdversaries(ALL)))).to.deep.equal(asked(finish(withAdversaries([]))));
  });

  it('completes every request while all adversaries are active', () => {
    const { users, tally } = finish(withAdversaries(ALL));
    expect(users.open).to.equal(0);
    expect(users.requests.filter(({ code }) => code === OK).length).to.be.greaterThan(10);
    expect(tally.dropped.withheld + tally.dropped.forged).to.be.greaterThan(0);
  });
});

describe('an equivocating index node', () => {
  it('returns different candidates to different callers', () => {
    const reported = new Map<number, Set<string>>();
    const world = finish(
      withAdversaries([malicious('france/front', 'equivocating-index')]),
      ({ nowUs }, { kind, to, body }) => {
        if (kind !== FOUND || nowUs < 10 * SECOND_US) return;
        const candidates = body.candidates.map(({ peer, trust }) => `${peer}:${trust}`);
        const lists = reported.get(to) ?? new Set();
        reported.set(to, lists.add(candidates.join(' ')));
      },
    );
    const byAsker = [...reported.values()].map((lists) =>
      [...lists].filter((list) => list !== '').join(' | '),
    );
    expect(new Set(byAsker).size).to.be.greaterThan(1);
    expect(world.adversaries[0].affected).to.be.greaterThan(5);
  });

  it('misleads a gateway into sending prompts to low-trust nodes, which refuse them', () => {
    // To prevent this, gateways would have to verify attestations or query two index nodes.
    const low = NODES.map((node) => (node.types.includes('compute') ? { ...node, attestedTrust: 1 } : node));
    const base = { ...withAdversaries([malicious('france/front', 'equivocating-index')], 3), nodes: low };
    for (const [adversaries, isMisled] of [
      [base.malice ?? [], true],
      [[], false],
    ] as const) {
      let brought = 0;
      for (const seed of [1, 2, 3, 4]) {
        const world = finish(
          { ...base, malice: adversaries, seed },
          (_world, { kind }) => (brought += kind === RUN ? 1 : 0),
        );
        expect(servers(world)).to.deep.equal([]);
      }
      expect(brought > 0).to.equal(isMisled);
    }
  });
});

describe('an index node that sends false entries to other index nodes', () => {
  it('cannot alter their manifests or get an honest node quarantined', () => {
    const second = tinyNode('france/index', 'france', 'eu/fr', ['index']);
    const nodes = [...NODES, second];
    const honest = { ...withAdversaries([], 3), nodes };
    const lying = { ...honest, malice: [malicious('france/front', 'equivocating-index', { sharePpm: 0 })] };
    let reported = 0;
    const world = finish(
      lying,
      (_world, { kind, from }) => (reported += kind === ROWS && from === 0 ? 1 : 0),
    );
    expect(reported).to.be.greaterThan(0);
    const index = world.machines[nodes.length - 1].node.index!;
    for (const { manifest, isQuarantined } of index.directory.members()) {
      expect([isQuarantined, manifest.region]).to.deep.equal([false, nodes[manifest.id].region]);
    }
    const { breaches } = simulate(lying).checker.invariants.find(
      ({ name }) => name === 'manifests-authentic',
    )!;
    expect(breaches).to.deep.equal([]);
  });
});

describe('an equivocator', () => {
  it('is quarantined by all index nodes, though each got only one manifest from it, and serves nothing (R4-3)', () => {
    const nodes = [...NODES, tinyNode('france/index', 'france', 'eu/fr', ['index'])];
    const base = { ...withAdversaries([malicious('france/compute', 'equivocator')]), nodes };
    const always = ['manifests-authentic', 'quarantine-holds'] as const;
    const simulation = simulate({ ...base, expectations: { ...base.expectations, always: [...always] } });
    expect(simulation.verdict()).to.deep.include({ verdict: 'pass' });
    for (const at of [0, nodes.length - 1]) {
      const { index } = simulation.world.machines[at].node;
      expect(index!.directory.get(1)!.isQuarantined).to.equal(true);
      expect([...index!.evidence.keys()]).to.deep.equal([1]);
    }
    expect(servers(simulation.world)).not.to.include('france/compute');
  });
});

describe('a node that claims false capabilities', () => {
  /** Requests a model that only the other cluster has, on average once every `meanGapUs`. */
  function outcomesWithAdversary(meanGapUs: number): { world: World; isReceived: boolean } {
    const asks = tinyScenario().workloads[0].asks.filter(({ allowedRegions }) => allowedRegions.length === 2);
    const base = withAdversaries([malicious('france/compute', 'capability-liar')]);
    const scenario = { ...base, workloads: [{ ...base.workloads[0], meanGapUs, asks }] };
    let isReceived = false;
    const world = finish(scenario, (_world, { kind, from }) => {
      if (from === 1 && nameOfKind(kind) === 'RESPONSE/refused') isReceived = true;
    });
    return { world, isReceived };
  }

  it('rejects requests for models that it lacks, which other nodes then serve', () => {
    const { world, isReceived } = outcomesWithAdversary(4 * SECOND_US);
    expect(isReceived).to.equal(true);
    expect(new Set(servers(world))).to.deep.equal(new Set(['us-east/compute']));
    expect(world.users.requests.length).to.be.greaterThan(5);
    expect(world.users.requests.every(({ code }) => code === OK)).to.equal(true);
  });

  it('causes failures under load by exhausting the retry budget (R5.3-3)', () => {
    // A circuit breaker that ejects nodes for rejecting their advertised models would prevent this.
    const { requests } = outcomesWithAdversary(400_000).world.users;
    const codes = new Set(requests.map(({ code }) => ERROR_CODES[code]));
    expect(codes).to.deep.equal(new Set(['OK', 'NO_CAPABLE_NODE']));
    expect(requests.filter(({ code }) => code === OK).length).to.be.greaterThan(requests.length / 2);
  });

  it('gains no trust beyond its attested level (R4-4)', () => {
    const world = finish(withAdversaries([malicious('france/stray', 'capability-liar')], 2));
    const entry = [...world.machines[0].node.index!.directory.members()].find(
      ({ manifest }) => manifest.id === 2,
    )!;
    expect(entry.manifest.claimedTrust).to.equal(4);
    expect(servers(world)).not.to.include('france/stray');
    expect(servers(world)).to.include('france/compute');
  });
});

describe('a node that claims a false region', () => {
  const adversary = malicious('france/stray', 'region-liar', { region: 'eu/fr' });

  it('receives eu-only prompts because regions are not attested, which the checker reports', () => {
    const world = finish(withAdversaries([adversary]));
    const betrayed = world.users.requests.filter(
      ({ answer, want }) => answer?.servedBy === 2 && !want.allowedRegions.includes('americas'),
    );
    expect(betrayed.length).to.be.greaterThan(0);
    for (const { answer } of betrayed) expect(answer!.region, 'the claimed region').to.equal('eu/fr');
    const { verdict, reasons } = simulate(withAdversaries([adversary])).verdict();
    expect(verdict).to.equal('violated');
    expect(reasons.join('\n')).to.match(/americas\/us-east/);
  });

  it('serves no request that needs a higher trust level', () => {
    expect(servers(finish(withAdversaries([adversary], 2)))).not.to.include('france/stray');
  });

  it('serves no eu-only request when it reports its true region', () => {
    const world = finish(withAdversaries([]));
    for (const { answer, want } of world.users.requests)
      if (answer?.servedBy === 2) expect(want.allowedRegions).to.include('americas');
  });
});

describe('a replaying bridge', () => {
  const scenario = withAdversaries([malicious('france/front', 'replaying-bridge')]);

  it('replays recent and old messages, and its replays of other senders’ messages are dropped', () => {
    const first = new Map<string, number>();
    let again = 0;
    let old = 0;
    const world = finish(scenario, ({ nowUs }, { kind, from, to, origin, originBoot, n, attempt }) => {
      if (from !== 0) return;
      const id = [kind, to, origin, originBoot, n, attempt].join('/');
      const before = first.get(id);
      if (before === undefined) first.set(id, nowUs);
      else {
        again++;
        if (nowUs - before > 20 * SECOND_US) old++;
      }
    });
    expect(again).to.be.greaterThan(20);
    expect(old).to.be.greaterThan(5);
    expect(world.tally.dropped.forged).to.be.greaterThan(20);
    expect(world.adversaries[0].affected).to.be.greaterThan(world.tally.dropped.forged);
  });

  it('causes no duplicate outcome or answer (R5.3-2), and changes no outcome', () => {
    const simulation = simulate(scenario);
    expect(simulation.verdict().verdict).to.equal('pass');
    const codes = ({ users }: World) => users.requests.map(({ code }) => ERROR_CODES[code]);
    expect(codes(simulation.world)).to.deep.equal(codes(finish(withAdversaries([]))));
  });
});

describe('a selective gateway', () => {
  const only = (sharePpm: number): World =>
    finish(withAdversaries([malicious('france/door', 'selective-gateway', { sharePpm })]));

  it('fails every request at a share of 100%, despite client retries', () => {
    const { users, adversaries, tally } = only(1_000_000);
    const byDoor = users.requests.filter((request) => users.gatewayOf(request).spec.name === 'france/door');
    expect(byDoor.length).to.be.greaterThan(3);
    const codes = byDoor.map(({ code }) => ERROR_CODES[code]);
    expect(new Set(codes)).to.deep.equal(new Set(['NO_CAPABLE_NODE', 'UNKNOWN_OUTCOME']));
    expect(adversaries[0].affected).to.equal(tally.dropped.withheld);
    expect(users.open).to.equal(0);
  });

  it('behaves honestly at a share of 0%', () => {
    const world = only(0);
    expect(world.adversaries[0]).to.include({ fired: 1, affected: 0 });
    expect(world.digest()).to.equal(finish(withAdversaries([])).digest());
  });
});

describe('a forger', () => {
  it('cannot impersonate another node or get a forged manifest accepted', () => {
    const scenario = withAdversaries([malicious('france/stray', 'forger', { fromUs: 0 })]);
    let forgedReceived = 0;
    const world = finish(scenario, (_world, { kind, from, origin, body }) => {
      if (kind === BEAT && from !== 2 && origin === 2) forgedReceived++;
      const isForeign = kind === MANIFEST && from !== body.manifest.id;
      if (isForeign) expect(from).to.equal(2);
    });
    expect(forgedReceived).to.equal(0);
    const index = world.machines[0].node.index!;
    expect(countRefusals(world.machines[0].node, 'forged')).to.be.greaterThan(20);
    expect(world.tally.dropped.forged).to.be.greaterThan(20);
    for (const entry of index.directory.members()) {
      expect(entry.isQuarantined).to.equal(false);
      expect(entry.version.epoch).to.be.lessThan(2 ** 39);
    }
    const ok = ({ users }: World) => users.requests.filter(({ code }) => code === OK).length;
    expect(ok(world)).to.equal(ok(finish(withAdversaries([]))));
  });
});

describe('a rumour-monger', () => {
  it('causes repeated suspicions, but no node is declared dead', () => {
    const scenario = withAdversaries([
      malicious('france/stray', 'rumour-monger', { fromUs: 10e6, sharePpm: 1e6 }),
    ]);
    const dead: number[] = [];
    let refuted = 0;
    const world = new World(scenario, {
      onNoted: (_world, { body }) => {
        const { note, chosen } = body;
        if (note === NOTE_DEAD) dead.push(chosen);
        if (note === NOTE_REFUTED) refuted++;
      },
    });
    world.start();
    world.run(scenario.durationUs);
    expect(world.adversaries[0].affected).to.be.greaterThan(100);
    expect(refuted).to.be.greaterThan(50);
    expect(dead).to.deep.equal([]);
  });
});

describe('adversaries in the scenario language', () => {
  const text = (adversaries: string): string => `
scenario: bad
duration: 2min
regions: { eu/fr: { label: France, latitude: 48.9, longitude: 2.3 } }
roundTrips: {}
models: { small: { memory: 8GB, reads: 8000, writes: 60 } }
clusters:
  france:
    region: eu/fr
    nodes:
      index: { count: 2, types: [gateway, index] }
      helper: { types: [compute], gpuMemory: 24GB, models: [small] }
malice:
  - ${adversaries}
`;

  it('resolves to plain data, and is absent if omitted', () => {
    const resolved = loadScenarioText(
      text('{ node: france/index-1, as: equivocating-index, from: 30s, share: 20% }'),
      'x.yaml',
    );
    expect(resolved.malice).to.deep.equal([
      malicious('france/index-1', 'equivocating-index', { fromUs: 30e6, sharePpm: 200_000 }),
    ]);
    const without = loadScenarioText(text('').replace(/malice:[^]*/, ''), 'x.yaml');
    expect('malice' in without).to.equal(false);
  });

  const mistakes: readonly [what: string, written: string, found: RegExp][] = [
    [
      'an exemption without effect',
      '{ node: france/index-1, as: forger, exempt: true }',
      /forger breaks no guarantee/,
    ],
    ['an unknown role', '{ node: france/index-1, as: forgery }', /did you mean "forger"/],
    [
      'a role on the wrong node type',
      '{ node: france/index-1, as: replaying-bridge }',
      /france\/index-1 is not of type bridge/,
    ],
    [
      'a region-liar without a region',
      '{ node: france/helper-1, as: region-liar }',
      /a region-liar without a region/,
    ],
    [
      'an end before the beginning',
      '{ node: france, as: forger, from: 1min, until: 30s }',
      /ends before it begins/,
    ],
    [
      'the same node twice',
      '{ node: [france/index-1], as: forger }\n  - { node: france, as: forger }',
      /malicious already/,
    ],
  ];
  for (const [what, written, found] of mistakes) {
    it(`rejects ${what}`, () => expect(() => loadScenarioText(text(written), 'x.yaml')).to.throw(found));
  }
});
