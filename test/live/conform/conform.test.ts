// Runs the five conformance suites of §9 over real sockets, against correct nodes and nodes that violate one
// suite.
import { expect } from 'chai';
import { execFile } from 'node:child_process';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Encoder } from '../../../core/node/codec.ts';
import type { Ref } from '../../../core/kernel/shape.ts';
import { JOIN } from '../../../core/schema/kinds.ts';
import { READY } from '../../../core/node/node-state.ts';
import { ConformError } from '../../../live/conform/conform-access.ts';
import { openLiveWire, type LiveWire } from '../../../live/conform/conform-wire.ts';
import { layOut, PUBLISHER_FOLDER } from '../../../live/pilot/layout.ts';
import type { LiveNode } from '../../../live/node/live-node.ts';
import { testConformance } from '../../../sim/conform/conform.ts';
import { formatReport, type ConformanceReport } from '../../../sim/conform/report.ts';
import type { NetworkFilter } from '../../../sim/adversaries/behaviour.ts';
import { suitesWithOutcome, ADVERSARIES, type AdversaryContext } from '../../conformance/adversaries.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder, until } from '../support/pilot.ts';
import { freePort } from '../../support/free-port.ts';
import { startInProcess } from '../support/local-nodes.ts';
import { describeLong } from '../../support/long.ts';

const CLI = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));
const TYPES = ['gateway', 'index', 'bridge', 'compute', 'pod-host'];
const MODEL = 'watershed/hashed-ngrams-v1';
/** Short, but longer than a stall of this busy process: after the trial, even a node that ignores orders has updated. */
const TRIAL_US = 8_000_000;

type Disguise = (lair: AdversaryContext) => NetworkFilter;

interface Town {
  readonly target: LiveNode;
  /** The target's user URL, as `watershed live` prints it. */
  readonly url: string;
  readonly folder: string;
  close(): Promise<void>;
}

/** Starts a cluster in this process. If `create` is given, the first node misbehaves. */
async function openTown(names: readonly string[], create: Disguise | null): Promise<Town> {
  const folder = makeFolder();
  const pilot = pilotOf(names.map((name) => pilotNode(name, 'eu/fr', TYPES, [MODEL])));
  const scenario = { ...pilot, parameters: { ...pilot.parameters, trialUs: TRIAL_US } };
  const prepared = await layOut(scenario, { folder });
  const failed: Error[] = [];
  const hosts = await Promise.all(prepared.map((one) => startInProcess(one, failed)));
  const nodes = hosts.map(({ runtime }) => runtime!.live);
  if (create !== null) disguise(nodes[0]!, create);
  const knowEachOther = (): boolean =>
    nodes.every(
      ({ driver: { node } }) => node.phase === READY && node.membership?.table.liveCount === names.length,
    );
  const close = async (): Promise<void> => {
    await Promise.all(hosts.map((host) => host.stop()));
    removeFolder(folder);
    expect(failed).to.deep.equal([]);
  };
  await until(knowEachOther, 60_000).catch(async (error) => {
    await close();
    throw error;
  });
  return { target: nodes[0]!, url: prepared[0]!.url, folder, close };
}

/** Inserts a message filter between a node and its transport. */
function disguise({ driver, transport, ids, contents }: LiveNode, create: Disguise): void {
  const falsify = ({ hash, sizeBytes }: Ref): Ref =>
    contents.put(Buffer.from(`not ${hash} `.padEnd(sizeBytes).slice(0, sizeBytes)))!;
  const guise = create({ region: 'eu/fr', falsify });
  // The transport would drop a stranger's lookup before the disguise could answer it.
  const standingOf = transport.standingOf.bind(transport);
  transport.standingOf = (id) => (standingOf(id) === 'stranger' ? 'tester' : standingOf(id));
  const send = transport.send.bind(transport);
  transport.send = (envelope, bytes) => {
    const { kind, body } = envelope;
    if (!guise.letsOut(envelope)) return;
    const isChanged = envelope.kind !== kind || envelope.body !== body;
    send(envelope, isChanged ? new Encoder(ids).envelope(envelope) : bytes);
  };
  const deliver = driver.deliver.bind(driver);
  driver.deliver = (envelope, bytes) => {
    const { kind, body } = envelope;
    if (!guise.letsIn(envelope)) return null;
    const isChanged = envelope.kind !== kind || envelope.body !== body;
    return deliver(envelope, isChanged ? new Encoder(ids).envelope(envelope) : bytes);
  };
}

