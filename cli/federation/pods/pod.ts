import { PodRecords } from '../../../live/client/pod-records.ts';
import { openPodOwner } from '../../../live/client/pod-keeper.ts';
import { escapeControls, printNote } from '../../terminal/lines.ts';
import { PodLog } from '../../../live/client/pod-log.ts';
import { formatGrant, readGrant } from '../../../live/client/pod-grants.ts';
import { PodAgents } from '../../../live/client/pod-agents.ts';
import { PodOwner, GatewayRefused } from '../../../live/client/pod-owner.ts';
import type { RdfFormatName } from '../../../live/portability/rdf-formats.ts';
import { startAgentFromFile, showAgents, stopAgent } from './agents.ts';
import type { SolidOptions } from './archives.ts';
import {
  describeEncryptionAndRetention,
  describeRegions,
  policyOf,
  printWithTerms,
  type PolicyOptions,
} from './policy-options.ts';
import { deletePod, showCertificate } from './deletion.ts';
import { deleteAllPods, deleteFolder, type DeletionOptions } from './folder-deletion.ts';
import { downloadFolder, type DownloadFolderOptions } from './folder-download.ts';
import { uploadFolder, type UploadFolderOptions } from './folder-upload.ts';
import { refreshName } from './library.ts';
import { listPods } from './list.ts';
import { takeOut, type OwnDataOptions } from './own-data.ts';
import { showOrSetPolicy } from './policy.ts';
import { explainEmptyPod, warnOfGrant } from './empty-pods.ts';
import { looksLikeGrant, readPod, writePod, type ReadOptions, type WriteOptions } from './contents.ts';
import { endProgress } from './transfers.ts';
import { showLog } from './access-log.ts';
import { checkName, findGatewaysOf, gatewaysAt, identityFor } from '../../connection/owner.ts';
import { USAGE } from '../../terminal/usage.ts';
import {
  askStanding,
  findSharingObstacle,
  isLockRefusal,
  warnOfMeasures,
} from '../../connection/standing.ts';
import { showHistory, showReplicas } from './versions.ts';

interface ExportOptions {
  readonly format: RdfFormatName;
  readonly version?: string;
  readonly force?: boolean;
  readonly allowStale?: boolean;
  readonly grant?: readonly string[];
}

const DAY_US = 86_400_000_000;
/** The archive libraries take 0.3 s to load, so only the subcommands that need them import them. */
const archives = (): Promise<typeof import('./archives.ts')> => import('./archives.ts');
/** Subcommands that contact no gateway. */
const OFFLINE_VERBS: readonly string[] = ['key', 'pack', 'show', 'upload', 'fetch'];
/** Subcommands whose first argument names an existing pod. */
const POD_VERBS = 'write read history where grant unshare policy log delete certificate export'.split(' ');
/** Subcommands that end with a warning of any block or notice. `list` prints its own. */
const WARNING_VERBS = 'write read history where policy log export uploadFolder downloadFolder takeout'.split(
  ' ',
);

export async function runPodVerb(
  verb: string,
  where: { readonly federation?: string; readonly owner: string },
  words: readonly unknown[],
): Promise<number> {
  const all = OFFLINE_VERBS.includes(verb) ? [] : gatewaysAt(where.federation);
  const identity = identityFor(verb, where.owner);
  const name = String(words[0]);
  const namesPod = POD_VERBS.includes(verb) && !looksLikeGrant(name);
  const pod = namesPod ? new PodRecords(where.owner, new PodOwner(identity, [])).lookUp(name) : undefined;
  const isEnding = verb === 'delete' || verb === 'certificate';
  const gateways = (pod && (await findGatewaysOf(pod, identity, where.federation, isEnding))) ?? all;
  const owner = openPodOwner(identity, gateways, where.owner, (text) =>
    printNote(`${escapeControls(text)}.`),
  );
  // This may change the records, so it precedes reading them.
  if (gateways.length > 0) await owner.resubmit();
  const agents = new PodAgents(owner, gateways);
  const records = new PodRecords(where.owner, owner);
  const commands = new PodCommands(owner, records, new PodLog(where.owner, owner), agents, gateways);
  const act = commands[verb as keyof PodCommands] as (
    ...words: readonly unknown[]
  ) => Promise<number> | number;
  const warn = async (): Promise<void> => warnOfMeasures(await askStanding(identity, gateways), records.pods);
  const run = async (): Promise<number> => {
    if (namesPod) await refreshName(owner, records, name);
    return act.call(commands, ...words);
  };
  const code = await run().catch(async (error: unknown) => {
    endProgress();
    await explainEmptyPod(error, owner, records, verb, words[0]);
    if (isLockRefusal(error)) await warn();
    throw error;
  });
  if (code === 0 && WARNING_VERBS.includes(verb)) await warn();
  return code;
}

