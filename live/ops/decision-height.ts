import type { Archive } from '../../core/governance/log/archive.ts';
import { CLUSTER } from '../../core/governance/documents/documents.ts';
import type { LiveNode } from '../node/live-node.ts';
import { findJoinedCouncil } from '../../core/governance/councils/following.ts';

/** Returns the cluster's decision log, or null if it has no charter. */
export function archiveOf({ driver }: LiveNode): Archive | null {
  const scopes = driver.node.features.governance;
  return scopes?.scopes.get(CLUSTER)?.archive ?? null;
}

export function decisionHeightOf(live: LiveNode): number | null {
  return archiveOf(live)?.chain.height ?? null;
}

/** Returns the log of the council whose decisions apply here, or null. */
export function councilArchiveOf({ driver }: LiveNode): Archive | null {
  const state = driver.node.features.governance;
  return state?.scopes.get(findJoinedCouncil(state)?.charter ?? '')?.archive ?? null;
}
