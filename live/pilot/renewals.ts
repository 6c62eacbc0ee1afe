/** Renews running nodes' admission certificates, if the operators' keys are in the federation's folder. */
import type { Logger } from 'pino';
import { certificateShape } from '../../core/schema/admission-documents.ts';
import { LiveIds } from '../base/identity.ts';
import { toJson } from '../base/json-shape.ts';
import { callAdmin } from '../folder/admin-socket.ts';
import { readDocuments, writeDocuments } from '../folder/documents.ts';
import { ADMISSION_MS, DAY_MS, readAuthority, signAdmission } from './admissions.ts';

export interface Renewable {
  readonly name: string;
  readonly folder: string;
  /** Only current members are renewed, so that a node that has left does not rejoin. */
  readonly isMember: boolean;
}

export class Renewals {
  private readonly folder: string;
  private readonly log: Logger;
  private readonly timer: NodeJS.Timeout;

  constructor(folder: string, log: Logger, nodes: () => readonly Renewable[]) {
    this.folder = folder;
    this.log = log;
    this.timer = setInterval(() => void this.renew(nodes()), DAY_MS).unref();
  }

  /** Renews the certificates that expire within `withinMs`. Failures are retried at the next daily check. */
  async renew(nodes: readonly Renewable[], withinMs = ADMISSION_MS / 2): Promise<void> {
    for (const { name, folder, isMember } of nodes) {
      try {
        if (isMember && (await this.renewOne(folder, withinMs)))
          this.log.info({ node: name }, 'admission renewed');
      } catch (error) {
        this.log.error({ node: name, reason: (error as Error).message }, 'cannot renew the admission');
      }
    }
  }

  close(): void {
    clearInterval(this.timer);
  }

  private async renewOne(folder: string, withinMs: number): Promise<boolean> {
    const ids = new LiveIds([]);
    const documents = readDocuments(folder, ids);
    const old = documents?.certificate ?? null;
    if (documents === null || old === null || old.untilWallUs / 1_000 - Date.now() > withinMs) return false;
    const authority = readAuthority([folder], documents.genesis, ids);
    const certificate = signAdmission(this.folder, authority, old.subject, ids);
    await callAdmin(
      folder,
      'POST',
      '/certificate',
      toJson(certificateShape, certificate, (peer) => ids.idOf(peer)),
    );
    writeDocuments(folder, { ...documents, certificate }, ids);
    return true;
  }
}
