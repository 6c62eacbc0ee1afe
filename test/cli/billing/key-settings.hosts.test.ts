/** The settings of an API key, from a gateway with a self-signed certificate. */
import { execFile } from 'node:child_process';
import { appendFileSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { openIdentity } from '../../../live/base/identity.ts';
import { clientFetch } from '../../../live/base/http-client.ts';
import { ApiKeyClient } from '../../../live/client/api-keys.ts';
import { cli, eventually, Hosts, must, type Host } from '../../live/hosts.ts';
import type { Json } from '../../live/support/pilot.ts';
import { ScriptedServer } from '../../live/upstream/scripted-server.ts';
import { sectionOf, variablesAfter } from '../../support/printed-settings.ts';

const run = promisify(execFile);

/** Each program takes the address, the key and the certificate from its environment. */
const PROGRAMS = {
  'OpenAI libraries': `
    const { default: OpenAI } = await import('openai');
    const messages = [{ role: 'user', content: 'Hi' }];
    const { choices } = await new OpenAI().chat.completions.create({ model: 'a/near', messages });
    console.log(choices[0].message.content);`,
  'Anthropic libraries': `
    const { default: Anthropic } = await import('@anthropic-ai/sdk');
    const messages = [{ role: 'user', content: 'Hi' }];
    const { content } = await new Anthropic().messages.create({ model: 'a/near', max_tokens: 9, messages });
    console.log(content[0].text);`,
};

describe('key settings', function () {
  this.timeout(120_000);
  let hosts: Hosts;
  let host: Host;
  let upstream: ScriptedServer;
  let owner: string;
  let stranger: string;

  const asOwner = (): string[] => ['--owner', owner, ...host.gateway];
  const create = async (...words: string[]): Promise<Json> =>
    JSON.parse((await must('key', 'create', ...words, '--json', ...asOwner())).out);
  const namesOf = ({ models }: Json): string[] => models.map(({ name }: Json) => name);

  before(async () => {
    hosts = new Hosts();
    upstream = await ScriptedServer.start();
    host = await hosts.init('all', 'gateway,index,compute');
    const upstreams = [
      { model: 'a/near', url: upstream.url, context: 20_000 },
      { model: 'a/far', url: upstream.url, region: 'eu/de' },
    ];
    appendFileSync(
      join(host.folder, 'node.yaml'),
      `maxTrust: community\nupstreams: ${JSON.stringify(upstreams)}\n`,
    );
    [owner, stranger] = (await hosts.form('france', [host], { operators: 2, threshold: 2 })).keys;
    host.trust();
    await eventually('a key', () => create('first'));
    await eventually('an answer', () => must('ask', 'Hi', '--model', 'a/near', '--json', ...asOwner()));
  });

  after(() => Promise.all([hosts.close(), upstream.stop()]));

  it('follow a new key on standard error, and let the client libraries answer for a member with an invitation', async () => {
    const invitation = (await must('cluster', 'invite', host.folder, '--client')).out.trim();
    const words = ['key', 'create', 'laptop', '--owner', owner, '--gateway', invitation];
    const { stdout, stderr } = await run(process.execPath, [host.program, ...words]);
    expect(stdout).to.match(/^wsk_\w+\n$/);
    expect(stderr).not.to.include(stdout.trim());
    for (const [name, program] of Object.entries(PROGRAMS)) {
      const commands = `${sectionOf(stderr, 'All applications')}\n${sectionOf(stderr, name)}`;
      const env = variablesAfter(commands, stdout.trim());
      const answer = await run(process.execPath, ['--input-type=module', '-e', program], { env });
      expect(answer.stdout, name).to.equal('ok\n');
    }
  });

  it("state the model's context, and say which agent needs a larger one", async () => {
    const { out } = await must('key', 'settings', 'first', ...asOwner());
    expect(out).to.include('a/near: context of 20,000 tokens');
    expect(sectionOf(out, 'Codex')).to.include('model_context_window = 20000');
    expect(sectionOf(out, 'Claude Code')).to.match(/32,768 tokens.*a\/near has 20,000/s);
  });

  it('can be printed again without the key, until it is revoked', async () => {
    const { settings } = await create('again');
    const printed = await must('key', 'settings', 'again', '--json', ...asOwner());
    expect(JSON.parse(printed.out)).to.deep.equal(settings);
    const { out } = await must('key', 'settings', 'again', ...asOwner());
    expect(sectionOf(out, 'OpenAI libraries')).to.equal(settings.applications[0].text);
    await must('key', 'revoke', 'again', ...asOwner());
    expect((await cli('key', 'settings', 'again', ...asOwner())).output).to.include(
      'this API key is revoked',
    );
  });

  it("list only the models within the key's regions and trust level, as the key's own requests do", async () => {
    const cases: [string[], string[]][] = [
      [[], ['a/near']],
      [
        ['--region', 'eu'],
        ['a/far', 'a/near'],
      ],
      [['--region', 'sa'], []],
      [['--min-trust', 'verified'], []],
    ];
    for (const [limits, expected] of cases) {
      const { key, settings } = await create('limited', ...limits);
      expect(namesOf(settings), limits.join(' ')).to.deep.equal(expected);
      const headers = { Authorization: `Bearer ${key}` };
      const listed = (await (await clientFetch(`${host.url}/openai/v1/models`, { headers })).json()) as Json;
      expect(listed['data'].map(({ id }: Json) => id)).to.deep.equal(expected);
    }
  });

  it("are refused for another member's key", async () => {
    const { id } = await create('private');
    const client = new ApiKeyClient(openIdentity(stranger), [host.url]);
    expect(await client.readAccess(id).catch(String)).to.include('no API key of yours');
  });

  it("add the gateway's certificate to the public authorities, which SSL_CERT_FILE would replace", async () => {
    const { settings } = await create('trust');
    expect(readFileSync(settings.certificateFile, 'utf8'))
      .to.include(readFileSync(host.ca, 'utf8').trim())
      .and.include(rootCertificates[0]);
  });

  it('do not cost the member a new key if they fail', async () => {
    const file = (await create('before')).settings.certificateFile;
    rmSync(file);
    mkdirSync(file);
    const { code, out, output } = await cli('key', 'create', 'kept', ...asOwner());
    rmSync(file, { recursive: true });
    expect(code).to.equal(0);
    expect(out).to.match(/^wsk_\w+\n$/);
    expect(output).to.include('Cannot show the settings').and.include('watershed key settings');
  });
});
