/**
 * Mutual TLS 1.3 between nodes, pinned to their Ed25519 keys.
 *
 * Each node presents a self-signed certificate of its root key. The other side hashes the certificate's public key,
 * which gives the node's id. Names, dates and issuers are ignored, because the core decides who is admitted.
 */
import { constants, sign } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { Agent, createServer, type RequestOptions, type Server } from 'node:https';
import type { Duplex } from 'node:stream';
import { connect, createSecureContext, TLSSocket, type SecureContext } from 'node:tls';
import { urlToHttpOptions } from 'node:url';
import { bitString, certificatePem, commonName, der, oid, sequence } from '../base/der.ts';
import { idOfPublicKey, type Identity } from '../base/identity.ts';
import { sendRequest } from '../base/http-client.ts';
import { OWN_PROTOCOL_HEADER } from '../base/protocol.ts';

const HANDSHAKE_MS = 5_000;
/** The ALPN protocol of a connection on which a gateway relays its users' requests. */
const RELAY_PROTOCOL = 'watershed-relay';

const provenIds = new WeakMap<TLSSocket, string | null>();
const contexts = new WeakMap<Identity, SecureContext>();

/** Creates the peer listener. It accepts any Ed25519 key; peer-guard.ts limits the unknown ones. */
export function createPeerServer(identity: Identity): Server {
  return createServer({
    ...credentialsOf(identity),
    requestCert: true,
    // There is no authority to verify against. The handshake still proves that the client holds its key.
    rejectUnauthorized: false,
    ALPNProtocols: ['http/1.1', RELAY_PROTOCOL],
    handshakeTimeout: HANDSHAKE_MS,
    // Without session tickets, every connection proves its key afresh.
    secureOptions: constants.SSL_OP_NO_TICKET,
  });
}

/** Returns the id of the Ed25519 key that the other end proved in the handshake, or null. */
export function provenIdOf(socket: TLSSocket): string | null {
  let id = provenIds.get(socket);
  if (id === undefined) {
    const key = socket.getPeerX509Certificate()?.publicKey;
    id = key?.asymmetricKeyType === 'ed25519' ? idOfPublicKey(key.export({ format: 'jwk' }).x!) : null;
    provenIds.set(socket, id);
  }
  return id;
}

/** Returns the id of the node that sent a request, or null unless it arrived directly on the peer listener. */
export function peerIdOf(socket: Duplex): string | null {
  return socket instanceof TLSSocket && !isRelayed(socket) ? (provenIds.get(socket) ?? null) : null;
}

/** Returns true if a gateway relays users' requests on this connection. Such requests get none of its rights. */
export function isRelayed(socket: Duplex): boolean {
  return socket instanceof TLSSocket && socket.alpnProtocol === RELAY_PROTOCOL;
}

/** The server at an address holds another key than the expected one. */
export class WrongPeer extends Error {
  override readonly name = 'WrongPeer';
}

/**
 * Connects to one node. The socket is handed to the request only after the server's key has been compared, so nothing
 * is sent to another server. `checkServerIdentity` cannot do this: Node ignores it when `rejectUnauthorized` is false.
 */
export class PeerAgent extends Agent {
  /** The id that the server proved on the latest connection, even if it was the wrong one. */
  foundId: string | null = null;
  latestSocket: Duplex | null = null;
  private readonly context: SecureContext;
  private readonly expectedId: string | null;
  private readonly protocolName: string;
  private readonly openStream: (() => Duplex | null | undefined) | undefined;

  /** A null `expectedId` accepts any node. `openStream` replaces TCP, unless it returns undefined. */
  constructor(
    identity: Identity,
    expectedId: string | null,
    isRelay = false,
    openStream?: () => Duplex | null | undefined,
    keepAlive = isRelay,
  ) {
    super({ keepAlive, timeout: keepAlive ? 2_000 : undefined });
    this.context = contexts.get(identity) ?? createSecureContext(credentialsOf(identity));
    contexts.set(identity, this.context);
    this.expectedId = expectedId;
    this.openStream = openStream;
    this.protocolName = isRelay ? RELAY_PROTOCOL : 'http/1.1';
  }

