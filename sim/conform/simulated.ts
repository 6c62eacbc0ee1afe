import { Envelope, copyEnvelope } from '../../core/kernel/envelope.ts';
import { sizeOfEnvelope } from '../../core/node/codec.ts';
import { hexWord } from '../../core/kernel/digest.ts';
import { mixWord } from '../../core/kernel/rng.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import type { Machine } from '../world/machine.ts';
import type { NetworkFilter } from '../adversaries/behaviour.ts';
import type { ResolvedNode, ResolvedScenario } from '../scenario/resolved.ts';
import { keyOfName } from '../engine/seeds.ts';
import { World } from '../world/world.ts';
import type { ReceivedMessage, Endpoint, Operator, Wire } from './wire.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import { signTester, testerTerms, type Signer } from '../../core/trust/tester-certificate.ts';

const TEST_NODE = 'conform-node';
const TEST_PERSON = 'conform-person';
const TEST_PUBLISHER = 'conform publisher';
/** Time for the cluster to converge before the test starts. */
const SETTLED_US = 10_000_000;
const LOOK_US = 100_000;
/** Upper bound on delivery time. Envelopes can overtake each other. */
const RECEIVE_US = 1_000_000;

/** Creates a world with a tester in the named node's cluster. `prepare` may modify the world before it starts. */
export function attachTester(
  scenario: ResolvedScenario,
  name: string,
  prepare: (world: World, target: Machine) => void = () => undefined,
): { readonly world: World; readonly wire: Wire } {
  const spec = scenario.nodes.find((node) => node.name === name)!;
  const world = new World(withTester(scenario, spec));
  const machineOf = (wanted: string): Machine => world.machines.find((one) => one.spec.name === wanted)!;
  const target = machineOf(name);
  prepare(world, target);
  const node = new Puppet(world, machineOf(`${spec.cluster}/${TEST_NODE}`));
  const person = new Puppet(world, machineOf(`${spec.cluster}/${TEST_PERSON}`));
  world.start();
  world.run(SETTLED_US);
  const publisher = world.identities.find(TEST_PUBLISHER)!;
  const makeContent: Wire['makeContent'] = (sizeBytes, seed) => {
    const word = mixWord(keyOfName('conform'), seed);
    return { hash: `conform-${hexWord(word)}${hexWord(mixWord(word, sizeBytes))}`, sizeBytes, keyId: 0 };
  };
  const { identities } = world;
  const { genesis } = target.node.config;
  const signerOf = (peer: number): Signer => ({ peer, sign: (hash) => identities.mint(peer, hash) });
  const terms = testerTerms(genesisHash(identities, genesis), node.peer, WALL_EPOCH_US + world.nowUs);
  const wire: Wire = {
    driver: 'simulated',
    pure: world.identities,
    target: target.peer,
    name,
    node,
    person,
    invitation: signTester(identities, terms, signerOf(genesis.operators[0])),
    operators: operatorsOf(world, target),
    publisher: signerOf(publisher),
    wallUs: () => WALL_EPOCH_US + world.nowUs,
    lookUs: LOOK_US,
    receivedUs: RECEIVE_US,
    pass: (us) => {
      world.run(world.nowUs + us);
      return Promise.resolve();
    },
    makeContent,
    makeModel: (version, sizeBytes, chunkBytes) => {
      const count = Math.ceil(sizeBytes / chunkBytes);
      return Array.from({ length: count }, (_, i) =>
        makeContent(Math.min(chunkBytes, sizeBytes - i * chunkBytes), count * version + i),
      );
    },
    metrics: null,
  };
  return { world, wire };
}

function withTester(scenario: ResolvedScenario, target: ResolvedNode): ResolvedScenario {
  const { cluster, region } = target;
  const tester = (name: string): ResolvedNode => ({
    name: `${cluster}/${name}`,
    cluster,
    region,
    types: ['compute'],
    claimedTrust: 1,
    attestedTrust: 1,
    podStorage: null,
    compute: { gpuMemoryBytes: 1_000_000_000, supportedModels: [] },
    installedModels: [],
    slots: 1,
    queueLimit: 1,
    bandwidthBytesPerSecond: target.bandwidthBytesPerSecond,
    speedPpm: 1_000_000,
    isAdmitted: false,
  });
  return {
    ...scenario,
    nodes: [...scenario.nodes, tester(TEST_NODE), tester(TEST_PERSON)],
    publishers: [...(scenario.publishers ?? []), TEST_PUBLISHER],
  };
}

/** Takes over a machine: its node is cut off, and the tester sends and receives in its place. */
class Puppet implements Endpoint, NetworkFilter {
  readonly tickUs = 0;
  readonly peer: number;
  readonly address: string;
  onHear: ((received: ReceivedMessage) => void) | null = null;
  private readonly world: World;
  private readonly machine: Machine;

  constructor(world: World, machine: Machine) {
    this.world = world;
    this.machine = machine;
    this.peer = machine.peer;
    this.address = machine.spec.name;
    machine.adversary = this;
  }

  sign(hash: string): string {
    return this.world.identities.mint(this.peer, hash);
  }

  send(to: number, envelope: Envelope): void {
    envelope.from = this.peer;
    envelope.to = to;
    envelope.sizeBytes = sizeOfEnvelope(envelope);
    this.world.sendFromAdversary(this.machine, envelope);
  }

  letsIn(envelope: Envelope): boolean {
    this.onHear?.(copyEnvelope(envelope, new Envelope()));
    return false;
  }

  letsOut(): boolean {
    return false;
  }

  tick(): void {
    // A puppet has no periodic behaviour.
  }
}

function operatorsOf(world: World, target: Machine): Operator[] {
  const { operators } = world;
  return target.node.config.genesis.operators.map((peer) => ({
    peer,
    order: (kind, body, hear) =>
      operators.orderBy(peer, target, kind, body, (envelope) => hear(copyEnvelope(envelope, new Envelope()))),
  }));
}
