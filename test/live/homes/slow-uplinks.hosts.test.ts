/** The small version of test/docs/home-networks-guide.test.ts. No node limits its upload rate, so the links are full. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { freePort } from '../../support/free-port.ts';
import { DEFAULT_PERIODS, eventually, Hosts, must } from '../hosts.ts';
import { chat, chatDuring, errorsOf } from './chats.ts';
import { CHAT_MODEL, damageChunks, hashChunks, hashFiles, writeModel, writePhotos } from './files.ts';
import { SlowLink, startProxy } from './slow-proxy.ts';

const PHOTO_BYTES = 4e6;
const MODEL_BYTES = 5e6;
const PATIENCE_MS = 180_000;

describe('a server and two home machines that share a 5 Mbit/s uplink', function () {
  this.timeout(600_000);
  let hosts: Hosts;
  before(() => (hosts = new Hosts()));
  after(() => hosts.close());

  async function initBehindProxy(
    name: string,
    roles: string,
    links: Parameters<typeof startProxy>[1],
    ...more: string[]
  ) {
    const port = await freePort();
    return hosts.init(
      name,
      roles,
      '--address',
      await startProxy(port, links),
      '--listen',
      `127.0.0.1:${port}`,
      ...more,
    );
  }

  it('answer every chat while photos are uploaded, a model is copied and a replica is repaired', async () => {
    const at = (path: string): string => join(hosts.root, path);
    const homeUplink = new SlowLink();
    const memberUplink = new SlowLink();
    const roles = 'gateway,index,compute,pod-host';
    const server = await initBehindProxy(
      'server',
      roles,
      { inward: homeUplink },
      '--model',
      'town/chat=remote',
    );
    const cellar = await initBehindProxy('cellar', 'pod-host', { outward: homeUplink });
    const desktop = await hosts.init(
      'desktop',
      'compute',
      '--address',
      'none',
      '--model',
      `town/chat=${CHAT_MODEL}`,
    );
    const { keys } = await hosts.form('town', [server, cellar, desktop], { set: DEFAULT_PERIODS });
    const proxy = await startProxy(server.ports.users, { inward: memberUplink });
    const env = {
      ...process.env,
      WATERSHED_GATEWAY: `https://${proxy}`,
      WATERSHED_CA: server.ca,
      WATERSHED_KEY: keys[0],
      WATERSHED_OWNER: keys[0],
    };
    const run = (line: string) =>
      promisify(execFile)(process.execPath, [server.program, ...line.split(' ')], { cwd: hosts.root, env });
    const until = <T>(what: string, check: () => T | Promise<T>) => eventually(what, check, PATIENCE_MS);

    const { out } = await until('an API key', () =>
      must('key', 'create', 'laptop', '--rate', '1000', '--owner', keys[0], ...server.gateway),
    );
    const apiKey = out.trim();
    server.trust();
    await until('the first answer', async () =>
      expect((await chat(server.url, apiKey)).error).to.equal(null),
    );
    const weights = writeModel(at('model'), MODEL_BYTES);
    await run('model publish model --name town/tuned --node town/desktop --no-test-load');
    writePhotos(at('Photos/old'), [PHOTO_BYTES]);
    await run('pod upload-folder Photos --home eu/fr');
    await until('two replicas', () => expect(hashChunks(server.folder)).to.eql(hashChunks(cellar.folder)));
    writePhotos(at('Photos/new'), [PHOTO_BYTES, PHOTO_BYTES, 1_000]);

    for (const link of [homeUplink, memberUplink]) Object.assign(link, { mbit: 5, bytes: 0 });
    const chunks = damageChunks(server.folder);
    const work = Promise.all([
      run('pod upload-folder Photos --home eu/fr'),
      run('model pull town/tuned --node ./server'),
      run('pod download-folder Photos/old copy/old'),
      until('the repair', () => expect(hashChunks(server.folder)).to.include(chunks)),
    ]);
    const chats = await chatDuring(Promise.allSettled([work]), server.url, apiKey);
    expect(errorsOf(chats), [...errorsOf(chats), hosts.problems()].join('\n')).to.eql([]);
    await work;
    expect(homeUplink.bytes).to.be.above(MODEL_BYTES + PHOTO_BYTES);
    expect(memberUplink.bytes).to.be.above(2 * PHOTO_BYTES);

    await run('pod download-folder Photos copy');
    expect(hashFiles(at('copy'))).to.eql(hashFiles(at('Photos')));
    await until('the unpacked model', () =>
      expect(Object.values(hashFiles(server.folder))).to.include(weights),
    );
  });
});
