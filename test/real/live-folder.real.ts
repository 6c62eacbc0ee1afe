/** Starts this release on a folder that `watershed live` of the previous release has written. */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { readGatewayUrls } from '../../live/pilot/federation-file.ts';
import { CURRENT, RELEASE_0_2, type Release } from '../compat/release.ts';
import { eventually } from '../live/hosts.ts';
import { askUntil, makeFolder, removeFolder, type Json } from '../live/support/pilot.ts';

const SCENARIO = `
scenario: dated
duration: 3h
include: [regions.yaml]
models: { test/far: { memory: 1MB, reads: 1000, writes: 100 } }
templates:
  front: { types: [gateway, index, pod-host], podStorage: 8MB, trust: verified }
  border: { types: [bridge], trust: verified }
  all: { types: [index, bridge, compute], gpuMemory: 1GB, models: [test/far], trust: verified }
clusters:
  france: { region: eu/fr, nodes: { front: 1, border: 1 } }
  japan: { region: asia-pac/japan, exports: [test/far], nodes: { all: 1 } }
peerings:
  - { between: [france, japan], from: 1s, until: 2h }
vouches:
  - { by: france/front-1, for: france/border-1, as: peer, withdrawn: 1h }
`;
const QUESTION = { model: 'test/far', text: 'Where?', regions: ['eu', 'asia-pac'], minTrust: 'verified' };

describe(`a folder of watershed live ${RELEASE_0_2.version}`, function () {
  this.timeout(300_000);
  let cwd: string;
  let first: object;
  const pathOf = (file: string): string => join(cwd, 'live/nodes/france.front-1', file);

  /** Runs the federation until a request has crossed and the pod is read. Returns what an upgrade must not change. */
  async function visit(release: Release, ...commands: string[]): Promise<object> {
    const shell = { cwd, env: { WATERSHED_OWNER: 'owner', WATERSHED_AT: 'live' } };
    const live = release.start(
      `live dated.yaml ${release === CURRENT ? '--federation' : '--dir'} live --port 0`,
      shell,
    );
    try {
      await live.waitFor('Ctrl-C');
      const [url] = readGatewayUrls(join(cwd, 'live'))!;
      const { body } = await askUntil(url!, QUESTION, ({ status }) => status === 200, 60_000);
      expect(body, JSON.stringify(body)).to.include({ servedBy: 'japan/all-1' });
      for (const command of commands) await release.must(command, shell);
      expect((await eventually('the pod', () => release.must('pod read notes', shell))).out).to.equal(
        SCENARIO,
      );
      const { genesis, peerings, vouches } = JSON.parse(
        readFileSync(pathOf('documents.json'), 'utf8'),
      ) as Json;
      return { url, genesis, peerings, vouches };
    } finally {
      await live.stop();
    }
  }

  before(async () => {
    cwd = makeFolder();
    writeFileSync(join(cwd, 'dated.yaml'), SCENARIO);
    first = await visit(RELEASE_0_2, 'pod create notes --home eu/fr', 'pod write notes dated.yaml');
  });
  after(() => removeFolder(cwd));

  it("runs with its earlier documents while the operators' keys are elsewhere", async () => {
    const keys = join(cwd, 'live/operators');
    const safe = join(cwd, 'safe');
    renameSync(keys, safe);
    expect(await visit(CURRENT).finally(() => renameSync(safe, keys))).to.deep.equal(first);
    expect(existsSync(pathOf('cluster.json'))).to.equal(false);
  });

  it('gets a board, and keeps its URL, its pod and the dates of its peering and vouch', async () => {
    expect(await visit(CURRENT)).to.deep.equal(first);
    expect(existsSync(pathOf('cluster.json'))).to.equal(true);
  });
});
