import type { RequestSpec } from '../../../core/schema/request-spec.ts';
import { PEER } from './constants.ts';

export function isPublic({ minTrust, pods }: RequestSpec): boolean {
  return minTrust === PEER && pods.length === 0;
}
