import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import OpenAI from 'openai';
import { parse, stringify } from 'yaml';
import { eventually, Hosts, must, type Host } from '../hosts.ts';
import type { Json } from '../support/pilot.ts';
import { ScriptedServer } from '../upstream/scripted-server.ts';

const BYTES_PER_MS = 1_000;

async function* throttle(parts: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  for await (const part of parts) yield await sleep(part.length / BYTES_PER_MS, part);
}

describe('nodes with 8 Mbit/s between them', function () {
  this.timeout(120_000);
  let hosts: Hosts, upstream: ScriptedServer;
  before(async () => ([hosts, upstream] = [new Hosts(), await ScriptedServer.start()]));
  after(() => Promise.all([hosts.close(), upstream.stop()]));

  /** Creates a node that advertises the address of a slow proxy. */
  async function initBehindProxy(
    name: string,
    roles: string,
    change: (settings: Json) => object,
  ): Promise<Host> {
    const host = await hosts.init(name, roles);
    const proxy = createServer((outer) => {
      const inner = connect(host.ports.peers, '127.0.0.1');
      pipeline(outer, throttle, inner, () => outer.destroy());
      pipeline(inner, throttle, outer, () => inner.destroy());
    }).unref();
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    const path = join(host.folder, 'node.yaml');
    const settings = parse(readFileSync(path, 'utf8'));
    const address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    writeFileSync(path, stringify({ ...settings, address, listen: settings.address, ...change(settings) }));
    return host;
  }

  it('transfer a photo that takes longer than the timeout for a silent node', async () => {
    const front = await initBehindProxy('front', 'gateway,index', ({ users }) => ({
      models: { eye: 'remote' },
      users: { ...users, plainHttp: true },
    }));
    const worker = await initBehindProxy('worker', 'compute', () => ({
      upstreams: [{ model: 'eye', url: upstream.url }],
    }));
    const { keys } = await hosts.form('france', [front, worker]);
    const url = `http://127.0.0.1:${front.ports.users}`;
    const { out } = await eventually('a key', () =>
      must('key', 'create', 'k', '--rate', '1000', '--owner', keys[0], '--gateway', url),
    );
    const client = new OpenAI({ baseURL: `${url}/openai/v1`, apiKey: out.trim(), maxRetries: 0 });
    await eventually('the model', () => client.responses.create({ model: 'eye', input: 'Ready?' }));
    const photo = `data:image/jpeg;base64,${'A'.repeat(5e6)}`;
    const content = [{ type: 'image_url' as const, image_url: { url: photo } }];
    await client.chat.completions.create({ model: 'eye', messages: [{ role: 'user', content }] });
    expect(upstream.requests.at(-1)!.body.messages[0].content[0].image_url.url === photo).to.equal(true);
  });
});
