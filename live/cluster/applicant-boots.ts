/**
 * The boot numbers that applicants report when they poll for admission. A charter needs one for each validator, and an
 * applicant without an address cannot be asked. An outdated number is safe: it equals a restart after the charter was drafted.
 */
import type { Peer } from '../../core/kernel/peers.ts';

/** An applicant polls at least every 15 s, so it counts as stopped after this long. */
const VALID_MS = 45_000;

export class ApplicantBoots {
  private readonly reports = new Map<Peer, { bootNumber: number; untilMs: number }>();

  /** Ignores an invalid number. */
  record(applicant: Peer, bootNumber: unknown): void {
    this.expire();
    if (typeof bootNumber === 'number' && Number.isSafeInteger(bootNumber) && bootNumber >= 0)
      this.reports.set(applicant, { bootNumber, untilMs: performance.now() + VALID_MS });
  }

  find(applicant: Peer): number | null {
    this.expire();
    return this.reports.get(applicant)?.bootNumber ?? null;
  }

  private expire(): void {
    for (const [applicant, { untilMs }] of this.reports)
      if (untilMs < performance.now()) this.reports.delete(applicant);
  }
}
