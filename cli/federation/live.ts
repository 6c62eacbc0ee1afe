import { join } from 'node:path';
import { relayAsks } from '../../live/pilot/ask-relay.ts';
import { modelsOfferedTo } from '../../live/pilot/cluster-models.ts';
import { ClusterWatch } from '../../live/pilot/cluster-watch.ts';
import { startFederation, type Federation, type FederationOptions } from '../../live/pilot/federation.ts';
import { findOrphanedData } from '../../live/pilot/orphaned-data.ts';
import type { Provider } from '../../live/devices/accelerator.ts';
import { JOURNAL_LIMITS } from '../../live/devices/journal-ring.ts';
import { ModelError } from '../../live/models/file-names.ts';
import { HubError } from '../../live/models/hub-client.ts';
import { browserOrigin } from '../../live/node/users-config.ts';
import { readUpstreamsFile, UpstreamConfigError } from '../../live/upstream/config.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { findSinglePoints } from '../../sim/base/topology.ts';
import { PortTaken, serveView, type ServedView } from '../../viz/server.ts';
import { ViewError } from '../../viz/data/view.ts';
import { listExpectations } from '../../sim/run/expectations.ts';
import { refusesAggregate } from '../aggregate/refusal.ts';
import { loadForCli } from '../terminal/load-scenario.ts';
import { printError, printLine, alignLeft, widthOf } from '../terminal/lines.ts';
import { prepareLiveModels } from './live-models.ts';
import { printCommand } from './models/hints.ts';
import { UsageError, USAGE } from '../terminal/usage.ts';
import { refuseExtensions } from '../terminal/refuse-extensions.ts';
import { counted } from '../../formats/quantity-text.ts';

export interface RunLiveOptions {
  /** Dashboard port. Defaults to 4173, or to a free port if that is in use. */
  readonly port?: number;
  readonly provider?: string;
  readonly federation?: string;
  /** The user's own models: NAME=SOURCE. */
  readonly model?: readonly string[];
  readonly upstreams?: string;
  readonly allowOrigin?: readonly string[];
  readonly memberPage?: boolean;
  readonly yes?: boolean;
  /** CPU threads for models, per compute node. */
  readonly threads?: number;
  readonly singleUser?: boolean;
  /** Restart a node when its process exits. */
  readonly restart?: boolean;
  /** Disk space for each node's journals, in MB. 0 disables journals. */
  readonly journalSize?: number;
  readonly page?: boolean;
}

const PROVIDERS: readonly string[] = ['cpu', 'webgpu', 'cuda'];
/** The federation did not start (EX_UNAVAILABLE). */
const UNAVAILABLE = 69;
const DEFAULT_PORT = 4173;
const WATCH_MS = 1_000;
const RESTART_MS = 2_000;
const STANDALONE =
  '. Under `node start`, its user port needs HTTPS and a key, and Ctrl-C here does not stop it. To undo both, stop it and restart `watershed live`';
const STOP_SIGNALS = ['SIGINT', 'SIGTERM'] as const;

/** `watershed live`: runs a scenario's nodes as processes until Ctrl-C. Returns the exit code. */
export async function runLive(file: string, options: RunLiveOptions): Promise<number> {
  const scenario = refuseExtensions(file, 'live') ? null : loadForCli(file);
  if (scenario === null || refusesAggregate('live', scenario)) return USAGE;
  const provider = options.provider ?? 'cpu';
  if (!PROVIDERS.includes(provider)) {
    printError(`--provider ${provider}: expected one of ${PROVIDERS.join(', ')}`);
    return USAGE;
  }
  for (const origin of options.allowOrigin ?? []) {
    const { error } = browserOrigin.safeParse(origin);
    if (error === undefined) continue;
    printError(`--allow-origin ${origin}: ${error.issues[0]!.message}`);
    return USAGE;
  }
  const folder = options.federation ?? join('runs', `live-${scenario.name}`);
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
    const isMisuse = [UsageError, ModelError, UpstreamConfigError].some((kind) => error instanceof kind);
    if (!isMisuse && !(error instanceof HubError)) throw error;
    printError((error as Error).message);
    return isMisuse ? USAGE : UNAVAILABLE;
  }
  // Keep the nodes running if the terminal closes.
  process.on('SIGHUP', () => undefined);
  for (const line of findOrphanedData(scenario, folder)) printError(`warning: ${line}`);
  printLine(`starting ${counted(scenario.nodes.length, 'node')} of ${scenario.name} …`);
  let federation: Federation;
  try {
    federation = await startFederation(scenario, {
      folder,
      provider: provider as Provider,
      ...models,
      ...(options.allowOrigin && { allowedOrigins: options.allowOrigin }),
      ...(options.threads !== undefined && { cpuThreads: options.threads }),
      ...(options.memberPage === true && { memberPage: true }),
      isSingleUser: options.singleUser === true,
      signal,
      ...(options.journalSize === undefined
        ? {}
        : { journals: { ...JOURNAL_LIMITS, bytes: options.journalSize * 1_000_000 } }),
      onWarning: (problem) => printError(`warning: ${problem}`),
      onLost: (name, reason) => printError(`${name} is down: ${reason}`),
      onLoading: (name, model, seconds) => printError(`${name} is still loading ${model} after ${seconds} s`),
      onBack: (name, isStandalone) => printError(`${name} is back${isStandalone ? STANDALONE : ''}`),
      ...(options.restart === true ? { restartAfterMs: RESTART_MS } : {}),
    });
  } catch (error) {
    if (stopped.signal.aborted) return 0;
    printError((error as Error).message);
    return UNAVAILABLE;
  }
  const page = options.page === false ? null : await openPage(federation, options.port);
  report(scenario, federation, folder, page, options);
  const endWatch = watch(federation);
  if (!stopped.signal.aborted)
    await new Promise((resolve) => stopped.signal.addEventListener('abort', resolve));
  endWatch();
  console.log('stopping …');
  await Promise.all([federation.stop(), page?.close()]);
  return 0;
}

