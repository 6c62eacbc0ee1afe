import { testMarks } from './marks-campaigns.ts';

testMarks();
