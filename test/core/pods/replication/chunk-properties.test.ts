import { expect } from 'chai';
import fc from 'fast-check';
import { hasKind } from '../../../../core/kernel/payload.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import { vectorOf } from '../../../../core/schema/pod-version.ts';
import {
  chunksOn,
  download,
  fileOf,
  foundIn,
  look,
  restart,
  startHosts,
  Upload,
} from '../../../support/large-pods.ts';
import { SECOND_US } from '../../../support/rig.ts';
import { testSeed } from '../../../support/seeds.ts';

const host = fc.constantFrom('host-1', 'host-2', 'host-3');
const action = fc.oneof(
  fc.record({ act: fc.constant('write'), chunks: fc.integer({ min: 1, max: 12 }) }),
  fc.record({ act: fc.constant('abandon'), chunks: fc.integer({ min: 2, max: 4 }) }),
  fc.record({ act: fc.constant('restart'), host }),
  fc.record({ act: fc.constant('damage'), chunk: fc.nat() }),
  fc.record({ act: fc.constant('lose'), every: fc.integer({ min: 2, max: 9 }) }),
  fc.record({ act: fc.constant('wait'), seconds: fc.integer({ min: 1, max: 20 }) }),
);
const TRANSFERS = [
  kinds.POD_COPY,
  kinds.POD_OFFER,
  kinds.POD_KEPT,
  kinds.POD_CHUNK,
  kinds.POD_CHUNK_WANTED,
  kinds.POD_INVENTORY,
];

describe('chunked pods under loss, restarts and damage', () => {
  it('R6.1-6, R6.1-9: every host ends with exactly the last file, intact, and with no transfer left', () => {
    const property = fc.property(
      fc.array(action, { maxLength: 10 }),
      fc.boolean(),
      (actions, encryptionRequired) => {
        const parameters = { podUploadUs: 30 * SECOND_US, podScrubUs: 10 * SECOND_US, podScrubBytes: 1e9 };
        const { rig, ann, home, hosts } = startHosts(
          ['eu/fr', 'eu/fr', 'eu/fr'],
          { encryptionRequired },
          parameters,
        );
        let file = fileOf('first', 2);
        new Upload(ann, home, file).run(null, 6 * SECOND_US);
        const damagedOn = (name: string) => rig.damage.of(rig.station(name).disk);
        for (const [i, one] of actions.entries()) {
          if ('host' in one) restart(rig, one.host);
          else if ('seconds' in one) rig.advance(one.seconds * SECOND_US);
          else if ('every' in one) {
            let count = 0;
            rig.drops = ({ kind }) => hasKind({ kind }, TRANSFERS) && mixed(++count) % one.every === 0;
          } else if ('chunk' in one) {
            // The rig delivers damaged bytes as if they were intact, so only one host's disk is damaged.
            const stored = chunksOn(rig, 'host-1');
            if (stored.length > 0) damagedOn('host-1').add(stored[one.chunk % stored.length]);
          } else {
            rig.advance(5 * SECOND_US);
            const { copy, listed } = foundIn(look(ann, { waitUs: 10 * SECOND_US }));
            const context = vectorOf(rig.cast, [...copy.versions, ...(listed ?? [])]);
            const upload = new Upload(ann, home, fileOf(`file-${i}`, one.chunks), context);
            if (one.act === 'abandon') upload.sendChunk(0, SECOND_US);
            else {
              let answer = upload.run();
              for (let tries = 0; tries < 30 && answer?.kind !== kinds.POD_WRITTEN; tries++)
                answer = upload.run(null, 11 * SECOND_US);
              expect(answer?.kind).to.equal(kinds.POD_WRITTEN);
              file = fileOf(`file-${i}`, one.chunks);
            }
          }
        }
        rig.drops = () => false;
        rig.advance(120 * SECOND_US);
        expect(download(ann)).to.deep.equal([file.map(({ hash }) => hash)]);
        for (const name of hosts) {
          const stored = chunksOn(rig, name);
          expect(stored).to.deep.equal(chunksOn(rig, 'host-2')).and.to.have.length(file.length);
          expect(stored.filter((hash) => damagedOn(name).has(hash))).to.deep.equal([]);
          const { pulls, unstoredBytes, usedBytes } = rig.node(name).pods!;
          expect([pulls.size, unstoredBytes, Math.floor(usedBytes / 2 ** 20)]).to.deep.equal([
            0,
            0,
            file.length,
          ]);
        }
      },
    );
    fc.assert(property, { seed: testSeed(61), numRuns: 30 });
  });
});

/** Scatters the losses, so that they do not fall on the same message of every exchange. */
function mixed(count: number): number {
  return Math.imul(count, 0x9e3779b1) >>> 16;
}
