/**
 * Command output when operators repeat a command, overload a delegate, or type a title with decomposed
 * accents.
 */
import { expect } from 'chai';
import { startFederation, type Federation } from '../../../../live/pilot/federation.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder } from '../../support/pilot.ts';
import { runCommandLine } from '../../support/terminal.ts';

const COMPOSED = 'caf\u00e9';
const DECOMPOSED = 'cafe\u0301';

describe('governance commands', function () {
  this.timeout(90_000);
  let folder: string;
  let federation: Federation;

  /** Runs a command, checks its exit code, and returns its output on one line. */
  async function type(line: string, code = 0): Promise<string> {
    const ran = await runCommandLine(`${line} --federation ~`, folder);
    expect(ran.code, `${line}: ${ran.output}`).to.equal(code);
    return ran.output.replaceAll(/\s+/g, ' ');
  }

  before(async () => {
    folder = makeFolder();
    const pilot = pilotOf([
      ...['one', 'two', 'three'].map((name) => pilotNode(`france/${name}`, 'eu/fr', ['gateway', 'index'])),
      pilotNode('france/spare', 'eu/fr', ['bridge']),
    ]);
    const clusters = pilot.clusters.map((one) => ({ ...one, operators: { count: 3, threshold: 2 } }));
    federation = await startFederation({ ...pilot, clusters }, { folder });
    const draft = await type('charter ~/charter --rule policy.passes=2/3 --rule policy.quorum=100%');
    expect(draft).to.contain('3 of 3 operators must vote; if all vote yes or no, it needs 2 yes');
    for (const key of [1, 2, 3])
      expect(await type(`charter ~/charter --sign --key ${key}`)).not.to.contain('already');
  });
  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  it('recognise a repeated command, and create no duplicate', async () => {
    expect(await type('charter ~/charter --sign --key 3'))
      .to.contain('already signed')
      .and.to.contain('already in force');
    expect(await type('appoint france/one')).to.contain('already appointed');
    for (const line of ['propose TITLE --set retries=5', 'vote TITLE yes', 'discuss TITLE Enough']) {
      expect(await type(line.replace('TITLE', COMPOSED))).not.to.contain('already');
      expect(await type(line.replace('TITLE', DECOMPOSED))).to.contain('already');
    }
    const listed = await type('decisions');
    for (const once of ['retries is 5', 'Enough']) expect(listed.split(once), listed).to.have.length(2);
  });

  it("refuse a delegation that exceeds the delegate's limit", async () => {
    expect(await type('delegate 1 --key 2')).to.contain('operator 1 votes for you');
    expect(await type('delegate 1 --key 2')).to.contain('operator 1 already votes for you');
    expect(await type('delegate 1 --key 3', 1)).to.contain(
      'already votes for operator 2, and a delegate may cast at most 1 other vote',
    );
  });

  it('report which votes a chain of delegations loses', async () => {
    await type('propose Chain --set retries=4');
    await type('vote Chain yes');
    await type('delegate 1 --key 2');
    expect(await type('decisions Chain')).not.to.contain('not counted');
    expect(await type('delegate 2 --key 3')).to.contain('both votes pass to operator 1');
    expect(await type('decisions Chain')).to.contain('not counted: 1 delegated vote');
  });

  it('report how many votes a proposed rule would require', async () => {
    const output = await type('propose Stricter --rule policy.passes=66.67%');
    expect(output).to.contain('it needs 3 yes').and.to.contain('write 2/3');
  });

  it('warn before signing the removal of the last bridge', async () => {
    expect(await type('propose Other --remove-node france/two')).not.to.contain('bridge');
    for (const line of ['propose Bridge --remove-node france/spare', 'vote Bridge yes'])
      expect(await type(line)).to.match(/^warning: removing france\/spare leaves no bridge/);
  });

  it('appoint a stopped node only if the other validators are a quorum', async () => {
    await federation.kill('france/spare');
    await federation.kill('france/three');
    expect(await type('appoint france/spare --key 2', 1)).to.contain('would block all decisions');
    expect(await type('appoint france/spare --key 3')).to.match(/does not answer.*becomes your validator/);
  });
});
