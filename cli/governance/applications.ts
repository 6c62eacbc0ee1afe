/** Writes and reads the applications that existing operators need in order to admit a new one. */
import { existsSync } from 'node:fs';
import { fingerprintOf } from '../../core/board/shapes.ts';
import { hasIdentity, LiveIds, openIdentity, readIdentity, type Identity } from '../../live/base/identity.ts';
import { fieldsOf } from '../../live/base/json-shape.ts';
import { CallFailed, type NodeCard } from '../../live/client/caller.ts';
import { changeOf, type Candidate } from '../../live/client/change-text.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { ClusterClient, keyFolder, type ClusterOptions } from '../connection/cluster-client.ts';
import { gatewaysIn } from '../connection/targets.ts';
import { readJsonInput, writeOutput } from '../terminal/files.ts';
import { escapeControls, printError, printLine } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { warnOfMissingPeerings } from './council-text.ts';
import { admissionsIn, assignedValidators, checkNewName } from './operator-changes.ts';

type ApplyOptions = ClusterOptions & { readonly name?: string; readonly validator?: string };

/** The application of a key that the gateway does not know. It cannot look up a validator, so `propose` does that. */
interface OpenApplication extends Pick<Candidate, 'name' | 'operator'> {
  /** The validator's name, or null for any free node. */
  readonly node: string | null;
}

export async function apply(file: string, options: ApplyOptions): Promise<number> {
  const { key, scope } = options;
  if ((options.name === undefined) !== (scope === 'council'))
    throw new UsageError(
      'give either --name, to become an operator, or --scope council, for a seat that is named after your cluster',
    );
  if (key === undefined || (scope !== 'council' && /^\d+$/.test(key)))
    throw new UsageError('--key must be a folder; a key is created there if it has none');
  if (existsSync(file))
    throw new UsageError(`${file} already exists; to apply again, delete it or name another file`);
  // A gateway answers only signed requests.
  if (scope !== 'council' && gatewaysIn(options.federation) !== null) openApplicantKey(key);
  const at = new ClusterClient(options);
  const log = await readLogIfKnown(at, options, key);
  if (log === null) {
    const { name, validator: node = null } = options;
    writeApplication(file, { name: name!, operator: openApplicantKey(key).id, node });
    return 0;
  }

  const { name = log.genesis.cluster } = options;
  if (!log.isCouncil) checkNewName(log, name);
  // A council application replaces the cluster's seat, and keeps its validator if that is running.
  const kept = log.archive?.chain.rules.seats.find(({ place }) => log.isCouncil && place === name)?.validator;
  const card = await chooseValidator(at, log, options.validator ?? null, { kept, taken: [] });
  const { id } = log.isCouncil ? readIdentity(keyFolder(options, name)) : openApplicantKey(key);
  writeApplication(file, {
    ...(log.isCouncil && { scope: 'council' }),
    name,
    operator: id,
    node: card.name,
    teller: card.id,
    boot: card.bootNumber,
  });
  if (!log.isCouncil) return 0;
  const holder = { subject: log.ids.peerOf(id), validator: log.ids.peerOf(card.id) };
  warnOfMissingPeerings(log, [changeOf('cluster', { name, value: 1, ...holder })]);
  return 0;
}

/** Returns null if the gateway does not know the applicant's key. */
async function readLogIfKnown(
  at: ClusterClient,
  { scope }: ApplyOptions,
  key: string,
): Promise<DecisionLog | null> {
  try {
    return (await at.read(new LiveIds([]))).log;
  } catch (error) {
    if (!(error instanceof CallFailed) || error.code !== 'NOT_ADMITTED') throw error;
    if (scope !== 'council') return null;
    throw new CallFailed(
      `the gateway does not know this key; add the line from \`watershed cluster key ${key}\` to \`admins\` in its node.yaml, and restart it`,
    );
  }
}