class PodCommands {
  private readonly owner: PodOwner;
  private readonly records: PodRecords;
  private readonly usesOfPods: PodLog;
  private readonly agentsOfOwner: PodAgents;
  private readonly gateways: readonly string[];

  constructor(
    owner: PodOwner,
    records: PodRecords,
    log: PodLog,
    agents: PodAgents,
    gateways: readonly string[],
  ) {
    this.gateways = gateways;
    this.owner = owner;
    this.records = records;
    this.usesOfPods = log;
    this.agentsOfOwner = agents;
  }

  key(): number {
    console.log(this.owner.id);
    return 0;
  }

  async create(name: string, options: PolicyOptions): Promise<number> {
    if (options.home === undefined) {
      console.error("--home is required: name the pod's home region, e.g. --home eu/fr");
      return USAGE;
    }
    checkName(name);
    const { home } = options;
    const places = policyOf(home, options);
    const { pod, isNew } = this.records.begin(name, (number, before) => {
      if (before === null) return this.owner.signPolicy(number, 1, home, places);
      // Repeating `create` signs the same policy again. A different policy needs a higher version, because hosts may
      // have the old one.
      const isSame = JSON.stringify([home, places]) === JSON.stringify([before.homeRegion, before.policy]);
      const version = before.version + (isSame ? 0 : 1);
      return this.owner.signPolicy(number, version, home, places, before.sinceWallUs);
    });
    try {
      await this.owner.setPolicy(pod.policy);
    } catch (error) {
      const isNever = error instanceof GatewayRefused && error.definite && !error.retryable;
      if (isNever && isNew) this.records.forget(pod.number);
      throw error;
    }
    this.records.update(pod.number, { isBegun: true });
    printWithTerms(
      `${name} created, stored ${describeRegions(home, places)}`,
      describeEncryptionAndRetention(places),
    );
    return 0;
  }

  write(name: string, file: string | undefined, options: WriteOptions): Promise<number> {
    return writePod(this.owner, this.records, name, file, options);
  }

  read(name: string, options: ReadOptions): Promise<number> {
    return readPod(this.owner, this.records, this.usesOfPods, name, options);
  }

  uploadFolder(folder: string, options: UploadFolderOptions): Promise<number> {
    return uploadFolder(this.owner, this.records, folder, options);
  }

  downloadFolder(name: string, target: string, options: DownloadFolderOptions): Promise<number> {
    return downloadFolder(this.owner, this.records, name, target, options);
  }

  deleteFolder(name: string, options: DeletionOptions): Promise<number> {
    return deleteFolder(this.owner, this.records, name, options);
  }

  async list(json = false): Promise<number> {
    const [code, standing] = await Promise.all([
      listPods(this.owner, this.records, json),
      askStanding(this.owner.identity, this.gateways),
    ]);
    warnOfMeasures(standing, this.records.pods);
    return code;
  }

  history(name: string, json = false): Promise<number> {
    return showHistory(this.owner, this.records.find(name).number, json);
  }

  where(name: string, json = false): Promise<number> {
    return showReplicas(this.owner, this.records.find(name).number, json);
  }

