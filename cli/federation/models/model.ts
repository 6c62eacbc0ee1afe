import { setTimeout as sleep } from 'node:timers/promises';
import { MODEL, MODEL_STATE } from '../../../core/schema/kinds.ts';
import { MODEL_ORDERS, type ModelOrder } from '../../../core/schema/model-bodies.ts';
import { CallFailed, readCard } from '../../../live/client/caller.ts';
import type { ListedModel, ListedVersion } from '../../../live/http/models/listed-models.ts';
import { Publisher } from '../../../live/client/publisher.ts';
import { addressOf } from '../../../live/node/model-sync.ts';
import { printError, escapeControls, printLine, printNote } from '../../terminal/lines.ts';
import { targetFlag, printCommand } from './hints.ts';
import { findEmptyRegions, splitPurpose } from './inspect.ts';
import { printModelList } from './list.ts';
import { ModelNodes, type ModelTarget } from './nodes.ts';
import { ProgressBar } from './progress.ts';
import { publishModel, type PublishOptions } from './publish.ts';
import { nextVersionToFetch, awaitOrder, describeWait, type Wait } from './wait.ts';
import { UsageError } from '../../terminal/usage.ts';
import { printJson } from '../../terminal/json.ts';
import { requireConfirmation } from '../../terminal/confirm.ts';
import { counted, formatBytes } from '../../../formats/quantity-text.ts';
/** Timeout for an order. It is long because large downloads and trials are slow. */
const ORDER_MS = 24 * 3_600_000;
/** How long `pull` and `update` wait for news of a release to reach the node. */
const NEWS_MS = 30_000;
/** How long `pull` waits for the node to load the model, and the delay before it prints a notice. */
const LOAD_MS = 30_000;
const LOAD_NOTICE_MS = 1_000;
const POLL_MS = 200;

export async function runModelVerb(
  verb: string,
  where: ModelTarget,
  words: readonly unknown[],
): Promise<number> {
  const commands = new ModelCommands(where, await ModelNodes.find(where));
  if ((MODEL_ORDERS as readonly string[]).includes(verb)) await commands.order(verb, words[0] as string);
  else {
    const act = commands[verb as keyof ModelCommands] as (...words: readonly unknown[]) => Promise<void>;
    await act.call(commands, ...words);
  }
  return 0;
}

class ModelCommands {
  private readonly where: ModelTarget;
  private readonly nodes: ModelNodes;

  constructor(where: ModelTarget, nodes: ModelNodes) {
    this.where = where;
    this.nodes = nodes;
  }

  async publish(source: string, options: PublishOptions): Promise<void> {
    const { name, url } = this.nodes.target();
    await publishModel(source, options, {
      card: await readCard(url, await this.nodes.keyOf('publisher')),
      name,
      where: this.where,
      check: (regions) => this.warnOfRegions(regions),
      speak: (act) => this.nodes.withCaller('publisher', act),
    });
  }

  list(isJson = false): Promise<void> {
    const { node } = this.where;
    if (node !== undefined && !this.nodes.all.some(({ url }) => url === node))
      printNote(`this list covers every node, so --node ${escapeControls(node)} has no effect.`);
    return printModelList(this.nodes, isJson);
  }

