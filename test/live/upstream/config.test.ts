import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import {
  assignUpstreams,
  readApiKey,
  readUpstreams,
  readUpstreamsFile,
  UpstreamConfigError,
} from '../../../live/upstream/config.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';

const LOCAL = { model: 'chat', url: 'http://127.0.0.1:8080/v1' };
const SECRET = 'sk-secret-0123456789';

function messageOf(act: () => unknown): string {
  try {
    act();
  } catch (error) {
    expect(error).to.be.instanceOf(UpstreamConfigError);
    expect((error as Error).message).not.to.include(SECRET);
    return (error as Error).message;
  }
  return expect.fail('no error was thrown');
}

describe('upstream configuration', () => {
  const folder = makeFolder();
  after(() => removeFolder(folder));

  function save(content: string | Buffer, name = 'upstreams.yaml'): string {
    writeFileSync(join(folder, name), content);
    return join(folder, name);
  }

  it('gives a loopback server no declared region and no pod data by default', () => {
    const stored = readUpstreams([{ ...LOCAL, url: `${LOCAL.url}/` }]);
    expect(stored).to.deep.equal([
      {
        ...LOCAL,
        upstreamModel: 'chat',
        type: 'chat',
        server: 'generic',
        mayReceivePods: false,
      },
    ]);
    expect(readUpstreams(JSON.parse(JSON.stringify(stored)))).to.deep.equal(stored);
    expect(readUpstreams(undefined)).to.deep.equal([]);
  });

  it('needs HTTPS and a region for every host but loopback', () => {
    for (const host of ['localhost', 'LOCALHOST', '127.0.0.2', '[::1]'])
      expect(readUpstreams([{ ...LOCAL, url: `http://${host}:1/v1` }])[0].region).to.equal(undefined);
    for (const host of ['gpu.example', '127.0.0.1.example', 'localhost.example', '192.0.2.1', '0.0.0.0']) {
      const read = (scheme: string, more = {}) =>
        readUpstreams([{ ...LOCAL, url: `${scheme}://${host}/v1`, ...more }]);
      expect(messageOf(() => read('http', { region: 'asia' }))).to.include('needs https');
      expect(messageOf(() => read('https'))).to.include('must declare its region');
      expect(read('https', { region: 'asia' })[0].region).to.equal('asia');
    }
  });

  const mistakes: [object, string][] = [
    [{ url: `http://me:${SECRET}@localhost/v1` }, 'url: must not contain credentials'],
    [{ url: `http://localhost/v1?key=${SECRET}` }, 'url: must not contain credentials'],
    [{ url: 'localhost:8080' }, 'url: expected a base URL'],
    [{ url: 'http://localhost:port' }, 'url: is not a valid URL'],
    [{ url: 'http://localhost/v1/chat/completions' }, 'url: names an endpoint'],
    [{ apiKey: SECRET }, 'apiKey: the API key must not be written here'],
    [{ apiKeyEnv: SECRET }, 'apiKeyEnv: expected the name of an environment variable'],
    [{ apiKeyEnv: 'A', apiKeyFile: 'b' }, 'apiKeyFile: give either'],
    [{ mayReceivePods: 'no' }, 'mayReceivePods: expected true or false'],
    [{ reusePrefix: 'yes' }, 'reusePrefix: expected true or false'],
    [{ reusePrefix: true, mayReceivePods: true }, 'reusePrefix: only server: vllm'],
    [{ silenceSeconds: '90s' }, 'silenceSeconds: expected a number'],
    [{ context: '32k' }, 'context: expected a whole number'],
    [{ slots: 0 }, 'slots: expected a whole number from 1'],
    [{ capabilities: ['vision'] }, 'capabilities: expected a list of any of tools, reasoning, images'],
    [{ region: 'EU France' }, 'region: expected a region'],
    [{ type: 'embeddings' }, 'type: expected one of chat, completion, embedding'],
    [{ regoin: 'eu' }, 'regoin: unknown key'],
    [{ model: undefined }, 'model: expected'],
  ];
  for (const [change, expected] of mistakes)
    it(`rejects ${JSON.stringify(change)}`, () => {
      expect(messageOf(() => readUpstreams([{ ...LOCAL, ...change }]))).to.include(
        `upstreams[0].${expected}`,
      );
    });

  it('rejects two upstreams for one model on a node', () => {
    expect(messageOf(() => readUpstreams([LOCAL, LOCAL]))).to.include('already has an upstream');
  });

  it('reads YAML and JSON as editors save them', () => {
    const yaml = `upstreams:\r\n  - model: chat\r\n    url: ${LOCAL.url}\r\n    apiKeyFile: key.txt\r\n`;
    const json = JSON.stringify([{ ...LOCAL, apiKeyFile: 'key.txt' }], null, '\t');
    for (const content of [yaml, `\ufeff${yaml}`, Buffer.from(`\ufeff${yaml}`, 'utf16le'), json])
      expect(readUpstreamsFile(save(content))[0]).to.include({
        ...LOCAL,
        apiKeyFile: join(folder, 'key.txt'),
      });
  });

  it('reads the examples in the documentation', () => {
    const page = ['guides/models.md', 'reference/upstreams.md']
      .map((name) => readFileSync(new URL(`../../../docs/${name}`, import.meta.url), 'utf8'))
      .join('\n');
    const examples = [...page.matchAll(/^```yml\n([^]*?)^```$/gm)];
    expect(examples.map(([, text]) => readUpstreamsFile(save(text))[0].server)).to.deep.equal([
      'generic',
      'vllm',
    ]);
  });

  it('names the file and the cause when it cannot read it, without quoting it', () => {
    const read = (content: string | Buffer) => messageOf(() => readUpstreamsFile(save(content)));
    expect(read(`upstreams:\n  - model: a\n\tapiKey: ${SECRET}\n`)).to.match(
      /upstreams\.yaml:3: invalid YAML/,
    );
    expect(read(`upstreams: *${SECRET}`)).to.include('alias');
    expect(read('')).to.include('expected only the key "upstreams"');
    expect(read(Buffer.from('# café', 'latin1'))).to.include('save it as UTF-8');
    expect(read('#'.repeat(2 ** 20 + 1))).to.include('larger than 1 MiB');
    expect(messageOf(() => readUpstreamsFile(join(folder, 'absent')))).to.include('no such file');
  });

  it('reads the API key from the environment or a file', () => {
    const keyOf = (more: object) => readApiKey(readUpstreams([{ ...LOCAL, ...more }])[0]);
    expect(keyOf({})).to.equal(undefined);
    expect(keyOf({ apiKeyFile: save(`\ufeff${SECRET}\r\n`, 'key') })).to.equal(SECRET);
    expect(messageOf(() => keyOf({ apiKeyFile: save(`${SECRET}\nmore`, 'key') }))).to.include(
      'only the API key',
    );
    expect(messageOf(() => keyOf({ apiKeyFile: SECRET }))).to.include('cannot read apiKeyFile');
    expect(messageOf(() => keyOf({ apiKeyEnv: 'WATERSHED_UNSET_KEY' }))).to.include(
      'WATERSHED_UNSET_KEY is not set',
    );
  });

  describe('assignment to nodes', () => {
    const hosts = [
      { name: 'fr/a', models: ['chat'] },
      { name: 'de/b', models: ['chat', 'other'] },
      { name: 'de/gateway', models: [] },
    ];
    const assign = (...entries: object[]) =>
      assignUpstreams(readUpstreamsFile(save(JSON.stringify(entries))), hosts);

    it('applies an entry to every node with the model, unless another entry names the node', () => {
      const regions = (...entries: object[]) =>
        [...assign(...entries).values()].map((all) => all.map(({ region }) => region));
      expect(regions(LOCAL)).to.deep.equal([[undefined], [undefined], []]);
      expect(regions({ ...LOCAL, nodes: ['de/b'] })).to.deep.equal([[], [undefined], []]);
      expect(regions(LOCAL, { ...LOCAL, nodes: ['fr/a'], region: 'asia' })).to.deep.equal([
        ['asia'],
        [undefined],
        [],
      ]);
    });

    it('returns what a node accepts as its stored configuration', () => {
      const stored = assign({ ...LOCAL, nodes: ['fr/a'] }).get('fr/a');
      expect(readUpstreams(stored)).to.have.length(1).and.deep.equal(stored);
    });

    it('rejects entries that match nothing or conflict', () => {
      const error = (...entries: object[]) => messageOf(() => assign(...entries));
      expect(error({ ...LOCAL, model: 'cat' })).to.include(
        'no node has cat installed; installed models: chat, other',
      );
      expect(error({ ...LOCAL, nodes: ['fr/z'] })).to.include(
        'there is no node fr/z; nodes with chat: fr/a, de/b',
      );
      expect(error({ ...LOCAL, nodes: ['de/gateway'] })).to.include('does not have the model');
      expect(error(LOCAL, LOCAL)).to.include('upstreams[1]: fr/a already has an upstream');
      expect(error(LOCAL, { ...LOCAL, nodes: ['fr/a', 'de/b'] })).to.include(
        'upstreams[0]: other entries name every node',
      );
    });
  });
});
