/** Finds commands by name, and suggests corrections for unknown names. */
import type { Command } from 'commander';
import { nearestSpelling } from '../../core/kernel/did-you-mean.ts';

export function commandLineOf(command: Command): string {
  return command.parent === null ? command.name() : `${commandLineOf(command.parent)} ${command.name()}`;
}

export function findSubcommand(group: Command, word: string | undefined): Command | undefined {
  return group.commands.find((one) => one.name() === word);
}

/** Like `findSubcommand`, but ends the program with suggestions if there is none. */
export function requireSubcommand(group: Command, word: string): Command {
  const found = findSubcommand(group, word);
  if (found !== undefined) return found;
  const lines = suggestCommands(group, word).map((line) => `\n  ${line}`);
  const question =
    lines.length === 0 ? '' : `\nDid you mean ${lines.length === 1 ? 'this' : 'one of these'}?`;
  return group.error(`error: unknown command '${word}'${question}${lines.join('')}`, {
    code: 'commander.unknownCommand',
  });
}

/** Suggests commands of this name in other groups, and a similar name in this group. Without either, any similar name. */
function suggestCommands(group: Command, word: string): string[] {
  let root = group;
  while (root.parent !== null) root = root.parent;
  const all = descendantsOf(root);
  const named = (name: string | null): string[] =>
    all.filter((one) => one.name() === name).map(commandLineOf);
  const near = nearestSpelling(word, [...group.commands.map((one) => one.name()), 'help']);
  const likely = [...(near === null ? [] : [`${commandLineOf(group)} ${near}`]), ...named(word)];
  return likely.length > 0
    ? likely
    : named(
        nearestSpelling(
          word,
          all.map((one) => one.name()),
        ),
      );
}

function descendantsOf(group: Command): Command[] {
  return group.commands.flatMap((one) => [one, ...descendantsOf(one)]);
}
