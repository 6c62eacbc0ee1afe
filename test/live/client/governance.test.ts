/** Operators with separate keys govern a live federation from the command line. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { openDocumentsOf } from '../../../core/governance/log/archive.ts';
import { extendChain } from '../../../core/governance/log/chain.ts';
import { NO, YES, type Proposal, type Vote } from '../../../core/governance/documents/documents.ts';
import { makeRoster } from '../../../core/governance/log/entries.ts';
import { nameOf } from '../../../core/governance/documents/hashes.ts';
import { openIdentity, readIdentity, signHash, type Identity } from '../../../live/base/identity.ts';
import { Caller, readFrom } from '../../../live/client/caller.ts';
import { DecisionLog } from '../../../live/client/decision-log.ts';
import { submitDocument } from '../../../live/client/operator.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { makeFolder, pilotNode, pilotOf, readMetric, removeFolder, until } from '../support/pilot.ts';
import { runCommandLine } from '../support/terminal.ts';

describe('governance in a live cluster', function () {
  this.timeout(90_000);
  let folder: string;
  let federation: Federation;
  let output = '';

  before(async () => {
    folder = makeFolder();
    const nodes = [
      pilotNode('france/one', 'eu/fr', ['gateway', 'index']),
      ...['two', 'three', 'four'].map((name) => pilotNode(`france/${name}`, 'eu/fr', ['gateway', 'index'])),
    ];
    const pilot = pilotOf(nodes);
    const clusters = pilot.clusters.map((one) => ({ ...one, operators: { count: 3, threshold: 2 } }));
    // One node's clock is ahead by more than the allowed skew.
    const ahead = `if (process.argv[2]?.endsWith('france.two')) { const now = Date.now; Date.now = () => now() + 20_000; }`;
    process.env['NODE_OPTIONS'] = `--import=data:text/javascript,${encodeURIComponent(ahead)}`;
    try {
      federation = await startFederation({ ...pilot, clusters }, { folder });
    } finally {
      delete process.env['NODE_OPTIONS'];
    }
  });
  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  /** Runs `watershed LINE`, with `~` standing for the test folder. Returns the exit code. */
  async function type(line: string): Promise<number> {
    const ran = await runCommandLine(`${line} --federation ~`, folder);
    output = ran.output;
    return ran.code;
  }

  async function decide(height: number): Promise<void> {
    const isDecided = async (): Promise<boolean> => (await type(`decisions ${height}`)) === 0;
    expect(await until(isDecided, 30_000), output).to.equal(true);
  }

  it('R8.2-3: operators admit a fourth and change a parameter while a validator is paused, and the fourth can vote', async () => {
    // End ballots as soon as the result is certain. With a short fixed period, votes could be late on a busy
    // machine.
    const rules = [
      'policy.endsEarly=yes',
      'policy.swing=0s',
      'policy.passes=50%',
      'emergency.ballot=1s',
      'membership.endsEarly=yes',
      'membership.swing=0s',
      'membership.probation=0s',
    ].join(' --rule ');
    const slips = [
      '--sign',
      '--rule policy.quorum=140%',
      '--rule policy.ballot=0s',
      '--validator france/one '.repeat(3),
    ];
    for (const slip of slips) expect(await type(`charter ~/charter ${slip}`), slip).to.equal(64);
    for (const line of [`~/charter --rule ${rules}`, '~/charter --sign --key 1', '~/charter --sign --key 2'])
      expect(await type(`charter ${line}`), output).to.equal(0);
    expect(output).to.contain('operator 3 has not signed');
    expect(
      await type('charter ~/charter --rule policy.quorum=1%'),
      'a signed charter cannot be edited',
    ).to.equal(64);
    expect(await type('charter ~/charter --sign --key 3'), output).to.equal(0);
    expect(output).to.contain('in force');

    const third = federation.nodes[2]!;
    process.kill(third.pid, 'SIGSTOP');
    expect(await type('apply ~/lena.json --name lena --key ~/lena --validator france/four'), output).to.equal(
      0,
    );
    expect(await type('apply ~/ben.json --name ben --key ~/ben --validator france/four'), output).to.equal(0);
    expect(await type('propose "More of us" --admit ~/lena.json'), output).to.equal(0);
    const admission = output.slice(0, 4);
    expect(
      await type('propose Ben --admit ~/ben.json'),
      'the validator is already proposed for another applicant',
    ).to.equal(64);
    expect(output).to.contain('proposed as the validator for lena');
    expect(await type('propose "Five tries" --set retries=5 --key 2'), output).to.equal(0);
    const change = output.slice(0, 4);
    expect(await type(`discuss ${change} "Three were too few." --key 2`), output).to.equal(0);
    expect(await type(`decisions ${change}`), output).to.equal(0);
    expect(output).to.match(/operator 2: “Three were too few.”/);
    for (const proposal of [admission, change])
      for (const key of [1, 2]) expect(await type(`vote ${proposal} yes --key ${key}`), output).to.equal(0);
    await decide(2);
    process.kill(third.pid, 'SIGCONT');

    expect(await type('propose "Six tries" --set retries=6 --key 3'), output).to.equal(0);
    const next = output.slice(0, 4);
    for (const key of ['3', '~/lena'])
      expect(await type(`vote ${next} yes --key ${key}`), output).to.equal(0);
    await decide(3);
    expect(output).to.match(/yes: operator 3, lena/);
    expect(
      await until(
        async () => (await type('settings france/three')) === 0 && output.includes('retries is 6'),
        15_000,
      ),
      output,
    ).to.equal(true);
    expect(output).to.match(/by decision 3 since \S+ \S+; previously 5/);

    const shown = (): string =>
      federation.source.decisions.proposals
        .map(({ title, said: ballots, entries }) => {
          const voters = ballots.map(({ operator, choice }) => `${operator} ${choice}`);
          return `${title}: ${entries.at(-1)?.outcome}, ${voters.sort().join(', ')}`;
        })
        .join('; ');
    const all = [
      'More of us: passed, operator 1 yes, operator 2 yes',
      'Five tries: passed, operator 1 yes, operator 2 yes',
      'Six tries: passed, lena yes, operator 3 yes',
    ];
    expect(await until(async () => all.every((one) => shown().includes(one)), 5_000), shown()).to.equal(true);
    const { operators, settings } = federation.source.decisions.rules.at(-1)!;
    expect(operators.map(({ name }) => name)).to.deep.equal([
      'operator 1',
      'operator 2',
      'operator 3',
      'lena',
    ]);
    expect(settings.map(({ name, value, before }) => [name, value, before])).to.deep.include([
      'retries',
      6,
      5,
    ]);

    expect(await type('decisions --export ~/all.json'), output).to.equal(0);
    expect(await type('decisions --verify ~/all.json'), output).to.equal(0);
  });

  it('R8.2-2: forged proposals and votes are rejected, and conflicting votes are not counted', async () => {
    const [one] = federation.nodes;
    const key = openIdentity(join(folder, 'stranger'));
    const caller = await Caller.open(one!.url, key);
    const { ids } = caller;
    const errorOf = (sort: 'proposal' | 'ballot', terms: object, signer: Identity): Promise<string> => {
      const signature = signHash(signer, nameOf(ids, sort, terms as never));
      return submitDocument(caller, { [sort]: { ...terms, signature } }).then(
        () => '',
        ({ message }: Error) => message,
      );
    };
    try {
      expect(await type('propose "Seven tries" --set retries=7'), output).to.equal(0);
      const log = new DecisionLog(await readFrom(one!.url, '/v1/decisions'), ids, 'answer');
      const [[name, proposal]] = log.proposals as [[string, Proposal]];
      const stranger = ids.peerOf(key.id);
      expect(await errorOf('proposal', { ...proposal, author: stranger }, key)).to.match(
        /no operator has signed it/,
      );
      expect(await errorOf('proposal', { ...proposal, title: 'Mine' }, key)).to.match(
        /no operator has signed it/,
      );
      const operators = ['1', '2', '3'].map((n) => readIdentity(join(folder, 'operators', 'france', n)));
      const ballot = (of: Identity, choice: number[]): object => ({
        proposal: name,
        operator: ids.peerOf(of.id),
        choice,
      });
      expect(await errorOf('ballot', ballot(operators[0]!, [YES]), key)).to.match(/signature is invalid/);
      expect(await errorOf('ballot', ballot(key, [YES]), key)).to.match(/not authorised/);
      // Operator 1 equivocates by voting both yes and no.
      for (const choice of [[YES], [NO]])
        expect(await errorOf('ballot', ballot(operators[0]!, choice), operators[0]!)).to.equal('');
      for (const { url } of federation.nodes) {
        const hasBoth = async (): Promise<boolean> => {
          const { archive } = new DecisionLog(await readFrom(url, '/v1/decisions'), ids, 'answer');
          return openDocumentsOf(archive!, 'ballot').length === 2;
        };
        expect(await until(hasBoth, 30_000), url).to.equal(true);
      }
      for (const n of [1, 2])
        expect(await errorOf('ballot', ballot(operators[n]!, [YES]), operators[n]!)).to.equal('');
      await decide(4);
      expect(output)
        .to.match(/passed .*2 yes, 0 no/)
        .and.to.match(/conflicting votes, not counted: operator 1/);
      expect(await errorOf('ballot', ballot(operators[0]!, [YES]), operators[0]!)).to.contain(
        'already decided',
      );
    } finally {
      caller.close();
    }
  });

  it('`decisions --verify` rejects an export with an altered vote', async () => {
    expect(await type('decisions --export ~/false.json'), output).to.equal(0);
    const reported = readFileSync(join(folder, 'false.json'), 'utf8');
    writeFileSync(join(folder, 'false.json'), reported.replace(/("choice": \[\s+)0/, '$11'));
    expect(await type('decisions --verify ~/false.json')).to.equal(1);
    expect(output).to.match(/decision 4 is invalid/);
    expect(
      await type('decisions --verify ~/all.json --genesis ~/nodes/france.one/documents.json'),
      output,
    ).to.equal(0);
  });

  it('a ballot without votes times out despite clock skew between validators', async () => {
    expect(await type('propose "No tries" --set retries=0 --track emergency'), output).to.equal(0);
    await decide(5);
    expect(output).to.match(/no quorum .*0 yes, 0 no/);
  });

  it('a decided proposal can be found by its title, and accepts no more votes', async () => {
    expect(await type('discuss "Five tries" "It helped."'), output).to.equal(0);
    expect(await type('decisions "Five tries"'), output).to.equal(0);
    expect(output).to.match(/passed {2}Five tries.*“Three were too few.”/);
    expect(await type('vote "Five tries" yes')).to.equal(64);
    expect(output).to.contain('Five tries has already been decided');
  });

  it('R5.1-2: the current operators renew admissions after an operator is removed', async () => {
    const [one] = federation.nodes;
    const leftOf = async (): Promise<number> =>
      (await readMetric(one!.url, 'certificate_expires_seconds'))['']!;
    // Lena's admission raised the threshold to 3, and the launcher has only the founders' keys.
    expect(await type('propose "Two leaves" --remove 2 --threshold 2'), output).to.equal(0);
    for (const key of ['1', '3', '~/lena'])
      expect(await type(`vote "Two leaves" yes --key ${key}`), output).to.equal(0);
    await decide(6);
    const before = await leftOf();
    await federation.renew(366 * 24 * 3_600_000);
    expect(await until(async () => (await leftOf()) > before, 10_000)).to.equal(true);
  });

  it('R8.2-5: neither of two conflicting decisions takes effect until the operators choose one', async () => {
    const [one] = federation.nodes;
    const caller = await Caller.open(one!.url, openIdentity(join(folder, 'stranger')));
    const { ids } = caller;
    try {
      const { archive } = new DecisionLog(await readFrom(one!.url, '/v1/decisions'), ids, 'answer');
      let branch = archive!.chain;
      const keys = ['one', 'three', 'four'].map((name) =>
        readIdentity(join(folder, 'nodes', `france.${name}`)),
      );
      const first = readIdentity(join(folder, 'operators', 'france', '1'));
      // Operator 1's validator signs both decisions, each with a different second validator.
      for (const [version, signers, isLater] of [
        [1, [0, 1], false],
        [3, [0, 1], true],
        [2, [0, 2], false],
      ] as const) {
        const chain = isLater ? branch : archive!.chain;
        const terms = {
          chain: chain.id,
          operator: ids.peerOf(first.id),
          validator: ids.peerOf(keys[0]!.id),
          boot: version,
          version,
        };
        const signature = signHash(first, nameOf(ids, 'appointment', terms));
        const entry = makeRoster(chain, [{ ...terms, signature }])!;
        const votes = signers.map((i): Vote => {
          const { operator } = chain.electorate.find(({ validator }) => ids.idOf(validator) === keys[i]!.id)!;
          const vote = {
            chain: chain.id,
            height: entry.height,
            round: 0,
            operator,
            isPrecommit: true,
            entry: nameOf(ids, 'entry', entry),
          };
          return { ...vote, signature: signHash(keys[i]!, nameOf(ids, 'vote', vote)) };
        });
        await submitDocument(caller, { decision: { entry, votes } });
        branch = extendChain(ids, chain, { entry, votes });
      }
      expect(await type('decisions'), output).to.equal(0);
      expect(output).to.contain('These decisions conflict');
      const chosen = branch.head.slice(0, 8);
      const other = output
        .match(/[0-9a-f]{8}(?= {2}france.one is the validator)/g)!
        .find((id) => id !== chosen);
      expect(output).to.match(new RegExp(`${other} +france.one is the validator for operator 1\\s+then 8 `));
      const steps: [line: string, code: number, answer: RegExp][] = [
        [`${other} --key 3`, 0, /then 8 .*not settled yet.*lena must run/],
        [`${chosen} --key ~/lena --yes`, 1, /Nothing was signed, because operator 3 chose/],
        [`${chosen} --key 3`, 1, /you chose.*--change/],
        [`${chosen} --key 3 --change`, 0, /not settled yet/],
        [`${chosen} --key ~/lena`, 0, /not settled yet.*operator 3 \(again\) must run/],
        [`${chosen} --key 3`, 0, /The fork is settled/],
      ];
      for (const [line, code, answer] of steps) {
        expect(await type('decisions 7'), 'the decision is not in force yet').to.equal(64);
        expect(await type(`settle ${line}`), output).to.equal(code);
        expect(output).to.match(answer);
      }
      await decide(7);
    } finally {
      caller.close();
    }
  });

  it('`vote` rejects an ambiguous proposal name', async () => {
    expect(await type('propose Again --set retries=3'), output).to.equal(0);
    expect(await type('vote "" yes')).to.equal(64);
    // Propose until an id starts with a digit, so that its prefix looks like a decision number.
    let name = '';
    for (let n = 0; !/^\d/.test(name); n++) {
      expect(await type(`propose Again --set retries=${n} --key ${n % 2 === 0 ? 3 : 1}`), output).to.equal(0);
      name = output.slice(0, 4);
    }
    expect(await type(`vote ${name[0]} yes`)).to.equal(64);
    expect(await type('vote Again yes')).to.equal(64);
    expect(output).to.contain('matches several').and.to.contain(name);
  });

  it('`propose` warns of an unknown model or cluster', async () => {
    expect(
      await type('propose Close --model-export my/modle=off --peering spian=off --key ~/lena'),
      output,
    ).to.equal(0);
    expect(output).to.contain('has the model my/modle').and.to.contain('is named spian');
  });

  it('commands reject ineffective proposals, ambiguous operator names and invalid arguments', async () => {
    const all = [1, 2, 3, 'lena'].map((one) => `--remove ${one}`).join(' ');
    const refused: [string, RegExp][] = [
      ['propose Off --model-version my/model=off --key ~/lena', /name one version/],
      [`propose Nobody ${all} --key ~/lena`, /must remain/],
      [`propose ${'x'.repeat(257)} --set retries=1 --key ~/lena`, /1 to 256 bytes/],
      ['apply ~/two.json --name 2 --key ~/two', /taken or reserved/],
      ['apply ~/two.json --name lena --key ~/two', /taken or reserved/],
      ['vote Again constructor', /yes, no or abstain/],
      ['decisions --genesis ~/charter', /requires --verify/],
    ];
    for (const [line, why] of refused) {
      expect(await type(line), line).to.equal(64);
      expect(output).to.match(why);
    }
  });

  it('`propose` refuses to remove every running node', async () => {
    const all = ['one', 'two', 'three', 'four'].map((name) => `--remove-node france/${name}`).join(' ');
    expect(await type(`propose All ${all} --yes --key ~/lena`), output).to.equal(64);
    expect(output).to.contain('every running node');
  });

  it('`propose` reports a completed removal', async () => {
    const line = 'propose Expel --remove-node france/two --track membership --key ~/lena';
    expect(await type(line), output).to.equal(0);
    for (const key of ['3', '~/lena']) expect(await type(`vote Expel yes --key ${key}`), output).to.equal(0);
    await decide(8);
    expect(await type(line), output).to.equal(0);
    expect(output).to.contain('Decision 8 (Expel) has already removed france/two');
    expect(await type('propose Twice --remove 2'), output).to.equal(1);
    expect(output).to.contain('already passed; see watershed decisions 6');
  });
});