  async grant(name: string, reader: string, days: number, purpose: string): Promise<number> {
    if (!/^[0-9a-f]{64}$/.test(reader)) {
      console.error(
        'reader: expected an id of 64 hexadecimal digits, which the reader gets from `watershed pod key`',
      );
      return USAGE;
    }
    const { number, policy } = this.records.find(name);
    let isReported = true;
    const known = await this.owner.consentOf(number, () => (isReported = false));
    const obstacle = findSharingObstacle(await askStanding(this.owner.identity, this.gateways), number);
    if (obstacle !== null) throw GatewayRefused.definitely('NOT_ADMITTED', obstacle);
    await warnOfGrant(this.owner, number, name, isReported);
    const untilWallUs = this.owner.nowMs() * 1_000 + days * DAY_US;
    const pattern = this.owner.consentTo(number, reader, purpose, untilWallUs, known);
    console.log(formatGrant(this.owner, policy, pattern));
    return 0;
  }

  policy(name: string, options: PolicyOptions): Promise<number> {
    return showOrSetPolicy(this.owner, this.records, name, options);
  }

  log(name: string, json = false): Promise<number> {
    return showLog(this.owner, this.usesOfPods, this.records.find(name).number, json);
  }

  async unshare(name: string): Promise<number> {
    await this.owner.withdraw(this.records.find(name).number);
    console.log(`all grants for ${name} are revoked; pod hosts now serve it only to you`);
    return 0;
  }

  agent(file: string, key: string | undefined): Promise<number> {
    return startAgentFromFile(this.owner, this.agentsOfOwner, this.records, this.usesOfPods, file, key);
  }

  agents(agent: string | undefined, json = false): Promise<number> {
    return showAgents(this.agentsOfOwner, this.records, agent, json);
  }

  stop(agent: string, isRevoked: boolean): Promise<number> {
    return stopAgent(this.agentsOfOwner, agent, isRevoked);
  }

  delete(name: string, isForced: boolean): Promise<number> {
    return deletePod(this.owner, this.records, name, isForced);
  }

  deleteAll(options: DeletionOptions): Promise<number> {
    return deleteAllPods(this.owner, this.records, options);
  }

  takeout(folder: string, options: OwnDataOptions): Promise<number> {
    return takeOut(this.owner, this.agentsOfOwner, folder, options);
  }

  certificate(name: string, json = false): Promise<number> {
    return showCertificate(this.owner, this.records, name, json);
  }

  async export(name: string, file: string | undefined, options: ExportOptions): Promise<number> {
    const { exportArchive, withArchiveFiles } = await archives();
    const patterns = (options.grant ?? []).map((grant) => readGrant(this.owner, grant).pattern);
    return withArchiveFiles(() =>
      exportArchive(this.owner, this.records, this.usesOfPods, name, file, { ...options, patterns }),
    );
  }

  async import(name: string, file: string, options: { readonly home?: string }): Promise<number> {
    checkName(name);
    const { importArchive, withArchiveFiles } = await archives();
    return withArchiveFiles(() => importArchive(this.owner, this.records, name, file, options));
  }

  async show(file: string, json = false): Promise<number> {
    const { showArchive, withArchiveFiles } = await archives();
    return withArchiveFiles(() => showArchive(this.owner, file, json));
  }

  async pack(
    folder: string,
    file: string | undefined,
    options: { readonly force?: boolean },
  ): Promise<number> {
    const { packFolder, withArchiveFiles } = await archives();
    return withArchiveFiles(() => packFolder(folder, file, options.force));
  }

  async upload(file: string, url: string, options: SolidOptions): Promise<number> {
    const { uploadArchive: carryArchive, withArchiveFiles } = await archives();
    return withArchiveFiles(() => carryArchive(this.owner, file, url, options));
  }

  async fetch(url: string, file: string, options: SolidOptions): Promise<number> {
    const { fetchArchive, withArchiveFiles } = await archives();
    return withArchiveFiles(() => fetchArchive(this.owner, url, file, options));
  }
}
