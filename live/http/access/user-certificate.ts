/** The certificate of the user port: the operator's files, or else a generated, self-signed one. */
import { createPrivateKey, generateKeyPairSync, randomBytes, sign, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { isIP, isIPv4 } from 'node:net';
import { join, resolve } from 'node:path';
import type { Logger } from 'pino';
import { bitString, certificatePem, commonName, der, oid, sequence } from '../../base/der.ts';
import { writeDurably } from '../../base/durable-file.ts';
import type { UsersConfig } from '../../node/users-config.ts';

const CERTIFICATE_FILE = 'users-cert.pem';
const KEY_FILE = 'users-key.pem';
const DAY_MS = 24 * 3_600_000;
/** Apple's systems refuse server certificates that last longer than 825 days. */
const LIFETIME_MS = 820 * DAY_MS;
const ROOT_ONLY_ADVICE =
  'If only root may read it, as with certbot, use sudo until `watershed node install-service` has given the node its own user';

export interface UserCertificate {
  readonly file: string;
  readonly expiresMs: number;
  readonly lifetimeMs: number;
  readonly x509: X509Certificate;
  readonly pem: { readonly cert: string; readonly key: string };
}

/** Returns the paths of the certificate and its key, or null if the port serves plain HTTP. */
export function certificateFilesOf(folder: string, config: UsersConfig): [string, string] | null {
  if (isPlain(config)) return null;
  const { certificateFile = CERTIFICATE_FILE, keyFile = KEY_FILE } = config;
  return [resolve(folder, certificateFile), resolve(folder, keyFile)];
}

export function isPlain({ certificateFile, proxy, plainHttp }: UsersConfig): boolean {
  return certificateFile === undefined && (proxy !== undefined || plainHttp === true);
}

/** Throws an error with a remedy if the files are unusable. */
export function loadCertificate(folder: string, config: UsersConfig, log: Logger): UserCertificate {
  const { certificateFile, keyFile, hostnames } = config;
  if (certificateFile !== undefined)
    return readCertificate(resolve(folder, certificateFile), resolve(folder, keyFile!));
  const file = join(folder, CERTIFICATE_FILE);
  const keyPath = join(folder, KEY_FILE);
  const names = [...new Set([...hostnames, 'localhost', '127.0.0.1', '::1'])];
  // Clients trust this exact certificate, so it is replaced only if it no longer works.
  if (existsSync(file) && existsSync(keyPath) && isUsable(file, keyPath, names))
    return readCertificate(file, keyPath);
  const { cert, key } = selfSign(names, Date.now());
  writeDurably(keyPath, key, 0o600);
  writeDurably(file, cert);
  log.warn(
    { file, names },
    'generated a self-signed certificate for the user port; give your users the file, or the line from `watershed cluster invite --client`',
  );
  return readCertificate(file, keyPath);
}

/** Returns true if the certificate is valid for a host name or an IP address. */
export function covers({ x509 }: UserCertificate, name: string): boolean {
  return (isIP(name) === 0 ? x509.checkHost(name) : x509.checkIP(name)) !== undefined;
}

function isUsable(file: string, keyFile: string, names: readonly string[]): boolean {
  try {
    const certificate = readCertificate(file, keyFile);
    return certificate.expiresMs > Date.now() && names.every((name) => covers(certificate, name));
  } catch (error) {
    // A read error does not mean that the certificate is invalid, so do not replace it.
    if ((error as Error).cause !== undefined) throw error;
    return false;
  }
}

/** Throws an error with a remedy, which names the settings or flags that chose the two files. */
export function readCertificate(
  file: string,
  keyFile: string,
  [fileSetting, keySetting] = ['users.certificateFile', 'users.keyFile'],
): UserCertificate {
  const [cert, certificate] = readPem(file, fileSetting, 'a certificate', (pem) => new X509Certificate(pem));
  const [key, privateKey] = readPem(
    keyFile,
    keySetting,
    'a private key without a passphrase',
    createPrivateKey,
  );
  if (!certificate.checkPrivateKey(privateKey))
    throw new Error(
      `${keyFile} is not the key of the first certificate in ${file}; put the server's certificate before its chain`,
    );
  const expiresMs = Date.parse(certificate.validTo);
  const lifetimeMs = expiresMs - Date.parse(certificate.validFrom);
  return { file, expiresMs, lifetimeMs, x509: certificate, pem: { cert, key } };
}

function readPem<T>(path: string, setting: string, expected: string, parse: (pem: string) => T): [string, T] {
  let pem: string;
  try {
    pem = readFileSync(path, 'utf8').replace(/^\uFEFF/, '');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const remedy = code === 'EACCES' ? `. ${ROOT_ONLY_ADVICE}` : '';
    throw new Error(`cannot read ${path} (${code}); check ${setting} and the file's permissions${remedy}`, {
      cause: error,
    });
  }
  try {
    return [pem, parse(pem)];
  } catch {
    throw new Error(`${path} does not hold ${expected} in PEM format; check ${setting}`);
  }
}

/** Uses P-256, because browsers refuse Ed25519. The certificate is not a CA, so it cannot sign for other sites. */
function selfSign(names: readonly string[], nowMs: number): UserCertificate['pem'] {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const ecdsaWithSha256 = sequence(oid('2a8648ce3d040302'));
  const serial = Buffer.concat([Buffer.of(1), randomBytes(15)]);
  // Trust stores look certificates up by subject, so the subjects of two gateways must differ.
  const subject = commonName(`Watershed user port ${serial.toString('hex', 8)}`);
  const extension = (id: string, value: Buffer): Buffer => sequence(oid(id), der(0x04, value));
  const alternativeNames = names.map((name) =>
    isIP(name) === 0 ? der(0x82, Buffer.from(name)) : der(0x87, bytesOfAddress(name)),
  );
  const subjectAltName = extension('551d11', sequence(...alternativeNames));
  const notAuthority = extension('551d13', sequence());
  const serverAuthOnly = extension('551d25', sequence(oid('2b06010505070301')));
  const version3 = der(0xa0, der(0x02, Buffer.of(2)));
  const signed = sequence(
    version3,
    der(0x02, serial),
    ecdsaWithSha256,
    subject,
    sequence(timeOf(nowMs - DAY_MS), timeOf(nowMs + LIFETIME_MS)),
    subject,
    publicKey.export({ type: 'spki', format: 'der' }),
    der(0xa3, sequence(subjectAltName, notAuthority, serverAuthOnly)),
  );
  return {
    cert: certificatePem(sequence(signed, ecdsaWithSha256, bitString(sign('sha256', signed, privateKey)))),
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
  };
}

/** RFC 5280 requires UTCTime before 2050, and GeneralizedTime from then on. */
function timeOf(ms: number): Buffer {
  const digits = new Date(ms).toISOString().replace(/[-:T]|\.\d+/g, '');
  return digits < '2050' ? der(0x17, Buffer.from(digits.slice(2))) : der(0x18, Buffer.from(digits));
}

function bytesOfAddress(address: string): Buffer {
  if (isIPv4(address)) return Buffer.from(address.split('.').map(Number));
  // The URL parser rewrites an embedded IPv4 address in hexadecimal.
  const halves = new URL(`http://[${address}]`).hostname.slice(1, -1).split('::');
  const [head = '', tail = ''] = halves.map((half) =>
    half.replace(/([^:]+):?/g, (_, group: string) => group.padStart(4, '0')),
  );
  return Buffer.from(head + tail.padStart(32 - head.length, '0'), 'hex');
}
