import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { DAY_MS } from '../../live/pilot/admissions.ts';
import { layOut } from '../../live/pilot/layout.ts';
import { NodeChild } from '../../live/pilot/node-child.ts';
import { peeringOf } from '../sim/tiny-scenario.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder, type Json } from './pilot.ts';

const PARIS = pilotNode('france/paris', 'eu/fr', ['gateway', 'bridge']);
const KYOTO = pilotNode('japan/kyoto', 'asia-pac/japan', ['gateway', 'bridge']);
const LYON = pilotNode('france/lyon', 'eu/fr', ['gateway']);
const DAY_US = DAY_MS * 1_000;
const VOUCH = { by: PARIS.name, subject: LYON.name, level: 2, fromUs: 0, untilUs: null, withdrawnUs: null };

describe('the folders of watershed live', function () {
  this.timeout(60_000);
  let folder: string;
  let warnings: string[];
  const { now } = Date;
  const startedMs = now();
  beforeEach(() => (folder = makeFolder()));
  afterEach(() => {
    Date.now = now;
    removeFolder(folder);
  });

  function documentsAfter(days: number, nodes = [PARIS, KYOTO], more = {}): Json[] {
    Date.now = () => startedMs + days * DAY_MS;
    warnings = [];
    const scenario = { ...pilotOf(nodes, [['france', 'japan']]), ...more };
    const prepared = layOut(scenario, folder, { folder, onWarning: (one) => warnings.push(one) }, new Map());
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
      /needs 1 of the keys of the founders, but \S+ has 0/,
    );
    expect(documentsAfter(4)).to.deep.equal(first);
  });

  it('keep a peering of release 0.1.0, whose version does not say when it was signed', () => {
    const first = documentsAfter(0);
    ['france.paris', 'japan.kyoto'].forEach((name, i) => {
      first[i]!.peerings[0].peering.version = 1;
      writeFileSync(join(folder, 'nodes', name, 'documents.json'), JSON.stringify(first[i]));
    });
    expect(documentsAfter(2)).to.deep.equal(first);
  });

  it('renew an admission after half its lifetime', () => {
    const [before] = documentsAfter(0);
    const [after] = documentsAfter(200);
    expect(after!.certificate.untilWallUs - before!.certificate.untilWallUs).to.equal(200 * DAY_MS * 1_000);
  });

  it('follow an edit of the scenario, and give a new node the existing peering', () => {
    const [before] = documentsAfter(0);
    const [paris, , added] = documentsAfter(2, [{ ...PARIS, attestedTrust: 2 }, KYOTO, LYON]);
    expect(paris!.attestations[0].level).to.equal(2);
    expect(paris!.certificate).to.deep.equal(before!.certificate);
    expect(added!.peerings).to.deep.equal(before!.peerings);
  });

  it('neither extend nor revive a peering or a vouch that has an end', () => {
    const start = (days: number, untilUs = 3 * DAY_US) =>
      documentsAfter(days, [PARIS, KYOTO, LYON], {
        peerings: [{ ...peeringOf('france', 'japan'), fromUs: DAY_US, untilUs }],
        vouches: [{ ...VOUCH, withdrawnUs: untilUs }],
      });
    const first = start(0);
    expect(first[0]!.vouches.map(({ level }: Json) => level)).to.deep.equal([2, 0]);
    expect(start(2)).to.deep.equal(first);
    expect(warnings).to.deep.equal([]);
    expect(start(4)).to.deep.equal(first);
    expect(warnings.map((one) => one.split(' ended at ')[0])).to.deep.equal([
      'the peering of france and japan',
      'the vouch of france/paris for france/lyon',
    ]);
    const [edited] = start(5, 2 * DAY_US);
    const endUs = (startedMs + 7 * DAY_MS) * 1_000;
    expect(edited!.peerings[0].peering.untilWallUs).to.equal(endUs);
    expect(edited!.vouches[1].fromWallUs).to.equal(endUs);
    expect(edited!.vouches[0].version).to.be.above(first[0]!.vouches[1].version);
  });

  it('keep a vouch without an end for half a year, and then renew it', () => {
    const endAfter = (days: number): number =>
      documentsAfter(days, [PARIS, KYOTO, LYON], { vouches: [VOUCH] })[0]!.vouches[0].untilWallUs;
    const days = [0, 100, 200].map((day) => (endAfter(day) - startedMs * 1_000) / DAY_US);
    expect(days).to.deep.equal([365, 365, 565]);
  });

  it("are made without a scenario's audits, with a warning", () => {
    const audits = [{ by: 'court', subject: PARIS.name, fromUs: 0, untilUs: DAY_US }];
    expect(documentsAfter(0, [PARIS, KYOTO], { audits })).to.have.length(2);
    expect(warnings.join()).to.contain('audits are ignored');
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
