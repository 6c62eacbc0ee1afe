import type { GovernanceWarning } from '../../live/client/governance-warnings.ts';
import { escapeControls, wrapLongLines } from '../terminal/lines.ts';

/** Returns the advice, and the command with which it ends, if any. */
export function splitRemedy(remedy: string): string[] {
  return remedy.split(/(?<=:) (?=watershed )/);
}

/** Formats a warning and its remedy. A final command is not wrapped, so that it can be pasted into a shell. */
export function formatWarning({ message, remedy }: GovernanceWarning): string[] {
  const [advice = '', command] = splitRemedy(escapeControls(remedy));
  return [
    ...wrapLongLines(`warning: ${escapeControls(message)}\n  ${advice}`),
    ...(command === undefined ? [] : [`    ${command}`]),
  ];
}
