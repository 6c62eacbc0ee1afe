/** Signed inference requests to a live federation: retries, late requests and the choice of gateway. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { expect } from 'chai';
import { hashBytes, openIdentity } from '../../../live/base/identity.ts';
import { authorize } from '../../../live/base/signed-request.ts';
import { readCard } from '../../../live/client/caller.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { itLong } from '../../support/long.ts';
import {
  askUntil,
  makeFolder,
  metricsWhen,
  pilotNode,
  pilotOf,
  readMetric,
  removeFolder,
  until,
  type Json,
} from '../support/pilot.ts';
import { runCommandLine } from '../support/terminal.ts';
import { PROTOCOL } from '../../../core/node/version.ts';

describe('a signed inference request', function () {
  this.timeout(90_000);
  const folder = makeFolder();
  const ann = openIdentity(join(folder, 'ann'));
  let federation: Federation | undefined;
  let output = '';

  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  /**
   * Starts three gateways in France, where Ann has an account, and one in Brazil. This is not a hook, because
   * a hook would also run when long tests are skipped.
   */
  async function gateways(): Promise<readonly string[]> {
    if (federation !== undefined) return federation.gatewayUrls;
    const pilot = pilotOf([
      pilotNode('france/one', 'eu/fr', ['gateway', 'index']),
      pilotNode('france/two', 'eu/fr', ['gateway', 'index']),
      pilotNode('france/three', 'eu/fr', ['gateway', 'index', 'compute'], ['near']),
      pilotNode('brazil/one', 'sa/br', ['gateway', 'index', 'compute'], ['far']),
    ]);
    federation = await startFederation(pilot, { folder });
    await metricsWhen(federation.nodes.slice(0, 3), 'directory_size', (size) => size[''] === 3, 20_000);
    await type(`ledger tariff --fixed 3EUR --block 0.004EUR --federation ~`);
    await type(`ledger subscribe ${ann.id} --federation ~`);
    for (const url of federation.gatewayUrls.slice(0, 3)) {
      await askUntil(url, { model: 'near', text: 'Ready?' }, ({ status }) => status === 200);
      await until(async () => 'receipt' in (await ask(url, randomUUID(), { text: 'Open?' })), 20_000);
    }
    return federation.gatewayUrls;
  }

  async function restart(): Promise<void> {
    await federation!.kill('france/one');
    await federation!.restart('france/one');
    await askUntil(
      federation!.gatewayUrls[0]!,
      { model: 'near', text: 'Back?' },
      ({ status }) => status === 200,
    );
  }

  /** Runs `watershed LINE`, with `~` standing for the test folder. Returns the exit code. */
  async function type(line: string): Promise<number> {
    const ran = await runCommandLine(line, folder);
    output = ran.output;
    return ran.code;
  }

  /** Sends one request as Ann. The body follows the headers after `slowMs`. */
  async function ask(url: string, key: string, question: object, slowMs = 0): Promise<Json> {
    const body = JSON.stringify({ model: 'near', ...question });
    const { id: gateway } = await readCard(url);
    const terms = { method: 'POST', target: '/v1/ask', gateway, key, untilMs: Date.now() + 60_000 };
    const authorization = authorize(ann, { ...terms, bodyHash: hashBytes(body) });
    const headers = { authorization, 'idempotency-key': key, 'content-length': body.length };
    return new Promise((resolve, reject) => {
      const sent = request(`${url}/v1/ask`, { method: 'POST', headers, agent: false }, (reply) =>
        resolve(json(reply) as Promise<Json>),
      );
      sent.on('error', reject).flushHeaders();
      setTimeout(() => sent.end(body), slowMs);
    });
  }

  it('is not retried at a gateway that would repeat its refusal', async () => {
    let questions = 0;
    const busy = createServer(({ url, method }, reply) => {
      const refusal = { code: method === 'POST' ? 'OVERLOADED' : 'ELSEWHERE', definite: true, detail: '' };
      if (url === '/v1/node')
        return void reply.end(JSON.stringify({ protocol: PROTOCOL, manifest: { id: ann.id } }));
      if (method === 'POST') questions++;
      reply.writeHead(503).end(JSON.stringify(refusal));
    });
    await once(busy.listen(0, '127.0.0.1'), 'listening');
    const { port } = busy.address() as AddressInfo;
    const code = await type(`ask Now? --model near --owner ~/ann --federation 127.0.0.1:${port}`);
    busy.close();
    expect([code, questions], output).to.deep.equal([75, 1]);
  });

  it('`bill --receipts` suggests --export when given the receipt log in the key folder', async () => {
    expect(await type('bill --receipts ~/ann/receipts-0123abcd.jsonl')).to.equal(64);
    expect(output).to.contain('--export');
  });

  itLong('returns the billed answer to a retry that arrives after the deadline', async () => {
    const [url] = await gateways();
    const question = { text: 'In time?', deadlineMs: 1_500 };
    const { answer } = await ask(url!, 'late', question);
    const late = await ask(url!, 'late', question, 1_700);
    expect(late['code']).to.equal(undefined);
    expect(late['answer']).to.deep.equal(answer);
  });

  itLong('never gets the answer of a different request with the same idempotency key', async () => {
    const [one] = await gateways();
    const first = await ask(one!, 'used twice', { text: 'Where does the water go?' });
    // The gateway forgets the key, and the compute node still has the answer.
    await restart();
    const second = await ask(one!, 'used twice', { text: 'Why?' });
    expect(second['tokens']).to.include({ context: 4 });
    expect(second['answer']).not.to.deep.equal(first['answer']);
  });

  itLong('has its receipt saved even if the gateway does not store the account', async () => {
    for (const url of (await gateways()).slice(0, 3)) {
      expect(await type(`ask Where? --model near --owner ~/ann --federation ${url}`), output).to.equal(0);
      expect(output).to.contain('The receipt is saved with your key');
    }
    await type('receipts --owner ~/ann --federation ~');
    expect(output).to.contain('You have 3 receipts');
  });

  itLong('is sent abroad only with --region if the user has no account', async () => {
    const brazil = (await gateways())[3]!;
    openIdentity(join(folder, 'ben'));
    const line = 'ask Secret --model far --owner ~/ben --federation ~';
    for (const more of [' --region eu', '']) await type(`${line}${more}`);
    expect(new Set(Object.values(await readMetric(brazil, 'questions_total')))).to.deep.equal(new Set([0]));
    const france = (await gateways())[0]!;
    const before = await readMetric(france, 'questions_total');
    expect(await type(`${line} --region sa`), output).to.equal(0);
    expect(await readMetric(france, 'questions_total')).to.deep.equal(before);
  });

  itLong('gets the same receipt on a retry, at any gateway and after a restart', async () => {
    const [one, two] = await gateways();
    const question = { text: 'Once?', untilMs: Date.now() + 60_000 };
    const useAt = async (url: string): Promise<unknown> => (await ask(url, 'again', question))['receipt']?.id;
    const use = await useAt(one!);
    expect(use).to.be.a('string');
    expect(await useAt(two!), 'another gateway').to.equal(use);
    expect(await useAt(one!), 'the same gateway').to.equal(use);
    await restart();
    expect(await useAt(one!), 'after a restart').to.equal(use);
  });
});
