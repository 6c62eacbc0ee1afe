/** Compares the names that earlier releases offered with today's. The tests in test/real/ compare their behaviour. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import ts from 'typescript';
import { createProgram } from '../../cli/main.ts';
import { WORDINGS } from '../../core/wording/reason.ts';
import * as live from '../../live/index.ts';
import * as simulator from '../../index.ts';
import { INVARIANTS_AND_ALIASES } from '../../sim/invariants/names.ts';
import { TABLES } from '../../sim/tables/all.ts';
import { ROOT } from './release.ts';
import { COMMITS, expectKept, hasSample, readOffered, samplePath } from './samples.ts';

/** Lists the commands and their flags in the format of flags.txt. */
function listFlags(command: Command, path: string): string[] {
  const flags = command.options.flatMap(
    ({ short, long, required, optional, variadic, envVar, argChoices = [] }) => {
      const value = required || optional ? ' VALUE' : '';
      const names = [short ?? [], long ?? []].flat();
      return [
        ...names.flatMap((name) => [name, name + value, ...(variadic ? [`${name}${value}...`] : [])]),
        ...argChoices.map((choice) => `${long}=${choice}`),
        ...(envVar === undefined ? [] : [`$${envVar}`]),
      ];
    },
  );
  const below = command.commands.flatMap((one) =>
    [one.name(), ...one.aliases()].flatMap((name) => listFlags(one, `${path} ${name}`)),
  );
  return [path, ...flags.map((flag) => `${path} ${flag}`), ...below];
}

function listFlagsInHelp(lines: readonly string[]): string[] {
  let path = '';
  return lines.flatMap((line) => {
    if (line.startsWith('## ')) return (path = line.slice(3).trim());
    const [, short, long] = /^ {2}(?:(-\w), )?(--[\w-]+)/.exec(line) ?? [];
    return long === '--help' ? [] : [short ?? [], long ?? []].flat().map((flag) => `${path} ${flag}`);
  });
}

/** Lists the exports of the build and their members in the format of members.txt. */
function listMembers(): string[] {
  const entries = { watershed: 'dist/index.d.ts', 'watershed/live': 'dist/live/index.d.ts' };
  const options = { module: ts.ModuleKind.NodeNext, strict: true, types: [], lib: ['lib.es2023.d.ts'] };
  const program = ts.createProgram(
    Object.values(entries).map((file) => join(ROOT, file)),
    options,
  );
  const checker = program.getTypeChecker();
  return Object.entries(entries).flatMap(([id, file]) =>
    checker
      .getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(join(ROOT, file))!)!)
      .flatMap((alias) => {
        const symbol = alias.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(alias) : alias;
        const types = [checker.getDeclaredTypeOfSymbol(symbol), checker.getTypeOfSymbol(symbol)];
        const members = types
          .flatMap((type) => (type.isUnion() ? type.types : type))
          .flatMap((type) => type.getProperties())
          .map(({ name }) => `.${name}`);
        return ['', ...members].map((member) => `${id} ${alias.name}${member}`);
      }),
  );
}

interface Schema {
  readonly $ref?: string;
  readonly definitions?: Record<string, Schema>;
  readonly properties?: Record<string, Schema>;
  readonly additionalProperties?: Schema;
  readonly items?: Schema | Schema[];
  readonly anyOf?: Schema[];
  readonly oneOf?: Schema[];
  readonly allOf?: Schema[];
}

function listScenarioKeys(file: string): string[] {
  const root: Schema = JSON.parse(readFileSync(file, 'utf8'));
  function list(schema: Schema, path: string): string[] {
    const {
      $ref,
      properties = {},
      additionalProperties = [],
      items = [],
      anyOf = [],
      oneOf = [],
      allOf = [],
    } = schema;
    if ($ref !== undefined) return list(root.definitions![$ref.split('/').at(-1)!], path);
    return [
      ...Object.entries(properties).flatMap(([key, one]) => [
        `${path}.${key}`,
        ...list(one, `${path}.${key}`),
      ]),
      ...[additionalProperties, items].flat().flatMap((one) => list(one, `${path}.*`)),
      ...[...anyOf, ...oneOf, ...allOf].flatMap((one) => list(one, path)),
    ];
  }
  return list(root, '');
}

let members: string[] | undefined;

for (const commit of COMMITS)
  describe(`the interfaces of release ${commit}`, () => {
    it('keep every command and flag', () => {
      const current = listFlags(createProgram(), 'watershed');
      expectKept(listFlagsInHelp(readOffered(commit, 'commands.txt')), current);
      if (hasSample(commit, 'offered/flags.txt')) expectKept(readOffered(commit, 'flags.txt'), current);
    });

    it('keep every export and its members', () => {
      expectKept(readOffered(commit, 'exports.txt'), [
        ...Object.keys(simulator).flatMap((name) => [name, `watershed ${name}`]),
        ...Object.keys(live).map((name) => `watershed/live ${name}`),
      ]);
      expectKept(readOffered(commit, 'members.txt'), (members ??= listMembers()));
    });

    if (commit === '94c1fc3') return;

    it('keep every scenario key', () => {
      const released = listScenarioKeys(samplePath(commit, 'offered/scenario.schema.json'));
      expectKept(released, listScenarioKeys(join(ROOT, 'scenarios/scenario.schema.json')));
    });

    it('keeps every invariant name valid in scenarios', () => {
      const schema = readFileSync(samplePath(commit, 'offered/scenario.schema.json'), 'utf8');
      const [names] = /\[[^[\]]*"one-outcome"[^[\]]*\]/.exec(schema)!;
      expectKept(JSON.parse(names) as string[], INVARIANTS_AND_ALIASES);
    });

    if (hasSample(commit, 'offered/reasons.txt'))
      it('keep every reason code', () =>
        expectKept(readOffered(commit, 'reasons.txt'), Object.keys(WORDINGS)));

    it('keep every column', () => {
      const released = readOffered(commit, 'columns.txt').map((line) => line.split(' ', 2).join(' '));
      const current = TABLES.flatMap(({ name, header }) => header.map((column) => `${name} ${column}`));
      // These depend on the runs that are written. stored-results.real.ts checks them, and the order of all columns.
      expectKept(
        released.filter((one) => !/^(measures |warnings |runs (variant|set\.))/.test(one)),
        current,
      );
    });
  });
