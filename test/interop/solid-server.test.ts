import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import fc from 'fast-check';
import { readArchive, writeArchive, type PodArchive } from '../../live/portability/archive.ts';
import { RDF_FORMAT_NAMES } from '../../live/portability/rdf-formats.ts';
import { quadsOf } from '../../live/portability/n-quads.ts';
import { authorisedReadersIn } from '../../live/portability/owner-documents.ts';
import { POD_ROOT } from '../../live/portability/resource-path.ts';
import { accessOf, type AccessLanguage } from '../../live/portability/solid-access.ts';
import { findAccess, putOnSolidServer } from '../../live/portability/solid-upload.ts';
import { SolidError, type SolidLocation } from '../../live/portability/solid-http.ts';
import { readFromSolidServer } from '../../live/portability/solid-server.ts';
import { createTree, hashOfTree, type ResourceTree } from '../../live/portability/tree.ts';
import {
  arbitraryTrees,
  graphAt,
  Owners,
  POD_NUMBER,
  samplePod,
  treeOf,
} from '../live/portability/sample-pods.ts';
import { as, isInstalled, SolidServer } from './solid-servers.ts';
import { testSeed } from '../support/seeds.ts';

const ANN = 'https://ann.example/profile/card#me';
const BOB = 'https://bob.example/profile/card#me';
const EVE = 'https://eve.example/profile/card#me';
const CLI = fileURLToPath(new URL('../../cli/watershed.js', import.meta.url));
const NOW_MS = Date.UTC(2026, 1, 1);

// The server is not a dependency. Install it with npm ci --prefix test/interop.
if (!isInstalled)
  describe('a pod on a Community Solid Server', () => {
    it('needs the server to be installed', function () {
      this.skip();
    });
  });

