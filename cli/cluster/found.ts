/** `watershed cluster found`. */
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
import { foundCluster, type Founding } from '../../live/cluster/enrolment.ts';
import { fingerprintOf } from '../../core/board/shapes.ts';
import { printError, printLine } from '../terminal/lines.ts';
import { WHY_VERIFIED } from '../terminal/next-steps.ts';
import { UsageError } from '../terminal/usage.ts';
import { waitForBoot } from './membership.ts';
import { readKey, readOperator } from './operator-keys.ts';
import { admissionChoicesOf } from './selection.ts';
import { operatorKey, type SignOptions } from './sign.ts';
import { signerOf, type LiveBoard } from '../../live/cluster/live-board.ts';
import { counted } from '../../formats/quantity-text.ts';

export interface FoundOptions extends Pick<SignOptions, 'key' | 'trust' | 'runBy'> {
  readonly name: string;
  readonly region?: string | undefined;
  readonly operators?: readonly string[];
  readonly threshold?: number;
  readonly set?: readonly string[];
}

const NAME = /^[a-z0-9][a-z0-9-]{0,62}$/;
const REGION = /^(?=.{1,128}$)[a-z0-9-]+(\/[a-z0-9-]+)*$/;

/** Checks the options. `node start` has other flags for the cluster's name and region. */
export function readFounding(
  options: FoundOptions,
  [nameFlag, regionFlag] = ['--name', '--region'],
): Founding {
  const { name, region } = options;
  if (!NAME.test(name))
    throw new UsageError(`${nameFlag} ${name}: expected up to 63 lower-case letters, digits and hyphens`);
  if (region !== undefined && !REGION.test(region))
    throw new UsageError(`${regionFlag} ${region}: expected a lower-case path, e.g. eu/fr`);
  if (options.operators === undefined && options.key === undefined)
    throw new UsageError("name the operators with --operators, or give the only operator's key with --key");
  const operators = options.operators?.map(readOperator) ?? [readKey(options.key).id];
  if (operators.length > MAX_OPERATORS)
    throw new UsageError(`a cluster can have ${MAX_OPERATORS} operators at most`);
  const threshold = options.threshold ?? Math.floor(operators.length / 2) + 1;
  return { name, region, operators, threshold, parameters: readParameters(options.set ?? []) };
}

/** Founds the cluster in a node's folder. With --key, it also signs that node's admission. */
export function foundIn(
  folder: string,
  founding: Founding,
  options: Pick<FoundOptions, 'key' | 'trust' | 'runBy'>,
  print: (line: string) => void,
): LiveBoard {
  const { name, operators, threshold, parameters } = founding;
  const choices = admissionChoicesOf(options, VERIFIED);
  const board = foundCluster(folder, founding, (draft) => {
    if (options.key === undefined) return;
    const agenda = new Agenda(draft, draft.authority, parameters.admissionUs);
    const terms = agenda.draftAdmission(draft.applications[0]!, choices);
    draft.mergeBatch(endorse(terms, signerOf(operatorKey({ board: draft }, options), draft.ids)));
  });
  print(
    `Founded the cluster ${name} (${fingerprintOf(board.genesis)}): ${threshold} of ${counted(operators.length, 'operator')} must sign.`,
  );
  const { message, remedy } = warningWithoutCharter(operators.length, threshold);
  printError(`warning: ${message} ${remedy}`);
  return board;
}

export async function found(folder: string, options: FoundOptions): Promise<number> {
  const board = foundIn(folder, readFounding(options), options, printLine);
  const isRunning = await waitForBoot(folder);
  const [waiting] = board.applications;
  if (waiting === undefined) {
    printLine(
      `The node is admitted, with the trust level ${TRUST_LEVELS[admissionChoicesOf(options, VERIFIED).trust]}. Next:`,
    );
    if (!isRunning) printLine(`  watershed node start ${folder}`);
    printLine(`  watershed cluster invite ${folder}`);
    return 0;
  }
  const fingerprint = fingerprintOf(board.ids.idOf(waiting.node));
  printLine(`The node's fingerprint is ${fingerprint}.`);
  printLine(
    `${counted(board.authority.threshold - board.pending.length, 'operator')} must still sign its admission, through the running node:`,
  );
  // The first signer has already chosen the level.
  const isSigned = board.pending.length > 0;
  printLine('  watershed cluster sign --gateway URL --key FOLDER \\');
  printLine(`    --approve ${fingerprint}${isSigned ? '' : '=verified'}`);
  printLine('or offline, in a file that you pass to each operator:');
  printLine(`  watershed cluster sign --folder ${folder} --export founding.json`);
  if (!isSigned) printLine(WHY_VERIFIED);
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
