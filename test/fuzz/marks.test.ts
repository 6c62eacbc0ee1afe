import { testMarks } from './marks-campaigns.ts';

testMarks(['pods-at-home', 'consent-revoked']);
