import { join } from 'node:path';
import { ClusterWatch } from '../../live/pilot/cluster-watch.ts';
import { startFederation, type Federation, type FederationOptions } from '../../live/pilot/federation.ts';
import { findLeftBehind } from '../../live/pilot/orphaned-data.ts';
import type { Provider } from '../../live/devices/accelerator.ts';
import { JOURNAL_ROOM } from '../../live/devices/journal-ring.ts';
import { ModelFault } from '../../live/models/file-names.ts';
import { HubFault } from '../../live/models/hub-client.ts';
import { readUpstreamsFile, UpstreamConfigError } from '../../live/upstream/config.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { findSinglePoints } from '../../sim/base/topology.ts';
import { PortTaken, serveView, type ServedView } from '../../viz/server.ts';
import { ViewError } from '../../viz/data/view.ts';
import { loadForCli } from '../terminal/load-scenario.ts';
import { complain, counted, say } from '../terminal/lines.ts';
import { prepareLiveModels } from './live-models.ts';
import { sayCommand } from './models/hints.ts';
import { Misused, USAGE } from '../terminal/usage.ts';

export interface RunLiveOptions {
  /** Of the page. Absent: the usual one, or any if that is taken. */
  readonly port?: number;
  readonly provider?: string;
  readonly dir?: string;
  /** The user's own models: NAME=SOURCE. */
  readonly model?: readonly string[];
  /** The path of the operator's upstreams file. */
  readonly upstreams?: string;
  /** Download models without asking. */
  readonly yes?: boolean;
  /** CPU threads for models, per compute node. */
  readonly threads?: number;
  /** A node whose process has ended is started again. */
  readonly restart?: boolean;
  /** What the journals of each node may take, in MB; 0: it keeps none. */
  readonly journals?: number;
  /** False: no page. */
  readonly page?: boolean;
}

const PROVIDERS: readonly string[] = ['cpu', 'webgpu', 'cuda'];
/** The federation did not start (EX_UNAVAILABLE). */
const UNAVAILABLE = 69;
const DEFAULT_PORT = 4173;
const WATCH_MS = 1_000;
const RESTART_MS = 2_000;
const STOP_SIGNALS = ['SIGINT', 'SIGTERM'] as const;

/** `watershed live`: runs a scenario's nodes as processes until Ctrl-C. Returns the exit code. */
export async function runLive(file: string, options: RunLiveOptions): Promise<number> {
  const scenario = loadForCli(file);
  if (scenario === null) return USAGE;
  const provider = options.provider ?? 'cpu';
  if (!PROVIDERS.includes(provider)) {
    complain(`--provider ${provider}: one of ${PROVIDERS.join(', ')} is expected`);
    return USAGE;
  }
  const folder = options.dir ?? join('runs', `live-${scenario.name}`);
  const stopped = new AbortController();
  const stop = (): void => stopped.abort();
  for (const name of STOP_SIGNALS) process.on(name, stop);
  const { signal } = stopped;
  let models: Pick<FederationOptions, 'modelFiles' | 'upstreams'>;
  try {
    const upstreams = options.upstreams === undefined ? [] : readUpstreamsFile(options.upstreams);
    const choices = { pairs: options.model ?? [], yes: options.yes === true, isOnCpu: provider === 'cpu' };
    models = { upstreams, modelFiles: await prepareLiveModels(scenario, { ...choices, upstreams, signal }) };
    signal.throwIfAborted();
  } catch (error) {
    for (const name of STOP_SIGNALS) process.off(name, stop);
    if (signal.aborted) return 0;
    const isMisuse = [Misused, ModelFault, UpstreamConfigError].some((kind) => error instanceof kind);
    if (!isMisuse && !(error instanceof HubFault)) throw error;
    complain((error as Error).message);
    return isMisuse ? USAGE : UNAVAILABLE;
  }
  // The terminal may go: the nodes run on.
  process.on('SIGHUP', () => undefined);
  for (const line of findLeftBehind(scenario, folder)) complain(`warning: ${line}`);
  say(`starting ${counted(scenario.nodes.length, 'node')} of ${scenario.name} …`);
  let federation: Federation;
  try {
    federation = await startFederation(scenario, {
      folder,
      provider: provider as Provider,
      ...models,
      ...(options.threads !== undefined && { cpuThreads: options.threads }),
      signal,
      ...(options.journals === undefined
        ? {}
        : { journals: { ...JOURNAL_ROOM, bytes: options.journals * 1_000_000 } }),
      onLost: (name, reason) => complain(`${name} is gone: ${reason}`),
      onBack: (name) => complain(`${name} is back`),
      ...(options.restart === true ? { restartAfterMs: RESTART_MS } : {}),
    });
  } catch (error) {
    if (stopped.signal.aborted) return 0;
    complain((error as Error).message);
    return UNAVAILABLE;
  }
  const page = options.page === false ? null : await openPage(federation, options.port);
  report(scenario, federation, folder, page, options.dir);
  const endWatch = watch(federation);
  if (!stopped.signal.aborted)
    await new Promise((resolve) => stopped.signal.addEventListener('abort', resolve));
  endWatch();
  console.log('stopping …');
  await Promise.all([federation.stop(), page?.close()]);
  return 0;
}

