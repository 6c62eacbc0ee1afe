import { apiKeys } from '../economy/api-keys/api-keys.ts';
import { catchUp } from '../economy/usage/catch-up.ts';
import { documents } from '../documents/documents.ts';
import { ledger } from '../economy/ledger.ts';
import { settlement } from '../economy/settlement/settlement.ts';
import { usage } from '../economy/usage/metering.ts';
import { storage } from '../economy/usage/storage-metering.ts';
import { governance } from '../governance/governance.ts';
import { rollback } from '../rollback/rollback.ts';
import { rulings } from '../rulings/rulings.ts';
import { settings } from '../settings/settings.ts';
import type { RegisteredFeature } from './feature.ts';
import { voiding } from '../voiding/voiding.ts';
import { erasure } from '../economy/erasure/erasure.ts';

export const FEATURES: readonly RegisteredFeature[] = [
  // One feature per line. If two change the same configuration value, the later one wins.
  settings,
  governance,
  documents,
  rulings,
  ledger,
  settlement,
  usage,
  storage,
  catchUp,
  apiKeys,
  voiding,
  erasure,
  rollback,
];
