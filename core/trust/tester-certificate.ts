/**
 * The certificate of a conformance tester (R9-2). It has the shape of an admission, but its `genesis` field carries a
 * prefix that the operator's signature covers. No node of any release therefore accepts it as a member's certificate.
 */
import type { Peer, Pure } from '../kernel/peers.ts';
import { SECOND_US, type Now } from '../kernel/time.ts';
import type { AdmissionTerms, Certificate, Genesis } from '../schema/admission-documents.ts';
import { WALL_SKEW_BOUND_US } from '../schema/request-spec.ts';
import { admissionHash } from './admission.ts';
import { genesisHash, isRemoved } from './genesis.ts';
import { because, type Reason } from '../wording/reason.ts';

const PREFIX = 'tester of ';
const LIFETIME_US = 3_600 * SECOND_US;

export interface Signer {
  readonly peer: Peer;
  sign(hash: string): string;
}

export function isForTester({ genesis }: AdmissionTerms): boolean {
  return genesis.startsWith(PREFIX);
}

/** Returns the terms of an invitation that is issued at `wallUs`. `genesis` is the cluster's genesis hash. */
export function testerTerms(genesis: string, subject: Peer, wallUs: number): AdmissionTerms {
  const fromWallUs = wallUs - WALL_SKEW_BOUND_US;
  return { genesis: PREFIX + genesis, subject, fromWallUs, untilWallUs: wallUs + LIFETIME_US };
}

/**
 * Appends a signature. An operator signs first, and the test user second. The test node may act for that user, so the
 * second signature keeps it from naming a real user.
 */
export function signTester(
  pure: Pure,
  terms: AdmissionTerms & Partial<Certificate>,
  signer: Signer,
): Certificate {
  const signed = { operator: signer.peer, signature: signer.sign(admissionHash(pure, terms)) };
  return { ...terms, signatures: [...(terms.signatures ?? []), signed] };
}

export function testUserOf({ signatures }: Certificate): Peer {
  return signatures[1].operator;
}

/** Returns why a certificate does not admit `subject` as a tester, or null. */
export function findTesterError(
  pure: Pure,
  genesis: Genesis,
  certificate: Certificate,
  subject: Peer,
  now: Now,
): Reason | null {
  const { signatures, fromWallUs, untilWallUs } = certificate;
  const hash = admissionHash(pure, certificate);
  const isValid =
    certificate.subject === subject &&
    certificate.genesis === PREFIX + genesisHash(pure, genesis) &&
    untilWallUs - fromWallUs <= LIFETIME_US + WALL_SKEW_BOUND_US &&
    signatures.length === 2 &&
    signatures[0].operator !== signatures[1].operator &&
    signatures.every(({ operator, signature }) => pure.verify(operator, hash, signature));
  if (!isValid) return because('tester-invitation-invalid');
  return isTesterCurrent(genesis, certificate, now) ? null : because('tester-invitation-expired');
}

/** Returns true while a verified certificate is in force. It ends early if its operator leaves office. */
export function isTesterCurrent(genesis: Genesis, certificate: Certificate, { wallUs }: Now): boolean {
  const { subject, fromWallUs, untilWallUs, signatures } = certificate;
  if (wallUs < fromWallUs || wallUs >= untilWallUs) return false;
  return genesis.operators.includes(signatures[0].operator) && !isRemoved(genesis, subject);
}
