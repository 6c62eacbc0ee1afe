import { describeRows } from './rows.ts';

describeRows(1);
describeRows(3);
