import { describeRows } from './rows.ts';

describeRows(1, ['record log: flipped bit', 'pod chunks: late mount', 'key file: zeroed sector']);
describeRows(3, ['record log: truncation']);
