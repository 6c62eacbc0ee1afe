import { expect } from 'chai';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Receipt } from '../../../core/schema/pod-records.ts';
import { ephemeralIdentity } from '../../../live/base/identity.ts';
import { PodLog } from '../../../live/client/pod-log.ts';
import { PodOwner, type PodDescription } from '../../../live/client/pod-owner.ts';

describe("a pod's access log", () => {
  it('R6.2-1: lists each access once, even if a host has reused a sequence number', () => {
    const owner = new PodOwner(ephemeralIdentity(), []);
    const log = new PodLog(mkdtempSync(join(tmpdir(), 'watershed-log-')), owner);
    const [host, asker] = [0, 1].map(() => owner.ids.peerOf(ephemeralIdentity().id));
    const receipt = (n: number, request: number): Receipt => ({
      dot: { host: host!, epoch: 1, n },
      reader: asker!,
      asker: asker!,
      askerBoot: 1,
      n: request,
      use: 0,
      purpose: 'to plan a day',
      authorisation: 0,
      proposal: '',
      pattern: '',
      versions: [],
      wallUs: request,
      permission: null,
    });
    const uses = [receipt(1, 1), receipt(2, 2), receipt(2, 3)];
    log.keep(1, uses.slice(0, 2));
    expect(log.keep(1, uses)).to.deep.equal(uses);
    expect(log.read(1)).to.deep.equal(uses);
    const reported = { taken: [{ host: host!, epoch: 1, n: 4 }] } as unknown as PodDescription;
    expect(log.countElsewhere(1, reported)).to.equal(2);
  });
});
