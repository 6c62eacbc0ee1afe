/**
 * The gateway that `cluster key --save-gateway` stores in a key folder. It is a command's last resort, so saving one never
 * redirects a command that already has a target.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { InvalidArgumentError, type Command } from 'commander';
import { decodeText, SAVE_AS_UTF8 } from '../../formats/text-encoding.ts';
import { acceptGatewayInvitation, unwrapLine } from '../../live/base/gateway-invitation.ts';
import { commandLineOf } from '../terminal/command-tree.ts';
import { gatewayUrl } from '../terminal/command.ts';
import { readInput } from '../terminal/files.ts';
import { printError, printNote, quoteForShell } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';

/** Holds a value of --gateway. An invitation includes the hash of the gateway's certificate. */
export const GATEWAY_FILE = 'gateway.txt';

/** A URL parser joins lines and accepts these characters, so further text would silently become part of the address. */
const STRAY_TEXT = /[\s#;"'`\u2018-\u201d]/;

interface TargetOptions {
  readonly gateway?: string;
  readonly federation?: string;
  readonly folder?: string;
  readonly node?: string;
  readonly key?: string;
  readonly owner?: string;
}

/** Parses a value of --save-gateway. Each invitation stays whole, with its certificate hash. */
export function gatewayToSave(text: string): string {
  gatewayUrl(text);
  // Only an invitation is long enough to have been wrapped on its way.
  const line = text
    .split(',')
    .map((one) => (acceptGatewayInvitation(one) === one ? one.trim() : unwrapLine(one)))
    .join(',');
  if (hasStrayText(line))
    throw new InvalidArgumentError('Expected an address without spaces, quotes or comments.');
  return line;
}

function hasStrayText(line: string): boolean {
  return line.split(',').some((address) => STRAY_TEXT.test(address.trim()));
}

/** Makes every command that has --gateway fall back on the gateway in its key folder. */
export function useSavedGateways(root: Command): void {
  root.hook('preAction', (_, command) => {
    const { gateway, key, owner } = command.opts<TargetOptions>();
    const folder = key ?? owner;
    if (gateway !== undefined || folder === undefined || !hasOption(command, '--gateway')) return undefined;
    const file = join(folder, GATEWAY_FILE);
    // Returns a promise only if there is a file, so that `parse` otherwise runs the action at once.
    return existsSync(file) ? useUnlessTargeted(command, file) : undefined;
  });
}

async function useUnlessTargeted(command: Command, file: string): Promise<void> {
  if (await namesTarget(command)) return;
  const local = hasOption(command, '--federation') ? await findLocalFederation() : null;
  if (local === null) return void command.setOptionValueWithSource('gateway', readGateway(file), 'config');
  printNote(`using the federation in ${local}, not this key's saved gateway.`);
  printError('To reach the saved gateway, add:');
  console.error(`  --gateway "$(cat ${quoteForShell(file)})"`);
}

function readGateway(file: string): string {
  const decoded = decodeText(readInput(file));
  if ('error' in decoded) throw new UsageError(`${file}: ${decoded.error}: ${SAVE_AS_UTF8}`);
  const text = decoded.text.trim();
  if (hasStrayText(text))
    throw new UsageError(
      `${file} holds no gateway; it must be one line, without quotes or comments, and with commas between several gateways`,
    );
  try {
    return gatewayUrl(text);
  } catch {
    throw new UsageError(
      `${file} holds no gateway; delete it, or replace it with watershed cluster key DIR --save-gateway URL`,
    );
  }
}

/** Returns true if the command's arguments or options name a node, a federation or a file to work on. */
async function namesTarget(command: Command): Promise<boolean> {
  const { ADDRESS_PATTERN, isNodeFolder } = await import('./targets.ts');
  const { federation, folder, node } = command.opts<TargetOptions>();
  if (federation !== undefined || folder !== undefined) return true;
  if (node !== undefined && ADDRESS_PATTERN.test(node)) return true;
  // Other commands read --node as a name, even if a node's folder has that name too.
  if (node !== undefined && command.parent?.name() === 'model' && isNodeFolder(node)) return true;
  return isTargetedByArgument(command, isNodeFolder);
}

/** Returns the folder of the federation that `watershed live` runs in runs/, or null. */
async function findLocalFederation(): Promise<string | null> {
  const { findRunningFederation, readNodes } = await import('../../live/pilot/federation-file.ts');
  const local = findRunningFederation('runs');
  return local !== null && readNodes(local) !== null ? local : null;
}

function isTargetedByArgument(command: Command, isNodeFolder: (word: string) => boolean): boolean {
  const [first] = command.args;
  if (first === undefined) return false;
  switch (commandLineOf(command)) {
    case 'watershed cluster sign':
    case 'watershed cluster invite':
      return true;
    case 'watershed charter':
      return existsSync(first);
    case 'watershed trust vouch':
      return isNodeFolder(first);
    case 'watershed pod release':
    case 'watershed pod confirm-clock':
      return command.args.every(isNodeFolder);
    default:
      return false;
  }
}

function hasOption(command: Command, flag: string): boolean {
  return command.options.some(({ long }) => long === flag);
}