const LANGUAGES: readonly AccessLanguage[] = isInstalled ? ['wac', 'acp'] : [];
for (const language of LANGUAGES)
  describe(`a pod on a Community Solid Server with ${language.toUpperCase()}`, function () {
    this.timeout(180_000);
    const owners = new Owners();
    const ann = owners.of('ann');
    const bob = owners.of('bob');
    let server: SolidServer;
    let pods = 0;

    before(async () => {
      server = await SolidServer.start(language);
    });
    after(async () => {
      await server?.stop();
      owners.close();
    });

    const newPlace = (webId: string | null = ANN): SolidLocation => ({
      url: `${server.url}pod-${++pods}/`,
      headers: as(webId),
    });
    const owner = owners.ids.peerOf(ann.id);
    const consented = authorisedReadersIn(owners.documents(ann), owners.ids, owner, POD_NUMBER);
    const access = accessOf(consented, ANN, new Map([[bob.id, BOB]]), NOW_MS);

    /** Uploads a tree to a new container. */
    async function carry(tree: ResourceTree, changes: Partial<PodArchive> = {}) {
      const archive = owners.archive(ann, tree, changes);
      const packed = await writeArchive(archive, ann, owners.ids);
      const place = newPlace();
      await putOnSolidServer(packed, archive, place, access);
      return { archive, packed, place };
    }

    it('R6.2-3: is served with the same triples in every RDF format', async () => {
      const tree = await samplePod();
      const { place } = await carry(tree);
      for (const form of RDF_FORMAT_NAMES) {
        const { tree: served } = await readFromSolidServer(place, form, owners.ids);
        expect(served, form).to.deep.equal(tree);
        expect(hashOfTree(served)).to.equal(hashOfTree(tree));
      }
      // Solid clients can follow the links, because the real URL replaces the placeholder root.
      const card = await (
        await fetch(`${place.url}profile/card`, {
          headers: { ...place.headers, accept: 'application/n-quads' },
        })
      ).text();
      expect(card).to.include(`<${place.url}profile/card#me>`).and.not.include(POD_ROOT);
      expect(quadsOf(card)).to.have.length(17);
    });

    for (const form of RDF_FORMAT_NAMES)
      it(`R6.2-3: is downloaded as a byte-identical archive after an upload in ${form}`, async () => {
        const { packed, place, archive } = await carry(await samplePod(), { form });
        const found = await readFromSolidServer(place, 'turtle', owners.ids);
        expect(Buffer.from(found.packed!).equals(packed)).to.equal(true);
        expect(await readArchive(found.packed!, owners.ids)).to.deep.equal(archive);
      });

    it('R6.2-3: survives a round trip for any generated tree', async () => {
      await fc.assert(
        fc.asyncProperty(arbitraryTrees, fc.constantFrom(...RDF_FORMAT_NAMES), async (drawn, form) => {
          const tree = await treeOf(drawn);
          const { packed, place } = await carry(tree);
          const found = await readFromSolidServer(place, form, owners.ids);
          expect(found.tree).to.deep.equal(tree);
          expect(Buffer.from(found.packed!).equals(packed)).to.equal(true);
        }),
        { seed: testSeed(604), numRuns: 12 },
      );
    });

    it('R6.2-3: is readable only by its owner and by readers with consent', async () => {
      const { place } = await carry(await samplePod());
      const ask = async (webId: string | null, path: string, method = 'GET'): Promise<number> => {
        const body = method === 'GET' ? {} : { body: 'x' };
        const headers = { ...as(webId), ...(method === 'GET' ? {} : { 'content-type': 'text/plain' }) };
        return (await fetch(place.url + path, { method, headers, ...body })).status;
      };
      for (const path of ['', 'profile/card', 'memory/2026/%C3%BCber%20alles.txt', 'frames/drafts/']) {
        expect(await ask(ANN, path), `Ann reads ${path}`).to.equal(200);
        expect(await ask(BOB, path), `Bob reads ${path}`).to.equal(200);
        expect(await ask(EVE, path), `Eve reads ${path}`).to.equal(403);
        expect(await ask(null, path), `an anonymous client reads ${path}`).to.equal(401);
      }
      expect(await ask(BOB, 'memory/nothing.bin', 'PUT')).to.equal(403);
      expect(await ask(ANN, 'memory/another', 'PUT')).to.equal(201);
      // Only the owner may read the signed documents and the access log.
      expect(await ask(ANN, 'watershed/manifest.json')).to.equal(200);
      expect(await ask(BOB, 'watershed/manifest.json')).to.equal(403);
      const { url } = await findAccess(place, '');
      expect((await fetch(url, { headers: as(BOB) })).status).to.equal(403);
    });

    it('R6.2-3: grants no access for an expired consent or a key without a WebID', async () => {
      const archive = owners.archive(ann, await samplePod());
      const late = accessOf(consented, ANN, new Map([[bob.id, BOB]]), 5e12);
      expect(late.readers).to.deep.equal([]);
      expect(late.notCarried).to.deep.equal([
        { id: bob.id, reason: 'the consent expired on 2027-01-01T00:00:00.000Z' },
      ]);
      const unknown = accessOf(consented, ANN, new Map(), NOW_MS);
      expect(unknown.notCarried).to.deep.equal([{ id: bob.id, reason: 'this key has no known WebID' }]);
      const place = newPlace();
      await putOnSolidServer(await writeArchive(archive, ann, owners.ids), archive, place, unknown);
      expect((await fetch(place.url, { headers: as(BOB) })).status).to.equal(403);
    });

    it('R6.2-3: is readable after a change on the server, but no longer matches the signed archive', async () => {
      const { place } = await carry(await samplePod());
      const headers = { ...place.headers, 'content-type': 'text/turtle' };
      const sent = '<> <https://schema.org/name> "changed" .';
      await fetch(`${place.url}frames/water`, { method: 'PUT', headers, body: sent });
      const { tree, packed } = await readFromSolidServer(place, 'json-ld', owners.ids);
      expect(packed).to.equal(null);
      expect(tree.resources.find(({ path }) => path === 'frames/water')).to.deep.equal(
        await graphAt('frames/water', sent),
      );
      const signedAnew = await writeArchive(owners.archive(ann, tree), ann, owners.ids);
      expect((await readArchive(signedAnew, owners.ids)).contents).to.deep.equal({ kind: 'tree', tree });
    });

    it('R6.2-3: survives a round trip through `pod carry` and `pod fetch`, byte for byte', async () => {
      const archive = join(owners.folder, `${language}.pod.zip`);
      const packed = await writeArchive(owners.archive(ann, await samplePod()), ann, owners.ids);
      writeFileSync(archive, packed);
      const { url } = newPlace();
      const run = (...words: string[]): string[] => {
        const asAnn = ['--owner', join(owners.folder, 'ann'), '--header', `Authorization: WebID ${ANN}`];
        // Bob's consent ends on a fixed day.
        const clock = `--import=data:text/javascript,Date.now=()=>${NOW_MS}`;
        const { stdout, stderr } = spawnSync(process.execPath, [clock, CLI, 'pod', ...words, ...asAnn], {
          encoding: 'utf8',
        });
        expect(stderr.replace(/^watershed: building once …\n/, '')).to.equal('');
        return stdout.trimEnd().split('\n');
      };
      const carried = run('upload', archive, url, '--web-id', ANN, '--reader', `${bob.id}=${BOB}`);
      expect(carried.slice(0, 2)).to.deep.equal(['9 resources in Turtle, uploaded to', url]);
      expect(carried[2]).to.match(
        /^[0-9a-f]{12}… can read it; the server will not enforce the expiry on 2027-01-01$/,
      );
      const back = join(owners.folder, `${language}-back.pod.zip`);
      const fetched = run('fetch', url, back);
      expect(fetched.at(-1)).to.match(/, the signed archive that was uploaded$/);
      expect(readFileSync(back).equals(packed)).to.equal(true);
      for (const line of [...carried.filter((output) => output !== url), ...fetched.slice(0, -1)])
        expect(line.length, line).to.be.at.most(80);
    });

    it('R6.2-3: is rolled back if a mistyped WebID would lock out its owner', async () => {
      const archive = owners.archive(ann, createTree([]));
      const packed = await writeArchive(archive, ann, owners.ids);
      const place = newPlace();
      const slip = accessOf(consented, ANN.replace('#me', ''), new Map(), NOW_MS);
      const thrown = await putOnSolidServer(packed, archive, place, slip).catch((error: unknown) => error);
      expect((thrown as Error).message).to.match(/check the exact spelling of the WebID$/);
      expect((await fetch(place.url, { headers: place.headers })).status).to.equal(404);
    });

    it('keeps HTML, Markdown, SVG and XML as bytes, even at a URL that the server encodes differently', async () => {
      const bytes = Buffer.from('<svg xmlns="http://www.w3.org/2000/svg"/>');
      const types = ['text/html', 'text/markdown', 'image/svg+xml', 'application/xml'];
      const tree = createTree(
        types.map((mediaType, i) => ({ kind: 'bytes', path: `${i}`, mediaType, bytes })),
      );
      const archive = owners.archive(ann, tree);
      const packed = await writeArchive(archive, ann, owners.ids);
      const place = { url: `${server.url}ann@home/`, headers: as(ANN) };
      expect(await putOnSolidServer(packed, archive, place, access)).to.deep.equal([]);
      expect((await readFromSolidServer(place, 'turtle', owners.ids)).tree).to.deep.equal(tree);
      expect((await fetch(`${place.url}0`, { headers: as(EVE) })).status).to.equal(403);
    });

    it('R6.2-3: does not overwrite an existing container', async () => {
      const { archive, packed, place } = await carry(createTree([]));
      const again = await putOnSolidServer(packed, archive, place, access).catch((error: unknown) => error);
      expect(again).to.be.instanceOf(SolidError);
      expect((again as Error).message).to.equal(
        `${place.url}: already exists and will not be replaced; choose an unused address`,
      );
    });
  });
