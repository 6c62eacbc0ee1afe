import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MODEL, MODEL_STATE } from '../../../core/schema/kinds.ts';
import { MODEL_ORDERS, type ModelOrder, type ModelState } from '../../../core/schema/model-bodies.ts';
import { Caller, CallFailed, readCard } from '../../../live/client/caller.ts';
import { findRunningFederation, readNodes, type ListedNode } from '../../../live/pilot/federation-file.ts';
import { PUBLISHER_FOLDER } from '../../../live/pilot/layout.ts';
import { KeyError, readIdentity } from '../../../live/base/identity.ts';
import type { ListedModel, ListedVersion } from '../../../live/http/models-http.ts';
import { listModelsAt, Publisher } from '../../../live/client/publisher.ts';
import { ModelFault } from '../../../live/models/file-names.ts';
import { HubFault, HubUnavailable } from '../../../live/models/hub-client.ts';
import { addressOf } from '../../../sim/conform/model-sync.ts';
import { printError, counted, escapeControls, printLine } from '../../terminal/lines.ts';
import { sayCommand } from './hints.ts';
import { findEmptyRegions, splitPurpose } from './inspect.ts';
import { ProgressBar } from './progress.ts';
import { publishModel, type PublishOptions } from './publish.ts';
import { awaitedOf, awaitOrder, describeWait, type Wait } from './wait.ts';
import { TRY_AGAIN, UsageError, USAGE } from '../../terminal/usage.ts';

export interface ModelTarget {
  readonly dir?: string;
  readonly node?: string;
  readonly key?: string;
}

const RUNS = 'runs';
/** Exit code when a node rejects the request. */
const REFUSED = 1;
const MB = 1_000_000;
/** Timeout for an order. It is long because large downloads and trials are slow. */
const ORDER_MS = 24 * 3_600_000;
/** How long `pull` and `update` wait for news of a release to reach the node. */
const NEWS_MS = 30_000;
/** How long `pull` waits for the node to load the model, and the delay before it prints a notice. */
const LOAD_MS = 30_000;
const LOAD_NOTICE_MS = 1_000;
const POLL_MS = 200;
/** The shell's exit code for Ctrl-C. */
const INTERRUPTED = 130;

/** `watershed model VERB`: returns the exit code. */
export async function runModelVerb(
  verb: string,
  where: ModelTarget,
  words: readonly unknown[],
): Promise<number> {
  try {
    const commands = new ModelCommands(where);
    if ((MODEL_ORDERS as readonly string[]).includes(verb)) await commands.order(verb, words[0] as string);
    else {
      const act = commands[verb as keyof ModelCommands] as (...words: readonly unknown[]) => Promise<void>;
      await act.call(commands, ...words);
    }
    return 0;
  } catch (error) {
    if (error instanceof Error && error.name === 'AbortError') {
      printError('Interrupted; nothing was published. Run the command again to resume.');
      return INTERRUPTED;
    }
    const isMisuse = [UsageError, KeyError, ModelFault].some((kind) => error instanceof kind);
    if (!isMisuse && ![CallFailed, HubFault, RangeError].some((kind) => error instanceof kind)) throw error;
    printError((error as Error).message);
    return isMisuse ? USAGE : error instanceof HubUnavailable ? TRY_AGAIN : REFUSED;
  }
}

/** Implements the `model` subcommands, with one method for each. */
class ModelCommands {
  private readonly where: ModelTarget;
  private readonly folder: string | null;
  private readonly nodes: readonly ListedNode[];

  constructor(where: ModelTarget) {
    this.where = where;
    this.folder = where.dir ?? findRunningFederation(RUNS);
    const nodes = this.folder === null ? null : readNodes(this.folder);
    const isElsewhere = where.node?.includes('://') === true;
    if (nodes === null && !isElsewhere)
      throw new UsageError(
        `no live federation runs in ${where.dir ?? `${RUNS}/`}; start one with watershed live <file>, or give a node's URL with --node`,
      );
    this.nodes = isElsewhere ? [{ name: where.node!, types: ['compute'], url: where.node! }] : nodes!;
  }

