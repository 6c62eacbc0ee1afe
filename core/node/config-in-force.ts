import { plainConfig, type NodeConfig } from '../schema/config.ts';
import { FEATURES } from './features.ts';
import type { Node } from './node-state.ts';

/** What a node goes by: what its operator has given it, and what features have changed since, each upon those before it. */
export function configInForce({ given, features }: Pick<Node, 'given' | 'features'>): NodeConfig {
  let config = given;
  for (const { name, configure } of FEATURES) {
    const state = features[name];
    if (configure === undefined || state === null) continue;
    config = Object.assign(config === given ? plainConfig(given) : config, configure(state, config));
  }
  return config;
}
