/** `watershed ask` with a language model in a cluster that has a tariff. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { openIdentity } from '../../../live/base/identity.ts';
import { GatewayCalls } from '../../../live/client/gateway-calls.ts';
import { askStreamed } from '../../../live/client/streamed-answer.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { CHAT, chatTokens, ENDLESS, MODEL_FILES, waitUntilServed } from '../support/chat-pilot.ts';
import {
  expectReplays,
  makeFolder,
  pilotNode,
  pilotOf,
  refusalOf,
  removeFolder,
  until,
  type Json,
} from '../support/pilot.ts';
import { runCommandLine } from '../support/terminal.ts';

const CLI = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));
const WORKER = 'france/worker';
const QUESTION = 'Where does the water go?';
const LONG = 3_900;

describe('billing of generated text', function () {
  this.timeout(120_000);
  const folder = makeFolder();
  const ann = openIdentity(join(folder, 'ann'));
  const seen = new Set<string>();
  let federation: Federation;

  before(async () => {
    const nodes = [
      pilotNode('france/one', 'eu/fr', ['gateway', 'index']),
      pilotNode('france/two', 'eu/fr', ['gateway']),
      pilotNode(WORKER, 'eu/fr', ['compute'], [CHAT]),
    ];
    federation = await startFederation(pilotOf(nodes), { folder, modelFiles: { [CHAT]: MODEL_FILES[CHAT] } });
    for (const url of federation.gatewayUrls) await waitUntilServed(url, CHAT);
    for (const line of [
      'ledger tariff --fixed 1EUR --lifeline 20 --block 1EUR',
      `ledger subscribe ${ann.id} --prepaid 0`,
    ]) {
      const { code, output } = await runCommandLine(`${line} --federation ~`, folder);
      expect(code, output).to.equal(0);
    }
    for (const url of federation.gatewayUrls) {
      const isOpen = async () =>
        (await runCommandLine(`account --owner ~/ann --federation ${url}`, folder)).code === 0;
      expect(await until(isOpen, 30_000)).to.equal(true);
    }
  });
  after(async () => {
    await federation?.stop();
    if (federation !== undefined) expectReplays(federation);
    removeFolder(folder);
  });

  /** Starts the command. `started` resolves when it has printed its first text. */
  function startAsk(text: string, maxTokens: number, ...more: string[]) {
    const options = [
      '--model',
      CHAT,
      '--max-tokens',
      `${maxTokens}`,
      '--federation',
      federation.gatewayUrls[0]!,
      ...more,
    ];
    const child = spawn(process.execPath, [CLI, 'ask', text, ...options], { cwd: folder });
    const output = { stdout: '', stderr: '' };
    for (const name of ['stdout', 'stderr'] as const)
      child[name].setEncoding('utf8').on('data', (data) => (output[name] += data));
    const ended = once(child, 'close').then(([code]) => ({ code, ...output }));
    return { child, ended, started: Promise.race([once(child.stdout, 'data'), ended]) };
  }

  /** The usage records that the first gateway has stored since the last call. */
  async function newRecords(): Promise<Json[]> {
    const call = { method: 'GET', path: '/v1/receipts', patienceMs: 5_000 } as const;
    const body = await new GatewayCalls(ann, [federation.gatewayUrls[0]!]).ask(call);
    const records: Json[] = JSON.parse(Buffer.from(body).toString()).receipts.filter(
      ({ id }: Json) => !seen.has(id),
    );
    for (const { id } of records) seen.add(id);
    return records;
  }

  function post(url: string, key: string, body: object) {
    const call = {
      method: 'POST',
      path: '/v1/ask',
      key,
      patienceMs: 30_000,
      body: Buffer.from(JSON.stringify(body)),
    } as const;
    return askStreamed(new GatewayCalls(ann, [url]), call, () => undefined);
  }

  it('R7.1-2: prints the text, and bills the tokenizer’s count', async () => {
    const { code, stdout, stderr } = await startAsk(ENDLESS, 300, '--owner', 'ann').ended;
    expect(code, stderr).to.equal(0);
    expect(stderr)
      .to.contain(`${chatTokens(ENDLESS) + 300} tokens, computed in france`)
      .and.to.contain('--max-tokens');
    const counts = (await newRecords()).map((record) => [record['contextTokens'], record['generatedTokens']]);
    expect(counts).to.deep.equal([[chatTokens(ENDLESS), 300]]);
    const anonymous = await startAsk(ENDLESS, 300, '--json').ended;
    expect(JSON.parse(anonymous.stdout).text.trimEnd()).to.equal(stdout.trimEnd());
    expect(anonymous.stderr).to.contain('no receipt');
  });

  it('R5.3-6: bills the tokens generated until Ctrl-C, once', async () => {
    const { child, started, ended } = startAsk(ENDLESS, LONG, '--owner', 'ann');
    await started;
    child.kill('SIGINT');
    await ended;
    const records: Json[] = [];
    await until(async () => records.push(...(await newRecords())) > 0, 10_000);
    expect(records).to.have.length(1);
    expect(records[0]!['generatedTokens']).to.be.within(1, LONG - 1);
  });

  it('R5.3-7: does not bill an overlong prompt', async () => {
    const { code, stderr } = await startAsk('water '.repeat(10_000), 10, '--owner', 'ann').ended;
    expect([code, stderr.split(':')[0]]).to.deep.equal([1, 'INVALID_REQUEST']);
    expect(await newRecords()).to.deep.equal([]);
  });

  it('R2-7: bills a retry once, also through another gateway', async () => {
    const body = { model: CHAT, text: QUESTION, maxTokens: 8, untilMs: Date.now() + 50_000 };
    const ids = new Set();
    for (const url of [...federation.gatewayUrls, federation.gatewayUrls[0]!])
      ids.add(((await post(url, 'retried', body))['receipt'] as Json)['id']);
    expect(ids.size).to.equal(1);
    expect(await newRecords()).to.have.length(1);
  });

  it('R2-7: bills a retry once without `untilMs`', async () => {
    // Stay within one of the periods that such ids contain. The core's tests cover their boundaries.
    const periodMs = 15 * 60_000;
    await until(() => Date.now() % periodMs < periodMs - 10_000, 15_000);
    const body = { model: CHAT, text: QUESTION, maxTokens: 8 };
    const ids = new Set();
    for (const url of federation.gatewayUrls)
      ids.add(((await post(url, 'timeless', body))['receipt'] as Json)['id']);
    expect(ids.size).to.equal(1);
    expect(await newRecords()).to.have.length(1);
  });

  it('R5.3-5: refuses the key of a stream that has begun', async () => {
    const body = { model: CHAT, text: ENDLESS, maxTokens: 300, stream: true, untilMs: Date.now() + 50_000 };
    await post(federation.gatewayUrls[0]!, 'streamed', body);
    expect((await refusalOf(post(federation.gatewayUrls[0]!, 'streamed', body))).code).to.equal(
      'INVALID_REQUEST',
    );
    expect(await newRecords()).to.have.length(1);
  });

  it('R5.3-6: fails, and bills nothing, if the compute node dies in mid-stream', async () => {
    const { started, ended } = startAsk(ENDLESS, LONG, '--owner', 'ann');
    await started;
    await federation.kill(WORKER);
    const { code, stdout, stderr } = await ended;
    expect([code, stderr.split(':')[0]]).to.deep.equal([76, 'UNKNOWN_OUTCOME']);
    expect(stdout).not.to.equal('');
    expect(await newRecords()).to.deep.equal([]);
  });
});