  async publish(source: string, options: PublishOptions): Promise<void> {
    const { name, url } = this.target();
    await publishModel(source, options, {
      url,
      name,
      where: this.where,
      check: async (regions) => {
        readIdentity(await this.keyFolder('publisher', url));
        await this.warnOfRegions(regions);
      },
      speak: (act) => this.withCaller('publisher', act),
    });
  }

  async list(): Promise<void> {
    const [lists, silent] = await this.listAll();
    const names = [...new Set(lists.flatMap(({ models }) => models.map(({ name }) => name)))].sort();
    if (names.length === 0) printLine('Nothing has been published yet.');
    for (const name of names) {
      printLine(name);
      for (const { node, models } of lists) {
        const model = models.find((one) => one.name === name);
        const running = model?.versions.find(({ id }) => id === model.runs?.id);
        const whole = (model?.versions ?? []).filter(({ chunks, held }) => held === chunks && chunks > 0);
        const parts = (model?.versions ?? []).filter(({ chunks, held }) => held > 0 && held < chunks);
        const told = [
          ...(running === undefined ? [] : [`runs ${describeRun(model!, running)}`]),
          ...(whole.length === 0 ? [] : [`has ${whole.map(({ version }) => version).join(', ')}`]),
          ...parts.map(
            ({ version, held, chunks }) => `downloading ${version}: ${held} of ${counted(chunks, 'chunk')}`,
          ),
        ];
        if (told.length > 0) printLine(`  ${node.name.padEnd(24)}${told.join('; ')}`);
      }
    }
    if (silent.length > 0) printLine(`no answer from ${silent.join(', ')}`);
  }

  async versions(name: string): Promise<void> {
    const model = await this.find(name);
    for (const version of model.versions) {
      const marks = [
        ...(model.stable?.id === version.id ? ['stable'] : []),
        ...(version.verdict === null ? [] : [`trial result: ${version.verdict}`]),
        ...(version.withdrawnFrom === null ? [] : [`revoked from ${version.withdrawnFrom}`]),
      ];
      console.log(`${version.version}  ${addressOf(name, version.id)}`);
      if (marks.length > 0) printLine(`   ${marks.join('; ')}`);
      const { sizeBytes, requiredMemoryBytes, licence, regions, approvals } = version;
      const { purpose, source } = splitPurpose(version.purpose);
      printLine(
        `   ${megabytes(sizeBytes)} in ${counted(version.chunks, 'chunk')}, ${megabytes(requiredMemoryBytes)} of memory; licence ${licence}; in ${regions.join(', ')}`,
      );
      if (source !== undefined) printLine(`   from ${escapeControls(source)}`);
      if (purpose !== '') printLine(`   ${escapeControls(purpose)}`);
      if (approvals.length > 0) printLine(`   approved by ${approvals.join(', ')}`);
    }
  }

  async point(name: string, version: number): Promise<void> {
    const model = await this.find(name);
    const [{ id, withdrawnFrom }] = versionsOf(model, version);
    await this.withCaller('publisher', async (caller) => {
      const publisher = new Publisher(caller);
      publisher.point(name, id, model.stable);
      await publisher.listed(name, id, true);
    });
    const effect =
      withdrawnFrom === null
        ? 'one node in each cluster tries it first, then the others follow'
        : `it is revoked, so no node runs it from ${withdrawnFrom}`;
    printLine(`The stable version of ${name} is now ${version}: ${effect}`);
  }

  async revoke(name: string, version: number, inSeconds: number): Promise<void> {
    const model = await this.find(name);
    const ids = versionsOf(model, version).map(({ id }) => id);
    const untilMs = Date.now() + inSeconds * 1_000;
    await this.withCaller('publisher', async (caller) => {
      const publisher = new Publisher(caller);
      for (const id of ids) publisher.withdraw(id, untilMs * 1_000);
      const dates = await Promise.all(ids.map((id) => publisher.withdrawn(name, id, untilMs)));
      printLine(
        `Version ${version} of ${name} is revoked. Nodes that receive the revocation stop running it at ${dates.sort().at(-1)}`,
      );
    });
    if (ids.some((id) => id === model.stable?.id))
      printLine(
        `It is still the stable version of ${name}, so nodes may have nothing to run. Promote or publish another version.`,
      );
  }

