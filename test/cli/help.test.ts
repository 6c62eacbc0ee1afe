import { existsSync } from 'node:fs';
import { expect } from 'chai';
import type { Command } from 'commander';
import { createProgram } from '../../cli/main.ts';

const ROOT = new URL('../../', import.meta.url);

function listCommands(command: Command, path: string[] = []): [string, Command][] {
  return [
    [path.join(' '), command],
    ...command.commands.flatMap((one) => listCommands(one, [...path, one.name()])),
  ];
}

function helpOf(command: Command): string {
  let text = '';
  command.configureOutput({ writeOut: (part) => (text += part), getOutHelpWidth: () => 80 }).outputHelp();
  return text;
}

/** Parses a shell command line, and returns what the action would have received. */
function parse(line: string) {
  const words = line
    .replace(/ > \S+$/, '')
    .match(/"[^"]*"|\S+/g)!
    .map((word) => word.replaceAll('"', ''));
  const program = createProgram();
  let parsed!: { path: string; args: unknown[]; options: object };
  for (const [path, command] of listCommands(program)) {
    command.configureOutput({ writeErr: () => {} });
    if (path !== '')
      command.action(() => void (parsed = { path, args: command.processedArgs, options: command.opts() }));
  }
  program.parse(words, { from: 'user' });
  return parsed;
}

describe('command-line help', () => {
  it('lists the commands in groups', () => {
    expect(helpOf(createProgram()).match(/^[A-Z][a-z ]+:$/gm)).to.deep.equal(
      [
        'Options',
        'Simulation',
        'Analysis',
        'Experiments',
        'Testing',
        'Live federation',
        'Separate hosts',
        'Governance',
        'Billing',
        'Help',
        'Examples',
      ].map((heading) => `${heading}:`),
    );
  });

  for (const [path, command] of listCommands(createProgram()))
    it(`fits 80 columns and ends with examples that parse: watershed ${path}`, () => {
      const help = helpOf(command);
      expect(help.split('\n').filter((line) => line.length > 80)).to.deep.equal([]);
      expect(help).to.match(/\nExamples:\n( {2}watershed .+\n)+$/);
      const examples = help
        .split('\nExamples:\n')[1]
        .trimEnd()
        .split('\n')
        .map((line) => line.replace('  watershed ', ''));
      expect(examples.filter((line) => parse(line).path.startsWith(path))).to.not.be.empty;
      for (const file of help.match(/scenarios\/\S+\.yaml/g) ?? [])
        expect(existsSync(new URL(file, ROOT)), file).to.equal(true);
    });
});

describe('renamed flags and commands', () => {
  for (const [line, before, now] of [
    ['ask hi --model m % a,b', '--at', '--federation'],
    ['bill % x', '--at', '--federation'],
    ['pod read diary % x', '--at', '--federation'],
    ['pod hosts % x', '--at', '--federation'],
    ['live a.yaml % x', '--dir', '--federation'],
    ['model list % x', '--dir', '--federation'],
    ['vote a yes % x', '--dir', '--federation'],
    ['ledger % x pay abcd 1EUR', '--dir', '--federation'],
    ['pod write diary % k', '--key', '--idempotency-key'],
    ['pod agent a.json % k', '--key', '--idempotency-key'],
    ['run a.yaml %', '--storm', '--random-faults'],
    ['shrink a.yaml %', '--no-storm', '--no-random-faults'],
    ['run a.yaml % pay', '--show', '--metrics'],
    ['sweep a.yaml % pay', '--show', '--metrics'],
    ['fuzz a.yaml %', '--keep', '--save-baseline'],
    ['live a.yaml % 0', '--journals', '--journal-size'],
    ['charter c.json % a % b', '--teller', '--validator'],
    ['apply a.json --name A --key k % a', '--teller', '--validator'],
    ['propose t % m=off', '--export', '--model-export'],
    ['propose t % m@1=off', '--model', '--model-version'],
    ['model publish m % eu uk', '--kept-in', '--replicate-in'],
    ['model publish m %', '--no-point', '--no-promote'],
    ['model revoke m 1 % 5', '--in', '--after'],
    ['pod export diary % n-quads', '--form', '--format'],
    ['ledger tariff % 5', '--jobs', '--local-jobs'],
    ['ledger spend 1EUR jobs %', '--import', '--external'],
    ['bill %', '--lines', '--itemise'],
    ['receipts %', '--take', '--fetch'],
  ])
    it(`accepts ${before} as a hidden alias: ${line.replaceAll('%', now)}`, () => {
      const parsed = parse(line.replaceAll('%', now));
      expect(parse(line.replaceAll('%', before))).to.deep.equal(parsed);
      const [, command] = listCommands(createProgram()).find(([path]) => path === parsed.path)!;
      const property = before.replace(/^--(no-)?/, '').replace('-in', 'In');
      expect(command.getOptionValue(property)).to.not.deep.equal(
        (parsed.options as Record<string, unknown>)[property],
      );
      expect(helpOf(command)).to.include(`\n  ${now} `).and.not.include(`\n  ${before} `);
    });

  it('accepts the former names of commands', () => {
    expect(parse('model point m 2')).to.deep.equal(parse('model promote m 2'));
    expect(parse('pod carry a.zip url')).to.deep.equal(parse('pod upload a.zip url'));
    expect(parse('pod withdraw diary')).to.deep.equal(parse('pod unshare diary'));
  });

  it('validates the value of an alias', () => {
    expect(() => parse('pod export diary --form xml')).to.throw(/Allowed choices/);
  });

  it('prefers either spelling of --federation to WATERSHED_AT', () => {
    const saved = process.env['WATERSHED_AT'];
    process.env['WATERSHED_AT'] = 'env';
    try {
      expect(parse('pod list').options).to.include({ at: 'env' });
      expect(parse('pod list --at flag').options).to.include({ at: 'flag' });
      expect(parse('decisions --federation flag').options).to.include({ dir: 'flag' });
    } finally {
      if (saved === undefined) delete process.env['WATERSHED_AT'];
      else process.env['WATERSHED_AT'] = saved;
    }
  });
});