/** The key folders that the tester may use, relative to the federation's folder. */
interface Hands {
  readonly operators: readonly string[];
  readonly publisher: string | null;
}

const ALL: Hands = { operators: [join('operators', 'france', '1')], publisher: PUBLISHER_FOLDER };

/** Tests a conforming node twice, to check that the first run does not affect the second. */
async function examineTwice(town: Town, hands: Hands): Promise<ConformanceReport> {
  const first = await examineAt({ ...town, close: () => Promise.resolve() }, hands);
  if (first.verdict === 'conforms') return await examineAt(town, hands);
  await town.close();
  return first;
}

async function examineAt({ url, folder, close }: Town, hands: Hands): Promise<ConformanceReport> {
  let wire: LiveWire | null = null;
  try {
    wire = await openLiveWire({
      address: url,
      host: '127.0.0.1',
      operators: hands.operators.map((one) => join(folder, one)),
      publisher: hands.publisher === null ? null : join(folder, hands.publisher),
    });
    return await testConformance(wire);
  } finally {
    await wire?.close();
    await close();
  }
}

describeLong('R9-1: the five conformance suites against a live node', function () {
  this.timeout(600_000);
  const exams = new Map<string, Promise<ConformanceReport>>();
  /**
   * The runs mostly wait, so four run concurrently. More would starve the nodes, which share this process.
   */
  const lanes: Promise<unknown>[] = Array.from({ length: 4 }, () => Promise.resolve());

  function begin(
    name: string,
    hands: Hands,
    names: string[],
    create: Disguise | null,
    put = examineAt,
  ): void {
    const exam = lanes.shift()!.then(async () => put(await openTown(names, create), hands));
    // The test that awaits this run reports its failure.
    lanes.push(exam.catch(() => undefined));
    exams.set(name, exam);
  }

  before(() => {
    begin('honest', ALL, ['france/one', 'france/other'], null, examineTwice);
    begin('no publisher', { ...ALL, publisher: null }, ['france/one'], null);
    begin('unknown publisher', { ...ALL, publisher: join('attestors', 'france') }, ['france/one'], null);
    begin('no operator', { ...ALL, operators: [] }, ['france/one'], null);
    begin('unknown operator', { ...ALL, operators: [PUBLISHER_FOLDER] }, ['france/one'], null);
    for (const [, what, create] of ADVERSARIES) begin(what, ALL, ['france/one'], create);
  });

  after(() => Promise.allSettled(exams.values()));

  it('R9-1: a node with all roles conforms twice in a row, given operator and publisher keys', async () => {
    const report = await exams.get('honest')!;
    expect(report.verdict, formatReport(report).join('\n')).to.equal('conforms');
  });

  it('R9-1: without a publisher key, the model suite is skipped and the report suggests --publisher', async () => {
    const report = await exams.get('no publisher')!;
    const reported = formatReport(report).join('\n');
    expect(suitesWithOutcome(report, 'failed'), reported).to.deep.equal([]);
    expect(suitesWithOutcome(report, 'not tested'), reported).to.deep.equal(['pull-update-roll-back']);
    expect(report.verdict).to.equal('not fully tested');
    expect(reported).to.include(
      'pulls a model on request (R7.2-1): not tested, because the tester has no trusted publisher key; pass its folder with --publisher',
    );
  });

  it('R9-1: with an untrusted publisher key, the model suite is skipped and no suite fails', async () => {
    const report = await exams.get('unknown publisher')!;
    const reported = formatReport(report).join('\n');
    expect(suitesWithOutcome(report, 'failed'), reported).to.deep.equal([]);
    expect(suitesWithOutcome(report, 'not tested'), reported).to.deep.equal(['pull-update-roll-back']);
    expect(reported).to.include('check that it trusts this publisher');
  });

  it('R9-1: without an operator key, the report explains that the test node was not admitted', async () => {
    const report = await exams.get('no operator')!;
    const reported = formatReport(report).join('\n');
    expect(suitesWithOutcome(report, 'failed'), reported).to.deep.equal([]);
    expect(reported).to.include('the tester has no invitation').and.include('✓ exposes Prometheus metrics');
    expect(reported).to.include('not tested, because the test node has not been admitted');
  });

  it('R9-1: with an unknown operator key, the node is not fully tested and no suite fails', async () => {
    const report = await exams.get('unknown operator')!;
    expect(suitesWithOutcome(report, 'failed'), formatReport(report).join('\n')).to.deep.equal([]);
    expect(report.verdict).to.equal('not fully tested');
  });

  for (const [suite, what] of ADVERSARIES)
    it(`R9-1: a node that ${what} fails only ${suite}`, async () => {
      const report = await exams.get(what)!;
      expect(suitesWithOutcome(report, 'failed'), formatReport(report).join('\n')).to.deep.equal([suite]);
    });

  it('an address without a listener raises ConformError', async () => {
    const target = {
      address: `127.0.0.1:${await freePort()}`,
      host: '127.0.0.1',
      operators: [],
      publisher: null,
    };
    const failure = await openLiveWire(target).then(
      () => null,
      (error: unknown) => error,
    );
    expect(failure).to.be.instanceOf(ConformError);
  });
});

