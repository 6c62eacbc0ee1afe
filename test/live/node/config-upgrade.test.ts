import { expect } from 'chai';
import { DEFAULT_PARAMETERS } from '../../../core/schema/parameters.ts';
import { readNodeConfig, writeNodeConfig } from '../../../live/node/config.ts';
import { TestPeers } from '../../support/test-peers.ts';
import { configOf, FEDERATION } from '../../support/rig.ts';

describe('the stored configuration of a node', () => {
  it('may lack parameters that later releases added', () => {
    const cast = new TestPeers([]);
    const written = writeNodeConfig(configOf(cast, FEDERATION, FEDERATION[0]), cast) as {
      parameters: Record<string, number>;
    };
    delete written.parameters['maxNewcomers'];
    written.parameters['joinUs'] = 7;
    const { parameters } = readNodeConfig(written, cast);
    expect(parameters).to.deep.equal({ ...DEFAULT_PARAMETERS, joinUs: 7 });
  });
});
