/**
 * Trust. genesis.ts identifies a cluster and its operators, and this file checks their admission certificates. A node's
 * trust level comes from attestations (attestation.ts), or from vouches and audits (standing.ts, stored in
 * standing-log.ts). permissions.ts lists what each level may do.
 */
import type { Peer, Pure } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import { hashDocument } from '../kernel/document-codec.ts';
import {
  termsShape,
  type AdmissionTerms,
  type Certificate,
  type Genesis,
} from '../schema/admission-documents.ts';
import { genesisHash, isBackdated, isRemoved, termAt } from './genesis.ts';
import { countSigners } from './signatures.ts';

/** The hash that operators sign to admit a node. */
export function admissionHash(pure: Pure, terms: AdmissionTerms): string {
  return hashDocument(pure, termsShape, terms);
}

/** The time-independent results of checking a certificate. */
interface Checked {
  readonly certificate: Certificate;
  readonly pure: Pure;
  readonly genesis: Genesis;
  readonly isOfCluster: boolean;
  readonly signers: number;
  readonly needed: number;
  readonly fromWallUs: number;
  readonly untilWallUs: number;
}

const PLACES = 1 << 14;
/** A cache of checked certificates, indexed by subject. Certificates are immutable and are presented repeatedly. */
const checked: (Checked | null)[] = new Array<null>(PLACES).fill(null);

function check(pure: Pure, genesis: Genesis, certificate: Certificate, subject: Peer): Checked {
  const known = checked[subject & (PLACES - 1)];
  if (known?.certificate === certificate && known.pure === pure && known.genesis === genesis) return known;
  const { fromWallUs, untilWallUs } = certificate;
  const isOfCluster = certificate.genesis === genesisHash(pure, genesis);
  const term = termAt(genesis, fromWallUs);
  const signers = isOfCluster
    ? countSigners(pure, term, admissionHash(pure, certificate), certificate.signatures)
    : 0;
  const signed = { isOfCluster, signers, needed: term.threshold };
  const found = { certificate, pure, genesis, ...signed, fromWallUs, untilWallUs };
  checked[subject & (PLACES - 1)] = found;
  return found;
}

/** Returns why a certificate does not admit the node, or null. It needs m of the n operators at its start date (R8.2-3). */
export function admit(
  pure: Pure,
  genesis: Genesis,
  certificate: Certificate | null,
  subject: Peer,
  now: Now,
): string | null {
  if (certificate === null) return 'no certificate of admission';
  if (certificate.subject !== subject) return 'the certificate is of another node';
  const { isOfCluster, signers, needed, fromWallUs, untilWallUs } = check(
    pure,
    genesis,
    certificate,
    subject,
  );
  if (!isOfCluster) return 'the certificate is of another cluster';
  if (now.wallUs < fromWallUs) return 'the certificate does not hold yet';
  if (now.wallUs >= untilWallUs) return 'the certificate has run out';
  if (isRemoved(genesis, subject)) return 'the operators have removed it';
  if (isBackdated(genesis, certificate)) return 'the certificate is signed by earlier operators';
  if (signers >= needed) return null;
  return `${signers} of the ${needed} signatures of operators that are needed`;
}

export function isAdmitted(
  pure: Pure,
  genesis: Genesis,
  certificate: Certificate | null,
  subject: Peer,
  now: Now,
): boolean {
  return admit(pure, genesis, certificate, subject, now) === null;
}
