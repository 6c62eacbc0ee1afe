import { expect } from 'chai';
import { deflateRawSync } from 'node:zlib';
import { zipSync, type Zippable } from 'fflate';
import { MANIFEST, readArchive, SIGNATURE, writeArchive } from '../../../live/portability/archive.ts';
import { ArchiveError } from '../../../live/portability/archive-error.ts';
import { RDF_FORMATS, type RdfFormatName } from '../../../live/portability/rdf-formats.ts';
import { MAX_ARCHIVE_BYTES, MAX_IRI, MAX_TRIPLES_OF_RESOURCE } from '../../../live/portability/limits.ts';
import { packFiles, unpackFiles, type Files } from '../../../live/portability/packing.ts';
import { bytesOfJson, contentOfTree, treeOfContent } from '../../../live/portability/pod-content.ts';
import { iriOfPath } from '../../../live/portability/resource-path.ts';
import { createTree, type Resource } from '../../../live/portability/tree.ts';
import { hashBytes, signHash, type Identity } from '../../../live/base/identity.ts';
import { authorisedReadersIn } from '../../../live/portability/owner-documents.ts';
import type { ConsentedReader } from '../../../live/portability/solid-access.ts';
import type { ConsentLog } from '../../../core/schema/consent-documents.ts';
import { patternHash } from '../../../core/consent/consent-hashes.ts';
import { graphAt, Owners, POD_NUMBER, samplePod } from './sample-pods.ts';
import { itLong } from '../../support/long.ts';

/** Returns the ArchiveError that the call throws. */
async function errorOf(tried: Promise<unknown> | (() => unknown)): Promise<ArchiveError> {
  try {
    await (typeof tried === 'function' ? tried() : tried);
  } catch (error) {
    if (error instanceof ArchiveError) return error;
    throw error;
  }
  return expect.fail('expected a refusal');
}

const textFile = (path: string, mediaType = 'text/plain'): Resource => ({
  kind: 'bytes',
  path,
  mediaType,
  bytes: Buffer.from('x'),
});

