/** Prints the settings with which applications use an API key. */
import { resolve } from 'node:path';
import { rootCertificates } from 'node:tls';
import { writeDurably } from '../../live/base/durable-file.ts';
import { findPrivateCertificates } from '../../live/base/http-client.ts';
import type { ApiKeyClient } from '../../live/client/api-keys.ts';
import {
  describeModel,
  KEY_VARIABLE,
  listApplications,
  trustCommands,
  type Application,
} from '../../live/client/application-settings.ts';
import type { OfferedModel } from '../../live/client/key-access.ts';
import { wrapLongLines } from '../terminal/lines.ts';

export interface KeySettings {
  readonly gateway: string;
  readonly models: readonly OfferedModel[];
  /** Null unless the gateway has a private certificate. */
  readonly certificateFile: string | null;
  readonly applications: readonly Application[];
}

export async function fetchSettings(
  client: ApiKeyClient,
  id: string,
  keyFolder: string,
): Promise<KeySettings> {
  const access = await client.readAccess(id);
  return {
    gateway: access.url,
    models: access.models,
    certificateFile: await saveCertificates(new URL(access.url), keyFolder),
    applications: listApplications(access),
  };
}

/**
 * Applications need a private certificate as a file, which a member with an invitation does not have. The file also holds
 * the public authorities, because SSL_CERT_FILE replaces them for every program in the shell.
 */
async function saveCertificates(url: URL, keyFolder: string): Promise<string | null> {
  const certificates = await findPrivateCertificates(url);
  if (certificates.length === 0) return null;
  const file = resolve(keyFolder, `trust-${url.host.replace(/[^\w.]+/g, '-')}.pem`);
  writeDurably(file, [...certificates, ...rootCertificates].map((pem) => `${pem.trim()}\n`).join(''));
  return file;
}

/** Only the prose is wrapped, so that settings can be pasted. */
export function formatSettings({ models, certificateFile, applications }: KeySettings): string {
  const listed = models.map((model) => `  ${describeModel(model)}`).join('\n');
  const sections = [
    wrapProse(
      models.length > 0 ? `Models:\n${listed}` : 'This key can use no model; see watershed model list.',
    ),
    `The settings below read the key from the variable ${KEY_VARIABLE}.`,
  ];
  if (certificateFile !== null)
    sections.push(
      `# All applications, to trust the gateway's certificate\n${trustCommands(certificateFile)}`,
    );
  return [...sections, ...applications.map(formatApplication)].join('\n\n');
}

function formatApplication(application: Application): string {
  const { name } = application;
  if ('unavailable' in application) return `# ${name}: not available\n${wrapProse(application.unavailable)}`;
  const { file, text } = application;
  return `# ${name}${file === null ? '' : `, in ${file}`}\n${text}`;
}

function wrapProse(text: string): string {
  return wrapLongLines(text).join('\n');
}
