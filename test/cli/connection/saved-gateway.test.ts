import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { createProgram } from '../../../cli/main.ts';
import { findSubcommand } from '../../../cli/terminal/command-tree.ts';
import { pinOf } from '../../../live/base/gateway-invitation.ts';
import { cli, must } from '../../live/hosts.ts';

const SAVED = 'https://127.0.0.1:1';
const OTHER = 'https://127.0.0.1:2';

/** Parses a command line, and returns the gateway that its action gets. The action itself does not run. */
async function gatewayOf(line: string): Promise<string | undefined> {
  const words = line.split(' ');
  const program = createProgram();
  const group = findSubcommand(program, words[0])!;
  const command = findSubcommand(group, words[1]) ?? group;
  let hasRun = false;
  command.action(() => void (hasRun = true));
  await program.parseAsync(words, { from: 'user' });
  expect(hasRun, line).to.equal(true);
  return command.opts<{ gateway?: string }>().gateway;
}

/** Returns what is printed to stderr before a command's action would run. */
async function stderrOf(line: string): Promise<string> {
  const { error } = console;
  const lines: string[] = [];
  console.error = (text: string) => void lines.push(text);
  await gatewayOf(line).finally(() => (console.error = error));
  return lines.join(' ');
}

describe('a gateway that is saved in a key folder', () => {
  const start = process.cwd();
  let folder: string;

  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-saved-'));
    process.chdir(folder);
    await must('cluster', 'key', 'me', '--save-gateway', '127.0.0.1:1');
  });
  afterEach(() => {
    process.chdir(start);
    rmSync(folder, { recursive: true });
  });

  it('is used by commands that have no other target', async () => {
    for (const line of [
      'cluster sign --key me',
      'cluster invite --key me',
      'ledger invite Vic --key me',
      'charter new.json --key me',
      'model pull a/b --node berlin --key me',
      'pod list --owner me',
    ])
      expect(await gatewayOf(line), line).to.equal(SAVED);
  });

  it('is not used by a command that names a node, a federation or a file to sign offline', async () => {
    await must('node', 'init', 'node', '--region', 'eu', '--address', '127.0.0.1');
    writeFileSync('waiting.json', '{}');
    for (const line of [
      'cluster sign --folder node',
      'cluster sign waiting.json',
      'cluster invite node',
      'charter waiting.json --sign',
      'decisions --federation runs/other',
      `decisions --node ${OTHER}`,
      'model pull a/b --node node',
      'trust vouch node berlin',
      'pod release node',
    ])
      expect(await gatewayOf(`${line} --key me`), line).to.equal(undefined);
  });

  it("is used if --node takes only names, and the named node's folder is in the current one", async () => {
    await must('node', 'init', 'paris', '--region', 'eu', '--address', '127.0.0.1');
    for (const line of ['decisions', 'ledger settle'])
      expect(await gatewayOf(`${line} --node paris --key me`), line).to.equal(SAVED);
  });

  it('gives way to a federation on this machine, except in commands that cannot use one', async () => {
    mkdirSync('runs/live', { recursive: true });
    writeFileSync('runs/live/federation.json', '{ "nodes": [] }');
    expect(await gatewayOf('decisions --key me')).to.equal(undefined);
    expect(await gatewayOf('cluster sign --key me')).to.equal(SAVED);
  });

  it('is named in a note if a federation on this machine takes its place', async () => {
    mkdirSync('runs/live', { recursive: true });
    writeFileSync('runs/live/federation.json', '{ "nodes": [] }');
    for (const line of ['decisions --key me', 'ledger accounts --key me', 'account --owner me'])
      expect(await stderrOf(line), line).to.match(
        /note: .*runs\/live.* --gateway "\$\(cat me\/gateway.txt\)"/,
      );
    for (const line of ['decisions --key me --federation runs/live', 'decisions', 'cluster sign --key me'])
      expect(await stderrOf(line), line).to.equal('');
  });

  it('gives way to --gateway, which is never saved', async () => {
    await must('cluster', 'key', 'plain');
    for (const key of ['me', 'plain'])
      expect(await gatewayOf(`cluster sign --key ${key} --gateway ${OTHER}`)).to.equal(OTHER);
    expect(await gatewayOf('cluster sign --key me')).to.equal(SAVED);
    expect(await gatewayOf('cluster sign --key plain')).to.equal(undefined);
  });

  it("keeps an invitation's certificate hash", async () => {
    const hash = 'h'.repeat(43);
    const line = `watershed-gateway:${hash}@127.0.0.1:3`;
    await must('cluster', 'key', 'me', '--save-gateway', ` "${line}"\n`);
    expect(readFileSync('me/gateway.txt', 'utf8')).to.equal(`${line}\n`);
    // Saving has pinned the first port in this process, so only another port shows that reading pins too.
    writeFileSync('me/gateway.txt', `\uFEFF${line.replace(/3$/, '4')}\r\n`);
    expect(pinOf(new URL((await gatewayOf('cluster sign --key me'))!))).to.equal(hash);
  });

  it('is reported if its file is damaged', async () => {
    for (const text of ['', 'watershed-gateway:cut', 'not a gateway']) {
      writeFileSync('me/gateway.txt', text);
      const { code, output } = await cli('cluster', 'sign', '--key', 'me');
      expect(code).to.equal(64);
      expect(output).to.contain('me/gateway.txt holds no gateway');
    }
  });

  it('is read from UTF-16, which Windows PowerShell writes, and may list several gateways', async () => {
    writeFileSync('me/gateway.txt', `\uFEFF${SAVED}, ${OTHER}\r\n`, 'utf16le');
    expect(await gatewayOf('cluster sign --key me')).to.equal(`${SAVED},${OTHER}`);
  });

  it('is reported if further text would become part of the address', async () => {
    for (const text of [
      'localhost\nother',
      `watershed-gateway:${'h'.repeat(43)}@localhost\nold`,
      `${SAVED}/\n${OTHER}`,
      `${SAVED}/ # paris`,
      `${SAVED}#paris`,
      `https://localhost;https://127.0.0.1`,
      '"localhost"',
    ]) {
      writeFileSync('me/gateway.txt', text);
      expect(await gatewayOf('cluster sign --key me').catch(() => null), text).to.equal(null);
      const { code, output } = await cli('cluster', 'sign', '--key', 'me');
      expect(code).to.equal(64);
      expect(output).to.contain('must be one line, without quotes or comments');
    }
  });

  it('is checked before a key is created', async () => {
    const program = createProgram();
    findSubcommand(findSubcommand(program, 'cluster')!, 'key')!.configureOutput({
      writeErr: () => undefined,
    });
    for (const [text, message] of [
      ['watershed-gateway:cut', 'Expected the whole line'],
      ['http://local host', 'Expected an address'],
      ['localhost\nother', 'without spaces, quotes or comments'],
      [`${SAVED}/ # paris`, 'without spaces, quotes or comments'],
      [`${OTHER},${SAVED}#paris`, 'without spaces, quotes or comments'],
    ]) {
      const words = ['cluster', 'key', 'new', '--save-gateway', text];
      const error = await program.parseAsync(words, { from: 'user' }).catch((thrown: Error) => thrown);
      expect((error as Error).message, text).to.contain(message);
      expect(existsSync('new')).to.equal(false);
    }
  });
});