  async order(verb: string, name: string): Promise<void> {
    const isLong = verb === 'pull' || verb === 'update';
    if (isLong) await this.awaitRelease(name);
    await this.withCaller('operator', async (caller) => {
      const body: ModelOrder = {
        order: MODEL_ORDERS.indexOf(verb as (typeof MODEL_ORDERS)[number]),
        model: name,
      };
      const asked = caller.ask<ModelState>(MODEL, body, MODEL_STATE, [], ORDER_MS);
      const bar = new ProgressBar('pulling');
      const tell = (text: string): void => {
        bar.clear();
        printError(`${caller.card.name}: ${text}`);
      };
      let state = isLong
        ? await awaitOrder(asked, () => this.pollProgress(name, bar), tell).finally(() => bar.clear())
        : await asked;
      // The node answers a pull when the version is on its disk, and loads it afterwards.
      const isLoading = (): boolean => verb === 'pull' && state.installed !== null && !state.isLoaded;
      const check: ModelOrder = { ...body, order: MODEL_ORDERS.indexOf('check') };
      for (let waitedMs = 0; isLoading() && waitedMs < LOAD_MS; waitedMs += POLL_MS) {
        if (waitedMs === LOAD_NOTICE_MS) tell('loading the model');
        await sleep(POLL_MS);
        state = await caller.ask<ModelState>(MODEL, check, MODEL_STATE);
      }
      const { installed, latest, isLoaded } = state;
      // A version can be on disk without being loaded, and then serves no requests.
      const what =
        installed === null
          ? 'runs no version'
          : isLoaded
            ? `runs version ${installed.version}, loaded,`
            : `has version ${installed.version}, not loaded yet,`;
      const newest =
        latest === null ? 'no version has been published' : `the stable version is ${latest.version}`;
      printLine(`${caller.card.name} ${what} of ${name}; ${newest}`);
      if (installed === null && latest === null)
        printError('This covers only published versions. A model that the scenario installs still runs.');
      if (verb !== 'pull' || installed === null) return;
      if (!isLoaded)
        printLine("It may still be loading. If it cannot be loaded, the node's node.log gives the reason.");
      printLine('To use it:');
      const { dir } = this.where;
      // The gateway may be in a neighbouring region, so the top-level region is suggested.
      const flags = {
        model: name,
        region: caller.card.region.split('/')[0]!,
        federation: dir,
      };
      sayCommand(['watershed ask', '"Where does the water go?"'], flags);
    });
  }

  /** A release reaches other nodes by gossip. Waits until the target node knows the newest stable version that any node knows. */
  private async awaitRelease(name: string): Promise<void> {
    if (this.nodes.length === 1) return;
    const target = this.target();
    const sequenceIn = (models: readonly ListedModel[]): number =>
      models.find((model) => model.name === name)?.stable?.sequence ?? 0;
    const [lists] = await this.listAll();
    const newest = Math.max(...lists.map(({ models }) => sequenceIn(models)));
    const endMs = performance.now() + NEWS_MS;
    for (let polls = 0; sequenceIn(await listModelsAt(target.url)) < newest; polls++) {
      if (polls === 0) printError(`${target.name}: waiting for news of the release`);
      if (performance.now() > endMs)
        return printError(
          `warning: the newest release has not reached ${target.name}. Check that its cluster has a peering with the publishing cluster, and that the model is exported to it.`,
        );
      await sleep(POLL_MS);
    }
  }

  private async pollProgress(name: string, bar: ProgressBar): Promise<Wait> {
    const { url } = this.target();
    try {
      const model = (await listModelsAt(url)).find((one) => one.name === name);
      const awaited = model === undefined ? null : awaitedOf(model);
      if (awaited !== null && awaited.held < awaited.chunks)
        bar.show((awaited.sizeBytes * awaited.held) / awaited.chunks, awaited.sizeBytes);
      if (this.nodes.length === 1) return describeWait(model, null);
      const [lists] = await this.listAll();
      const hasAll = ({ models }: (typeof lists)[number]): boolean =>
        models.some(({ versions }) =>
          versions.some(({ id, held, chunks }) => id === awaited?.id && held === chunks),
        );
      return describeWait(model, lists.filter((list) => list.node.url !== url && hasAll(list)).length);
    } catch (error) {
      if (!(error instanceof CallFailed)) throw error;
      return { what: error.message, progress: '' };
    }
  }

