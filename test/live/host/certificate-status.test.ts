import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import pino from 'pino';
import { isDue } from '../../../live/client/expiry.ts';
import type { NodeSettings } from '../../../live/folder/settings.ts';
import { judgeCertificate } from '../../../live/host/certificate-status.ts';
import type { NodeReport } from '../../../live/host/node-report.ts';
import { expiryOfCertificate } from '../../../live/http/access/certificate-expiry.ts';
import { loadCertificate, type UserCertificate } from '../../../live/http/access/user-certificate.ts';
import { UserListener } from '../../../live/http/access/user-listener.ts';
import type { LiveNode } from '../../../live/node/live-node.ts';
import { usersSchema } from '../../../live/node/users-config.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';

const HOUR_MS = 3_600_000;
const log = pino({ enabled: false });
const users = usersSchema.parse({
  host: '127.0.0.1',
  port: 0,
  certificateFile: 'users-cert.pem',
  keyFile: 'users-key.pem',
});
const settings = { users } as NodeSettings;

describe("the status of the user port's certificate", () => {
  let folder = '';
  const issue = () => loadCertificate(folder, usersSchema.parse({}), log);
  beforeEach(() => void (folder = makeFolder()));
  afterEach(() => removeFolder(folder));

  for (const [lifetimeHours, leftHours, isWarned] of [
    [160, 159, false],
    [160, 12, true],
    [45 * 24, 15 * 24, false],
    [90 * 24, 22 * 24, true],
    [820 * 24, 100 * 24, false],
    [820 * 24, 27 * 24, true],
  ] as const)
    it(`has ${isWarned ? 'a' : 'no'} warning with ${leftHours} of ${lifetimeHours} hours left`, () => {
      const certificate = {
        expiresMs: Date.now() + leftHours * HOUR_MS,
        lifetimeMs: lifetimeHours * HOUR_MS,
      };
      expect(isDue(expiryOfCertificate(certificate as UserCertificate, users))).to.equal(isWarned);
    });

  it('follows the served certificate, and reports a failed reload until one succeeds', async () => {
    const { expiresMs } = issue();
    const listener = await UserListener.open({ folder, config: {} } as LiveNode, users, log);
    const judge = () =>
      judgeCertificate(folder, settings, { certificate: listener.servedCertificate } as NodeReport);
    try {
      rmSync(join(folder, 'users-key.pem'));
      expect(() => listener.reload({ users })).to.throw('ENOENT');
      expect(judge().problems[0]!.message).to.match(/previous certificate.*users-key\.pem/);
      expect(judge().expiries[0]!.untilMs).to.equal(expiresMs);
      issue();
      listener.reload({ users });
      expect(judge().problems).to.deep.equal([]);
    } finally {
      listener.close();
    }
  });

  it('reports a key with which a stopped node could not start', () => {
    issue();
    expect(judgeCertificate(folder, settings, null).problems).to.deep.equal([]);
    rmSync(join(folder, 'users-key.pem'));
    expect(judgeCertificate(folder, settings, null).problems[0]!.message).to.contain('users-key.pem');
  });
});