  /** Resolves to true if the node completes a handshake on a new connection, which is then closed. */
  probe(url: URL): Promise<boolean> {
    const { hostname, port = 443 } = urlToHttpOptions(url);
    return new Promise((resolve) => {
      this.createConnection({ host: hostname, port }, (error, socket) => {
        resolve(error === null);
        if (error !== null) return;
        socket
          .on('error', () => undefined)
          .resume()
          .end();
        setTimeout(() => socket.destroy(), HANDSHAKE_MS).unref();
      });
    });
  }

  override createConnection(
    { host, port }: RequestOptions,
    handOver: (error: Error | null, socket: Duplex) => void,
  ): undefined {
    const stream = this.openStream?.();
    if (stream === null)
      return void handOver(new Error('it has no address, and is not connected'), null as never);
    const socket = connect({
      socket: stream,
      host: host ?? '',
      port: Number(port),
      secureContext: this.context,
      rejectUnauthorized: false,
      ALPNProtocols: [this.protocolName],
    });
    const timer = setTimeout(() => socket.destroy(new Error('the TLS handshake timed out')), HANDSHAKE_MS);
    const fail = (error: Error): void => {
      clearTimeout(timer);
      handOver(error, socket);
    };
    socket.setNoDelay(true).once('error', fail);
    socket.once('secureConnect', () => {
      const id = (this.foundId = provenIdOf(socket));
      if (id === null || id !== (this.expectedId ?? id) || socket.alpnProtocol !== this.protocolName) {
        socket.destroy(new WrongPeer(`the server at ${host}:${port} is not the expected node`));
        return;
      }
      clearTimeout(timer);
      this.latestSocket = socket;
      handOver(null, socket.off('error', fail));
    });
    return undefined;
  }
}

/** Sends an HTTP request to another node's peer listener. Rejects with WrongPeer if the node has another id. */
export async function peerRequest(
  identity: Identity,
  expectedId: string | null,
  url: URL,
  options: Pick<RequestOptions, 'method' | 'headers' | 'signal'> & { readonly body?: string },
): Promise<IncomingMessage> {
  const headers = { ...options.headers, ...OWN_PROTOCOL_HEADER };
  return sendRequest(withHttps(url), { ...options, headers, agent: new PeerAgent(identity, expectedId) });
}

/** Returns the URL with the scheme `https`, so that an announced address can never switch TLS off. */
export function withHttps(url: URL): URL {
  return url.protocol === 'https:'
    ? url
    : new URL(`https://${url.hostname}:${url.port || 80}${url.pathname}`);
}

function credentialsOf(identity: Identity): { key: string; cert: string; minVersion: 'TLSv1.3' } {
  const key = identity.privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
  return { key, cert: certificateOf(identity), minVersion: 'TLSv1.3' };
}

/** Returns an X.509 certificate (RFC 5280, RFC 8410) in PEM. It is a fixed template around the key and the id. */
export function certificateOf({ id, publicKey, privateKey }: Identity): string {
  const ed25519 = sequence(oid('2b6570'));
  const name = commonName(id);
  const serialNumber = der(0x02, Buffer.of(1));
  // RFC 5280 reserves this end date for certificates that do not expire.
  const validity = sequence(
    der(0x17, Buffer.from('700101000000Z')),
    der(0x18, Buffer.from('99991231235959Z')),
  );
  const subjectKey = sequence(ed25519, bitString(Buffer.from(publicKey, 'base64url')));
  const signed = sequence(serialNumber, ed25519, name, validity, name, subjectKey);
  return certificatePem(sequence(signed, ed25519, bitString(sign(null, signed, privateKey))));
}

/** Another node and its announced address. */
export interface Contact {
  readonly id: string;
  readonly address: string;
}