function openApplicantKey(folder: string): Identity {
  const isNew = !hasIdentity(folder);
  const identity = openIdentity(folder);
  if (isNew) printError(`Created your key in ${folder}. Keep it private: anyone who has it can act as you.`);
  return identity;
}

function writeApplication(
  file: string,
  application: OpenApplication & { scope?: string; teller?: string; boot?: number },
): void {
  const { scope, name, operator, node } = application;
  writeOutput(file, Buffer.from(`${JSON.stringify({ format: 1, ...application }, null, 1)}\n`));
  const proposer = scope === undefined ? 'an operator' : 'a seat holder';
  const flag = scope === undefined ? '' : ` --scope ${scope}`;
  printLine(
    `Application written to ${file}, with ${escapeControls(node ?? 'a free node')} as your validator. Ask ${proposer} to run: watershed propose "Admit ${name}" --admit ${file}${flag}`,
  );
  printLine(`The voters should compare your key's fingerprint: ${fingerprintOf(operator)}`);
}

/** Without a name, returns the node `kept`, or else one that is neither assigned nor `taken`. */
async function chooseValidator(
  at: ClusterClient,
  log: DecisionLog,
  name: string | null,
  { kept, taken }: { readonly kept: number | null | undefined; readonly taken: readonly string[] },
): Promise<NodeCard> {
  const assigned = [...taken, ...assignedValidators(log).map((validator) => log.ids.idOf(validator))];
  const cards = name === null ? await at.cards(log.genesis.cluster) : [await at.card(name)];
  const card =
    cards.find(({ id }) => log.ids.peerOf(id) === kept) ?? cards.find(({ id }) => !assigned.includes(id));
  if (card === undefined) throw new UsageError('no free validator node; each operator needs a separate node');
  if (card.cluster !== log.genesis.cluster)
    throw new UsageError(`${card.name} belongs to another cluster: ${card.cluster}`);
  return card;
}

export function readApplication(file: string, wanted = 'cluster'): Candidate | OpenApplication {
  const { name, operator, node, teller, boot, scope = 'cluster' } = fieldsOf(readJsonInput(file), file);
  const isId = (id: unknown): id is string => typeof id === 'string' && /^[0-9a-f]{64}$/.test(id);
  const invalid = new UsageError(`${file}: expected an application written by watershed apply`);
  if (typeof name !== 'string' || !isId(operator)) throw invalid;
  if (scope !== wanted)
    throw new UsageError(
      `${file} is not an application to a ${wanted}; give apply and propose the same --scope`,
    );
  if (isId(teller) && Number.isSafeInteger(boot))
    return { name, operator, validator: teller, boot: boot as number };
  // A file must not make the proposer contact an address.
  const isName = node === null || (typeof node === 'string' && !node.includes(':'));
  if (teller !== undefined || !isName) throw invalid;
  return { name, operator, node };
}

/** Looks up the validators that applications only name, and then chooses free ones for those that name none. */
export async function withValidators(
  at: ClusterClient,
  log: DecisionLog,
  applications: readonly (Candidate | OpenApplication)[],
): Promise<Candidate[]> {
  const candidates = applications.map((one) => ('validator' in one ? one : null));
  const assign = (i: number, { id, bootNumber }: NodeCard): void => {
    const { name, operator } = applications[i];
    candidates[i] = { name, operator, validator: id, boot: bootNumber };
  };
  for (const [i, one] of applications.entries())
    if ('node' in one && one.node !== null) assign(i, await at.card(one.node));
  const proposed = log.proposals.flatMap(([, { changes }]) => admissionsIn(changes));
  for (const [i, { operator }] of applications.entries()) {
    if (candidates[i] !== null) continue;
    // Repeating a proposal must choose the same node again.
    const kept = proposed.find(({ subject }) => subject === log.ids.peerOf(operator))?.validator;
    const taken = candidates.flatMap((one) => one?.validator ?? []);
    assign(i, await chooseValidator(at, log, null, { kept, taken }));
  }
  return candidates.filter((one) => one !== null);
}
