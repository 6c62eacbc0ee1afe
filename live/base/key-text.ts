/** The text form of a person's public key, as `watershed cluster key` prints it. */
import { hashBytes, idOfPublicKey } from './identity.ts';

const PREFIX = 'watershed-operator:';

/** Formats a key with a checksum, because a typo in a founder's key could never be corrected. */
export function formatKey(publicKey: string): string {
  return PREFIX + publicKey + hashBytes(publicKey).slice(0, 6);
}

/** Returns the id of a formatted key, or null if the text is not one. */
export function idOfKeyText(text: string): string | null {
  const publicKey = text.slice(PREFIX.length, PREFIX.length + 43);
  return publicKey.length === 43 && formatKey(publicKey) === text ? idOfPublicKey(publicKey) : null;
}
