import { expect } from 'chai';
import { SECOND_US } from '../../../../core/kernel/time.ts';
import { CANCELLED, OK } from '../../../../core/schema/outcomes.ts';
import { chunksOf, sizeOf } from '../../../../core/schema/pod-version.ts';
import { countChunks, findOversizedPods } from '../../../../sim/base/pod-sizes.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { HOME, podScenario, withPodUsers } from '../../support/pod-scenario.ts';
import { copyOn } from '../../../../sim/invariants/support/stored-data.ts';

const PASS = { verdict: 'pass', reasons: [] };
const HOSTS = ['france/host-1', 'france/host-2', 'france/host-3'];

describe('simulated owners of pods with several chunks', () => {
  for (const encryptionRequired of [false, true])
    it(`upload and download them, ${encryptionRequired ? 'encrypted' : 'in plaintext'}`, () => {
      const policies = [{ ...HOME, encryptionRequired }];
      const simulation = simulate(podScenario({ chunkBytes: 300, visitsPpm: 200_000, policies }));
      expect(simulation.verdict()).to.deep.equal(PASS);
      const { podOwners, machines } = simulation.world;
      const [version] = copyOn(machines[1], podOwners.pods[0].id)!.versions;
      expect([chunksOf(version).length, sizeOf(version)]).to.deep.equal([
        4,
        encryptionRequired ? 1_112 : 1_000,
      ]);
      const reads = podOwners.requests.filter(({ act }) => act === 'read');
      expect(reads.some(({ person, pod }) => person !== pod.owner)).to.equal(true);
      for (const { code, transfer } of reads) expect([code, transfer?.calls]).to.deep.equal([OK, 4]);
    });

  it('rewind an upload after the primary has restarted', () => {
    const links = { from: ['france'], to: ['france'], bothWays: false, only: ['RESPONSE/pod-uploaded'] };
    const faults = [
      { kind: 'delay' as const, atUs: 0, untilUs: null, addUs: SECOND_US, ...links },
      { kind: 'restart' as const, atUs: 17 * SECOND_US, nodes: HOSTS },
    ];
    const simulation = simulate(podScenario({ chunkBytes: 100, readsPpm: 0 }, { faults }));
    expect(simulation.verdict()).to.deep.equal(PASS);
    const rewound = simulation.world.podOwners.requests.filter(({ transfer }) => transfer!.setbacks > 0);
    expect(rewound.map(({ code }) => code)).to.deep.equal([OK, OK]);
  });

  it('abandon uploads, whose chunks the hosts then erase', () => {
    const base = podScenario({ chunkBytes: 300, abandonedPpm: 1_000_000 });
    const stagedAfter = (podUploadUs: number): number => {
      const { world } = simulate({ ...base, parameters: { ...base.parameters, podUploadUs } });
      expect(new Set(world.podOwners.requests.map(({ code }) => code))).to.deep.equal(new Set([CANCELLED]));
      return world.machines.reduce((sum, { disk }) => sum + disk.contents.size, 0);
    };
    expect(stagedAfter(600 * SECOND_US)).to.be.above(0);
    expect(stagedAfter(5 * SECOND_US)).to.equal(0);
  });

  it('count the reads that are marked while a holder is down', () => {
    const faults = [{ kind: 'crash' as const, atUs: 20 * SECOND_US, untilUs: null, nodes: [HOSTS[0]] }];
    expect(simulate(podScenario({}, { faults })).summary().pods!.stale).to.be.above(0);
    expect(simulate(podScenario()).summary().pods!.stale).to.equal(0);
  });

  it('use chunks of 4 MiB, and larger ones only to stay within 257', () => {
    const counts = [4 * 2 ** 20, 4 * 2 ** 20 + 1, 2 ** 30, 1e11].map((sizeBytes) =>
      countChunks(podScenario({ sizeBytes }).pods![0]),
    );
    expect(counts).to.deep.equal([1, 2, 256, 257]);
  });

  it('cause a warning if jobs would read their pods', () => {
    const small = withPodUsers();
    expect(findOversizedPods(small)).to.deep.equal([]);
    expect(findOversizedPods({ ...small, pods: [{ ...small.pods![0], sizeBytes: 5e6 }] })).to.have.length(1);
  });
});
