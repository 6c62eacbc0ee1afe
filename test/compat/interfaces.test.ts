/** Compares the names that the latest release documented with today's. The tests in test/real/ compare their behaviour. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { createProgram } from '../../cli/main.ts';
import { WORDINGS } from '../../core/wording/reason.ts';
import * as live from '../../live/index.ts';
import * as simulator from '../../index.ts';
import { TABLES } from '../../sim/tables/all.ts';
import { ROOT } from './release.ts';
import { expectKept, readOffered, samplePath, LATEST } from './samples.ts';
import { expect } from 'chai';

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
  const below = command.commands.flatMap((one) => listFlags(one, `${path} ${one.name()}`));
  return [path, ...flags.map((flag) => `${path} ${flag}`), ...below];
}

/** Returns the lines of flags.txt whose command and flag the release's help showed. The others were hidden old names. */
function listShownFlags(): string[] {
  const shown = new Set<string>();
  let path = '';
  for (const line of readOffered('commands.txt')) {
    if (line.startsWith('## ')) shown.add((path = line.slice(3).trim()));
    const flags = /^ {2}(?:(-\w), )?(--[\w-]+)/.exec(line)?.slice(1) ?? [];
    for (const flag of flags) shown.add(`${path} ${flag}`);
  }
  return readOffered('flags.txt').filter((line) => shown.has(line.replace(/( \$| VALUE|=).*/, '')));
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

describe(`the interfaces of release ${LATEST}`, () => {
  it('keep every command and flag that the help showed', () => {
    const released = listShownFlags();
    expect(released).to.have.length.above(2_000);
    expectKept(released, listFlags(createProgram(), 'watershed'));
  });

  it('keep every function, class and constant', () => {
    expectKept(readOffered('exports.txt'), [
      ...Object.keys(simulator).map((name) => `watershed ${name}`),
      ...Object.keys(live).map((name) => `watershed/live ${name}`),
    ]);
  });

  it('keep every scenario key', () => {
    const released = listScenarioKeys(samplePath(LATEST, 'offered/scenario.schema.json'));
    expectKept(released, listScenarioKeys(join(ROOT, 'scenarios/scenario.schema.json')));
  });

  it('keep every reason code, other than those about earlier releases', () => {
    const released = readOffered('reasons.txt').filter((code) => !/-upgrade$|^unverifiable-pods$/.test(code));
    expectKept(released, Object.keys(WORDINGS));
  });

  it('keep every column', () => {
    const released = readOffered('columns.txt').map((line) => line.split(' ', 2).join(' '));
    const current = TABLES.flatMap(({ name, header }) => header.map((column) => `${name} ${column}`));
    // These depend on the runs that are written. stored-results.real.ts checks them, and the order of all columns.
    expectKept(
      released.filter((one) => !/^(measures |warnings |runs (variant|set\.))/.test(one)),
      current,
    );
  });
});
