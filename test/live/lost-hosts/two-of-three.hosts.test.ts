import { Pilot } from './pilot.ts';
import { runRow } from './row.ts';
import { THREE_HOSTS } from './table.ts';

describe('a pilot that has lost two of three hosts without backups', function () {
  this.timeout(400_000);
  let pilot: Pilot;
  before(() => (pilot = new Pilot(THREE_HOSTS)).build());
  after(() => pilot.hosts.close());

  it('votes, refunds and shares files again after the steps that status prints', () =>
    runRow(pilot, { gone: ['lyon', 'nice'], restored: [] }));
});
