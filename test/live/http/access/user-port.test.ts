import { X509Certificate } from 'node:crypto';
import { copyFileSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { get as getHttp, type RequestListener } from 'node:http';
import { get as getHttps, type RequestOptions } from 'node:https';
import { join } from 'node:path';
import { expect } from 'chai';
import pino from 'pino';
import { findSiteError, isDirectlyLocal } from '../../../../formats/host-check.ts';
import { loadCertificate } from '../../../../live/http/access/user-certificate.ts';
import { UserListener } from '../../../../live/http/access/user-listener.ts';
import type { LiveNode } from '../../../../live/node/live-node.ts';
import { usersSchema } from '../../../../live/node/users-config.ts';
import { makeFolder, removeFolder } from '../../support/pilot.ts';

const log = pino({ enabled: false });
const LOCAL = { host: '127.0.0.1', port: 0 };

describe('the user port', () => {
  let folder = '';
  const listeners: UserListener[] = [];
  beforeEach(() => void (folder = makeFolder()));
  afterEach(() => {
    for (const listener of listeners.splice(0)) listener.close();
    removeFolder(folder);
  });

  async function open(section: object): Promise<UserListener> {
    const handler: RequestListener = (_request, response) => response.end();
    listeners.push(
      await UserListener.open({ folder, handler, config: {} } as LiveNode, { ...LOCAL, ...section }, log),
    );
    return listeners.at(-1)!;
  }

  /** Resolves to the status, or to the code of the error. */
  function visit({ port, certificate }: UserListener, options: RequestOptions = {}): Promise<unknown> {
    const get = certificate === null ? getHttp : getHttps;
    return new Promise((resolve) =>
      get({ host: '127.0.0.1', port, agent: false, ...options }, (reply) =>
        resolve(reply.resume().statusCode),
      ).on('error', ({ code }: NodeJS.ErrnoException) => resolve(code)),
    );
  }

  /** Writes NAME.crt and NAME.key, and returns the certificate. */
  function issue(name: string): string {
    mkdirSync(join(folder, name));
    const { pem } = loadCertificate(join(folder, name), usersSchema.parse({}), log);
    writeFileSync(join(folder, `${name}.crt`), `\uFEFF${pem.cert.replaceAll('\n', '\r\n')}`);
    writeFileSync(join(folder, `${name}.key`), pem.key);
    return pem.cert;
  }

  it('generates a P-256 certificate that clients can trust for the configured names only', async () => {
    const listener = await open({
      hostnames: ['AI.Example.org.', 'münchen.example', '2001:db8::1:0', '192.0.2.7'],
    });
    const ca = readFileSync(join(folder, 'users-cert.pem'), 'utf8');
    expect(await visit(listener)).to.equal('DEPTH_ZERO_SELF_SIGNED_CERT');
    expect(await visit(listener, { ca })).to.equal(200);
    for (const servername of ['ai.example.org', 'xn--mnchen-3ya.example'])
      expect(await visit(listener, { ca, servername })).to.equal(200);
    expect(await visit(listener, { ca, servername: 'other.example' })).to.equal(
      'ERR_TLS_CERT_ALTNAME_INVALID',
    );
    const certificate = new X509Certificate(ca);
    expect(certificate.checkIP('2001:db8::1:0')).to.equal('2001:db8::1:0');
    expect(certificate.publicKey.asymmetricKeyDetails?.namedCurve).to.equal('prime256v1');
    expect(certificate.ca).to.equal(false);
    if (process.platform !== 'win32')
      expect(statSync(join(folder, 'users-key.pem')).mode & 0o077).to.equal(0);
  });

  it('keeps the generated certificate until it lacks a name', () => {
    const load = (...hostnames: string[]) =>
      loadCertificate(folder, usersSchema.parse({ hostnames }), log).pem.cert;
    const first = load('a.example', '::ffff:192.0.2.7');
    expect(load('a.example', '::ffff:192.0.2.7')).to.equal(first);
    expect(load()).to.equal(first);
    expect(load('b.example')).not.to.equal(first);
  });

  it('reloads certificate files, and keeps the old pair while the new one is incomplete', async () => {
    const first = issue('first');
    const second = issue('second');
    const users = usersSchema.parse({ ...LOCAL, certificateFile: 'first.crt', keyFile: 'first.key' });
    const listener = await open(users);
    copyFileSync(join(folder, 'second.crt'), join(folder, 'first.crt'));
    expect(() => listener.reload({ users })).to.throw(/is not the key of the first certificate/);
    expect(await visit(listener, { ca: first })).to.equal(200);
    copyFileSync(join(folder, 'second.key'), join(folder, 'first.key'));
    listener.reload({ users });
    expect(await visit(listener, { ca: second })).to.equal(200);
    expect(() => listener.reload({ users: { ...users, port: 1 } })).to.throw(/restart the node/);
  });

  it('names the cause when it cannot start', async () => {
    issue('own');
    const errorOf = (section: object) => open(section).then(String, ({ message }: Error) => message);
    expect(await errorOf({ certificateFile: 'no.crt', keyFile: 'own.key' })).to.contain(
      'check users.certificateFile',
    );
    expect(await errorOf({ certificateFile: 'own.key', keyFile: 'own.crt' })).to.contain(
      'does not hold a certificate',
    );
    expect(await errorOf({ port: (await open({})).port })).to.contain('(EADDRINUSE); change users.host');
  });

  it('serves plain HTTP only to a declared proxy, or if configured to', async () => {
    expect(await visit(await open({ plainHttp: true }))).to.equal(200);
    expect(await visit(await open({ proxy: ['127.0.0.0/8'] }))).to.equal(200);
    expect(await visit(await open({ proxy: ['::1'] }))).to.equal('ECONNRESET');
    const errorOf = (section: object) => usersSchema.safeParse(section).error?.issues[0]?.message;
    expect(errorOf({ proxy: ['192.0.2.7'] })).to.contain('plainHttp: true');
    expect(errorOf({ proxy: ['127.0.0.1/0'] })).to.contain('plainHttp: true');
    expect(errorOf({ proxy: ['192.0.2.7'], plainHttp: true })).to.equal(undefined);
    expect(errorOf({ proxy: ['nginx'] })).to.contain('an IP address');
    expect(errorOf({ keyFile: 'own.key' })).to.contain('set both');
    expect(errorOf({ hostnames: ['https://ai.example.org'] })).to.contain('without a scheme');
  });
});

describe('the origin of a request', () => {
  it('must match the host, or a public name behind a proxy', () => {
    const names = ['ai.example.org'];
    const isAllowed = (host: string, origin?: string, isProxied = false) =>
      findSiteError({ headers: { host, origin } }, { names, isProxied }) === null;
    expect(isAllowed('ai.example.org:7443', 'https://ai.example.org:7443')).to.equal(true);
    expect(isAllowed('other.example', 'https://other.example')).to.equal(false);
    expect(isAllowed('ai.example.org', 'null')).to.equal(false);
    expect(isAllowed('127.0.0.1:7443', 'https://ai.example.org')).to.equal(false);
    expect(isAllowed('127.0.0.1:7443', 'https://ai.example.org', true)).to.equal(true);
    expect(isAllowed('127.0.0.1:7443', 'https://other.example', true)).to.equal(false);
  });

  it('may be a configured origin, with exactly its port', () => {
    const { origins = [] } = usersSchema.parse({ origins: ['https://AI.example.org:8443/'] });
    const errorOf = (origin: string) =>
      findSiteError({ headers: { host: '127.0.0.1', origin } }, { names: [], isProxied: true, origins });
    expect(errorOf('https://ai.example.org:8443')).to.equal(null);
    expect(errorOf('https://ai.example.org:9443')).to.contain('add it to users.origins');
    for (const text of ['ai.example.org', 'https://*.example.org', 'https://ai.example.org/ai', 'null'])
      expect(usersSchema.safeParse({ origins: [text] }).error?.message, text).to.contain(
        'expected an origin',
      );
  });

  it('is not local if a proxy has forwarded it', () => {
    const isLocal = (headers: object) =>
      isDirectlyLocal({ headers, socket: { remoteAddress: '127.0.0.1' } } as never);
    expect(isLocal({})).to.equal(true);
    for (const name of ['forwarded', 'via', 'x-forwarded-for', 'x-forwarded-proto', 'x-real-ip'])
      expect(isLocal({ [name]: '' }), name).to.equal(false);
  });
});
