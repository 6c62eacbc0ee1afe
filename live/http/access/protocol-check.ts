/** Refuses the HTTP requests of nodes and of Watershed's own clients that have another protocol number (R5.2-6). */
import type { RequestHandler } from 'express';
import {
  findCallerMismatch,
  OWN_PROTOCOL_HEADER,
  PROTOCOL_HEADER,
  UPGRADE_REQUIRED,
} from '../../base/protocol.ts';
import { peerIdOf } from '../../net/peer-tls.ts';
import { Denied, sendDenied } from './denied.ts';

/** `node status` uses this route to tell a refused node from one that is down. */
const HEALTH_PATH = '/v1/health';

export function upgradeRequired(mismatch: string): Denied {
  return new Denied(UPGRADE_REQUIRED, 'UPGRADE_REQUIRED', mismatch);
}

export const checkProtocol: RequestHandler = (request, response, next) => {
  response.set(OWN_PROTOCOL_HEADER);
  const sent = request.get(PROTOCOL_HEADER);
  const isOtherProgram = sent === undefined && peerIdOf(request.socket) === null;
  const mismatch = isOtherProgram || request.path === HEALTH_PATH ? null : findCallerMismatch(sent);
  if (mismatch === null) next();
  else sendDenied(request, response, upgradeRequired(mismatch));
};
