/** Applies the operators' decisions about models (R8.2-3, R8.2-11). */
import type { NodeConfig } from '../schema/config.ts';

/** The version name of a pinned model, whether it is installed locally or served by an upstream server. */
const LOCAL_VERSION = 'local';

/** Returns true if a model may run only after the operators have voted to approve it. */
export function needsApproval({ parameters }: NodeConfig): boolean {
  return parameters.modelApproval > 0;
}

export function hasApprovedVersion({ decided }: NodeConfig, model: string): boolean {
  for (const [version, mayRun] of decided?.versions ?? [])
    if (mayRun && version.startsWith(`${model}@`)) return true;
  return false;
}

/** Returns false if the operators' decisions forbid serving this version, even on a node that has no other version. */
export function mayServeVersion(config: NodeConfig, model: string, id: string): boolean {
  return !needsApproval(config) || config.decided?.versions.get(`${model}@sha256:${id}`) === true;
}

/** Returns the pinned models that may run. They have no signed hash, so they are approved by name. */
export function approvedPinnedModels(config: NodeConfig): readonly string[] {
  const { installedModels, decided } = config;
  if (decided === undefined && !needsApproval(config)) return installedModels;
  return installedModels.filter(
    (model) => decided?.versions.get(`${model}@${LOCAL_VERSION}`) ?? !needsApproval(config),
  );
}