/** Starts the dashboard. If that fails, prints the reason and returns null, and the nodes keep running. */
async function openPage(federation: Federation, port?: number): Promise<ServedView | null> {
  try {
    return await serveView({
      source: federation.source,
      port: port ?? DEFAULT_PORT,
      routes: relayAsks(federation),
    });
  } catch (error) {
    // Fall back to a free port, because getting a dashboard later would mean restarting all nodes.
    if (error instanceof PortTaken && port === undefined) return openPage(federation, 0);
    if (!(error instanceof ViewError)) throw error;
    printError(`the dashboard could not start: ${error.message}`);
    return null;
  }
}

/** Prints changes in the cluster state that the nodes report. Returns a function that stops watching. */
function watch(federation: Federation): () => void {
  const clusters = new ClusterWatch();
  const tell = (): void => clusters.takeNews(federation.nodes).forEach((line) => printLine(`  ${line}`));
  const timer = setInterval(tell, WATCH_MS);
  return () => clearInterval(timer);
}

function printFirstRequest(gateway: string, model: string, regions: string[], federation?: string): void {
  const question = { model, text: 'Where does the water go?', regions };
  console.log('\n  Ask:');
  printCommand(['watershed ask', `"${question.text}"`], { model, region: regions, federation });
  console.log();
  console.log(`  curl -s ${gateway}/v1/ask -H 'content-type: application/json' \\`);
  const fields = Object.entries(question).map(([key, value]) => `"${key}": ${JSON.stringify(value)}`);
  // One field per line fits a narrow terminal, and can still be pasted.
  console.log(`    -d '{${fields.join(',\n         ')}}'`);
}

function report(
  scenario: ResolvedScenario,
  federation: Federation,
  folder: string,
  page: ServedView | null,
  { federation: given, memberPage }: RunLiveOptions,
): void {
  const { nodes, gatewayUrls } = federation;
  const width = widthOf(nodes.map(({ name }) => name)) + 2;
  const typesWidth = Math.max(...nodes.map(({ types }) => types.join(' ').length)) + 2;
  console.log();
  for (const { name, types, url } of nodes)
    console.log(`  ${alignLeft(name, width)}${types.join(' ').padEnd(typesWidth)}${url}`);
  console.log();
  const [gateway] = gatewayUrls;
  if (gateway !== undefined && scenario.models.length > 0) {
    const regions = [...new Set(scenario.regions.map(({ path }) => path.split('/')[0]!))];
    const entry = scenario.nodes.find(({ types }) => types.includes('gateway'))!;
    const models = modelsOfferedTo(entry, scenario);
    printLine(`  Models at ${entry.name}:`);
    for (const model of models) printLine(`    ${model}`);
    if (models.length > 0) printFirstRequest(gateway, models[0]!, regions, given);
    else printLine('    none yet; add one with `watershed model publish` and `watershed model pull`');
    console.log();
    console.log(`  OpenAI base URL   ${gateway}/openai/v1`);
    const { defaultRegions = [entry.region] } = entry;
    const hasMore = regions.some((one) => !defaultRegions.includes(one));
    printLine(
      `  Requests stay in ${defaultRegions.join(', ')}${hasMore ? ' unless a header allows more:' : '.'}`,
    );
    if (hasMore) console.log(`    Watershed-Regions: ${regions.join(', ')}`);
    console.log();
  }
  if (nodes.some(({ types }) => types.includes('pod-host'))) {
    console.log('  Store data:       watershed pod create NAME --home REGION');
    console.log('                    watershed pod --help');
    console.log();
  }
  if (memberPage === true && gateway !== undefined) {
    console.log(`  Member page       ${gateway}/member/`);
    console.log('  To get an invitation link for it:');
    printCommand(['watershed ledger invite'], { federation: given });
    console.log();
  } else if (memberPage === true) printError('warning: --member-page has no effect without a gateway');
  const singlePoints = findSinglePoints(scenario);
  if (singlePoints.length > 0) console.log('  Single points of failure:');
  for (const point of singlePoints) printLine(`    ${point}`);
  if (page !== null) console.log(`  Page      ${page.url}   (dashboard)`);
  console.log(`  Journals  ${folder}`);
  if (scenario.workloads.length + scenario.faults.length + listExpectations(scenario.expectations).length > 0)
    console.log("  The scenario's workloads, faults and expectations apply only in simulation.");
  console.log('  Ctrl-C stops all nodes.');
}
