/** The latency that Watershed adds to an answer from a peered cluster with a price, compared with release 0.6.0. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { median } from '../core/kernel/quantile.ts';
import { exchange, trustCertificates } from '../live/base/http-client.ts';
import { CURRENT, RELEASE_0_6, type Daemon, type Release, type Shell } from '../test/compat/release.ts';
import { eventually } from '../test/live/hosts.ts';
import { ScriptedServer } from '../test/live/upstream/scripted-server.ts';
import { freePort } from '../test/support/free-port.ts';
import { wholeNumber } from './arguments.ts';
import { rounded } from './cpu-time.ts';
import type { BenchmarkResults } from './main.ts';
import { say } from './pods/progress.ts';

const MODEL = 'lab/chat';
/** V8 has optimised the nodes' code after this many chats at each gateway. */
const WARM_UP_CHATS = 1_000;

interface Server {
  /** The base URL of an OpenAI API. */
  readonly url: string;
  readonly apiKey: string;
}

/** Two clusters of one host each. Only `lab` runs the model, and both bill their members. */
interface Pair {
  readonly town: Server;
  readonly lab: Server;
}

export async function measure(args: string[]): Promise<BenchmarkResults> {
  const { values } = parseArgs({ args, options: { chats: { type: 'string', default: '600' } } });
  const chats = wholeNumber('--chats', values.chats, 1, 100_000);
  const root = mkdtempSync(join(tmpdir(), 'watershed-bench-'));
  const upstream = await ScriptedServer.start();
  const daemons: Daemon[] = [];
  try {
    const own = await startPair(CURRENT, join(root, 'own'), upstream.url, daemons);
    const baseline = await startPair(RELEASE_0_6, join(root, 'baseline'), upstream.url, daemons);
    const servers = [{ url: upstream.url, apiKey: '' }, own.lab, own.town, baseline.lab, baseline.town];
    await timeInTurns(servers, WARM_UP_CHATS, false);
    return {
      whole: summarise(await timeInTurns(servers, chats, false)),
      streamed: summarise(await timeInTurns(servers, chats, true)),
    };
  } finally {
    await Promise.all(daemons.map((daemon) => daemon.stop('SIGKILL')));
    await upstream.stop();
    rmSync(root, { recursive: true });
  }
}

/** Returns each server's median latency. The servers take turns, so that a change in the machine's speed affects all. */
async function timeInTurns(servers: readonly Server[], chats: number, stream: boolean): Promise<number[]> {
  const times = servers.map((): number[] => []);
  for (let turn = 0; turn < chats; turn++)
    for (const [i, server] of servers.entries()) times[i].push(await timeChat(server, stream));
  return times.map(median);
}

/** Each figure is the latency that Watershed adds to the model server's. */
function summarise([direct, local, peered, baselineLocal, baselinePeered]: readonly number[]): object {
  return {
    localMs: rounded(local - direct),
    peeredMs: rounded(peered - direct),
    baselineLocalMs: rounded(baselineLocal - direct),
    baselinePeeredMs: rounded(baselinePeered - direct),
    peeredRatio: rounded((peered - direct) / (baselinePeered - direct)),
  };
}

/** Returns the milliseconds until the answer's last byte. */
async function timeChat({ url, apiKey }: Server, stream: boolean): Promise<number> {
  const request = {
    method: 'POST',
    headers: { authorization: `Bearer ${apiKey}`, 'content-type': 'application/json' },
    body: JSON.stringify({ model: MODEL, messages: [{ role: 'user', content: 'Hello.' }], stream }),
  };
  const startMs = performance.now();
  const { bytes } = await exchange(`${url}/chat/completions`, request, { silentMs: 60_000 });
  const elapsedMs = performance.now() - startMs;
  const body = Buffer.from(bytes).toString();
  if (!body.includes('"finish_reason":"stop"')) throw new Error(`a chat failed: ${body}`);
  return elapsedMs;
}

/** Uses only the release's own commands. The nodes are added to `daemons`. */
async function startPair(
  release: Release,
  cwd: string,
  upstreamUrl: string,
  daemons: Daemon[],
): Promise<Pair> {
  mkdirSync(cwd);
  const shell: Shell = { cwd, env: { WATERSHED_PASSPHRASE: 'this protects nothing' } };
  const run = async (line: string): Promise<string> =>
    (await eventually(line, () => release.must(line, shell))).out;

  const found = async (name: string, options: string): Promise<Server> => {
    const users = `127.0.0.1:${await freePort()}`;
    const ports = `--address 127.0.0.1:${await freePort()} --users ${users} --metrics none`;
    const key = `--key ./${name}-operator`;
    await run(`cluster key ./${name}-operator`);
    const start = `node start ./${name} --found ${name} --name host --region eu/fr ${ports} ${key} ${options}`;
    const daemon = release.start(start, shell);
    daemons.push(daemon);
    await daemon.waitFor('"msg":"listening"');
    const url = `https://${users}`;
    const gateway = `--gateway ${url} --ca ${name}/users-cert.pem`;
    const id = /[0-9a-f]{64}/.exec(await run(`pod key --owner ./${name}-member`))![0];
    await run(`ledger tariff --fixed 3EUR ${key} ${gateway}`);
    await run(`ledger subscribe ${id} ${key} ${gateway}`);
    const apiKey = await run(`key create bench --rate 60000 --owner ./${name}-member ${gateway}`);
    trustCertificates(readFileSync(join(cwd, name, 'users-cert.pem'), 'utf8'), url);
    return { url: `${url}/openai/v1`, apiKey: apiKey.trim() };
  };

  const town = await found('town', '--roles gateway,index,bridge');
  const lab = await found('lab', `--roles gateway,index,bridge,compute --model ${MODEL}=${upstreamUrl}`);
  const invitation = (await run('cluster peer --invite --folder ./lab')).trim();
  const terms = `--import ${MODEL} --price 0.01EUR`;
  const offer = await run(`cluster peer ${invitation} ${terms} --folder ./town --key ./town-operator`);
  await run(
    `cluster sign --approve ${/^Signed (\S+)\./m.exec(offer)![1]} --folder ./lab --key ./lab-operator`,
  );
  await eventually('the first answer', () => timeChat(town, false));
  say(`started ${release === CURRENT ? 'this checkout' : release.version}`);
  return { town, lab };
}
