import { describeKilledPull } from '../support/killed-pull.ts';

describeKilledPull(22, 44 * 1024 * 1024);
