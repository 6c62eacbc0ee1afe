import { expect } from 'chai';
import { MEMORY_FILE, readMemoryLogs, type MemoryLog } from '../../bench/estimate/memory-logs.ts';
import { fitReserve, summarizeMemory } from '../../bench/memory.ts';
import { cacheTokensOf } from '../../sim/devices/cache-rule.ts';
import { cacheLayersOf } from '../../sim/scenario/estimate/kv-cache.ts';
import { RESERVE, type Server } from '../../sim/scenario/estimate/memory.ts';
import { checkServer, describeTightFit } from '../../sim/scenario/estimate/memory-fit.ts';
import { EstimateError } from '../../sim/scenario/estimate/model-config.ts';
import { DATA_FOLDER, requireData } from '../support/outside-data.ts';

const H100_GIB = 79.19;

/** Returns the memory share at which the real server would hold one request of 2,048 tokens. */
function leastShareOf({ server, cacheGib, cacheTokens }: MemoryLog): number {
  const spareTokens = cacheTokens - cacheTokensOf(cacheLayersOf(server), 2_048);
  return server.memoryShare! - (spareTokens * cacheGib) / cacheTokens / H100_GIB;
}

function fits(server: Server): boolean {
  try {
    checkServer(server);
    return true;
  } catch (error) {
    if (error instanceof EstimateError) return false;
    throw error;
  }
}

describe("estimated memory against vLLM's logs", () => {
  let logs: MemoryLog[];
  before(function () {
    requireData(this, MEMORY_FILE);
    logs = readMemoryLogs(DATA_FOLDER);
  });

  it('has the reserve of the fitted servers', () => {
    expect(fitReserve(logs.filter(({ isHeldOut }) => !isHeldOut))).to.deep.equal(RESERVE);
  });

  it('has the documented errors on the held-out servers', () => {
    const heldOut = logs.filter(({ isHeldOut }) => isHeldOut);
    expect(summarizeMemory(heldOut, 'cacheTokens')).to.deep.equal({ servers: 11, median: 0.1, worst: 2.8 });
    expect(summarizeMemory(heldOut, 'weights')).to.deep.equal({ servers: 11, median: 0.3, worst: 6.1 });
  });

  it('fits at the default share only where the log has room', () => {
    for (const log of logs)
      expect(fits({ ...log.server, memoryShare: 0.9 }), log.label).to.equal(leastShareOf(log) <= 0.9);
  });

  it('is refused or called uncertain just below the least share that the log allows', () => {
    for (const log of logs) {
      const server = { ...log.server, memoryShare: leastShareOf(log) - 0.0001 };
      if (fits(server)) expect(describeTightFit(server), log.label).to.include('may not start');
    }
  });
});
