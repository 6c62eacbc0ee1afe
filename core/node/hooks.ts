import type { FeatureHooks } from '../feature/node.ts';
import { ownFeatures } from './feature-states.ts';
import { configInForce } from './config-in-force.ts';
import {
  findExportError,
  holdsAnswer,
  onAnswer,
  holdsCrossing,
  onLeaving,
  onPeeringsSupplied,
  onStopping,
  onStepDone,
  onUnknownOperators,
  onCertificateRejected,
  rank,
} from './feature-steps.ts';
import { listHoldings } from './holdings.ts';
import { onAbsent, onMemberChanged } from './member-changes.ts';
import { isReportedDemoted } from '../rulings/bridge-reports.ts';
import { findAccountError } from '../economy/usage/storage-quota.ts';
import { learnVoiding } from '../voiding/voiding.ts';
import { isErasureOrdered } from '../economy/erasure/tombstones.ts';
import { isSharingSuspended } from '../economy/ledger/restrictions.ts';

/** The callbacks through which lower layers call higher ones. `createNode` gives them to every node. */
export const HOOKS: FeatureHooks = {
  onMemberChanged,
  onAbsent,
  onLeaving,
  onPeeringsSupplied,
  onStopping,
  listHoldings,
  onUnknownOperators,
  onCertificateRejected,
  rank,
  holdsAnswer,
  onAnswer,
  holdsCrossing,
  onStepDone,
  findExportFault: findExportError,
  isReportedDemoted,
  findAccountFault: findAccountError,
  isSharingSuspended,
  isErasureOrdered,
  learnVoiding,
  configInForce,
  ownFeatures,
};
