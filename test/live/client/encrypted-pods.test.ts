import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { AGENT_USE } from '../../../core/schema/consent-documents.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { openIdentity } from '../../../live/base/identity.ts';
import { PodOwner, GatewayRefused } from '../../../live/client/pod-owner.ts';
import {
  expectReplays,
  makeFolder,
  metricsWhen,
  pilotNode,
  pilotOf,
  removeFolder,
} from '../support/pilot.ts';
import { AT_HOME } from '../../support/pods.ts';
import { PodAgents } from '../../../live/client/pod-agents.ts';
import { eventually } from '../hosts.ts';

const MODEL = 'watershed/hashed-ngrams-v1';
const HOSTS = ['france/paris', 'france/lyon', 'france/nantes'];
const SEALED = { ...AT_HOME, encryptionRequired: true };

describe('encrypted pods on live hosts', function () {
  this.timeout(60_000);
  const folder = makeFolder();
  let federation: Federation;
  let ann: PodOwner;
  const bytes = Buffer.from('What I would not even tell the river.');

  before(async () => {
    const pilot = pilotOf([
      pilotNode('france/front', 'eu/fr', ['gateway']),
      ...HOSTS.map((name) => pilotNode(name, 'eu/fr', ['gateway', 'pod-host', 'index'])),
      pilotNode('france/thinker', 'eu/fr', ['compute'], [MODEL]),
    ]);
    federation = await startFederation(pilot, { folder });
    await metricsWhen(federation.nodes, 'members', ({ alive }) => alive === 5, 20_000);
    ann = ownerAt('france/front');
  });

  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  function ownerAt(...gateways: string[]): PodOwner {
    const urls = gateways.map((name) => federation.nodes.find((node) => node.name === name)!.url);
    return new PodOwner(openIdentity(join(folder, 'people', 'ann')), urls);
  }

  /** Returns the files in the federation's folder that contain these bytes. */
  function filesWith(wanted: Uint8Array): string[] {
    return (readdirSync(folder, { recursive: true }) as string[])
      .filter((name) => !name.startsWith('people') && existsSync(join(folder, name)))
      .filter(
        (name) =>
          statSync(join(folder, name)).isFile() &&
          readFileSync(join(folder, name)).includes(Buffer.from(wanted)),
      );
  }

  const keyFiles = (): string[] =>
    (readdirSync(folder, { recursive: true }) as string[]).filter((name) => /keys\/[0-9a-f]{64}-/.test(name));

  it('R6.1-4: are accessible through any authorised gateway, and are encrypted on every disk', async () => {
    const policy = ann.signPolicy(1, 1, 'eu/fr', SEALED);
    await ann.setPolicy(policy);
    const written = await ann.write(policy, bytes);
    expect(written.isFragile).to.equal(false);
    for (const gateway of ['france/front', HOSTS[1]]) {
      const { versions } = await ownerAt(gateway).read(1);
      expect(versions.map((version) => Buffer.from(version.bytes).toString())).to.deep.equal([
        bytes.toString(),
      ]);
    }
    expect(filesWith(bytes)).to.deep.equal([]);
    const names = keyFiles();
    expect(names.length).to.be.at.least(2);
    expect(names.join()).not.to.match(/france.front/);
    for (const name of names) expect(statSync(join(folder, name)).mode & 0o777).to.equal(0o600);
  });

  /** Runs an agent of one step, and returns its results. */
  async function think(text: string, pods: number[]): Promise<unknown> {
    const agents = new PodAgents(ann, [federation.nodes[0]!.url]);
    const steps = [{ model: MODEL, text, pods }];
    const order = { proposal: 'Advise me', steps, understood: true, authorise: 'execute' };
    const { agent } = await agents.begin(order);
    return eventually('the result', async () => {
      const { state, results } = await agents.look(agent);
      expect(state).to.equal('done');
      return results;
    });
  }

  it("R6.1-4, R6.2-4: are passed to a model with the owner's consent, and never stored in plaintext", async () => {
    const given = await think('What should I do?', [1]);
    expect(given).not.to.deep.equal(await think('What should I do?', []));
    expect(filesWith(bytes)).to.deep.equal([]);
    // The model gives the same answer whether the text is in the pod or in the prompt.
    expect(given).to.deep.equal(await think(`${bytes.toString()}\nWhat should I do?`, []));
    expect(keyFiles().join()).not.to.match(/france.thinker/);
    const { receipts } = await ann.say(1, {});
    expect(receipts.map(({ use }) => use)).to.deep.equal([AGENT_USE]);
  });

  it('R6.2-2: leave no key and cannot be read after a certified deletion', async () => {
    const keys = keyFiles().map((name) => readFileSync(join(folder, name)));
    let state = await ann.remove(1);
    for (let i = 0; i < 5 && !state.isCertified; i++) state = await ann.remove(1);
    expect(state.isCertified, state.missing.join()).to.equal(true);
    expect(keyFiles()).to.deep.equal([]);
    for (const key of keys) expect(filesWith(key)).to.deep.equal([]);
    const error = await ann.read(1).then(
      () => null,
      (refused: unknown) => refused,
    );
    expect(error).to.be.instanceOf(GatewayRefused);
  });

  it('leave journals that replay with identical outputs', async () => {
    await federation.stop();
    expectReplays(federation);
  });
});
