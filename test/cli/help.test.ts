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

describe('options', () => {
  it('include no hidden ones', () => {
    for (const [path, command] of listCommands(createProgram()))
      expect(
        command.options.filter(({ hidden }) => hidden).map(({ flags }) => flags),
        path,
      ).to.deep.equal([]);
  });

  it('do not take the path after --key as an idempotency key', () => {
    expect(() => parse('pod write diary a.txt --key ./uma')).to.throw(/unknown option '--key'/);
  });

  it('prefer --federation to WATERSHED_AT', () => {
    const saved = process.env['WATERSHED_AT'];
    process.env['WATERSHED_AT'] = 'env';
    try {
      expect(parse('pod list').options).to.include({ federation: 'env' });
      expect(parse('pod list --federation flag').options).to.include({ federation: 'flag' });
      expect(parse('decisions --federation flag').options).to.include({ federation: 'flag' });
    } finally {
      if (saved === undefined) delete process.env['WATERSHED_AT'];
      else process.env['WATERSHED_AT'] = saved;
    }
  });
});
