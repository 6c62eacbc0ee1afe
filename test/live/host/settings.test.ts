import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { pino } from 'pino';
import { addressOf, listenerOf } from '../../../live/folder/node-config.ts';
import { parseSettings, readSettings, SettingsError } from '../../../live/folder/settings.ts';
import { loadCertificate } from '../../../live/http/access/user-certificate.ts';
import { usersSchema } from '../../../live/node/users-config.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';
import { runCommandLine } from '../support/terminal.ts';

const GATEWAY = 'name: a\nroles: [gateway]\nregion: eu/fr\naddress: a.example.org\n';

describe('node init and node.yaml', function () {
  this.timeout(30_000);
  const folder = makeFolder();
  after(() => removeFolder(folder));

  it('creates a private folder whose settings have the default ports', async () => {
    const line = 'node init ~/a --name a --region eu/fr --address A.example.org --model acme/e=built-in';
    expect((await runCommandLine(line, folder)).code).to.equal(0);
    expect(statSync(join(folder, 'a')).mode & 0o777).to.equal(0o700);
    const settings = readSettings(join(folder, 'a'));
    expect(addressOf(settings)).to.equal('https://a.example.org:7400');
    const hasIpv6 = Object.values(networkInterfaces())
      .flat()
      .some((one) => one?.family === 'IPv6');
    expect(listenerOf(settings)?.host).to.be.oneOf(hasIpv6 ? ['::'] : ['::', '0.0.0.0']);
    const address = { host: '192.0.2.1', port: 7400 };
    expect(listenerOf({ ...settings, address })).to.deep.equal({ host: '0.0.0.0', port: 7400 });
    expect(settings.users).to.deep.equal({ host: '0.0.0.0', port: 7443, hostnames: ['a.example.org'] });
    expect(settings.metrics).to.deep.equal({ host: '127.0.0.1', port: 7490 });
    expect(settings.models).to.deep.equal({ 'acme/e': { source: 'built-in', memory: 0 } });
    const key = readFileSync(join(folder, 'a', 'key.pem'), 'utf8');
    expect((await runCommandLine(line, folder)).output).to.contain('already exists');
    expect(readFileSync(join(folder, 'a', 'key.pem'), 'utf8')).to.equal(key);
  });

  it('writes examples that are valid once they are uncommented', async () => {
    await runCommandLine(
      'node init ~/b --name 007 --region eu/fr --address [2001:db8::1]:1 --roles gateway',
      folder,
    );
    const text = readFileSync(join(folder, 'b', 'node.yaml'), 'utf8')
      .replace('[gateway]', '[gateway, compute, pod-host]')
      .replace(/^# (?=\w+:( |$)|  )/gm, '')
      .replace(/^ {2}# (?=acme)/gm, '  ');
    const settings = parseSettings(text, '/srv/b');
    expect(settings).to.include({ name: '007', drainTimeout: 600e6 });
    expect(addressOf(settings)).to.equal('https://[2001:db8::1]:1');
    expect(Object.keys(settings.models)).to.have.length(5);
    expect(settings.upstreams[0]!.apiKeyFile).to.equal('/srv/b/upstream.key');
  });

  it('names a certificate and a model server, and keeps the defaults of both', async () => {
    const { file } = loadCertificate(folder, usersSchema.parse({}), pino({ enabled: false }));
    const flags = [
      '--region eu/fr --address a.org --certificate ~/users-cert.pem --certificate-key ~/users-key.pem',
      '--model a/chat=http://127.0.0.1:11434/v1 a/embed=built-in --upstream-model qwen3:8b',
    ];
    expect((await runCommandLine(`node init ~/c ${flags.join(' ')}`, folder)).code).to.equal(0);
    const { users, models, upstreams } = readSettings(join(folder, 'c'));
    expect(users).to.include({ certificateFile: file, keyFile: join(folder, 'users-key.pem') });
    expect(Object.keys(models)).to.deep.equal(['a/embed']);
    expect(upstreams).to.deep.equal([
      {
        model: 'a/chat',
        url: 'http://127.0.0.1:11434/v1',
        upstreamModel: 'qwen3:8b',
        type: 'chat',
        server: 'generic',
        mayReceivePods: false,
      },
    ]);
  });

  for (const [flags, expected] of [
    ['--region EU/FR --address a.org', 'did you mean "eu/fr"'],
    ['--region eu/fr --address 7400', '--address 7400: expected HOST'],
    ['--region eu/fr --address 0.0.0.0', 'at which other nodes reach this one'],
    ['--region eu/fr --address none --roles gateway', 'only a compute node can have no address'],
    ['--region eu/fr --address a.org --roles gatway', 'did you mean "gateway"'],
    ['--region eu/fr --address a.org --roles compute --member-page', 'add gateway to --roles'],
    ['--region eu/fr --address a.org --users none --default-regions eu', 'no effect with --users none'],
    ['--region eu/fr --address a.org --pod-storage 10G', 'did you mean "10GB"'],
    ['--region eu/fr --address a.org --admin watershed-operator:abc', 'the whole line that'],
    ['--region eu/fr --address a.org --certificate c.pem', 'give both'],
    ['--region eu/fr --address a.org --certificate ~/no --certificate-key ~/no', 'check --certificate'],
    ['--region eu/fr --address none --certificate c --certificate-key k', 'without a user port'],
    ['--region eu/fr --address a.org --upstream-model m', 'exactly one --model NAME=URL'],
    ['--region eu/fr --address a.org --model a/b=http://192.0.2.1/v1', 'needs https'],
    ['--region eu/fr --address a.org --roles index --model a/b=http://localhost/v1', 'upstreams has no'],
  ])
    it(`refuses ${flags} and creates nothing`, async () => {
      const { code, output } = await runCommandLine(`node init ~/bad ${flags}`, folder);
      expect([code, existsSync(join(folder, 'bad'))]).to.deep.equal([64, false]);
      expect(output).to.contain(expected);
    });

  for (const [lines, expected] of [
    ['users:\n  prot: 1', /:6:3: unknown key "prot".*did you mean "port"/s],
    ['users:\n  port: 99999', /:6:9: port is 99999; expected at most 65535/],
    ['users:\n  keyFile: k', /:6:12: keyFile is "k"; set both/],
    ['users:\n\tport: 1', /:6:1: a tab/],
    ['metrics: { port: 7400 }', /:5:\d+: port 7400 is also used by address/],
    ['podStorage: { size: 1GB }', /:5:1: podStorage has no effect/],
    ['models:\n  a/b: ./model.onnx', /:6:8: only a compute node runs models/],
    ['region: eu/de', /:5:1: the key "region" appears twice/],
    ['drainTimeout: 30', /:5:15: .*did you mean .*"30s"/s],
  ] as const)
    it(`locates the mistake in ${JSON.stringify(lines)}`, () => {
      expect(() => parseSettings(`${GATEWAY}${lines}\n`, '.')).to.throw(SettingsError, expected);
    });

  it('does not repeat an API key in an error', () => {
    const text = `${GATEWAY}upstreams:\n  - { model: a, url: "http://127.0.0.1/v1", apiKey: sk-secret }\n`;
    expect(() => parseSettings(text, '.')).to.throw(/^(?!.*sk-secret).*:6:\d+: .*use apiKeyEnv/s);
  });

  it('reads a file that Windows saved, with spaces from a web page', () => {
    const text = `\ufeff${GATEWAY.replaceAll(': ', ':\u00a0').replaceAll('\n', '\r\n')}`;
    writeFileSync(join(folder, 'node.yaml'), Buffer.from(text, 'utf16le'));
    expect(readSettings(folder)).to.deep.equal(parseSettings(GATEWAY, folder));
  });
});
