import { join } from 'node:path';
import { expect } from 'chai';
import { sendRequest } from '../../../live/base/http-client.ts';
import { openIdentity } from '../../../live/base/identity.ts';
import { PeerAgent } from '../../../live/net/peer-tls.ts';
import { admit, cli, eventually, Hosts, must, peer, type Cluster, type Host } from '../hosts.ts';
import { OWN_PROTOCOL_HEADER } from '../../../live/base/protocol.ts';

describe('a bridge that was removed by vote', function () {
  this.timeout(240_000);
  const hosts = new Hosts();
  let france: Cluster;
  let paris: Host, lyon: Host, nice: Host, lille: Host, madrid: Host;
  let byAnn: string[];
  let unpeeredRevocation: string;
  after(() => hosts.close());

  before(async () => {
    paris = await hosts.init('paris', 'gateway,index');
    lyon = await hosts.init('lyon', 'bridge');
    nice = await hosts.init('nice', 'bridge');
    madrid = await hosts.init('madrid', 'gateway,index,bridge');
    france = await hosts.form('france', [paris, lyon, nice]);
    byAnn = ['--key', france.keys[0], ...paris.gateway];
    unpeeredRevocation = await revoke(lyon);
    const spain = await hosts.form('spain', [madrid]);
    await peer({ ...france, hosts: [lyon] }, spain, '--import', 'all', '--price', '1EUR');
    const charter = join(hosts.root, 'charter.json');
    await eventually('the charter', () => must('charter', charter, '--validator', 'paris', ...byAnn));
    await must('charter', charter, '--sign', ...byAnn);
  });

  /** Returns true if the partner treats the host as a peered bridge. It then asks for a download token instead of refusing the key. */
  async function isAccepted({ folder }: Host): Promise<boolean> {
    const agent = new PeerAgent(openIdentity(folder), madrid.id, false);
    const url = new URL(`https://127.0.0.1:${madrid.ports.peers}/v1/contents/${'a'.repeat(64)}`);
    const { statusCode } = await sendRequest(url, { agent, headers: OWN_PROTOCOL_HEADER });
    agent.destroy();
    expect(statusCode).to.be.oneOf([401, 403]);
    return statusCode === 401;
  }

  /** Returns the output of `propose`. */
  async function remove({ name }: Host): Promise<string> {
    const { output } = await eventually('proposing', () =>
      must('propose', name, '--remove-node', name, '--yes', ...byAnn),
    );
    await eventually('voting', () => must('vote', name, 'yes', '--yes', ...byAnn));
    await eventually('the decision', async () =>
      new RegExp(`passed +${name}`).test((await must('decisions', ...byAnn)).output),
    );
    return output;
  }

  /** Returns the output of `trust revoke`, and restores the host's level. */
  async function revoke({ name }: Host): Promise<string> {
    const { output } = await eventually('revoking', () => must('trust', 'revoke', name, ...byAnn));
    await eventually('attesting', () => must('trust', 'attest', name, '--level', 'verified', ...byAnn));
    return output;
  }

  const expectDebts = (pattern: RegExp) =>
    eventually('the debts', async () => {
      expect((await must('ledger', 'settle', ...byAnn)).output).to.match(pattern);
    });

  it('is proposed for removal by `trust revoke` only if the cluster has a partner', async () => {
    expect(unpeeredRevocation)
      .to.contain('is revoked')
      .and.not.match(/peered|--remove-node/);
    await eventually('the warning', async () => {
      expect(await revoke(lyon)).to.match(/only lowers .* expense.* --remove-node france\/lyon/);
    });
  });

  it('does not stop `ledger settle` while it is only down, if another bridge runs', async () => {
    for (const bridge of [lyon, nice]) {
      await eventually('the sessions', () => isAccepted(bridge));
      await bridge.stop();
      const { code, output } = await cli('ledger', 'settle', ...byAnn);
      await bridge.start().until(true);
      expect(code, output).to.equal(0);
      await eventually('its return', () =>
        must('ledger', 'settle', '--node', `france/${bridge.name}`, ...byAnn),
      );
      await expectDebts(/^(?!.*incomplete)/s);
    }
  });

  it('R5.2-7: loses access although it was the last bridge, and a new bridge restores the peering', async () => {
    // While another bridge remains, the partner refuses the removed one before the operators sign a new record.
    await eventually('the sessions', () => isAccepted(lyon));
    await expectDebts(/^(?!.*incomplete)/s);
    await remove(lyon);
    await eventually('the partner refuses it', async () => !(await isAccepted(lyon)));
    expect(await isAccepted(nice)).to.equal(true);
    await must('cluster', 'sign', '--approve', 'renewal', ...byAnn);

    const { output } = await must('propose', 'Gateway', '--remove-node', 'paris', '--yes', ...byAnn);
    expect(output).to.contain('removing france/paris leaves no gateway');
    expect(await remove(nice)).to.contain('cut off from its partners');
    await eventually('the partner refuses it', async () => !(await isAccepted(nice)));
    await must('cluster', 'sign', '--approve', 'record', ...byAnn);

    lille = await hosts.init('lille', 'gateway,index,bridge');
    await admit(france, lille);
    await eventually('the partner accepts the new bridge', () => isAccepted(lille));
    expect(await isAccepted(nice)).to.equal(false);
  });

  it('leaves no warning in `ledger settle` once the new bridge has compared its records', async () => {
    await expectDebts(/^(?!.*incomplete).*no open debts/s);
  });

  it('status and `appoint` advise only a recovery after the only validator is removed too', async () => {
    const atLille = ['--key', france.keys[0], ...lille.gateway];
    await eventually('proposing', () =>
      must('propose', 'Last', '--remove-node', 'paris', '--yes', ...atLille),
    );
    await eventually('voting', () => must('vote', 'Last', 'yes', '--yes', ...atLille));
    const status = await eventually('the status', async () => {
      const { output } = await cli('node', 'status', lille.folder);
      expect(output).to.contain('No validator counts votes');
      return output.replaceAll(/\s+/g, ' ');
    });
    expect(status).to.match(/watershed appoint \S+ --recover/);
    expect(status).not.to.match(/watershed appoint \S+(?!\S| --recover)/);
    const { output } = await eventually('appointing', () => must('appoint', 'lille', ...atLille));
    expect(output).to.match(/has been removed\. Replace .* --recover/);
    expect(output).not.to.contain('Start');
  });
});