  /** Only warns, because the region may have nodes that run elsewhere. */
  private async warnOfRegions(regions: readonly string[]): Promise<void> {
    if (this.folder === null || regions.length === 0) return;
    const cards = await Promise.allSettled(this.nodes.map(({ url }) => readCard(url)));
    const known = cards.flatMap((card) => (card.status === 'fulfilled' ? [card.value.region] : []));
    for (const region of findEmptyRegions(regions, known))
      printError(`warning: no node of this federation is in ${region}`);
  }

  private async find(name: string): Promise<ListedModel> {
    const found = (await listModelsAt(this.target().url)).find((model) => model.name === name);
    if (found === undefined) throw new CallFailed(`${this.target().name} knows no model ${name}`);
    return found;
  }

  /** Returns each node's model list, and the names of nodes that did not answer. Rejects if no node answers. */
  private async listAll(): Promise<[{ node: ListedNode; models: readonly ListedModel[] }[], string[]]> {
    const keepers = this.nodes.filter(({ types }) => types.some((type) => REGISTRY_TYPES.includes(type)));
    const answers = await Promise.allSettled(keepers.map(({ url }) => listModelsAt(url)));
    const lists: { node: ListedNode; models: readonly ListedModel[] }[] = [];
    const silent: string[] = [];
    for (const [i, answer] of answers.entries())
      if (answer.status === 'fulfilled') lists.push({ node: keepers[i]!, models: answer.value });
      else if (lists.length === 0 && i === answers.length - 1) throw answer.reason;
      else silent.push(keepers[i]!.name);
    return [lists, silent];
  }

  /** Returns the node given by --node, or else the first compute node. */
  private target(): ListedNode {
    const { node } = this.where;
    const found =
      node === undefined
        ? this.nodes.find(({ types }) => types.includes('compute'))
        : this.nodes.find(({ name, url }) => name === node || url === node);
    if (found !== undefined) return found;
    const names = this.nodes.map(({ name }) => name).join(', ');
    throw new UsageError(
      node === undefined
        ? 'the federation has no compute node'
        : `unknown node ${node}; the nodes are ${names}`,
    );
  }

  private async withCaller(
    as: 'publisher' | 'operator',
    act: (caller: Caller) => Promise<void>,
  ): Promise<void> {
    const { url } = this.target();
    const caller = await Caller.open(url, readIdentity(await this.keyFolder(as, url)));
    try {
      await act(caller);
    } finally {
      caller.close();
    }
  }

  private async keyFolder(as: 'publisher' | 'operator', url: string): Promise<string> {
    if (this.where.key !== undefined) return this.where.key;
    if (this.folder === null)
      throw new UsageError('--key is required with a URL: name the folder of the signing key');
    if (as === 'publisher') return join(this.folder, PUBLISHER_FOLDER);
    const { cluster } = await readCard(url);
    return join(this.folder, 'operators', cluster, '1');
  }
}

/** Node types that hold a model registry. */
const REGISTRY_TYPES: readonly string[] = ['compute', 'bridge', 'gateway'];

/** Several versions can share a number, through `--version` or concurrent publishing at different nodes. */
function versionsOf(model: ListedModel, version: number): [ListedVersion, ...ListedVersion[]] {
  const [first, ...more] = model.versions.filter((one) => one.version === version);
  if (first !== undefined) return [first, ...more];
  throw new UsageError(
    `${model.name} has no version ${version}; it has ${model.versions.map((one) => one.version).join(', ')}`,
  );
}

function describeRun({ runs }: ListedModel, { version }: ListedVersion): string {
  return `${version}${runs!.isTrial ? ' on trial' : ''}${runs!.isLoaded ? '' : ', not loaded'}`;
}

function megabytes(bytes: number): string {
  return `${(bytes / MB).toFixed(1)} MB`;
}
