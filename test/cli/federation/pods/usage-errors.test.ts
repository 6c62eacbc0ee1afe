/**
 * Mistakes of an owner with two devices and two clusters. None may lose data, remove a protection or report a
 * false success.
 */
import { spawnSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { policyOf } from '../../../../cli/federation/pods/policy-options.ts';
import { readIdentity } from '../../../../live/base/identity.ts';
import { PodOwner } from '../../../../live/client/pod-owner.ts';
import { PodRecords } from '../../../../live/client/pod-records.ts';
import { startFederation, type Federation } from '../../../../live/pilot/federation.ts';
import { freePort } from '../../../support/free-port.ts';
import { makeFolder, metricsWhen, pilotNode, pilotOf, removeFolder } from '../../../live/support/pilot.ts';
import { describeLong } from '../../../support/long.ts';

const CLI = fileURLToPath(new URL('../../../../cli/watershed.js', import.meta.url));

describeLong('watershed pod after user mistakes', function () {
  this.timeout(240_000);
  const folder = makeFolder();
  let federation: Federation;
  let here = '';
  let there = '';

  before(async () => {
    const host = (name: string, region: string) => pilotNode(name, region, ['gateway', 'pod-host', 'index']);
    const nodes = [
      host('europe/paris', 'eu/fr'),
      host('europe/berlin', 'eu/de'),
      host('other/lyon', 'eu/fr'),
    ];
    federation = await startFederation(pilotOf(nodes), { folder: join(folder, 'federation') });
    const [paris, berlin, lyon] = federation.nodes;
    await metricsWhen([paris!, berlin!], 'members', ({ alive }) => alive === 2, 30_000);
    here = `--federation ${paris!.url},${berlin!.url}`;
    there = `--federation ${lyon!.url}`;
  });
  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  /** Returns the exit code, followed by all output. */
  function run(line: string, input = ''): string {
    const args = [CLI, 'pod', ...line.split(' ')];
    const { status, stdout, stderr } = spawnSync(process.execPath, args, {
      cwd: folder,
      encoding: 'utf8',
      input,
    });
    return `${status} ${stdout}${stderr}`;
  }

  function begin(name: string, terms = ''): void {
    expect(run(`create ${name} --home eu/fr ${here}${terms}`)).to.match(/^0/);
    expect(run(`write ${name} ${here}`, name)).to.match(/^0/);
  }

  it("a failed read does not let the next write replace another device's version", () => {
    begin('shared');
    cpSync(join(folder, 'runs', 'owner'), join(folder, 'phone'), { recursive: true });
    run(`write shared ${here} --owner phone`, 'from the phone');
    run(`write shared ${here}`, 'two');
    expect(run(`read shared ${here}`)).to.match(/^1 2 versions match/);
    run(`write shared ${here}`, 'three');
    const [, hash] = /(\w{12}) {2}14 bytes/.exec(run(`history shared ${here}`))!;
    expect(run(`read shared --version ${hash} ${here}`)).to.match(/^0 from the phone.*replaces all \d/);
    run(`write shared ${here}`, 'both');
    expect(run(`read shared ${here}`)).to.equal('0 both');
  });

  it('importing an old archive keeps the legal hold, encryption and region limit in either cluster', () => {
    begin('held', ' --allow eu');
    run(`export held ${here}`);
    run(`policy held --no-allow --encrypt ${here}`);
    expect(run(`policy held --hold ${here}`)).to.match(/^0/);
    expect(run(`where held ${here}`), 'the hold leaves no plaintext replica abroad').to.match(
      /berlin +eu\/de +nothing/,
    );
    for (const [at, home] of [
      [there, 'eu/fr'],
      [here, 'eu/de'],
    ]) {
      expect(run(`import held held.pod.zip --home ${home} ${at}`)).to.match(/^0/);
      expect(run(`policy held ${at}`))
        .to.contain(`only in ${home}`)
        .and.to.match(/encrypted[^]*legal hold/);
    }
  });

  it('importing an old archive keeps the current home region, and restores a pod that has since expired', async () => {
    run(`create german --home eu/de ${here}`);
    run(`write german ${here}`, 'x');
    run(`export german ${here}`);
    run(`policy german --home eu/fr ${here}`);
    expect(run(`import german german.pod.zip ${there}`)).to.contain('policy 2: home region eu/fr');

    const mine = join(folder, 'runs', 'owner');
    const owner = new PodOwner(readIdentity(mine), [federation.nodes[0]!.url]);
    const policy = owner.signPolicy(
      7,
      1,
      'eu/fr',
      policyOf('eu/fr', {}),
      (Date.now() - 40 * 86_400_000) * 1_000,
    );
    await owner.write(
      new PodRecords(mine, owner).add('aged', policy).policy as typeof policy,
      Buffer.from('old'),
    );
    run(`export aged ${here}`);
    expect(run(`policy aged --days 30 ${here}`)).to.match(/^64 [^]*deletes it now[^]*add --yes/);
    expect(run(`read aged ${here}`)).to.equal('0 old');
    expect(run(`policy aged --days 30 --yes ${here}`)).to.contain('deletes it now');
    expect(run(`list ${here}`)).to.match(/aged {2}expired/);
    expect(run(`import aged aged.pod.zip ${there}`)).to.match(/^0/);
    expect(run(`read aged ${there}`)).to.equal('0 old');
  });

  it('commands find the cluster that stores a pod', () => {
    run(`create second --home eu/fr ${there}`);
    expect(run('write second --federation federation', 'x')).to.contain('written at other/lyon');
    expect(run('delete second --federation federation')).to.contain('certified by other/lyon');
  });

  it('a repeated deletion spares the pod in the cluster that it has moved to', () => {
    begin('wandering');
    run(`export wandering ${here}`);
    run(`import wandering wandering.pod.zip ${there}`);
    for (const verb of ['delete', 'delete', 'certificate'])
      expect(run(`${verb} wandering --federation federation`)).to.match(
        /certified by europe[^]*also stored in other/,
      );
    expect(run('read wandering --federation federation')).to.equal('0 wandering');
  });

  it('a cluster that does not store a pod refuses to delete, certify or change it', () => {
    begin('only');
    for (const verb of ['delete only', 'certificate only', 'policy only --hold', 'unshare only'])
      expect(run(`${verb} ${there}`), verb).to.match(/^1 .*no pod host of other knows only/);
    const { pid } = federation.nodes[1]!;
    run(`create far --home eu/fr ${there}`);
    process.kill(pid!, 'SIGSTOP');
    const doubtful = run(`delete far ${here}`);
    process.kill(pid!, 'SIGCONT');
    expect(doubtful).to.match(/^75 .*no pod host of europe that answers knows far/);
    expect(run(`delete only --force ${there}`)).to.match(/^0 only is deleted from/);
    run(`create only --home eu/fr ${there}`);
    const names = [...run(`list ${here}`).matchAll(/^(?:0 )?(pod-\d+) /gm)].map(([, name]) => name);
    expect(names, 'the original pod is listed beside the new pod that took its name').to.have.length(1);
    expect(run(`read ${names[0]} ${here}`)).to.equal('0 only');
  });

  it('a moved pod is readable in its new cluster, and reported as deleted in the old one', () => {
    begin('moved');
    run(`export moved ${here}`);
    run(`delete moved ${here}`);
    expect(run(`policy moved ${here}`)).to.match(/^1 .*moved has been deleted/);
    expect(run(`grant moved ${'0'.repeat(64)} ${here}`)).to.contain('moved has been deleted');
    expect(run(`import again moved.pod.zip ${there}`)).to.match(/^0 again: .* written/);
    expect(run(`create again --home eu/fr ${there}`)).to.match(/^1 NAME_TAKEN/);
    expect(run(`read again ${there}`)).to.equal('0 moved');
  });

  it('an archive that records a deletion deletes the pod only with --yes', () => {
    begin('twin');
    run(`export twin ${here}`);
    run(`import twin twin.pod.zip ${there}`);
    run(`delete twin ${here}`);
    expect(run(`export twin gone.zip ${here}`)).to.match(/^0/);
    expect(run(`import twin gone.zip ${there}`)).to.match(/^64 [^]*records a deletion[^]*add --yes/);
    expect(run(`read twin ${there}`)).to.equal('0 twin');
    expect(run(`import twin gone.zip --yes ${there}`)).to.match(/^0 twin is now deleted here too/);
  });

  it('exports an overwritten version that a legal hold has preserved', () => {
    begin('versions', ' --hold');
    run(`write versions ${here}`, 'later');
    const [, hash] = /(\w{12}) {2}8 bytes/.exec(run(`history versions ${here}`))!;
    expect(run(`export versions --version ${hash} ${here}`)).to.match(/^0 versions: 8 bytes/);
  });

  it('reports an unreachable gateway when listing agents, and rejects invalid addresses and ids', async () => {
    expect(run(`agents --federation 127.0.0.1:${await freePort()}`)).to.match(/^75 no answer from/);
    for (const line of [
      `agents .. ${here}`,
      'list --federation http://',
      'fetch http://127.0.0.1:port/ o.zip',
    ])
      expect(run(line), line).to.match(/^64 [^\n]+\n$/);
  });
});
