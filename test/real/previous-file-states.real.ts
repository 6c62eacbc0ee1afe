/** Pod hosts of release 0.5.0 do not list the state of a file, so the folder commands must check each one. */
import { FileCluster } from '../cli/federation/pods/support/file-cluster.ts';
import {
  checkRepairOfDamage,
  checkRepairOfLostKey,
  checkSilentHost,
} from '../cli/federation/pods/support/file-states.ts';
import { RELEASE_0_5 } from '../compat/release.ts';
import { itLong } from '../support/long.ts';

describe('the folder commands with pod hosts of release 0.5.0', function () {
  this.timeout(300_000);
  let cluster: FileCluster;
  before(() => (cluster = new FileCluster()).form((host) => (host.program = RELEASE_0_5.program)));
  after(() => cluster.hosts.close());

  it('repair a damaged file', () => checkRepairOfDamage(cluster));
  itLong('repair a file whose key is lost', () => checkRepairOfLostKey(cluster));
  itLong('report no success that a silent host could change', () => checkSilentHost(cluster));
});
