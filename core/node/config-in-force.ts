import { plainConfig, type NodeConfig } from '../schema/config.ts';
import { FEATURES } from './features.ts';
import type { Node } from './node-state.ts';

/** Returns the effective configuration: the operator's, with each feature's changes applied in order. */
export function configInForce({ given, features }: Pick<Node, 'given' | 'features'>): NodeConfig {
  let config = given;
  for (const { name, configure } of FEATURES) {
    const state = features[name];
    if (configure === undefined || state === null) continue;
    config = Object.assign(config === given ? plainConfig(given) : config, configure(state, config));
  }
  return config;
}