  async versions(name: string): Promise<void> {
    const model = await this.find(name);
    if (this.where.json) return printJson(model);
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
        `   ${formatBytes(sizeBytes)} in ${counted(version.chunks, 'chunk')}, ${formatBytes(requiredMemoryBytes)} of memory; licence ${licence}; in ${regions.join(', ')}`,
      );
      if (source !== undefined) printLine(`   from ${escapeControls(source)}`);
      if (purpose !== '') printLine(`   ${escapeControls(purpose)}`);
      if (approvals.length > 0) printLine(`   approved by ${approvals.join(', ')}`);
    }
  }

  async promote(name: string, version: number): Promise<void> {
    const model = await this.find(name);
    const [{ id, withdrawnFrom }] = versionsOf(model, version);
    await this.nodes.withCaller('publisher', async (caller) => {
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
    await requireConfirmation({
      description: [`You are about to revoke version ${version} of ${name} on all nodes, permanently.`],
      yes: this.where.yes,
    });
    const untilMs = Date.now() + inSeconds * 1_000;
    await this.nodes.withCaller('publisher', async (caller) => {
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
    await this.nodes.withOrders(async (order, node, region) => {
      if (verb === 'remove')
        await requireConfirmation({
          description: [`You are about to remove ${name} from ${node}.`],
          yes: this.where.yes,
        });
      const body: ModelOrder = {
        order: MODEL_ORDERS.indexOf(verb as (typeof MODEL_ORDERS)[number]),
        model: name,
      };
      const asked = order(MODEL, body, MODEL_STATE, ORDER_MS);
      const bar = new ProgressBar('pulling');
      const tell = (text: string): void => {
        bar.clear();
        printError(`${node}: ${text}`);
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
        state = await order(MODEL, check, MODEL_STATE);
      }
      const { installed, latest, isLoaded } = state;
      if (this.where.json)
        return printJson({
          node,
          model: name,
          installed: installed?.version ?? null,
          stable: latest?.version ?? null,
          isLoaded,
        });
      // A version can be on disk without being loaded, and then serves no requests.
      const what =
        installed === null
          ? 'runs no version'
          : isLoaded
            ? `runs version ${installed.version}, loaded,`
            : `has version ${installed.version}, not loaded yet,`;
      const newest =
        latest === null ? 'no version has been published' : `the stable version is ${latest.version}`;
      printLine(`${node} ${what} of ${name}; ${newest}`);
      if (installed === null && latest === null)
        printError('This covers only published versions. A model that the scenario installs still runs.');
      if (verb !== 'pull' || installed === null) return;
      if (!isLoaded)
        printLine("It may still be loading. If it cannot be loaded, the node's node.log gives the reason.");
      printLine('To use it:');
      const { federation } = this.where;
      // The gateway may be in a neighbouring region, so the top-level region is suggested.
      const flags = {
        model: name,
        region: region.split('/')[0]!,
        ...targetFlag(federation),
      };
      printCommand(['watershed ask', '"Where does the water go?"'], flags);
    });
  }

  /** Waits until gossip has told the target node of the newest stable version that any node knows. */
  private async awaitRelease(name: string): Promise<void> {
    const target = this.nodes.target();
    const tell = (): void => printError(`${target.name}: waiting for the release announcement`);
    if (this.nodes.all.length === 1) return target.own?.awaitRelease(name, tell);
    const sequenceIn = (models: readonly ListedModel[]): number =>
      models.find((model) => model.name === name)?.stable?.sequence ?? 0;
    const [lists] = await this.nodes.listAll();
    const newest = Math.max(...lists.map(({ models }) => sequenceIn(models)));
    const endMs = performance.now() + NEWS_MS;
    for (let polls = 0; sequenceIn(await this.nodes.modelsAt()) < newest; polls++) {
      if (polls === 0) tell();
      if (performance.now() > endMs)
        return printError(
          `warning: the newest release has not reached ${target.name}. Check that its cluster has a peering with the publishing cluster, and that the model is exported to it.`,
        );
      await sleep(POLL_MS);
    }
  }

  private async pollProgress(name: string, bar: ProgressBar): Promise<Wait> {
    const { url } = this.nodes.target();
    try {
      const model = (await this.nodes.modelsAt()).find((one) => one.name === name);
      const awaited = model === undefined ? null : nextVersionToFetch(model);
      if (awaited !== null && awaited.held < awaited.chunks)
        bar.show((awaited.sizeBytes * awaited.held) / awaited.chunks, awaited.sizeBytes);
      if (this.nodes.all.length === 1) return describeWait(model, null);
      const [lists] = await this.nodes.listAll();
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

  /** Warns about regions without a known node. This is not an error, because nodes may run on other machines. */
  private async warnOfRegions(regions: readonly string[]): Promise<void> {
    const known = regions.length === 0 ? null : await this.nodes.regions();
    if (known === null) return;
    for (const region of findEmptyRegions(regions, known))
      printError(`warning: no node of this federation is in ${region}`);
  }

  private async find(name: string): Promise<ListedModel> {
    const found = (await this.nodes.modelsAt()).find((model) => model.name === name);
    if (found === undefined) throw new CallFailed(`${this.nodes.target().name} knows no model ${name}`);
    return found;
  }
}

/** Several versions can share a number, through `--version` or concurrent publishing at different nodes. */
function versionsOf(model: ListedModel, version: number): [ListedVersion, ...ListedVersion[]] {
  const [first, ...more] = model.versions.filter((one) => one.version === version);
  if (first !== undefined) return [first, ...more];
  throw new UsageError(
    `${model.name} has no version ${version}; it has ${model.versions.map((one) => one.version).join(', ')}`,
  );
}
