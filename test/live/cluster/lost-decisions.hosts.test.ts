import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { itLong } from '../../support/long.ts';
import { eventually, Hosts, must, peer } from '../hosts.ts';

describe('a cluster that has lost a decision with its validator', function () {
  this.timeout(240_000);
  const hosts = new Hosts();
  after(() => hosts.close());

  itLong('R8.2-12: gets a change of the threshold back from the partner that has seen it', async () => {
    const paris = await hosts.init('paris', 'gateway,index,bridge');
    const lyon = await hosts.init('lyon', 'gateway,index,bridge');
    const madrid = await hosts.init('madrid', 'gateway,index,bridge');
    const france = await hosts.form('france', [paris, lyon]);
    const spain = await hosts.form('spain', [madrid]);
    const inParis = ['--key', france.keys[0], ...paris.gateway];
    const charter = join(hosts.root, 'charter.json');
    await eventually('the charter', () =>
      must('charter', charter, '--ballot', '8s', '--validator', 'paris', ...inParis),
    );
    await must('charter', charter, '--sign', ...inParis);
    await peer(spain, france, '--import', 'all');
    await eventually('the peering', async () =>
      (await must('cluster', 'peer', '--folder', lyon.folder)).out.includes('spain: in force'),
    );

    // This copy of the key folder never reads the decision, so only the partner can bring it back.
    const copy = join(hosts.root, 'copied-key');
    cpSync(france.keys[0], copy, { recursive: true });
    await lyon.stop('SIGKILL');
    await must('propose', 'Hidden', '--threshold', '1', '--yes', ...inParis);
    await must('vote', 'Hidden', 'yes', '--yes', ...inParis);
    await eventually('the report', async () =>
      readFileSync(join(madrid.folder, 'cluster.json'), 'utf8').includes('Hidden'),
    );
    await paris.stop('SIGKILL');
    await lyon.start().until(true);
    await eventually('the returned decision', async () =>
      expect(
        (await must('decisions', '--key', copy, ...lyon.gateway)).output,
        lyon.log.slice(-1500),
      ).to.match(/passed +Hidden/),
    );
  });
});
