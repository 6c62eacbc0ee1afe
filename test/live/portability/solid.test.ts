import { expect } from 'chai';
import { EMPTY_CONSENT_LOG, READING_USE } from '../../../core/schema/consent-documents.ts';
import { readArchive, writeArchive } from '../../../live/portability/archive.ts';
import { authorisedReadersIn, MAX_RECEIPTS } from '../../../live/portability/owner-documents.ts';
import { accessOf } from '../../../live/portability/solid-access.ts';
import { putOnSolidServer } from '../../../live/portability/solid-upload.ts';
import { linkTo, SolidError, type SolidLocation } from '../../../live/portability/solid-http.ts';
import { readFromSolidServer } from '../../../live/portability/solid-server.ts';
import { createTree, type Resource } from '../../../live/portability/tree.ts';
import { permit, signProposal } from '../../../sim/people/consent/signed-consent.ts';
import { itLong } from '../../support/long.ts';
import { Owners, POD_NUMBER, samplePod } from './sample-pods.ts';
import { SmallSolidServer, type ServerQuirks } from './small-solid-server.ts';

const ANN = 'https://ann.example/card#me';

describe('a pod on a Solid server', () => {
  const owners = new Owners();
  const ann = owners.of('ann');
  const servers: SmallSolidServer[] = [];
  after(() => {
    for (const server of servers) server.stop();
    owners.close();
  });

  async function serve(
    habits: ServerQuirks = {},
  ): Promise<{ server: SmallSolidServer; place: SolidLocation }> {
    const server = await new SmallSolidServer(habits).start();
    servers.push(server);
    return { server, place: { url: `${server.url}/pod/`, headers: { authorization: `WebID ${ANN}` } } };
  }

  async function carry(place: SolidLocation, more: readonly Resource[] = [], webId = ANN) {
    const { containers, resources } = await samplePod();
    const archive = owners.archive(ann, createTree([...resources, ...more], containers));
    const packed = await writeArchive(archive, ann, owners.ids);
    const changed = await putOnSolidServer(packed, archive, place, accessOf([], webId, new Map(), 0));
    return { packed, changed };
  }

  async function errorOf(tried: Promise<unknown>): Promise<string> {
    const thrown = await tried.then(
      () => null,
      (error: unknown) => error,
    );
    expect(thrown).to.be.instanceOf(SolidError);
    return (thrown as SolidError).message;
  }

  for (const ofNode of [false, true]) {
    const whose = ofNode ? 'a server that reserialises JSON' : 'an ordinary server';
    it(`R6.2-3: is downloaded from ${whose} as the original signed archive`, async () => {
      const { place } = await serve({ ofNode });
      const { packed, changed } = await carry(place);
      expect(changed).to.deep.equal([]);
      const found = await readFromSolidServer(place, 'turtle', owners.ids);
      expect(Buffer.from(found.packed!).equals(packed)).to.equal(true);
    });

    it(`does not overwrite existing data on ${whose}`, async () => {
      const { server, place } = await serve({ ofNode });
      server.put('/pod/', 'text/turtle', '');
      server.put('/pod/.acl', 'text/turtle', rulesOf(server, ANN));
      const before = new Map(server.stored);
      expect(await errorOf(carry(place))).to.match(
        /already exists and will not be replaced; choose an unused address$/,
      );
      expect([server.changes, server.stored]).to.deep.equal([[], before]);
    });
  }

  it('is rolled back if a mistyped WebID would lock out its owner', async () => {
    const { server, place } = await serve();
    expect(await errorOf(carry(place, [], ANN.replace('#me', '')))).to.match(
      /check the exact spelling of the WebID/,
    );
    expect([...server.stored.keys()]).to.deep.equal([]);
  });

  it('is rolled back if the upload cannot finish', async () => {
    const { server, place } = await serve({ breaksAt: '/pod/profile/portrait.png' });
    expect(await errorOf(carry(place))).to.match(
      /portrait\.png: the connection closed before the response was complete/,
    );
    expect([...server.stored.keys()]).to.deep.equal([]);
  });

  it('is uploaded with a warning if the server alters a resource', async () => {
    const { place } = await serve({ ofNode: true });
    const bytes = Buffer.from('{ "id": 12345678901234567890 }');
    const json = { kind: 'bytes', path: 'memory/ids.json', mediaType: 'application/json', bytes } as const;
    expect((await carry(place, [json])).changed).to.deep.equal([
      'memory/ids.json: the server altered this resource',
    ]);
  });

  it('is downloaded with a warning if a charset is lost', async () => {
    const { server, place } = await serve();
    server.put('/pod/', 'text/turtle', '');
    server.put('/pod/old.html', 'text/html; Charset="ISO-8859-1"', 'x');
    server.put('/pod/new.html', 'text/html; charset=utf-8', 'x');
    const { notKept } = await readFromSolidServer(place, 'turtle', owners.ids);
    expect(notKept).to.deep.equal(['old.html: its bytes are kept, but its charset iso-8859-1 is lost']);
  });

  it('keeps its HTML pages on a server that can convert them to triples', async () => {
    const { place } = await serve({ converts: true });
    const bytes = Buffer.from('<p>By the river</p>');
    const { packed } = await carry(place, [{ kind: 'bytes', path: 'a.html', mediaType: 'text/html', bytes }]);
    const found = await readFromSolidServer(place, 'turtle', owners.ids);
    expect(Buffer.from(found.packed ?? []).equals(packed)).to.equal(true);
  });

  it('stays accessible to its owner if the server encodes its URL differently', async () => {
    const { server, place } = await serve({ spell: (path) => path.replace('@', '%40') });
    expect((await carry({ ...place, url: `${server.url}/ann@home/` })).changed).to.deep.equal([]);
  });

  it("is downloaded completely if the server encodes a container's name differently", async () => {
    const { server, place } = await serve({ spell: decodeURIComponent });
    for (const path of ['/pod/', '/pod/a,b/', '/pod/a,b/note']) server.put(path, 'text/turtle', '');
    const { tree } = await readFromSolidServer(place, 'turtle', owners.ids);
    expect(tree.resources.map(({ path }) => path)).to.deep.equal(['a%2Cb/note']);
  });

  it('is not mistaken for empty if the server lists it under another URL', async () => {
    const { server, place } = await serve({ spell: (path) => path.replace('/pod/', '/ann/') });
    for (const path of ['/ann/', '/ann/note']) server.put(path, 'text/turtle', '');
    expect(await errorOf(readFromSolidServer(place, 'turtle', owners.ids))).to.include(`${server.url}/ann/`);
  });

  it('is rolled back completely, including a write that was not acknowledged', async () => {
    const { server, place } = await serve({ unansweredAt: '/pod/profile/portrait.png' });
    await errorOf(carry(place));
    expect([...server.stored.keys()]).to.deep.equal([]);
  });

  it('no longer matches the signed archive after a container is added', async () => {
    const { server, place } = await serve();
    await carry(place);
    server.put('/pod/new/', 'text/turtle', '');
    expect((await readFromSolidServer(place, 'turtle', owners.ids)).packed === null).to.equal(true);
  });

  it('is downloaded with a warning about foreign files in watershed/', async () => {
    const { server, place } = await serve();
    for (const path of ['/pod/', '/pod/watershed/', '/pod/watershed/map'])
      server.put(path, 'text/turtle', '');
    const { notKept } = await readFromSolidServer(place, 'turtle', owners.ids);
    expect(notKept.join()).to.match(/^watershed\/map: is left out/);
  });

  itLong('survives a round trip with the maximum number of receipts', async () => {
    const { place } = await serve();
    const peer = owners.ids.peerOf(ann.id);
    const dot = { host: peer, epoch: 1, n: 1 };
    const receipt = {
      dot,
      reader: peer,
      asker: peer,
      askerBoot: 1,
      n: 1,
      use: 0,
      purpose: 'to read it',
      authorisation: 0,
      proposal: ann.id,
      pattern: ann.id,
      versions: [dot],
      wallUs: 1,
      permission: null,
    };
    const receipts = Array.from({ length: MAX_RECEIPTS }, () => receipt);
    const archive = owners.archive(ann, createTree([]), {
      documents: { ...owners.documents(ann), receipts },
    });
    const packed = await writeArchive(archive, ann, owners.ids);
    await putOnSolidServer(
      packed,
      await readArchive(packed, owners.ids),
      place,
      accessOf([], ANN, new Map(), 0),
    );
    const found = await readFromSolidServer(place, 'turtle', owners.ids);
    expect(Buffer.from(found.packed!).equals(packed)).to.equal(true);
  });

  it('grants no access for a consent that allows no region', () => {
    const owner = owners.ids.peerOf(ann.id);
    const proposer = owners.ids.peerOf(owners.of('bob').id);
    const notary = Object.assign(Object.create(owners.ids) as typeof owners.ids, { mint: () => '' });
    const proposal = signProposal(notary, {
      proposer,
      number: 1,
      round: 1,
      use: READING_USE,
      plan: '',
      purpose: 'to read it',
      pods: ['pod'],
      writtenByWallUs: 9e9,
      regions: [],
      untilWallUs: 9e9,
      uses: 0,
      answer: '',
    });
    const consent = { ...EMPTY_CONSENT_LOG, matters: [permit(notary, owner, 'pod', proposal, 1)] };
    const consented = authorisedReadersIn(
      { ...owners.documents(ann), consent },
      owners.ids,
      owner,
      POD_NUMBER,
    );
    const webIds = new Map([[owners.of('bob').id, 'https://bob.example/#me']]);
    expect(accessOf(consented, ANN, webIds, 0).readers).to.deep.equal([]);
  });

  it('has its ACL found in every valid form of the Link header', () => {
    const to = (link: string): string | null => linkTo({ headers: new Headers({ link }) }, 'acl');
    for (const link of [
      '<a>; rel="acl"',
      '<a>;rel=acl',
      '<x>; rel=type, <a>; title="x, y"; REL="acl other"',
      '<a>; type="text/turtle"; rel = "other ACL"',
    ])
      expect(to(link), link).to.equal('a');
    for (const link of ['<a>; rel="aclu"', '<a>; title="rel=acl"', '<a>; rel=x; rel=acl', ''])
      expect(to(link), link).to.equal(null);
  });
});

/** Returns an ACL that gives the WebID full access to the pod. */
function rulesOf({ url }: SmallSolidServer, webId: string): string {
  const acl = 'http://www.w3.org/ns/auth/acl#';
  const modes = ['Read', 'Write', 'Control'].map((mode) => `<${acl}${mode}>`).join(', ');
  return `<#a> <${acl}agent> <${webId}>; <${acl}mode> ${modes}; <${acl}accessTo> <${url}/pod/>; <${acl}default> <${url}/pod/> .`;
}
