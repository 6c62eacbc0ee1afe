import { expect } from 'chai';
import { deletePod } from '../../../../cli/federation/pods/deletion.ts';

describe('pod delete', () => {
  it('names the cause if every host has confirmed, but the certificate still waits', async () => {
    const owner = { remove: async () => ({ isCertified: false, isQualified: false, missing: [] }) };
    const records = { find: (name: string) => ({ name, number: 1 }) };
    const lines: string[] = [];
    const { log } = console;
    console.log = (line: string) => void lines.push(line);
    try {
      expect(await deletePod(owner as never, records as never, 'diary', true)).to.equal(75);
    } finally {
      console.log = log;
    }
    expect(lines.join()).to.match(/not certified yet: a job may still be using it; repeat/);
  });
});
