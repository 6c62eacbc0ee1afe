/** `watershed cluster found` and `watershed cluster invite`. */
import { MAX_OPERATORS } from '../../core/schema/admission-documents.ts';
import {
  DEFAULT_PARAMETERS,
  PARAMETERS,
  type ParameterName,
  type Parameters,
} from '../../core/schema/parameters.ts';
import { TRUST_LEVELS, VERIFIED } from '../../core/trust/attestation.ts';
import { formatParameter, readParameter } from '../../live/client/change-text.ts';
import { warningWithoutCharter } from '../../live/client/governance-warnings.ts';
import { Agenda } from '../../core/board/agenda.ts';
import { endorse } from '../../core/board/batches.ts';
import { foundCluster } from '../../live/cluster/enrolment.ts';
import { fingerprintOf } from '../../core/board/shapes.ts';
import { counted, printError, printLine } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { boardAccessOf, BoardView, type AccessOptions, type Call } from './board-access.ts';
import { waitForBoot } from './membership.ts';
import { readKey, readOperator } from './operator-keys.ts';
import { admissionChoicesOf, operatorKey, type SignOptions } from './sign.ts';
import { signerOf } from '../../live/cluster/live-board.ts';
import { hasAddress, memberCardsOf } from '../../core/board/supply.ts';
import { LiveIds } from '../../live/base/identity.ts';
import { findNode } from '../../live/base/node-names.ts';
import { inviteTester } from '../../live/conform/conform-access.ts';
import { formatTesterInvitation } from '../../live/conform/tester-invitation.ts';

export interface FoundOptions extends Pick<SignOptions, 'key' | 'trust' | 'runBy'> {
  readonly name: string;
  readonly region?: string;
  readonly operators?: readonly string[];
  readonly threshold?: number;
  readonly set?: readonly string[];
}

const NAME = /^[a-z0-9][a-z0-9-]{0,62}$/;
const REGION = /^(?=.{1,128}$)[a-z0-9-]+(\/[a-z0-9-]+)*$/;

export async function found(folder: string, options: FoundOptions): Promise<number> {
  const { name, region } = options;
  if (!NAME.test(name))
    throw new UsageError(`--name ${name}: expected up to 63 lower-case letters, digits and hyphens`);
  if (region !== undefined && !REGION.test(region))
    throw new UsageError(`--region ${region}: expected a lower-case path, e.g. eu/fr`);
  if (options.operators === undefined && options.key === undefined)
    throw new UsageError("name the operators with --operators, or give the only operator's key with --key");
  const operators = options.operators?.map(readOperator) ?? [readKey(options.key).id];
  if (operators.length > MAX_OPERATORS)
    throw new UsageError(`a cluster can have ${MAX_OPERATORS} operators at most`);
  const threshold = options.threshold ?? Math.floor(operators.length / 2) + 1;
  const parameters = readParameters(options.set ?? []);
  const choices = admissionChoicesOf(options, VERIFIED);
  const board = foundCluster(folder, { name, region, operators, threshold, parameters }, (draft) => {
    if (options.key === undefined) return;
    const agenda = new Agenda(draft, draft.authority, parameters.admissionUs);
    const terms = agenda.draftAdmission(draft.applications[0]!, choices);
    draft.mergeBatch(endorse(terms, signerOf(operatorKey({ board: draft }, options), draft.ids)));
  });
  const isRunning = await waitForBoot(folder);
  printLine(
    `Founded the cluster ${name} (${fingerprintOf(board.genesis)}): ${threshold} of ${counted(operators.length, 'operator')} must sign.`,
  );
  const { message, remedy } = warningWithoutCharter(operators.length, threshold);
  printError(`warning: ${message} ${remedy}`);
  const [waiting] = board.applications;
  if (waiting === undefined) {
    printLine(`The node is admitted, with the trust level ${TRUST_LEVELS[choices.trust]}. Next:`);
    if (!isRunning) printLine(`  watershed node start ${folder}`);
    printLine(`  watershed cluster invite ${folder}`);
    return 0;
  }
  printLine(`The node's fingerprint is ${fingerprintOf(board.ids.idOf(waiting.node))}.`);
  printLine(
    `${counted(threshold - board.pending.length, 'operator')} must still sign its admission, through the running node:`,
  );
  printLine('  watershed cluster sign --gateway URL --key FOLDER');
  printLine('or offline, in a file that you pass to each operator:');
  printLine(`  watershed cluster sign --folder ${folder} --export founding.json`);
  return 0;
}

function readParameters(pairs: readonly string[]): Parameters {
  const parameters = { ...DEFAULT_PARAMETERS };
  for (const pair of pairs) {
    const { name, value } = readParameter(pair);
    const { least, most } = PARAMETERS[name as ParameterName];
    if (value !== null && (value < least || value > most))
      throw new UsageError(
        `--set ${pair}: expected ${formatParameter(name, least)} to ${formatParameter(name, most)}`,
      );
    if (value !== null) parameters[name as ParameterName] = value;
  }
  return parameters;
}

/** Prints only the invitation to stdout, so that scripts can capture it. */
export async function invite(
  folder: string | undefined,
  options: AccessOptions & { readonly tester?: string },
): Promise<number> {
  const call = boardAccessOf({ ...options, ...(folder !== undefined && { folder }) });
  if (options.tester !== undefined) return inviteToTest(call, options.tester, options);
  const { line } = await call('/invitations', { purpose: 'join' });
  console.log(String(line));
  printError('This invitation lets one node apply within an hour. On that node, run:');
  printError('  watershed node join DIR LINE');
  return 0;
}

async function inviteToTest(call: Call, name: string, options: AccessOptions): Promise<number> {
  const ids = new LiveIds([]);
  const { board } = new BoardView(await call(''), ids, 'the node');
  const node = findNode(
    memberCardsOf(board).map((card) => ({ ...card, id: ids.idOf(card.node) })),
    name,
  );
  if (typeof node === 'string') throw new UsageError(node);
  if (!hasAddress(node))
    throw new UsageError(`${name} has no address, so a tester cannot reach it; set one in its node.yaml`);
  console.log(formatTesterInvitation(inviteTester(node, board.genesis, operatorKey({ board }, options))));
  printError('Anyone with this invitation can test the cluster for an hour. The tester runs:');
  printError('  watershed conform LINE');
  return 0;
}
