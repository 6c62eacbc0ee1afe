export { describeViolation } from './reword.ts';
