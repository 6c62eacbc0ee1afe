import { testGuarantees } from './guarantees-campaigns.ts';

testGuarantees(['streaming']);
