import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { layOut } from '../../../live/pilot/layout.ts';
import { NodeChild } from '../../../live/pilot/node-child.ts';
import { peeringOf } from '../../sim/support/tiny-scenario.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder, type Json } from '../support/pilot.ts';
import { TRUST_LEVELS } from '../../../core/trust/attestation.ts';
import { parseSettings } from '../../../live/folder/settings.ts';
import { settingsTextOf } from '../../../live/pilot/node-settings.ts';
import { loadScenario } from '../../../sim/run/load.ts';

const PARIS = pilotNode('france/paris', 'eu/fr', ['gateway', 'bridge']);
const KYOTO = pilotNode('japan/kyoto', 'asia-pac/japan', ['gateway', 'bridge']);
const LYON = pilotNode('france/lyon', 'eu/fr', ['gateway']);
const DAY_MS = 24 * 3_600_000;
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

  async function documentsAfter(days: number, nodes = [PARIS, KYOTO], more = {}): Promise<Json[]> {
    Date.now = () => startedMs + days * DAY_MS;
    warnings = [];
    const scenario = { ...pilotOf(nodes, [['france', 'japan']]), ...more };
    const prepared = await layOut(scenario, { folder, onWarning: (one) => warnings.push(one) });
    return prepared.map((node) => JSON.parse(readFileSync(join(node.folder, 'documents.json'), 'utf8')));
  }

  /** Turns the folders into those of release 0.1.0, whose peerings have version 1 and start at time 0. */
  function makeOld(documents: Json[]): void {
    ['france.paris', 'japan.kyoto'].forEach((name, i) => {
      Object.assign(documents[i]!.peerings[0].peering, { version: 1, fromWallUs: 0 });
      for (const file of ['documents.json', 'cluster.json', 'node.yaml'])
        rmSync(join(folder, 'nodes', name, file));
      writeFileSync(join(folder, 'nodes', name, 'config.json'), JSON.stringify({ node: documents[i] }));
    });
  }

  it('keep every signed document, and restore a lost board from another node', async () => {
    const first = await documentsAfter(0, [PARIS, KYOTO, LYON]);
    expect(first[0]!.peerings).to.have.length(1);
    for (const file of ['documents.json', 'cluster.json'])
      rmSync(join(folder, 'nodes', 'france.paris', file));
    expect(await documentsAfter(2, [PARIS, KYOTO, LYON])).to.deep.equal(first);
  });

  it("need no operator's key once the documents are signed, and found no new cluster without one", async () => {
    const first = await documentsAfter(0);
    rmSync(join(folder, 'operators'), { recursive: true });
    expect(await documentsAfter(2)).to.deep.equal(first);
    const moved = { ...PARIS, region: 'eu/fr/paris' };
    expect((await documentsAfter(3, [moved, KYOTO, LYON]))[0]!.record).to.deep.equal(first[0]!.record);
    expect(warnings.join()).to.contain('bridges of france are not updated');
    expect(await documentsAfter(3, [PARIS, KYOTO], { peerings: [] }).catch(String)).to.match(
      /keys of 1 of its operators in office, but \S+ has 0/,
    );
    expect(await documentsAfter(4)).to.deep.equal(first);
  });

  it('keep a peering of release 0.1.0, whose version does not say when it was signed', async () => {
    const first = await documentsAfter(0);
    makeOld(first);
    const { version, fromWallUs, untilWallUs } = first[0]!.peerings[0].peering;
    for (const days of [2, 4])
      expect((await documentsAfter(days))[0]!.peerings[0].peering).to.include({
        version,
        fromWallUs,
        untilWallUs,
      });
    expect(readdirSync(join(folder, 'nodes', 'france.paris')))
      .to.include('cluster.json')
      .and.not.include('config.json');
  });

  it("keep an earlier release's documents until the operators' keys are back", async () => {
    const first = await documentsAfter(0);
    makeOld(first);
    renameSync(join(folder, 'operators'), join(folder, 'safe'));
    for (const days of [1, 2])
      expect(await documentsAfter(days)).to.have.deep.nested.property(
        '[0].certificate',
        first[0]!.certificate,
      );
    expect(warnings.join()).to.contain('get no board yet');
    renameSync(join(folder, 'safe'), join(folder, 'operators'));
    expect((await documentsAfter(3))[0]!.genesis).to.deep.equal(first[0]!.genesis);
    expect(readdirSync(join(folder, 'nodes', 'france.paris'))).to.include('cluster.json');
  });

  it('end a peering that the scenario drops, and sign a new one if it returns', async () => {
    await documentsAfter(0);
    for (const { peerings } of await documentsAfter(1, [PARIS, KYOTO], { peerings: [] }))
      expect(peerings[0].revocation).not.to.equal(null);
    for (const { peerings } of await documentsAfter(2)) expect(peerings[0].revocation).to.equal(null);
    expect((await documentsAfter(3, [PARIS], { peerings: [] }))[0]!.peerings).to.deep.equal([]);
  });

  it("have the scenario's manifests in node.yaml", () => {
    const scenarios = ['quickstart', 'pods-at-home', 'small-world'].map((name) =>
      loadScenario(`scenarios/${name}.yaml`),
    );
    for (const spec of scenarios.flatMap(({ nodes }) => nodes)) {
      const text = settingsTextOf(spec, { userPort: 1, peerPort: 2 }, new Map(), [], {});
      const { roles, maxTrust, compute, podStorage } = parseSettings(text, folder);
      expect([roles, maxTrust, compute?.supports, podStorage?.size], spec.name).to.deep.equal([
        spec.types,
        TRUST_LEVELS[spec.claimedTrust],
        spec.compute?.supportedModels,
        spec.podStorage?.availableBytes,
      ]);
    }
  });

  it('renew an admission after half its lifetime', async () => {
    const [before] = await documentsAfter(0);
    const [after] = await documentsAfter(200);
    expect(after!.certificate.untilWallUs - before!.certificate.untilWallUs).to.equal(200 * DAY_MS * 1_000);
  });

  it('follow an edit of the scenario, and give a new node the existing peering', async () => {
    const [before] = await documentsAfter(0);
    const [paris, , added] = await documentsAfter(2, [{ ...PARIS, attestedTrust: 2 }, KYOTO, LYON]);
    expect(paris!.attestations[0].level).to.equal(2);
    expect(paris!.genesis).to.deep.equal(before!.genesis);
    expect(added!.peerings).to.deep.equal(before!.peerings);
  });

  it('neither extend nor revive a peering or a vouch that has an end', async () => {
    const start = (days: number, untilUs = 3 * DAY_US) =>
      documentsAfter(days, [PARIS, KYOTO, LYON], {
        peerings: [{ ...peeringOf('france', 'japan'), fromUs: DAY_US, untilUs }],
        vouches: [{ ...VOUCH, withdrawnUs: untilUs }],
      });
    const first = await start(0);
    expect(first[0]!.vouches.map(({ level }: Json) => level)).to.deep.equal([2, 0]);
    expect(await start(2)).to.deep.equal(first);
    expect(warnings).to.deep.equal([]);
    expect(await start(4)).to.deep.equal(first);
    expect(warnings.map((one) => one.split(' ended at ')[0])).to.deep.equal([
      'the peering of france and japan',
      'the vouch of france/paris for france/lyon',
    ]);
    const [edited] = await start(5, 2 * DAY_US);
    const endUs = (startedMs + 7 * DAY_MS) * 1_000;
    expect(edited!.peerings[0].peering.untilWallUs).to.equal(endUs);
    expect(edited!.vouches[1].fromWallUs).to.equal(endUs);
    expect(edited!.vouches[0].version).to.be.above(first[0]!.vouches[1].version);
  });

  it('keep a vouch without an end for half a year, and then renew it', async () => {
    const days: number[] = [];
    for (const day of [0, 100, 200]) {
      const [paris] = await documentsAfter(day, [PARIS, KYOTO, LYON], { vouches: [VOUCH] });
      days.push((paris!.vouches[0].untilWallUs - startedMs * 1_000) / DAY_US);
    }
    expect(days).to.deep.equal([365, 365, 565]);
  });

  it("are made without a scenario's audits, with a warning", async () => {
    const audits = [{ by: 'court', subject: PARIS.name, fromUs: 0, untilUs: DAY_US }];
    expect(await documentsAfter(0, [PARIS, KYOTO], { audits })).to.have.length(2);
    expect(warnings.join()).to.contain('audits are ignored');
  });

  it('may disappear while a node starts, which fails that start and not the launcher', async () => {
    const [gone] = await layOut(pilotOf([{ ...LYON, name: 'france/gone' }]), { folder });
    const child = new NodeChild(gone!, () => undefined);
    const listening = child.waitFor('listening').catch((error: Error) => error.message);
    removeFolder(gone!.folder);
    await child.kill();
    expect(await listening).to.match(/france\/gone did not start: .*is missing/);
  });
});
