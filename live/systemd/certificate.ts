/** The certificate and key that a service serves from copies, which a timer refreshes. */
import { readCertificate } from '../http/access/user-certificate.ts';
import type { Copy } from './environment.ts';
import type { Service } from './installation.ts';
import { isCertificate } from './named-files.ts';

/** The certificate comes before its key. A file in the node's folder has no copy. */
export function certificateCopiesOf({ changes }: Service): Copy[] {
  return changes
    .filter(isCertificate)
    .flatMap(({ source, after }) => (source === undefined ? [] : [{ source, target: after }]));
}

/** Returns why the originals must not be copied, or null. Only root may be able to read them. */
export function findCertificateFailure(service: Service): string | null {
  const [certificate, key] = certificateCopiesOf(service);
  if (certificate === undefined || key === undefined) return null;
  try {
    readCertificate(certificate.source, key.source, ['the certificate', 'its key']);
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}
