import { join } from 'node:path';
import { expect } from 'chai';
import { patternShape, type Pattern } from '../../../core/schema/consent-documents.ts';
import { patternHash } from '../../../core/consent/consent-hashes.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { openIdentity } from '../../../live/base/identity.ts';
import { PodOwner, GatewayRefused } from '../../../live/client/pod-owner.ts';
import { readArchive, writeArchive } from '../../../live/portability/archive.ts';
import { RDF_FORMAT_NAMES } from '../../../live/portability/rdf-formats.ts';
import { contentOfTree } from '../../../live/portability/pod-content.ts';
import { exportPod, importPod } from '../../../live/portability/pod-migration.ts';
import { samplePod } from './sample-pods.ts';
import { makeFolder, metricsWhen, pilotNode, pilotOf, removeFolder } from '../support/pilot.ts';
import { itLong } from '../../support/long.ts';
import { AT_HOME } from '../../support/pods.ts';

describe('a pod that moves between federations', function () {
  this.timeout(120_000);
  const folders = { france: makeFolder(), japan: makeFolder() };
  const federations: Federation[] = [];
  const urls = { france: [] as string[], japan: [] as string[] };
  const NOW_MS = Date.now();
  const TO_JAPAN = { nowMs: NOW_MS, homeRegion: 'asia-pac/japan' };

  before(async () => {
    for (const [cluster, region] of [
      ['france', 'eu/fr'],
      ['japan', 'asia-pac/japan'],
    ] as const) {
      const names = ['one', 'two'].map((name) => `${cluster}/${name}`);
      const pilot = pilotOf(names.map((name) => pilotNode(name, region, ['gateway', 'pod-host', 'index'])));
      const federation = await startFederation(pilot, { folder: folders[cluster] });
      federations.push(federation);
      await metricsWhen(federation.nodes, 'members', ({ alive }) => alive === 2, 30_000);
      urls[cluster].push(...federation.nodes.map(({ url }) => url));
    }
  });

  after(async () => {
    for (const federation of federations) await federation.stop();
    Object.values(folders).forEach(removeFolder);
  });

  const ownerAt = (name: string, cluster: 'france' | 'japan'): PodOwner =>
    new PodOwner(openIdentity(join(folders.france, 'people', name)), urls[cluster]);

  for (const [i, form] of RDF_FORMAT_NAMES.entries())
    it(`R6.2-3: has identical contents after export and import as ${form}`, async () => {
      const here = ownerAt('ann', 'france');
      const there = ownerAt('ann', 'japan');
      const content = await contentOfTree(await samplePod());
      const number = i + 1;
      const policy = here.signPolicy(number, 1, 'eu/fr', AT_HOME);
      await here.setPolicy(policy);
      await here.write(policy, content);
      const exported = await exportPod(here, number, { form, nowMs: NOW_MS });
      const packed = await writeArchive(exported, here.identity, here.ids);
      const archive = await readArchive(packed, there.ids);
      const imported = await importPod(there, archive, TO_JAPAN);
      expect(imported).to.include({ wasThere: false, isFragile: false });
      const old = await here.read(number);
      const fresh = await there.read(number);
      expect(fresh.versions.map(({ content: of }) => of.hash)).to.deep.equal(
        old.versions.map(({ content: of }) => of.hash),
      );
      expect(Buffer.from(fresh.versions[0]!.bytes).equals(content)).to.equal(true);
      expect(fresh.policy.terms).to.include({ version: 2, homeRegion: 'asia-pac/japan', number });
      expect(await importPod(there, archive, TO_JAPAN), 'a repeated import').to.deep.include({
        wasThere: true,
      });
      const again = await exportPod(there, number, { form, nowMs: NOW_MS });
      expect(again.contents).to.deep.equal(archive.contents);
    });

  it('R6.2-3: keeps its grants and withdrawals of consent', async () => {
    const here = ownerAt('dan', 'france');
    const there = ownerAt('dan', 'japan');
    const eve = ownerAt('eve', 'japan');
    const fay = ownerAt('fay', 'japan');
    const policy = here.signPolicy(1, 1, 'eu/fr', AT_HOME);
    await here.setPolicy(policy);
    await here.write(policy, Buffer.from('What I wrote by the river.'));
    const untilUs = (NOW_MS + 3_600_000) * 1_000;
    const [toEve, toFay] = [eve, fay].map(({ id }) => here.consentTo(1, id, 'to read it', untilUs));
    await here.say(1, { patterns: [toFay!] });
    await here.withdraw(1, patternHash(here.ids, toFay!.terms));
    const exported = await exportPod(here, 1, { form: 'turtle', nowMs: NOW_MS, patterns: [toEve!] });
    const packed = await writeArchive(exported, here.identity, here.ids);
    const archive = await readArchive(packed, there.ids);
    const readAs = async (reader: PodOwner, pattern: Pattern): Promise<string> => {
      const given = reader.fromJson(patternShape, here.toJson(patternShape, pattern), 'grant') as Pattern;
      const { versions } = await reader.read(1, here.id, reader.readingUnder(given, ['asia-pac/japan']));
      return Buffer.from(versions[0]!.bytes).toString();
    };
    const interrupted = ownerAt('dan', 'japan');
    const upload = interrupted.upload.bind(interrupted);
    interrupted.upload = (...words) => upload(...words).then(() => Promise.reject(new Error('Ctrl-C')));
    expect(
      await importPod(interrupted, await readArchive(packed, interrupted.ids), TO_JAPAN).catch(String),
    ).to.include('Ctrl-C');
    expect(await readAs(fay, toFay!).catch(({ code }) => code)).to.equal('CONSENT_REQUIRED');
    await importPod(there, archive, TO_JAPAN);
    expect(await readAs(eve, toEve!)).to.equal('What I wrote by the river.');
    const refused = await readAs(fay, toFay!).catch((error: unknown) => error);
    expect(refused).to.be.instanceOf(GatewayRefused).and.include({ code: 'CONSENT_REQUIRED' });
    const { receipts } = await there.look(1);
    expect(receipts.map(({ reader }) => there.ids.idOf(reader))).to.deep.equal([eve.id]);
    const later = await exportPod(there, 1, { form: 'turtle', nowMs: NOW_MS });
    const { documents } = await readArchive(await writeArchive(later, there.identity, there.ids), there.ids);
    expect(documents.receipts, 'the export includes the receipts').to.deep.equal(receipts);
    expect(documents.consent.withdrawals, 'the export includes the withdrawal').to.have.length(1);
  });

  itLong('keeps a withdrawal even if a consent request is pending', async () => {
    const here = ownerAt('hal', 'france');
    const there = ownerAt('hal', 'japan');
    const ida = ownerAt('ida', 'france');
    const idaThere = ownerAt('ida', 'japan');
    const policy = here.signPolicy(1, 1, 'eu/fr', AT_HOME);
    await here.setPolicy(policy);
    await here.write(policy, Buffer.from('What I wrote by the river.'));
    const grant = here.toJson(
      patternShape,
      here.consentTo(1, ida.id, 'to read it', (NOW_MS + 3_600_000) * 1_000),
    );
    const asking = (reader: PodOwner) =>
      reader.readingUnder(reader.fromJson(patternShape, grant, 'grant') as Pattern, ['asia-pac/japan']);
    await here.withdraw(1);
    await ida.say(
      1,
      { matters: [{ proposal: asking(ida).proposal, understood: null, decided: null }] },
      here.id,
    );
    const exported = await exportPod(here, 1, { form: 'turtle', nowMs: NOW_MS });
    const archive = await readArchive(await writeArchive(exported, here.identity, here.ids), there.ids);
    const imported = await importPod(there, archive, TO_JAPAN).catch((error: unknown) => error);
    const read = await idaThere.read(1, here.id, asking(idaThere)).catch((error: unknown) => error);
    expect(read, String(imported)).to.include({ code: 'CONSENT_REQUIRED' });
    expect(imported).to.include({ requestsLeftOut: 1 });
  });

  itLong('reports a partial import if the contents were written but the consent log was not', async () => {
    const here = ownerAt('jo', 'france');
    const there = ownerAt('jo', 'japan');
    const policy = here.signPolicy(1, 1, 'eu/fr', AT_HOME);
    await here.setPolicy(policy);
    await here.write(policy, Buffer.from('What I wrote by the river.'));
    const patterns = [
      here.consentTo(1, ownerAt('kim', 'japan').id, 'to read it', (NOW_MS + 3_600_000) * 1_000),
    ];
    const archive = await exportPod(here, 1, { form: 'turtle', nowMs: NOW_MS, patterns });
    there.say = () => Promise.reject(GatewayRefused.definitely('OVERLOADED', 'busy'));
    const refused = await importPod(there, archive, TO_JAPAN).catch((error: unknown) => error);
    expect(refused).to.include({ definite: false });
    expect(String(refused)).to.include('your consents may not be in force');
  });

  it('R6.2-3: stays encrypted, and decrypts to the same contents', async () => {
    const here = ownerAt('gus', 'france');
    const there = ownerAt('gus', 'japan');
    const policy = here.signPolicy(1, 1, 'eu/fr', { ...AT_HOME, encryptionRequired: true });
    const content = await contentOfTree(await samplePod());
    await here.setPolicy(policy);
    await here.write(policy, content);
    const exported = await exportPod(here, 1, { form: 'turtle', nowMs: NOW_MS });
    expect(exported.contents.kind, "the owner's export is decrypted").to.equal('tree');
    const archive = await readArchive(await writeArchive(exported, here.identity, here.ids), there.ids);
    expect(await importPod(there, archive, TO_JAPAN)).to.deep.include({ wasThere: false });
    expect(await importPod(there, archive, TO_JAPAN)).to.deep.include({ wasThere: true });
    const { policy: ruled, versions } = await there.read(1);
    expect(ruled.terms.policy.encryptionRequired).to.equal(true);
    expect(versions.map(({ bytes }) => Buffer.from(bytes).equals(content))).to.deep.equal([true]);
  });

  it('R6.2-3: neither overwrites existing contents nor revives a deleted pod', async () => {
    const here = ownerAt('ben', 'france');
    const there = ownerAt('ben', 'japan');
    const policy = here.signPolicy(1, 1, 'eu/fr', AT_HOME);
    await here.setPolicy(policy);
    await here.write(policy, Buffer.from('What I wrote by the river.'));
    const archive = await exportPod(here, 1, { form: 'turtle', nowMs: NOW_MS });
    expect(archive.contents.kind).to.equal('bytes');
    const other = there.signPolicy(1, 1, 'asia-pac/japan', AT_HOME);
    await there.setPolicy(other);
    await there.write(other, Buffer.from('What I wrote by the sea.'));
    const occupied = await importPod(there, archive, TO_JAPAN).catch((error: unknown) => error);
    expect(occupied).to.be.instanceOf(GatewayRefused).and.include({ code: 'NOT_EMPTY' });
    await there.remove(1);
    const deleted = await importPod(there, archive, TO_JAPAN).catch((error: unknown) => error);
    expect(deleted).to.be.instanceOf(GatewayRefused).and.include({ code: 'DELETED' });
    const gone = await exportPod(there, 1, { form: 'turtle', nowMs: NOW_MS });
    const packed = await writeArchive(gone, there.identity, there.ids);
    const waiting = ownerAt('ben', 'japan');
    waiting.remove = async () => ({ ...(await there.remove(1)), isCertified: false, missing: ['japan/two'] });
    const unconfirmed = await importPod(waiting, gone, TO_JAPAN).catch((error: unknown) => error);
    expect(unconfirmed)
      .to.be.instanceOf(GatewayRefused)
      .and.include({ code: 'NOT_CERTIFIED', retryable: true });
    expect(await importPod(here, await readArchive(packed, here.ids), { nowMs: NOW_MS })).to.equal('deleted');
    expect((await here.where(1)).every(({ isDeleted }) => isDeleted)).to.equal(true);
  });
});