describe('archive validation', function () {
  this.timeout(60_000);
  const owners = new Owners();
  const ann = owners.of('ann');
  const eve = owners.of('eve');
  let files: Map<string, Uint8Array>;
  let bytes: Uint8Array;
  before(async () => {
    bytes = await writeArchive(owners.archive(ann, await samplePod()), ann, owners.ids);
    files = new Map(unpackFiles(bytes));
  });
  after(() => owners.close());

  const refusal = (changed: Files): Promise<ArchiveError> =>
    errorOf(() => readArchive(packFiles(changed), owners.ids));

  /** Applies a change to the manifest and files, and signs the manifest again with the given key. */
  function forge(
    change: (manifest: Record<string, unknown>, of: Map<string, Uint8Array>) => void,
    by: Identity = ann,
  ) {
    const changed = new Map(files);
    const manifest = JSON.parse(Buffer.from(files.get(MANIFEST)!).toString()) as Record<string, unknown>;
    change(manifest, changed);
    const signed = bytesOfJson(manifest);
    const hash = hashBytes(Buffer.concat([Buffer.from('watershed pod archive\0'), signed]));
    changed.set(MANIFEST, signed);
    changed.set(SIGNATURE, Buffer.from(`${signHash(by, hash)}\n`));
    return changed;
  }

  it('R6.2-3: names a changed, missing or extra file', async () => {
    const card = 'tree/profile/card$.ttl';
    const changed = await refusal(new Map(files).set(card, Buffer.from('<a> <b> <c> .')));
    expect(changed.message).to.match(/^tree\/profile\/card\$\.ttl: has 13 bytes, not \d+$/);
    const same = Buffer.from(files.get(card)!).fill(0x20);
    expect((await refusal(new Map(files).set(card, same))).message).to.equal(
      `${card}: does not match its checksum`,
    );
    const without = new Map(files);
    without.delete(card);
    expect((await refusal(without)).message).to.equal(
      'tree/profile/portrait.png: is not in the order of the manifest',
    );
    expect((await refusal(new Map(files).set('tree/more', same))).message).to.equal(
      'tree/more: is not in the order of the manifest',
    );
  });

  it("R6.2-3: accepts only the owner's signature", async () => {
    const message = `${SIGNATURE}: the owner has not signed this manifest`;
    expect((await refusal(forge(() => {}, eve))).message).to.equal(message);
    expect((await refusal(forge((manifest) => (manifest['owner'] = eve.id)))).message).to.equal(message);
    const asEve = forge((manifest) => (manifest['owner'] = eve.id), eve);
    expect((await refusal(asEve)).message).to.equal(
      `${MANIFEST}.pod: does not match the manifest's owner and pod number`,
    );
    const tree = createTree([]);
    const byEve = await errorOf(writeArchive(owners.archive(ann, tree), eve, owners.ids));
    expect(byEve.message).to.equal(`${SIGNATURE}: only the owner of a pod can sign its archive`);
    // Non-canonical encodings of the same signature are rejected too.
    const text = Buffer.from(files.get(SIGNATURE)!).toString();
    for (const other of [
      text.replace('==.', '.'),
      text.replace('\n', ' \n'),
      `${text}\n`,
      text.replace('.', '..'),
    ])
      expect((await refusal(new Map(files).set(SIGNATURE, Buffer.from(other)))).message).to.equal(message);
  });

  it('R6.2-3: rejects a foreign or altered policy, and contents in a deleted pod', async () => {
    const other = { ...owners.policy(eve) };
    const foreign = await writeArchive(
      owners.archive(ann, createTree([]), { documents: { ...owners.documents(ann), policy: other } }),
      ann,
      owners.ids,
    );
    expect((await errorOf(readArchive(foreign, owners.ids))).message).to.equal(
      `${MANIFEST}.documents.policy: belongs to another pod`,
    );
    const { policy } = owners.documents(ann);
    const changed = { ...policy!, terms: { ...policy!.terms, homeRegion: 'us' } };
    const moved = await writeArchive(
      owners.archive(ann, createTree([]), { documents: { ...owners.documents(ann), policy: changed } }),
      ann,
      owners.ids,
    );
    expect((await errorOf(readArchive(moved, owners.ids))).message).to.match(
      /documents\.policy: the owner has not signed/,
    );
    const deleted = owners.archive(ann, await samplePod(), { documents: owners.deleted(ann) });
    expect(
      (
        await errorOf(
          writeArchive(deleted, ann, owners.ids).then((packed) => readArchive(packed, owners.ids)),
        )
      ).message,
    ).to.equal(`${MANIFEST}.contents: must be "none" if and only if the pod is deleted`);
  });

  it('R6.2-3: accepts only consent signed by the owner, and preserves withdrawals', async () => {
    const documents = owners.documents(ann);
    const who = (changes: Partial<ConsentLog>): ConsentedReader[] => {
      const consent = { ...documents.consent, ...changes };
      return authorisedReadersIn(
        { ...documents, consent },
        owners.ids,
        owners.ids.peerOf(ann.id),
        POD_NUMBER,
      );
    };
    const bob = owners.of('bob').id;
    expect(who({})).to.deep.equal([{ id: bob, untilWallUs: Date.UTC(2027, 0, 1) * 1_000, limit: null }]);
    const [pattern] = documents.consent.patterns;
    const one = { withdrawals: [owners.withdrawal(ann, patternHash(owners.ids, pattern!.terms))] };
    const all = { all: owners.withdrawal(ann, '') };
    expect([who(one), who(all)]).to.deep.equal([[], []]);
    for (const taken of [one, all]) {
      const consent = { ...documents.consent, ...taken };
      const archive = owners.archive(ann, createTree([]), { documents: { ...documents, consent } });
      expect(await readArchive(await writeArchive(archive, ann, owners.ids), owners.ids)).to.deep.equal(
        archive,
      );
    }
    const forged = { ...documents.consent, patterns: [owners.pattern(eve, eve)] };
    const archive = owners.archive(ann, createTree([]), { documents: { ...documents, consent: forged } });
    const error = await errorOf(
      writeArchive(archive, ann, owners.ids).then((packed) => readArchive(packed, owners.ids)),
    );
    expect(error.message).to.equal(
      `${MANIFEST}.documents.consent: an entry is not validly signed for this pod`,
    );
  });

  it("R6.2-3: accepts a deleted pod's archive, which has the deletion but no contents", async () => {
    const archive = owners.archive(ann, createTree([]), {
      contents: { kind: 'none' },
      documents: owners.deleted(ann),
    });
    const back = await readArchive(await writeArchive(archive, ann, owners.ids), owners.ids);
    expect(back).to.deep.equal(archive);
  });

  it('R6.2-3: preserves raw contents that are not a tree', async () => {
    const contents = { kind: 'bytes', bytes: Buffer.from('What I wrote by the river.') } as const;
    const archive = owners.archive(ann, createTree([]), { contents });
    const back = await readArchive(await writeArchive(archive, ann, owners.ids), owners.ids);
    expect(back.contents.kind === 'bytes' && Buffer.from(back.contents.bytes).toString()).to.equal(
      'What I wrote by the river.',
    );
    expect(await treeOfContent(contents.bytes)).to.equal(null);
    expect(await treeOfContent(new Uint8Array(0))).to.equal(null);
    const content = await contentOfTree(await samplePod());
    const broken = await errorOf(treeOfContent(content.with(content.length - 1, 1)));
    expect(broken.where).to.equal('archive');
  });

  it('R6.2-3: names the invalid manifest field', async () => {
    const wrong: [(manifest: Record<string, unknown>) => unknown, RegExp][] = [
      [(manifest) => (manifest['version'] = 4), /^manifest\.json\.version: /],
      [(manifest) => (manifest['form'] = 'rdf-xml'), /^manifest\.json\.form: /],
      [(manifest) => (manifest['madeAt'] = 'yesterday'), /^manifest\.json\.madeAt: /],
      [(manifest) => (manifest['more'] = 1), /^manifest\.json: .*more/],
      [(manifest) => (manifest['treeHash'] = '0'.repeat(64)), /^manifest\.json\.treeHash: /],
      [(manifest) => (manifest['containers'] = ['a/']), /^manifest\.json\.containers: /],
      [(manifest) => (manifest['documents'] = {}), /^manifest\.json\.documents: /],
      [
        (manifest) => (manifest['form'] = 'json-ld'),
        /: is text\/turtle in an archive of application\/ld\+json$/,
      ],
    ];
    for (const [change, expected] of wrong) expect((await refusal(forge(change))).message).to.match(expected);
    const spaced = Buffer.from(JSON.stringify(JSON.parse(Buffer.from(files.get(MANIFEST)!).toString())));
    expect((await refusal(new Map(files).set(MANIFEST, spaced))).message).to.equal(
      `${MANIFEST}: is not in canonical form`,
    );
  });

  it('R6.2-3: accepts version 1, whose file names are percent-encoded', async () => {
    const earlier = forge((manifest, of) => {
      manifest['version'] = 1;
      const renamed = new Map<string, string>();
      for (const entry of manifest['resources'] as { file: string; path: string }[]) {
        const file = entry.file.replace(decodeURIComponent(entry.path), () => entry.path);
        renamed.set(entry.file, file);
        entry.file = file;
      }
      const entries = [...of];
      of.clear();
      for (const [name, held] of entries) of.set(renamed.get(name) ?? name, held);
    });
    expect([...earlier.keys()]).to.include('tree/memory/2026/%C3%BCber%20alles.txt');
    const { contents } = await readArchive(packFiles(earlier), owners.ids);
    expect(contents).to.deep.equal({ kind: 'tree', tree: await samplePod() });
  });

  it('R6.2-3: rejects path traversal, and invalid or reserved names', async () => {
    const zip = (names: Zippable): Uint8Array =>
      zipSync(names, { level: 0, mtime: new Date(1980, 0, 1, 12) });
    for (const name of [
      '../x',
      'tree/../../x',
      '/etc/passwd',
      'tree//x',
      'C:\\x',
      'tree/./x',
      'tree/a\tb',
      'x'.repeat(1_025),
    ]) {
      const error = await errorOf(() => unpackFiles(zip({ [name]: Buffer.from('x') })));
      expect(error.message, name).to.match(/is not a valid file name in a pod archive$/);
    }
    for (const path of [
      '../x',
      'a/../b',
      '.',
      '/a',
      'a//b',
      'a/',
      '%2e%2e/x',
      'a%2Fb',
      'a%5Cb',
      'a%00',
      '%ff',
      'a$',
      'a b',
      '%c3%bc',
      'watershed/x',
      'watershed',
      'a.acl',
      '.meta',
      'x/.acr',
    ])
      expect((await errorOf(() => createTree([textFile(path)]))).where, path).to.equal(JSON.stringify(path));
    const listed = await refusal(
      forge((manifest) => {
        (manifest['resources'] as { path: string }[])[0]!.path = '../../x';
      }),
    );
    expect(listed.message).to.match(/must not contain “\.”|is not the file name/);
  });

  it("R6.2-3: rejects duplicate names, and a resource with a container's name", async () => {
    expect((await errorOf(() => createTree([textFile('a'), textFile('a')]))).message).to.equal(
      'a: appears twice',
    );
    const both = await errorOf(() => createTree([textFile('a'), textFile('a/b')]));
    expect(both.message).to.equal('a/: is a container, and a resource has the same name');
    expect((await errorOf(() => createTree([textFile('memory')]))).message).to.match(
      /^memory\/: is a container/,
    );
    // A ZIP file can list a name twice, and readers disagree about which entry wins.
    const once = zipSync(
      { 'tree/a': Buffer.from('x'), 'tree/b': Buffer.from('x') },
      { level: 0, mtime: new Date(1980, 0, 1, 12) },
    );
    const twice = Buffer.from(Buffer.from(once).toString('latin1').replaceAll('tree/b', 'tree/a'), 'latin1');
    expect((await errorOf(() => unpackFiles(twice))).message).to.equal('tree/a: appears twice');
  });

  it('R6.2-3: rejects compressed entries, false sizes and oversized archives', async () => {
    const bomb = zipSync({ 'tree/a': new Uint8Array(10_000_000) }, { level: 9 });
    expect(bomb.length).to.be.below(20_000);
    expect((await errorOf(() => unpackFiles(bomb))).message).to.equal(
      'tree/a: is compressed, which a pod archive does not allow',
    );
    // The declared sizes are at offsets 20 and 24 of the central directory entry.
    const packed = Buffer.from(packFiles(new Map([['tree/a', deflateRawSync('x')]])));
    const directory = packed.indexOf('PK\u0001\u0002', 0, 'latin1');
    packed.writeUInt32LE(0x7fff_ffff, directory + 24);
    expect((await errorOf(() => unpackFiles(packed))).message).to.equal(
      'tree/a: declares a size larger than the archive',
    );
    packed.writeUInt32LE(0x7fff_ffff, directory + 20);
    expect((await errorOf(() => unpackFiles(packed))).message).to.match(/^archive: is not a ZIP file/);
    const tooLarge = await errorOf(() => unpackFiles(new Uint8Array(MAX_ARCHIVE_BYTES + 1)));
    expect(tooLarge.message).to.match(/the limit is 67108864$/);
  });

  it('R6.2-3: rejects bytes that belong to no file', async () => {
    const owned = 'archive: has bytes that do not belong to its files, or were changed';
    const withComment = zipSync(
      { 'tree/a': [Buffer.from('x'), { comment: 'y' }] },
      { level: 0, mtime: new Date(1980, 0, 1, 12) },
    );
    const withDate = zipSync({ 'tree/a': Buffer.from('x') }, { level: 0, mtime: new Date(2026, 0, 1) });
    const withPrefix = Uint8Array.of(...Buffer.from('#!/bin/sh\n'), ...bytes);
    for (const other of [withComment, withDate])
      expect((await errorOf(() => unpackFiles(other))).message).to.equal(owned);
    expect(await errorOf(() => unpackFiles(withPrefix))).to.be.instanceOf(ArchiveError);
  });
});

