/** Gateway invitations: the address of a user port and the SHA-256 hash of its certificate. They hold no secret. */

const PREFIX = 'watershed-gateway:';

/** The expected certificate hashes in base64url, by origin. */
const pins = new Map<string, string>();

export function formatGatewayInvitation(url: string, hash: string): string {
  return `${PREFIX}${hash}@${new URL(url).host}`;
}

/** Removes the spaces, line breaks and quotes that mail programs add to an invitation. */
export function unwrapLine(line: string): string {
  return line.replace(/[\s"'`<>\u200b\u2018-\u201d]/g, '');
}

/**
 * Returns the URL in a gateway invitation, and makes this process accept only the named certificate there. Other text is
 * returned unchanged. Throws TypeError for a damaged invitation, or one of another kind.
 */
export function acceptGatewayInvitation(text: string): string {
  const line = unwrapLine(text);
  // A host may be called watershed-gateway too.
  if (!/^watershed-(gateway|join|peer|test):(?!\d{1,5}$)/.test(line)) return text;
  const [, hash, host] = /^watershed-gateway:([\w-]{43})@([^/@?#]+?)\.?$/.exec(line) ?? [];
  if (hash === undefined || !URL.canParse(`https://${host}`))
    throw new TypeError(
      `Expected the whole line that starts with ${PREFIX}, as \`watershed cluster invite --client\` prints it.`,
    );
  const { origin } = new URL(`https://${host}`);
  pins.set(origin, hash);
  return origin;
}

export function pinOf({ origin }: URL): string | undefined {
  return pins.get(origin);
}
