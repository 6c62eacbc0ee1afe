import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { DAY_MS } from '../../live/pilot/admissions.ts';
import { layOut } from '../../live/pilot/layout.ts';
import { NodeChild } from '../../live/pilot/node-child.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder, type Json } from './pilot.ts';

const PARIS = pilotNode('france/paris', 'eu/fr', ['gateway', 'bridge']);
const KYOTO = pilotNode('japan/kyoto', 'asia-pac/japan', ['gateway', 'bridge']);

describe('the folders of watershed live', function () {
  this.timeout(60_000);
  let folder: string;
  const { now } = Date;
  const startedMs = now();
  beforeEach(() => (folder = makeFolder()));
  afterEach(() => {
    Date.now = now;
    removeFolder(folder);
  });

  function documentsAfter(days: number, nodes = [PARIS, KYOTO]): Json[] {
    Date.now = () => startedMs + days * DAY_MS;
    const prepared = layOut(pilotOf(nodes, [['france', 'japan']]), folder, { folder }, new Map());
    return prepared.map((node) => JSON.parse(readFileSync(join(node.folder, 'documents.json'), 'utf8')));
  }

  it('keep every signed document, also those that an earlier release left in config.json', () => {
    const first = documentsAfter(0);
    expect(first[0]!.peerings).to.have.length(1);
    expect(documentsAfter(2)).to.deep.equal(first);
    for (const name of ['france.paris', 'japan.kyoto']) rmSync(join(folder, 'nodes', name, 'documents.json'));
    expect(documentsAfter(4)).to.deep.equal(first);
  });

  it("need no operator's key once the documents are signed, and found no new cluster without one", () => {
    const first = documentsAfter(0);
    rmSync(join(folder, 'operators'), { recursive: true });
    expect(documentsAfter(2)).to.deep.equal(first);
    const moved = { ...PARIS, region: 'eu/fr/paris' };
    expect(() => documentsAfter(3, [moved, KYOTO])).to.throw(
      /record needs 1 of the keys of the founders, but \S+ has 0/,
    );
    expect(documentsAfter(4)).to.deep.equal(first);
  });

  it('renew an admission after half its lifetime', () => {
    const [before] = documentsAfter(0);
    const [after] = documentsAfter(200);
    expect(after!.certificate.untilWallUs - before!.certificate.untilWallUs).to.equal(200 * DAY_MS * 1_000);
  });

  it('follow an edit of the scenario, and give a new node the existing peering', () => {
    const [before] = documentsAfter(0);
    const lyon = pilotNode('france/lyon', 'eu/fr', ['gateway']);
    const [paris, , added] = documentsAfter(2, [{ ...PARIS, attestedTrust: 2 }, KYOTO, lyon]);
    expect(paris!.attestations[0].level).to.equal(2);
    expect(paris!.certificate).to.deep.equal(before!.certificate);
    expect(added!.peerings).to.deep.equal(before!.peerings);
  });

  it('may disappear while a node starts, which fails that start and not the launcher', async () => {
    mkdirSync(join(folder, 'gone'));
    const child = new NodeChild('france/gone', join(folder, 'gone'), () => undefined);
    const listening = child.waitFor('listening').catch((error: Error) => error.message);
    removeFolder(join(folder, 'gone'));
    await child.kill();
    expect(await listening).to.match(/france\/gone did not start: .*is missing/);
  });
});
