import { join } from 'node:path';
import type { Machines } from './machines.ts';

const REQUEST = 'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90';

/** Acts as a public authority: issues a certificate for the three hosts that all later commands trust. Returns its folder. */
export async function issueCertificate(machines: Machines): Promise<string> {
  await machines.run('Authority', `${REQUEST} -subj /CN=authority -keyout ca.key -out ca.pem`);
  await renewCertificate(machines);
  const folder = machines.path('Authority');
  machines.environment['NODE_EXTRA_CA_CERTS'] = join(folder, 'ca.pem');
  return folder;
}

/** Replaces the certificate and its key in the authority's folder. */
export async function renewCertificate(machines: Machines): Promise<void> {
  const names = 'IP:192.0.2.1,IP:192.0.2.2,IP:192.0.2.3,DNS:localhost';
  const forHost = `-addext subjectAltName=${names} -addext basicConstraints=CA:FALSE`;
  for (const line of [
    `${REQUEST} -subj /CN=paris ${forHost} -CA ca.pem -CAkey ca.key -keyout privkey.pem -out cert.pem`,
    'cat cert.pem ca.pem > fullchain.pem',
  ])
    await machines.run('Authority', line);
}
