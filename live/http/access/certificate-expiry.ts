/** When the certificate of the user port needs attention. The status and the log use this rule, and deploy/alerts.yaml repeats it. */
import type { UsersConfig } from '../../node/users-config.ts';
import type { UserCertificate } from './user-certificate.ts';

const DAY_MS = 24 * 3_600_000;
/** ACME clients renew with a third of the lifetime left, or earlier. With only this share left, a renewal is overdue. */
const WARN_SHARE = 1 / 4;
/** A certificate that lasts for years needs no months of warning. */
const MAX_WARN_DAYS = 28;

export interface CertificateExpiry {
  readonly what: string;
  readonly untilMs: number;
  readonly warnDays: number;
  readonly remedy: string;
}

export function expiryOfCertificate(
  { file, expiresMs, lifetimeMs }: UserCertificate,
  { certificateFile }: UsersConfig,
): CertificateExpiry {
  return {
    what: 'the certificate of the user port',
    untilMs: expiresMs,
    warnDays: Math.min(MAX_WARN_DAYS, (WARN_SHARE * lifetimeMs) / DAY_MS),
    remedy:
      certificateFile === undefined
        ? `delete ${file}, send the node SIGHUP, and give the new file to your users`
        : `renew it, e.g. with \`certbot renew\`; the node reloads ${file}`,
  };
}
