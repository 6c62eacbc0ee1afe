/** Conformance reports, signed by the tester so that anyone can detect later changes. */
import type { ConformanceReport } from '../../sim/conform/report.ts';
import { hashBytes, LiveIds, signHash, type Identity } from '../base/identity.ts';

export interface SignedReport {
  readonly report: ConformanceReport;
  /** The tester's id: the hash of the public key that the signature carries. */
  readonly tester: string;
  readonly signature: string;
}

export function signReport(report: ConformanceReport, tester: Identity): SignedReport {
  return { report, tester: tester.id, signature: signHash(tester, hashOf(report)) };
}

export function readSignedReport(
  text: string,
): { readonly error: string } | { readonly error: null; readonly signed: SignedReport } {
  let signed: Partial<SignedReport> | null;
  try {
    signed = JSON.parse(text) as Partial<SignedReport> | null;
  } catch (error) {
    return { error: `not valid JSON: ${(error as Error).message}` };
  }
  const { report, tester, signature } = signed ?? {};
  if (report?.format !== 1 || typeof tester !== 'string' || typeof signature !== 'string')
    return { error: 'not a report from `watershed conform`' };
  const ids = new LiveIds([]);
  if (!ids.verify(ids.peerOf(tester), hashOf(report), signature))
    return {
      error: `the signature of ${tester} does not match this report: the report or the signature was changed`,
    };
  return { error: null, signed: signed as SignedReport };
}

/** JSON preserves field order, so a parsed report serialises to the same text. */
function hashOf(report: ConformanceReport): string {
  return hashBytes(`watershed conformance report\n${JSON.stringify(report)}`);
}
