import { expect } from 'chai';
import { showLog } from '../../../../cli/federation/pods/access-log.ts';
import { describeTerms, findExpiry, policyOf } from '../../../../cli/federation/pods/policy-options.ts';

describe('times that pod commands print', () => {
  const zone = process.env['TZ'];
  const wallUs = Date.UTC(2020, 0, 2, 3, 4, 5) * 1_000;

  before(() => void (process.env['TZ'] = 'America/Los_Angeles'));
  after(() => {
    if (zone === undefined) delete process.env['TZ'];
    else process.env['TZ'] = zone;
  });

  it('names the zone in pod log', async () => {
    const receipts = [{ reader: 1, authorisation: 0, purpose: 'to read', wallUs }];
    const owner = { look: () => ({ receipts }), takeOver: () => {}, ids: { idOf: () => 'ann' } };
    const lines: string[] = [];
    const { log } = console;
    console.log = (line: string) => void lines.push(line);
    try {
      await showLog(owner as never, { keep: () => receipts, countElsewhere: () => 0 } as never, 1);
    } finally {
      console.log = log;
    }
    expect(lines.join()).to.match(/^2020-01-01 19:04:05 UTC-08:00 {2}ann/);
  });

  it('names the zone in pod policy', () => {
    const terms = { homeRegion: 'eu', policy: policyOf('eu', { days: 2 }), sinceWallUs: wallUs } as never;
    expect(describeTerms(terms)).to.include('  kept      until 2020-01-03 19:04:05 UTC-08:00');
    expect(findExpiry(terms)).to.equal('2020-01-03 19:04:05 UTC-08:00');
  });
});