describeLong('watershed conform with setup and network problems', function () {
  this.timeout(300_000);

  function conform({ url, folder, close }: Town, ...words: string[]) {
    const args = [CLI, 'conform', new URL(url).host, '--json', ...words];
    return new Promise<{ code: unknown; out: string; err: string }>((resolve) => {
      execFile(process.execPath, args, { cwd: folder }, (error, out, err) =>
        resolve({ code: error === null ? 0 : (error.code ?? error.signal), out, err }),
      );
    }).finally(close);
  }

  it('signs nothing if the node cannot call back', async () => {
    const address = `http://127.0.0.1:${await freePort()}`;
    const town = await openTown(['france/one'], () => ({
      tickUs: 0,
      tick: () => undefined,
      letsOut: () => true,
      letsIn(envelope) {
        const { kind, body } = envelope;
        if (kind === JOIN) envelope.body = { ...body, application: { ...body.application!, address } };
        return true;
      },
    }));
    const { code, out, err } = await conform(town, '--host', '127.0.0.1', '--operator', ...ALL.operators);
    expect([code, out.length]).to.deep.equal([64, 0]);
    expect(err).to.include('--host');
  });

  it('signs nothing if the node takes no orders from the given operator', async () => {
    const town = await openTown(['france/one'], null);
    Object.assign(town.target.driver.node.config, { orderedBy: [], obeysOperators: undefined });
    const { code, out, err } = await conform(
      town,
      '--operator',
      ...ALL.operators,
      '--publisher',
      PUBLISHER_FOLDER,
    );
    expect([code, out.length]).to.deep.equal([64, 0]);
    expect(err).to.include('--operator');
  });

  it('is called back over IPv6', async function () {
    if (
      !Object.values(networkInterfaces())
        .flat()
        .some((one) => one?.address === '::1')
    )
      this.skip();
    expect(
      (await conform(await openTown(['france/one'], null), '--host', '::1', '--operator', ...ALL.operators))
        .code,
    ).to.equal(2);
  });

  it('finishes if the metrics connection breaks', async () => {
    const town = await openTown(['france/one'], null);
    const serve = town.target.handler!;
    town.target.handler = (request, response) =>
      request.url === '/metrics' ? void response.destroy() : serve(request, response);
    const { out, err } = await conform(town, '--operator', ...ALL.operators);
    expect(out, err).to.include('invalid sample: (socket hang up)');
  });
});
