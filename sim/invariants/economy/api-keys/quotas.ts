import type { World } from '../../../world/world.ts';
import { WALL_EPOCH_US } from '../../../base/clocks.ts';
import { hadGatewayFault } from '../../fault-model/history.ts';
import { RECOVERY_US, withinModel } from '../../fault-model/limits.ts';
import { Guarantee } from '../../support/invariant.ts';

/** Adds up the requests that all gateways have admitted for a key. A crash or a network partition hides some from the others. */
export class KeyQuotaCheck extends Guarantee {
  readonly name = 'api-key-quota';
  readonly holds = withinModel('api-keys');
  readonly promise =
    'unless a fault acts on a gateway or between gateways, an API key exceeds its quota by less than one request, even in a burst through several gateways';
  readonly watches = { ticks: true } as const;

  override onTick(world: World): void {
    for (const { cluster, grant, servedTokens, tokensPerUse } of world.orders.keyOwners.keys) {
      const { quotaTokens, issuedWallUs, label } = grant;
      if (quotaTokens === null || servedTokens === 0) continue;
      if (hadGatewayFault(world, cluster, issuedWallUs - WALL_EPOCH_US - RECOVERY_US)) continue;
      this.checked++;
      if (servedTokens >= quotaTokens + tokensPerUse)
        this.violate(
          world,
          `the API key "${label}" was served ${servedTokens} tokens with a quota of ${quotaTokens}`,
        );
    }
  }
}