describe('RDF graph validation', function () {
  this.timeout(60_000);
  const path = 'profile/card';
  const read = (form: RdfFormatName, text: string): Promise<string> =>
    RDF_FORMATS[form].read(text, iriOfPath(path), path);

  const wrong: [RdfFormatName, string, RegExp][] = [
    ['turtle', '<a> <b> .', /^profile\/card: .*line 1/],
    ['turtle', '<a> <b> <c> .\n<d> <e> "x" ', /line 2/],
    ['turtle', '<a> <b> "x"@en--ltr .', /direction/],
    ['turtle', '<a> <b> "x"@verylongtag .', /language tag/],
    ['turtle', '<< <a> <b> <c> >> <d> <e> .', /a \w+ cannot be a Quad/],
    ['turtle', '<a> <b> <<( <a> <b> <c> )>> .', /a object cannot be a Quad/],
    ['turtle', `<a> <b> <x:${'y'.repeat(MAX_IRI)}> .`, /an IRI has at most/],
    ['json-ld', '{', /is not valid JSON/],
    ['json-ld', '{"@context": "https://example.org/c", "a": 1}', /is remote and is not loaded/],
    ['json-ld', '{"a": 1}', /“a” is not in its @context/],
    ['json-ld', '{\n"x:a": 9007199254740993}', /line 2 has 9007199254740993, which JSON rounds/],
    ['json-ld', '{"x:a": [1, -9007199254740993]}', /line 1 has -9007199254740993/],
    ['json-ld', '{"http://a/b": {"@id": "c d"}}', /Invalid resource IRI/],
    ['json-ld', `${'['.repeat(65)}${']'.repeat(65)}`, /nests deeper than 64/],
    ['json-ld', '{"@id": "x:a", "@graph": [{"@id": "x:b", "x:c": 1}]}', /only its own graph, not x:a/],
    ['json-ld', '{"@id": "x:a", "x:b": "half \\ud800"}', /lone surrogate/],
    ['n-quads', '<a> <b> <c> .', /Invalid IRI/],
    ['n-quads', '<x:a> <x:b> <x:c> <x:d> .', /only its own graph, not x:d/],
    ['n-quads', '<x:a> <x:b> <x:c> _:d .', /only its own graph, not _:/],
    ['n-quads', '<x:a> _:b <x:c> .', /line 1/],
  ];
  for (const [form, text, expected] of wrong) {
    it(`R6.2-3: rejects invalid ${form}: ${text.slice(0, 60).replaceAll('\n', ' ')}`, async () => {
      expect((await errorOf(read(form, text))).message).to.match(expected);
    });
  }

  itLong('R6.2-3: rejects too many triples, and prefixes that expand beyond the size limit', async () => {
    const triples = Array.from({ length: MAX_TRIPLES_OF_RESOURCE + 1 }, (_, i) => `<x:a> <x:b> ${i}.`).join(
      '\n',
    );
    expect((await errorOf(read('turtle', triples))).message).to.match(/at most 100000 triples/);
    const short = `@prefix p: <x:${'y'.repeat(2_000)}>. ${Array.from({ length: 10_000 }, (_, i) => `p:a p:b p:c${i} .`).join('')}`;
    expect((await errorOf(read('turtle', short))).message).to.match(
      /its expanded triples exceed 16777216 bytes/,
    );
  });

  itLong('R6.2-3: rejects blank nodes that are too expensive to canonicalise', async () => {
    const nodes = Array.from({ length: 12 }, (_, i) => `_:n${i}`);
    const clique = nodes.flatMap((from) =>
      nodes.filter((to) => to !== from).map((to) => `${from} <x:p> ${to}.`),
    );
    expect((await errorOf(read('turtle', clique.join('\n')))).message).to.match(
      /too similar to canonicalise/,
    );
    const ring = nodes.map((from, i) => `${from} <x:p> ${nodes[(i + 1) % nodes.length]}.`).join('\n');
    expect((await read('turtle', ring)).split('\n')).to.have.length(13);
  });

  it('R6.2-3: gives equal graphs the same canonical text, regardless of blank node labels and duplicate triples', async () => {
    const reading = [
      ['_:a', '_:b'],
      ['_:c14n1', '_:c14n0'],
      ['_:c14n0', '_:c14n1'],
    ].flatMap(([one, two]) => [
      read('turtle', `<x:s> <x:p> ${one}. ${one} <x:p> ${two}, ${two}. <x:s> <x:p> ${one}.`),
      read('json-ld', JSON.stringify({ '@id': 'x:s', 'x:p': { '@id': one, 'x:p': { '@id': two } } })),
    ]);
    const read2 = await Promise.all(reading);
    expect(new Set(read2).size).to.equal(1);
    expect(read2[0]!.match(/\n/g)).to.have.length(2);
  });

  it("R6.2-3: resolves relative IRIs against the resource's path in the pod", async () => {
    const { canonical } = (await graphAt(
      'a/b/c',
      '<> <../d#e> <#f>, </g>, <//h/i>, <?j>, <../../../../k> .',
    )) as { canonical: string };
    const iris = [...canonical.matchAll(/ <([^>]*)> \.$/gm)].map(([, iri]) => iri);
    expect(iris).to.deep.equal([
      'https://h/i',
      'https://pod.invalid/a/b/c#f',
      'https://pod.invalid/a/b/c?j',
      'https://pod.invalid/g',
      'https://pod.invalid/k',
    ]);
  });

  it('R6.2-3: rejects a binary resource with an unknown or RDF media type', async () => {
    for (const mediaType of [
      '',
      'text',
      'text/',
      'Text/plain',
      'text/plain; charset=utf-8',
      'x-nothing/x',
      'text/tur tle',
    ])
      expect((await errorOf(() => createTree([textFile('a', mediaType)]))).message, mediaType).to.match(
        /is not a known media type/,
      );
    for (const mediaType of ['text/turtle', 'application/ld+json', 'application/n-quads'])
      expect((await errorOf(() => createTree([textFile('a', mediaType)]))).message).to.match(
        /stored as RDF triples/,
      );
    for (const mediaType of ['application/rdf+xml', 'text/n3', 'application/trig'])
      expect((await errorOf(() => createTree([textFile('a', mediaType)]))).message).to.match(
        /unsupported RDF format/,
      );
  });
});
