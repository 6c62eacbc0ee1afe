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
import { dependsOnBackdating, genesisHash, isRemoved, termAt } from './genesis.ts';
import { countSigners } from './signatures.ts';
import { because, type Reason } from '../wording/reason.ts';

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
): Reason | null {
  if (certificate === null) return because('no-certificate');
  if (certificate.subject !== subject) return because('certificate-other-node');
  const { isOfCluster, signers, needed, fromWallUs, untilWallUs } = check(
    pure,
    genesis,
    certificate,
    subject,
  );
  if (!isOfCluster) return because('certificate-other-cluster');
  if (now.wallUs < fromWallUs) return because('certificate-not-yet-valid');
  if (now.wallUs >= untilWallUs) return because('certificate-expired');
  if (isRemoved(genesis, subject)) return because('node-removed');
  if (dependsOnBackdating(genesis, certificate, now.wallUs)) return because('certificate-earlier-operators');
  if (signers >= needed) return null;
  return because('certificate-signatures', signers, needed);
}

/**
 * Returns true if the operators at a certificate's start date have given it enough signatures. A renewal can lose this
 * property, because a decision takes effect from the date of its count, which may be before the signers learn of it.
 */
export function isFullySigned(pure: Pure, genesis: Genesis, certificate: Certificate): boolean {
  const { signers, needed } = check(pure, genesis, certificate, certificate.subject);
  return signers >= needed;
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