/** The nodes run without a page too: why there is none is told. */
async function openPage(federation: Federation, port?: number): Promise<ServedView | null> {
  try {
    return await serveView({ source: federation.source, port: port ?? DEFAULT_PORT });
  } catch (error) {
    // To get a page later, all nodes would have to be stopped.
    if (error instanceof PortTaken && port === undefined) return openPage(federation, 0);
    if (!(error instanceof ViewError)) throw error;
    complain(`no page: ${error.message}`);
    return null;
  }
}

/** Tells what the nodes say of their clusters whenever that has changed. Returns how to end it. */
function watch(federation: Federation): () => void {
  const clusters = new ClusterWatch();
  const tell = (): void => clusters.takeNews(federation.nodes).forEach((line) => say(`  ${line}`));
  const timer = setInterval(tell, WATCH_MS);
  return () => clearInterval(timer);
}

function report(
  scenario: ResolvedScenario,
  federation: Federation,
  folder: string,
  page: ServedView | null,
  dir: string | undefined,
): void {
  const { nodes, gatewayUrls } = federation;
  const width = Math.max(...nodes.map(({ name }) => name.length)) + 2;
  const typesWidth = Math.max(...nodes.map(({ types }) => types.join(' ').length)) + 2;
  console.log();
  for (const { name, types, url } of nodes)
    console.log(`  ${name.padEnd(width)}${types.join(' ').padEnd(typesWidth)}${url}`);
  console.log();
  const [gateway] = gatewayUrls;
  if (gateway !== undefined && scenario.models.length > 0) {
    const regions = [...new Set(scenario.regions.map(({ path }) => path.split('/')[0]!))];
    const installed = scenario.models.find(({ name }) =>
      scenario.nodes.some((node) => node.installedModels.includes(name)),
    );
    const { name: model } = installed ?? scenario.models[0]!;
    const question = { model, text: 'Where does the water go?', regions };
    console.log('  Ask:');
    const flags = { model, region: regions, at: dir };
    sayCommand(['watershed ask', `"${question.text}"`], flags);
    console.log();
    console.log(`  curl -s ${gateway}/v1/ask -H 'content-type: application/json' \\`);
    const fields = Object.entries(question).map(([key, value]) => `"${key}": ${JSON.stringify(value)}`);
    // A field a line fits a narrow window, and can be pasted as it is.
    console.log(`    -d '{${fields.join(',\n         ')}}'`);
    console.log();
    console.log(`  OpenAI base URL   ${gateway}/openai/v1`);
    console.log("  Requests stay in the gateway's region unless a header allows more:");
    console.log(`    Watershed-Regions: ${regions.join(', ')}`);
    console.log();
  }
  if (nodes.some(({ types }) => types.includes('pod-host'))) {
    console.log('  Keep something:   watershed pod create NAME --home REGION');
    console.log('                    watershed pod --help');
    console.log();
  }
  const singlePoints = findSinglePoints(scenario);
  if (singlePoints.length > 0) console.log('  Single points of failure:');
  for (const point of singlePoints) say(`    ${point}`);
  if (page !== null) console.log(`  Page      ${page.url}`);
  console.log(`  Journals  ${folder}`);
  if (scenario.workloads.length + scenario.faults.length > 0)
    console.log('  Users and faults are for the simulator: here you ask, and kill.');
  console.log('  Ctrl-C stops all nodes.');
}
