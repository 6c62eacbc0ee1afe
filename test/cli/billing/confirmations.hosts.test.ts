/** The operators' commands that are hard to undo, on a terminal and in scripts. Both operators must sign. */
import { readdirSync, writeFileSync } from 'node:fs';
import { expect } from 'chai';
import { readIdentity } from '../../../live/base/identity.ts';
import { cli, eventually, Hosts, must, type Host } from '../../live/hosts.ts';
import { runOnTerminal } from '../../support/terminal.ts';

interface Pending {
  readonly fingerprint: string;
  readonly description: string[];
}

const flatten = (text: string): string => text.replace(/\s+/g, ' ');

describe('an act that is hard to undo', function () {
  this.timeout(180_000);
  const hosts = new Hosts();
  const home = process.cwd();
  const SECOND = `--key ${hosts.key('town-2')}`;
  let paris: Host;

  const idOf = (member: string): string => readIdentity(hosts.key(member)).id;
  const shortIdOf = (member: string): string => idOf(member).slice(0, 8);

  function wordsOf(line: string): string[] {
    const words = line.match(/"[^"]*"|\S+/g)!.map((word) => word.replaceAll('"', ''));
    if (words[0] === 'node') return words;
    return [
      ...words,
      ...paris.gateway,
      ...(/--key|--owner/.test(line) ? [] : ['--key', hosts.key('town-1')]),
    ];
  }

  async function type(line: string, code = 0): Promise<string> {
    const ran = await cli(...wordsOf(line));
    expect(ran.code, `${line}: ${ran.output}`).to.equal(code);
    return flatten(ran.output);
  }

  /** Expects one question, or none if `answer` is null. */
  async function onTerminal(line: string, answer: 'y' | 'n' | null, redirection = ''): Promise<string> {
    const { status, screen } = await runOnTerminal([paris.program, ...wordsOf(line)], [`${answer}\n`], {
      redirection,
    });
    expect(screen.split('[y/N]'), screen).to.have.length(answer === null ? 1 : 2);
    expect(status, screen).to.equal(answer === 'n' ? 1 : 0);
    if (!line.includes('--json')) expect(screen).not.to.match(/.{81}/);
    return flatten(screen);
  }

  const pending = async (): Promise<Pending[]> => JSON.parse(await type('cluster sign --json')).pending;
  const snapshot = async () => [await type('ledger reverse --all'), await pending(), readdirSync('.')];

  async function enrol(member: string, name = member): Promise<void> {
    await type(`ledger subscribe ${idOf(member)}`);
    await type(`ledger name ${idOf(member)} "${name}"`);
  }

  async function signAll(): Promise<void> {
    for (const { fingerprint } of await pending())
      await type(`cluster sign --approve ${fingerprint} ${SECOND}`);
  }

  before(async () => {
    process.chdir(hosts.root);
    paris = await hosts.init('paris', 'gateway,index,pod-host');
    await hosts.form('town', [paris, await hosts.init('lyon', 'index')], { operators: 2, threshold: 2 });
    const drafted = await eventually('the tariff', () => type('ledger tariff --fixed 3.50EUR'));
    expect(drafted, 'the next step is the second signature')
      .to.contain('must sign')
      .and.not.contain('charter');
    await signAll();
    for (const member of ['Uma', 'Vic', 'Wen']) {
      await enrol(member);
      await type(`ledger pay ${member} 50EUR`);
    }
    writeFileSync('file', 'by the river');
    for (const line of ['pod create diary --home eu/fr --hold', 'pod write diary file', 'key create laptop'])
      await eventually(line, () => type(`${line} --owner ${hosts.key('Uma')}`));
    await eventually('complete balances', () => type('ledger accounts'));
  });
  after(async () => {
    process.chdir(home);
    await hosts.close();
  });

  it('names the member and what is affected, and changes nothing if the operator declines', async () => {
    const [{ number }] = JSON.parse(await type('ledger pods Uma --json')).pods;
    const next = idOf('unused');
    const before = await snapshot();
    for (const [line, shown] of [
      [
        'ledger subscribe Uma --end',
        /\(Uma\) ends .* 46.50 EUR.* 1 pod with \d+ bytes, 1 under a legal hold/,
      ],
      ['ledger refund Uma', /\(Uma\) .* from 46.50 EUR to 0.00 EUR/],
      ['ledger transfer Uma Vic 6EUR', /\(Uma\) to \w+ \(Vic\) .* to 40.50 EUR/],
      [`ledger block Uma ${number} --reason court`, /\(Uma\) .* sharing of 1 pod/],
      ['ledger revoke Uma laptop', /"laptop".*\(Uma\)/],
      [
        `ledger replace Uma ${next}`,
        /\(Uma\), balance 46.50 EUR, 1 pod.* signature alone closes.* 2 operators/,
      ],
      ['node leave paris', /take \S*paris out of its cluster/],
    ] as const)
      expect(await onTerminal(line, 'n')).to.match(shown);
    expect(await snapshot()).to.deep.equal(before);
  });

  it('is shown to the second signer in the same words, however that operator signs', async () => {
    await onTerminal('ledger subscribe Uma --end --yes', null);
    const first = await onTerminal('ledger notice Uma --reason closed', 'y');
    const [{ fingerprint, description }] = JSON.parse(await onTerminal('cluster sign --json', null)).pending;
    const words = description.join(' ');
    expect(words).to.match(/\(Uma\) .* covers 1 pod with \d+ bytes/);
    expect(first).to.contain(words);
    expect(await type('cluster sign --export board.json')).to.contain(words);
    expect((await must('cluster', 'sign', 'board.json')).output).to.contain(words);
    expect((await must('cluster', 'sign', '--folder', 'paris')).output).to.contain(
      `${words.slice(0, -1)} (other hosts may have more)`,
    );
    for (const line of [`cluster sign --approve ${fingerprint}`, /ledger sign \S+/.exec(first)![0]])
      expect(await onTerminal(`${line} ${SECOND}`, 'n')).to.contain(words);
    await type(`cluster sign --yes ${SECOND}`, 64);
    expect(await onTerminal(`cluster sign ${SECOND}`, 'y')).to.contain('The entry is in the ledger');
    expect(await type('ledger notice Uma --reason closed')).to.contain('Already entered');
  });

  it('reuses its waiting draft, which another operator signs with the same command', async () => {
    writeFileSync('refund-00000000.json', '{');
    await onTerminal('ledger refund Uma', null, '| cat');
    const before = await snapshot();
    expect(await onTerminal('ledger refund Uma', null)).to.contain('already signed');
    expect(await snapshot()).to.deep.equal(before);
    process.chdir(hosts.key('town-2'));
    const second = await type(`ledger refund Uma ${SECOND}`).finally(() => process.chdir(hosts.root));
    expect(second).to.contain('Entered in town');
    expect(await pending()).to.deep.equal([]);
    expect(await type('ledger refund Uma', 1)).to.match(/Already entered .* 46.50 EUR refunded/);
  });

  it('reuses a draft in a file, but never for other terms', async () => {
    await type('ledger refund Vic 1EUR --out draft.json');
    expect(await type('ledger refund Vic 1EUR --out draft.json')).to.contain('already signed');
    for (const terms of ['Vic 2EUR', 'Wen 1EUR', 'Vic 1EUR --reference other'])
      expect(await type(`ledger refund ${terms} --out draft.json ${SECOND}`, 64)).to.contain(
        'already exists',
      );
  });

  it('is refused if it replaces a member by another, even with --yes', async () => {
    await enrol('Xia');
    await enrol('namesake', 'Wen Li');
    await type('ledger pay "Wen Li" 1EUR');
    const before = await snapshot();
    for (const other of ['Vic', 'Xia', '"Wen Li"'])
      expect(await type(`ledger replace Wen ${other} --yes`, 1)).to.contain('different members');
    expect(await snapshot()).to.deep.equal(before);
  });

  it('keeps a stolen account apart from its replacement', async () => {
    await enrol('next', 'Wen (new)');
    await type('ledger lock Wen --reason stolen');
    const replace = `ledger replace Wen ${idOf('next')}`;
    const [unlock, lock] = (await onTerminal(replace, 'y')).match(/ledger \w*lock \w+ --reason ".*?"/g)!;
    const before = await snapshot();
    expect(await type(replace)).to.match(/already replaced.*Not entered yet/);
    expect(await snapshot()).to.deep.equal(before);
    expect(await type('cluster sign')).to.match(
      /\(old account of Wen\) to \w+ \(Wen\) .* belong to the same member/,
    );
    await signAll();
    expect(await type(replace)).not.to.contain('Not entered');
    expect(await type('ledger unlock Wen --reason rescue')).to.contain(`give its id, ${shortIdOf('Wen')}`);
    expect(await type(unlock)).to.contain(`${shortIdOf('Wen')} is unlocked`);
    expect(await type('ledger lock Wen --reason done', 64)).to.contain(`${shortIdOf('Wen')} for the old one`);
    expect(await type(lock)).to.contain(`${shortIdOf('Wen')} is locked`);
  });

  it('describes a removal alike to its author, to voters and in the list', async () => {
    for (const key of ['', SECOND]) await type(`cluster sign --approve charter ${key}`);
    const effects =
      /lyon \(\S+\) is cut off, with any data that only it stores operator \d then needs another validator too few validators .* NODE --recover/;
    expect(await onTerminal('propose Out --remove 2', 'n')).to.match(
      /key of operator 2 .* neither sign nor vote/,
    );
    expect(await type('decisions')).not.to.contain('Out');
    expect(await onTerminal('propose Expel --remove-node lyon', 'y'))
      .to.match(effects)
      .and.contain('(index) is running');
    expect(await type('propose Expel --remove-node lyon')).to.contain('already been proposed');
    expect(await type('decisions')).to.match(effects);
    expect(await onTerminal(`vote Expel yes ${SECOND}`, 'n')).to.match(effects);
    await onTerminal(`vote Expel no ${SECOND}`, null);
  });
});
