/** Judges the certificate of the user port: the one that the node serves, or else the one that it would load. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { NodeSettings } from '../folder/settings.ts';
import { expiryOfCertificate } from '../http/access/certificate-expiry.ts';
import { certificateFilesOf, readCertificate } from '../http/access/user-certificate.ts';
import { error, warning, type Problem } from '../ops/problem.ts';
import { findCertificateFailure } from '../systemd/certificate.ts';
import { findService } from '../systemd/installation.ts';
import type { Expiry } from './expiry.ts';
import type { NodeReport } from './node-report.ts';

interface CertificateStatus {
  readonly expiries: readonly Expiry[];
  readonly problems: readonly Problem[];
}

const NO_CERTIFICATE: CertificateStatus = { expiries: [], problems: [] };

export function judgeCertificate(
  folder: string,
  settings: NodeSettings | null,
  report: NodeReport | null,
): CertificateStatus {
  const served = report?.certificate;
  if (served === undefined) return judgeFiles(folder, settings);
  if (served === null) return NO_CERTIFICATE;
  const { expiry, reloadFailure } = served;
  if (reloadFailure === null) return { expiries: [expiry], problems: [] };
  const problem = warning(
    'settings',
    `The user port still serves its previous certificate, because the reload failed: ${reloadFailure}.`,
    'Correct the files before you restart the node, which cannot start with them. It tries again every minute.',
  );
  return { expiries: [expiry], problems: [problem] };
}

/** A service serves copies, which stay valid for a while after their originals have become unusable. */
export function checkCertificateSource(folder: string): Problem[] {
  const service = process.geteuid?.() === 0 ? findService(folder) : null;
  const failure = service && findCertificateFailure(service);
  if (failure === null) return [];
  return [
    warning(
      'settings',
      `The service cannot get renewals of its certificate: ${failure}.`,
      'Correct those files, or name others in node.yaml and repeat `watershed node install-service`.',
    ),
  ];
}

function judgeFiles(folder: string, settings: NodeSettings | null): CertificateStatus {
  const users = settings?.users;
  const files = users === undefined ? null : certificateFilesOf(resolve(folder), users);
  if (users === undefined || files === null) return NO_CERTIFICATE;
  const isYetToBeGenerated = users.certificateFile === undefined && !files.every(existsSync);
  if (isYetToBeGenerated) return NO_CERTIFICATE;
  try {
    return { expiries: [expiryOfCertificate(readCertificate(...files), users)], problems: [] };
  } catch (failure) {
    const message = `The certificate of the user port is unusable: ${(failure as Error).message}.`;
    return { expiries: [], problems: [error('settings', message, 'Correct the files.')] };
  }
}
