/** One-line invitations: a sponsor node, a genesis hash and a secret. They allow applying, but grant no membership. */
import { randomBytes } from 'node:crypto';
import { integer, record, text, type Of } from '../../core/kernel/shape.ts';
import { hashBytes } from '../base/identity.ts';
import { ClusterError } from '../../core/board/shapes.ts';
import { wallUs } from './live-board.ts';
import { unwrapLine } from '../base/gateway-invitation.ts';

export const MAX_INVITATIONS = 64;
const VALID_US = 3_600_000_000;
const SECRET_BYTES = 16;
const CHECKSUM_BYTES = 4;
/** A tester's secret has several parts; see live/conform/tester-invitation.ts. */
const TESTER_SECRET_BYTES = 134;

export type Purpose = 'join' | 'peer' | 'test';
const COMMANDS: Readonly<Record<Purpose, string>> = {
  join: 'node join',
  peer: 'cluster peer',
  test: 'conform',
};

export interface Invitation {
  readonly purpose: Purpose;
  readonly address: string;
  /** The sponsor's id, the genesis hash and the secret, in hexadecimal. */
  readonly sponsor: string;
  readonly genesis: string;
  readonly secret: string;
}

/** The sponsor's record of an invitation. It stores only a hash of the secret. */
export const issuedInvitationShape = record({
  hash: text(64),
  untilWallUs: integer,
  /** The id of the node that has used it, or ''. That node may repeat its request. */
  usedBy: text(64),
});
export type Issued = Of<typeof issuedInvitationShape>;

export function formatInvitation({ purpose, address, sponsor, genesis, secret }: Invitation): string {
  const host = address.replace(/^https:\/\//, '');
  const bytes = Buffer.from(sponsor + genesis + secret, 'hex');
  return `watershed-${purpose}:${Buffer.concat([bytes, checksumOf(bytes, host)]).toString('base64url')}@${host}`;
}

/** Ignores the spaces, line breaks and quotes that mail programs add. No error message repeats the line. */
export function parseInvitation(line: string, purpose: Purpose): Invitation {
  const bare = unwrapLine(line);
  const [, found, token = '', host = ''] = /^watershed-(join|peer|test):([\w-]+)@(.+?)\.?$/.exec(bare) ?? [];
  if (found !== undefined && found !== purpose)
    throw new ClusterError(`this invitation is for \`watershed ${COMMANDS[found as Purpose]}\``);
  const all = Buffer.from(token, 'base64url');
  const bytes = all.subarray(0, -CHECKSUM_BYTES);
  const secretBytes = purpose === 'test' ? TESTER_SECRET_BYTES : SECRET_BYTES;
  const isWhole =
    bytes.length === 64 + secretBytes && checksumOf(bytes, host).equals(all.subarray(-CHECKSUM_BYTES));
  if (!isWhole || !URL.canParse(`https://${host}`))
    throw new ClusterError(
      `the invitation is incomplete or mistyped; copy the whole line, which starts with watershed-${purpose}:`,
    );
  const hex = bytes.toString('hex');
  const sponsor = hex.slice(0, 64);
  const genesis = hex.slice(64, 128);
  const secret = hex.slice(128);
  return { purpose, address: `https://${host}`, sponsor, genesis, secret };
}

function checksumOf(bytes: Buffer, host: string): Buffer {
  return Buffer.from(hashBytes(Buffer.concat([bytes, Buffer.from(host)])), 'hex').subarray(0, CHECKSUM_BYTES);
}

/** Creates a secret. Returns it with the updated list of invitations, from which expired ones are removed. */
export function issue(issued: readonly Issued[], purpose: Purpose): { secret: string; issued: Issued[] } {
  const open = issued.filter(({ untilWallUs }) => untilWallUs > wallUs());
  if (open.length >= MAX_INVITATIONS)
    throw new ClusterError(`this node has issued ${MAX_INVITATIONS} invitations within an hour; retry later`);
  const secret = randomBytes(SECRET_BYTES).toString('hex');
  const entry = { hash: hashBytes(`${purpose} ${secret}`), untilWallUs: wallUs() + VALID_US, usedBy: '' };
  return { secret, issued: [...open, entry] };
}

/** Returns the invitation that this node may use. The caller sets its `usedBy`. */
export function findUsable(issued: readonly Issued[], purpose: Purpose, secret: unknown, id: string): Issued {
  const hash = typeof secret === 'string' ? hashBytes(`${purpose} ${secret}`) : '';
  const found = issued.find((one) => one.hash === hash);
  if (found === undefined || found.untilWallUs <= wallUs())
    throw new ClusterError('the invitation is unknown or more than an hour old; ask for a new one');
  if (found.usedBy !== '' && found.usedBy !== id)
    throw new ClusterError('another node has already used this invitation; ask for a new one');
  return found;
}
